/* The process and its machine: limits, signals, and the children of tools. */
#include "os/process.h"

#include "base/digest.h"
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

long process_id(void)
{
    return (long)getpid();
}

void process_executable(char *path, size_t capacity)
{
    ssize_t size = readlink("/proc/self/exe", path, capacity - 1);
    path[size > 0 ? size : 0] = 0;
}

enum err process_change_directory(const char *path)
{
    return chdir(path) < 0 ? err_from_errno(errno) : ERR_NONE;
}

enum err process_working_directory(char *path, size_t capacity)
{
    return getcwd(path, capacity) == NULL ? err_from_errno(errno) : ERR_NONE;
}

size_t process_file_limit(void)
{
    return process_raise_file_limit(0);
}

size_t process_raise_file_limit(size_t wanted)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) < 0) return 1024;
    if (limit.rlim_cur >= wanted) return limit.rlim_cur;
    struct rlimit higher = { .rlim_cur = wanted, .rlim_max = MAX(limit.rlim_max, wanted) };
    if (setrlimit(RLIMIT_NOFILE, &higher) == 0) return wanted;
    higher = (struct rlimit){ .rlim_cur = limit.rlim_max, .rlim_max = limit.rlim_max };
    if (setrlimit(RLIMIT_NOFILE, &higher) == 0) return limit.rlim_max;
    return limit.rlim_cur;
}

size_t process_memory_total(void)
{
    long pages = sysconf(_SC_PHYS_PAGES);
    long size = sysconf(_SC_PAGESIZE);
    return pages > 0 && size > 0 ? (size_t)pages * (size_t)size : 0;
}

void process_system(char *text, size_t capacity)
{
    struct utsname name;
    if (uname(&name) < 0) memset(&name, 0, sizeof(name));
    snprintf(text, capacity, "%s %s %s", name.sysname, name.release, name.machine);
}

uint64_t process_boot_id(void)
{
    char text[64];
    int fd = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
    if (fd < 0) return 0;
    ssize_t got = read(fd, text, sizeof(text));
    close(fd);
    return got > 0 ? MAX(crc64(0, bytes_of(text, (size_t)got)) >> 1, 2) : 0;
}

size_t process_resident(void)
{
    char text[128];
    int fd = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
    if (fd < 0) return 0;
    ssize_t got = read(fd, text, sizeof(text) - 1);
    close(fd);
    text[got > 0 ? got : 0] = 0;
    unsigned long total = 0;
    unsigned long resident = 0;
    if (sscanf(text, "%lu %lu", &total, &resident) != 2) return 0;
    return resident * (size_t)sysconf(_SC_PAGESIZE);
}

static const char oom_file[] = "/proc/self/oom_score_adj";

int process_oom_score(void)
{
    char text[16] = "0";
    int fd = open(oom_file, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return 0;
    ssize_t got = read(fd, text, sizeof(text) - 1);
    close(fd);
    text[got > 0 ? got : 0] = 0;
    return atoi(text);
}

bool process_set_oom_score(int score)
{
    char text[16];
    int size = snprintf(text, sizeof(text), "%d", score);
    int fd = open(oom_file, O_WRONLY | O_CLOEXEC);
    if (fd < 0) return false;
    bool is_set = write(fd, text, (size_t)size) == size;
    close(fd);
    return is_set;
}

static void become_child(pid_t parent)
{
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent) _exit(1); /* it died before the line above */
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    signal(SIGINT, SIG_IGN);
    signal(SIGTERM, SIG_DFL);
}

long process_fork(void)
{
    pid_t parent = getpid();
    pid_t pid = fork();
    if (pid == 0) become_child(parent);
    return (long)pid;
}

void process_kill(long pid)
{
    kill((pid_t)pid, SIGKILL);
}

static long reap(pid_t which, int *code)
{
    int status;
    pid_t pid = waitpid(which, &status, WNOHANG);
    if (pid <= 0) return 0;
    *code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    return (long)pid;
}

bool process_reap(long pid, int *code)
{
    return reap((pid_t)pid, code) != 0;
}

void process_bury_strangers(void)
{
    int code;
    while (reap(-1, &code) != 0) {}
}

enum err process_write_all(int fd, const char *data, size_t size)
{
    while (size > 0) {
        ssize_t written = write(fd, data, size);
        if (written < 0 && errno == EINTR) continue;
        if (written < 0) return err_from_errno(errno);
        data += written;
        size -= (size_t)written;
    }
    return ERR_NONE;
}

void process_wait(time_us duration_us)
{
    struct timespec left = { .tv_sec = duration_us / 1000000,
                             .tv_nsec = duration_us % 1000000 * 1000 };
    while (nanosleep(&left, &left) < 0 && errno == EINTR) continue;
}

void process_stall(time_ms duration_ms)
{
    process_wait(duration_ms * 1000);
}

void process_restart(const char *executable, const char *directory, char *const *words)
{
    if (directory[0] != '\0' && chdir(directory) != 0) return;
    execv(executable, words);
}

bool process_has_filter(void)
{
    /* Debian's units for servers like this one kill whoever changes a priority, be it to a lower
     * one, and no filter can be asked what it would do. Without a filter this answers 0, and
     * where there can be none -1. */
    return prctl(PR_GET_SECCOMP, 0, 0, 0, 0) > 0;
}

enum err process_try_in_child(enum err (*attempt)(const void *context), const void *context)
{
    pid_t child = fork();
    if (child < 0) return err_from_errno(errno);
    if (child == 0) {
        /* Its death is an answer, and worth neither a crash report nor a core file. */
        (void)signal(SIGSYS, SIG_DFL);
        (void)prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
        _exit((int)attempt(context));
    }
    int status;
    while (waitpid(child, &status, 0) < 0)
        if (errno != EINTR) return err_from_errno(errno);
    return WIFEXITED(status) ? (enum err)WEXITSTATUS(status) : ERR_PERMISSION;
}

void process_prepare_signals(void)
{
    /* What is ignored or blocked is inherited from whoever started us. With SIGCHLD ignored the
     * system would bury our children itself, and nobody could say how one ended. */
    signal(SIGCHLD, SIG_DFL);
    signal(SIGPIPE, SIG_IGN);
    signal(SIGHUP, SIG_IGN);
    signal(SIGXFSZ, SIG_IGN); /* a file at its limit fails like one on a full disk */
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
}

enum err process_find_group(const char *name, unsigned *id)
{
    const struct group *group = getgrnam(name);
    if (group == NULL) return ERR_NOT_FOUND;
    *id = (unsigned)group->gr_gid;
    return ERR_NONE;
}
