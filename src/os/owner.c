/* chown(2) under a seccomp filter.
 *
 * systemd's `SystemCallFilter=~@privileged` kills the caller with SIGSYS, while container runtimes
 * allow the call. A filter cannot be queried, so the call is made in a child process. */
#include "os/owner.h"

#include "base/memory.h"
#include "os/directory.h"
#include "os/process.h"
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <sys/stat.h>
#include <unistd.h>

struct ownership {
    const char *name;
    unsigned user, group;
};

static enum err change(const void *context)
{
    const struct ownership *wanted = context;
    return lchown(wanted->name, wanted->user, wanted->group) < 0 ? err_from_errno(errno) : ERR_NONE;
}

enum err owner_change(const char *name, unsigned user, unsigned group)
{
    struct stat about;
    if (lstat(name, &about) < 0) return err_from_errno(errno);
    if ((user == OWNER_UNCHANGED || user == about.st_uid) && group == about.st_gid) return ERR_NONE;
    struct ownership wanted = { name, user, group };
    return process_has_filter() ? process_try_in_child(change, &wanted) : change(&wanted);
}

/* Tests whether this process may assign a new file to a Unix group. A pipe stands in for the file,
 * because the same permission rules apply to it. */
static enum err change_group_of_pipe(const void *context)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0) return err_from_errno(errno);
    bool is_changed = fchown(ends[0], OWNER_UNCHANGED, *(const unsigned *)context) == 0;
    enum err err = is_changed ? ERR_NONE : err_from_errno(errno);
    close(ends[0]);
    close(ends[1]);
    return err;
}

enum err owner_check_group(const char *name, unsigned group)
{
    struct stat about;
    char *parent = directory_parent(name);
    bool is_inherited = stat(parent, &about) == 0 && (about.st_mode & S_ISGID) != 0;
    memory_free(parent);
    if (group == (is_inherited ? about.st_gid : getegid())) return ERR_NONE;
    return process_has_filter() ? process_try_in_child(change_group_of_pipe, &group)
                                : change_group_of_pipe(&group);
}

static enum err become_owner(int fd)
{
    struct stat about;
    if (fstat(fd, &about) < 0) return err_from_errno(errno);
    if (!S_ISREG(about.st_mode)) return ERR_INVALID;
    if (about.st_uid == geteuid()) return ERR_NONE;
    bool has_changed = geteuid() == 0 && setgroups(0, NULL) == 0 && setgid(about.st_gid) == 0 &&
                       setuid(about.st_uid) == 0;
    return has_changed ? ERR_NONE : ERR_PERMISSION;
}

enum err owner_read_as(const char *name, size_t size_max, struct buffer *into)
{
    int fd = open(name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) return errno == ELOOP ? ERR_INVALID : err_from_errno(errno);
    enum err err = become_owner(fd);
    for (ssize_t got = 1; !err && got > 0;) {
        got = read(fd, buffer_reserve(into, 4 * KIB), 4 * KIB);
        if (got < 0) err = err_from_errno(errno);
        if (got > 0) into->size += (size_t)got;
        if (into->size > size_max) err = ERR_TOO_LARGE;
    }
    close(fd);
    return err;
}
