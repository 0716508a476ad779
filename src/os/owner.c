/* chown(2) behind a seccomp filter.
 *
 * systemd's `SystemCallFilter=~@privileged` kills the caller with SIGSYS, container runtimes allow
 * the call, and no filter can be asked what it would do. So a child process tries it. */
#include "os/owner.h"

#include "os/process.h"
#include <errno.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

static enum err change(const char *name, unsigned user, unsigned group)
{
    return lchown(name, user, group) < 0 ? err_from_errno(errno) : ERR_NONE;
}

static enum err change_in_child(const char *name, unsigned user, unsigned group)
{
    pid_t child = fork();
    if (child < 0) return err_from_errno(errno);
    if (child == 0) {
        /* Its death is an answer, and worth neither a crash report nor a core file. */
        (void)signal(SIGSYS, SIG_DFL);
        (void)prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
        _exit((int)change(name, user, group));
    }
    int status;
    while (waitpid(child, &status, 0) < 0)
        if (errno != EINTR) return err_from_errno(errno);
    return WIFEXITED(status) ? (enum err)WEXITSTATUS(status) : ERR_PERMISSION;
}

enum err owner_change(const char *name, unsigned user, unsigned group)
{
    struct stat about;
    if (lstat(name, &about) < 0) return err_from_errno(errno);
    if ((user == OWNER_UNCHANGED || user == about.st_uid) && group == about.st_gid) return ERR_NONE;
    return process_has_filter() ? change_in_child(name, user, group) : change(name, user, group);
}
