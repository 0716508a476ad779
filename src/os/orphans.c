/* Removal of orphaned temporary snapshots. A process that is killed during a save (repeatedly, for
 * example by the OOM killer) leaves a file as large as its dataset each time.
 *
 * The file name contains the writer's process id. A process that is not visible here may still run
 * in another container that shares the directory, so a writer also keeps its file locked.
 *
 * The lock is exclusive, and taken on no other file, because SMB enforces locks: a shared lock
 * blocks the holder's own writes, and an exclusive one blocks all other readers. */
#include "os/orphans.h"

#include "base/log.h"
#include "base/number.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define PREFIX "temp-"
#define SUFFIX ".rdb"

/* Returns the process id in a name of the form temp-<pid>.rdb, or 0. */
static pid_t writer_of(const char *name)
{
    struct bytes text = bytes_text(name);
    size_t frame = sizeof(PREFIX) - 1 + sizeof(SUFFIX) - 1;
    if (text.size <= frame || memcmp(name, PREFIX, sizeof(PREFIX) - 1) != 0) return 0;
    if (strcmp(name + text.size - (sizeof(SUFFIX) - 1), SUFFIX) != 0) return 0;
    int64_t pid;
    if (!number_parse(bytes_of(name + sizeof(PREFIX) - 1, text.size - frame), &pid)) return 0;
    return pid > 0 && pid <= INT32_MAX ? (pid_t)pid : 0;
}

/* Whether the process whose PID is in a temporary file's name has ended. This process's own PID
 * counts as ended: the file is from an earlier process with the same PID, which in a container is
 * always 1. */
static bool is_gone(pid_t pid)
{
    return pid == getpid() || (kill(pid, 0) < 0 && errno == ESRCH);
}

void orphans_protect(int fd, const char *name)
{
    if (writer_of(name) != 0) (void)flock(fd, LOCK_EX | LOCK_NB);
}

/* Whether a process is still writing the file, as shown by its lock. The test tries an exclusive
 * lock, because writers of older releases hold only a shared one. It opens the file for writing if
 * it can, because NFS requires that for an exclusive lock. */
static bool is_being_written(const char *name)
{
    int flags = O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC;
    int fd = open(name, O_RDWR | flags);
    int kind = fd >= 0 ? LOCK_EX : LOCK_SH;
    if (fd < 0) fd = open(name, O_RDONLY | flags);
    /* If the file cannot be opened to test its lock, assume that nobody is writing it, so that its
     * removal is still tried: that needs no permission to read it. */
    if (fd < 0) return false;
    bool is_locked = flock(fd, kind | LOCK_NB) < 0 && (errno == EWOULDBLOCK || errno == EACCES);
    close(fd);
    return is_locked;
}

static bool remove_orphan(const char *name)
{
    pid_t pid = writer_of(name);
    struct stat about;
    if (pid == 0 || !is_gone(pid)) return false;
    if (lstat(name, &about) < 0 || !S_ISREG(about.st_mode)) return false;
    if (is_being_written(name) || unlink(name) < 0) return false;
    log_notice("Removed %s (%lld bytes), a temporary file left by an interrupted save", name,
               (long long)about.st_size);
    return true;
}

size_t orphans_remove(void)
{
    DIR *directory = opendir(".");
    if (directory == NULL) return 0;
    size_t count = 0;
    for (struct dirent *at; (at = readdir(directory)) != NULL;) count += remove_orphan(at->d_name);
    closedir(directory);
    return count;
}
