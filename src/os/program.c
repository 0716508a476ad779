/* Starting other programs, and telling them from later processes with the same id. */
#include "os/program.h"

#include "base/memory.h"
#include "base/number.h"
#include "os/clock.h"
#include "os/terminal.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define OUTPUT_MAX (64 * KIB)

/* Indexes of fields in /proc/PID/stat. Index 0 is the field after the process name. */
enum { STAT_STATE = 0, STAT_THREADS = 17, STAT_START_TIME = 19, STAT_COUNT };

static enum program_state read_stat(int64_t pid, int64_t *start_time)
{
    char text[1024];
    (void)snprintf(text, sizeof(text), "/proc/%lld/stat", (long long)pid);
    int fd = open(text, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return PROGRAM_ENDED;
    ssize_t got = read(fd, text, sizeof(text) - 1);
    close(fd);
    text[got > 0 ? got : 0] = '\0';
    const char *name_end = strrchr(text, ')');
    if (name_end == NULL) return PROGRAM_ENDED;

    struct bytes rest = bytes_trim(bytes_text(name_end + 1)), fields[STAT_COUNT];
    for (size_t i = 0; i < STAT_COUNT; i++)
        if (!bytes_next_part(&rest, ' ', &fields[i])) return PROGRAM_ENDED;
    if (!number_parse(fields[STAT_START_TIME], start_time)) return PROGRAM_ENDED;
    if (bytes_equal(fields[STAT_STATE], BYTES("T"))) return PROGRAM_STOPPED;
    /* A process shows as a zombie once its first thread ends, but other threads may still hold its
     * sockets and files. */
    int64_t threads;
    bool is_dead = bytes_is_word(fields[STAT_STATE], "z") || bytes_is_word(fields[STAT_STATE], "x");
    bool has_threads = number_parse(fields[STAT_THREADS], &threads) && threads > 1;
    return is_dead && !has_threads ? PROGRAM_ENDED : PROGRAM_RUNNING;
}

static struct program identify(pid_t pid)
{
    struct program program = { .pid = pid };
    (void)read_stat(pid, &program.start_time);
    return program;
}

void program_prepare(void)
{
    (void)signal(SIGCHLD, SIG_DFL);
    (void)signal(SIGPIPE, SIG_IGN);
}

struct program program_self(void)
{
    /* Check that /proc belongs to this PID namespace. Otherwise its ids name other processes. */
    char target[32] = { 0 };
    int64_t pid;
    bool is_listed = readlink("/proc/self", target, sizeof(target) - 1) > 0 &&
                     number_parse(bytes_text(target), &pid) && pid == getpid();
    return is_listed ? identify(getpid()) : (struct program){ 0 };
}

enum program_state program_state(struct program program)
{
    int64_t start_time = -1;
    if (program.pid <= 0) return PROGRAM_ENDED;
    enum program_state state = read_stat(program.pid, &start_time);
    return start_time == program.start_time ? state : PROGRAM_ENDED;
}

enum err program_signal(struct program program, int signal)
{
    if (program_state(program) == PROGRAM_ENDED) return ERR_NOT_FOUND;
    long result = -1;
#ifdef SYS_pidfd_open
    /* A pidfd stays with its process, so the signal cannot reach a later process with that id. */
    int fd = (int)syscall(SYS_pidfd_open, (pid_t)program.pid, 0);
    if (fd >= 0 && program_state(program) != PROGRAM_ENDED)
        result = syscall(SYS_pidfd_send_signal, fd, signal, NULL, 0);
    if (fd >= 0) close(fd);
#endif
    if (result == 0) return ERR_NONE;
    if (program_state(program) == PROGRAM_ENDED) return ERR_NOT_FOUND;
    /* Fall back to kill(), because kernels before 5.3 have no pidfd_open. */
    if (kill((pid_t)program.pid, signal) == 0) return ERR_NONE;
    return errno == ESRCH ? ERR_NOT_FOUND : err_from_errno(errno);
}

int program_signal_number(const char *name)
{
    /* clang-format off */
#define ROW(name) { #name, SIG##name }
    const struct { const char *name; int number; } rows[] = {
        ROW(ABRT), ROW(ALRM), ROW(BUS), ROW(CHLD), ROW(CONT), ROW(FPE), ROW(HUP), ROW(ILL),
        ROW(INT), ROW(IO), ROW(IOT), ROW(KILL), ROW(PIPE), ROW(POLL), ROW(PROF), ROW(PWR),
        ROW(QUIT), ROW(RTMAX), ROW(RTMIN), ROW(SEGV), ROW(STKFLT), ROW(STOP), ROW(SYS), ROW(TERM),
        ROW(TRAP), ROW(TSTP), ROW(TTIN), ROW(TTOU), ROW(URG), ROW(USR1), ROW(USR2), ROW(VTALRM),
        ROW(WINCH), ROW(XCPU), ROW(XFSZ),
    };
    /* clang-format on */
    for (size_t i = 0; i < COUNT_OF(rows); i++)
        if (strcmp(rows[i].name, name) == 0) return rows[i].number;
    return 0;
}

/* Marks all descriptors above stderr close-on-exec. A node that inherited a pipe or a lock from the
 * user's shell would block whoever waits for that pipe or lock. */
static void close_others_on_exec(void)
{
#ifdef SYS_close_range
    const unsigned on_exec = 4; /* CLOSE_RANGE_CLOEXEC, which older headers lack */
    if (syscall(SYS_close_range, 3, ~0U, on_exec) == 0) return;
#endif
    long limit = sysconf(_SC_OPEN_MAX);
    for (int fd = 3; fd < MIN(limit, 65536); fd++) (void)fcntl(fd, F_SETFD, FD_CLOEXEC);
}

/* Runs in the child, and executes the program. Returns only on failure, with the reason in
 * errno. */
static void become(char *const *argv, const char *directory, int output, pid_t parent)
{
    if (parent != 0 && (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != parent)) return;
    int input = open("/dev/null", O_RDONLY | O_CLOEXEC);
    /* If there is no /dev/null, as in a bare chroot, give the child its output descriptor as
     * standard input. Reads from it fail, which serves as well as an empty input. */
    if (setsid() < 0 || dup2(input >= 0 ? input : output, STDIN_FILENO) < 0) return;
    if (dup2(output, STDOUT_FILENO) < 0 || dup2(output, STDERR_FILENO) < 0) return;
    if (directory != NULL && chdir(directory) < 0) return;
    close_others_on_exec();
    (void)signal(SIGPIPE, SIG_DFL);
    execv(argv[0], argv);
}

static int wait_for(pid_t child)
{
    int status = -1;
    while (waitpid(child, &status, 0) < 0 && errno == EINTR) continue;
    return status;
}

static bool passes(int gate)
{
    char word;
    ssize_t got;
    while ((got = read(gate, &word, 1)) < 0 && errno == EINTR) continue;
    errno = ECANCELED;
    return got == 1;
}

static enum err spawn(const struct program_start *start, int output, pid_t *child)
{
    /* This socket pair synchronizes parent and child. The child runs the program only after the
     * parent has sent a byte. A successful exec closes the child's end; after a failure the child
     * sends its errno. */
    int ends[2], reason = 0;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0) return err_from_errno(errno);
    pid_t parent = start->ends_with_caller ? getpid() : 0;
    *child = fork();
    if (*child == 0) {
        close(ends[0]);
        if (passes(ends[1])) become(start->argv, start->directory, output, parent);
        reason = errno;
        _exit(send(ends[1], &reason, sizeof(reason), MSG_NOSIGNAL) < 0 ? 126 : 127);
    }
    if (*child < 0) reason = errno;
    close(ends[1]);
    if (*child > 0 && (start->record == NULL || start->record(identify(*child), start->context)))
        (void)send(ends[0], "", 1, MSG_NOSIGNAL);
    (void)shutdown(ends[0], SHUT_WR);
    while (read(ends[0], &reason, sizeof(reason)) < 0 && errno == EINTR) continue;
    close(ends[0]);
    if (reason != 0 && *child > 0) (void)wait_for(*child);
    return reason == 0 && *child > 0 ? ERR_NONE : err_from_errno(reason);
}

enum err program_start(const struct program_start *start)
{
    int place = open(start->directory, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (place < 0) return err_from_errno(errno);
    int output =
        openat(place, start->log, O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_CLOEXEC, 0666);
    enum err err = output < 0 ? err_from_errno(errno) : ERR_NONE;
    close(place);
    if (output < 0) return err;
    pid_t child = 0;
    err = spawn(start, output, &child);
    close(output);
    return err;
}

/* Appends the absolute `path` as the kernel prints it: without symbolic links, as far as it still
 * exists. */
static void append_real_path(struct buffer *into, const char *path)
{
    char real[PATH_MAX];
    size_t size = strlen(path);
    for (bool exists = false; !exists && size > 0;) {
        char *start = bytes_copy_text(bytes_of(path, size));
        exists = realpath(start, real) != NULL;
        memory_free(start);
        while (!exists && path[--size] != '/') continue;
    }
    if (size > 0 && strcmp(real, "/") != 0) buffer_append_text(into, real);
    buffer_append_text(into, path + size);
}

/* Empty if the link cannot be read, as that of another user's process. */
static struct bytes read_proc_link(int64_t pid, const char *name, char target[PATH_MAX])
{
    char path[64];
    (void)snprintf(path, sizeof(path), "/proc/%lld/%s", (long long)pid, name);
    ssize_t size = readlink(path, target, PATH_MAX);
    return bytes_of(target, size > 0 ? (size_t)size : 0);
}

/* The path of a deleted file that is the output of a process which `become` has set up; or empty.
 * In another mount namespace, the same path is another file. */
static struct bytes find_deleted_output(int64_t pid, char target[PATH_MAX])
{
    const struct bytes mark = BYTES(" (deleted)"); /* proc(5) */
    char own[PATH_MAX];
    if (getsid((pid_t)pid) != pid) return BYTES_EMPTY;
    struct bytes mounts = read_proc_link(pid, "ns/mnt", target);
    if (!bytes_equal(mounts, read_proc_link(getpid(), "ns/mnt", own))) return BYTES_EMPTY;
    struct bytes path = read_proc_link(pid, "fd/1", target);
    if (path.size < mark.size || !bytes_equal(bytes_from(path, path.size - mark.size), mark))
        return BYTES_EMPTY;
    return bytes_of(path.data, path.size - mark.size);
}

void program_each_without_log(const char *directory, program_visitor visit, void *context)
{
    DIR *processes = directory[0] == '/' ? opendir("/proc") : NULL;
    if (processes == NULL) return;
    struct buffer start = { 0 };
    append_real_path(&start, directory);
    buffer_append_byte(&start, '/');
    for (struct dirent *at; (at = readdir(processes)) != NULL;) {
        int64_t pid;
        if (!number_parse(bytes_text(at->d_name), &pid)) continue;
        /* Identified first, so that a later process with this id is never taken for it. */
        struct program program = identify((pid_t)pid);
        char target[PATH_MAX];
        struct bytes log = find_deleted_output(pid, target);
        if (bytes_starts_with(log, buffer_bytes(&start)))
            visit(program, bytes_from(log, start.size), context);
    }
    buffer_fini(&start);
    closedir(processes);
}

static bool read_to_end(int fd, time_ms deadline_ms, struct buffer *output)
{
    while (clock_now_ms() < deadline_ms && !terminal_is_interrupted()) {
        char piece[4 * KIB];
        if (poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, 100) <= 0) continue;
        ssize_t got = read(fd, piece, sizeof(piece));
        if (got <= 0) return got == 0;
        if (output->size < OUTPUT_MAX) buffer_append(output, bytes_of(piece, (size_t)got));
    }
    return false;
}

enum err program_run(char *const *argv, const char *directory, time_ms timeout_ms,
                     struct buffer *output)
{
    int ends[2];
    pid_t child = 0;
    if (pipe2(ends, O_CLOEXEC) < 0) return err_from_errno(errno);
    struct program_start start = { .argv = argv, .directory = directory, .ends_with_caller = true };
    enum err err = spawn(&start, ends[1], &child);
    close(ends[1]);
    bool has_ended = !err && read_to_end(ends[0], clock_now_ms() + timeout_ms, output);
    close(ends[0]);
    if (err || child <= 0) return err;
    if (!has_ended) kill(child, SIGKILL);
    int status = wait_for(child);
    if (!has_ended) return ERR_UNREACHABLE;
    return status == 0 ? ERR_NONE : ERR_INVALID;
}

enum err program_become(char *const *argv)
{
    execvp(argv[0], argv);
    return err_from_errno(errno);
}

char *program_find(const char *name, const char *directories)
{
    struct bytes rest = bytes_text(directories != NULL ? directories : ""), directory;
    while (bytes_next_part(&rest, ':', &directory)) {
        struct buffer text = { 0 };
        struct stat about;
        size_t size;
        if (directory.size == 0) continue;
        buffer_printf(&text, "%.*s/%s", (int)directory.size, directory.data, name);
        char *path = buffer_take(&text, &size);
        if (stat(path, &about) == 0 && S_ISREG(about.st_mode) && access(path, X_OK) == 0)
            return path;
        memory_free(path);
    }
    return NULL;
}
