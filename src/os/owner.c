/* chown(2) under a seccomp filter.
 *
 * systemd's `SystemCallFilter=~@privileged` kills the caller with SIGSYS, while container runtimes
 * allow the call. A filter cannot be queried, so the call is made in a child process. */
#include "os/owner.h"

#include "os/process.h"
#include <errno.h>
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
