/* Daemonizing, with a parent process that waits for the result of the startup.
 *
 * The caller of a daemon sees only the parent's exit status and output. So the parent waits until
 * the child is ready or has exited, and reads the child's standard error through a pipe:
 *
 *     text           is collected
 *     a zero byte    the child is ready: exit with 0
 *     end of file    the child failed: print the collected text
 *
 * The pipe detects every kind of failure, including crashes, without any code in the child. Loading
 * data may take longer than init systems wait for a daemon (systemd: 90 s), and Valkey's parent
 * does not wait at all. So after STARTUP_WAIT_MS the parent exits with 0, even if the child is
 * still loading. */
#include "os/daemon.h"

#include "base/buffer.h"
#include "os/clock.h"
#include "os/process.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#define STARTUP_WAIT_MS 10000
/* The most that the parent keeps of the daemon's standard error. Further text is read and
 * dropped. */
#define OUTPUT_SIZE_MAX (64 * KIB)
#define STATUS_OF_CRASH 1

/* Reads startup output from the daemonized child. Returns false when the child has closed the pipe.
 * Ends this parent process when the child reports that it is ready, or at the deadline. */
static bool read_child(int pipe_fd, time_ms deadline_ms, struct buffer *output)
{
    struct pollfd waiting = { .fd = pipe_fd, .events = POLLIN };
    time_ms left_ms = deadline_ms - clock_now_ms();
    int ready = poll(&waiting, 1, (int)MAX(left_ms, 0));
    if (ready < 0) return errno == EINTR;
    if (ready == 0) _exit(0);
    char text[4096];
    ssize_t got = read(pipe_fd, text, sizeof(text));
    if (got <= 0) return got < 0 && errno == EINTR;
    if (memchr(text, '\0', (size_t)got) != NULL) _exit(0);
    if (output->size < OUTPUT_SIZE_MAX) buffer_append(output, bytes_of(text, (size_t)got));
    return true;
}

[[noreturn]] static void parent_wait(pid_t child, int pipe_fd)
{
    struct buffer output = { 0 };
    time_ms deadline_ms = clock_now_ms() + STARTUP_WAIT_MS;
    while (read_child(pipe_fd, deadline_ms, &output)) continue;

    int status;
    pid_t ended;
    do ended = waitpid(child, &status, 0);
    while (ended < 0 && errno == EINTR);
    bool has_status = ended == child && WIFEXITED(status);
    int code = has_status ? WEXITSTATUS(status) : STATUS_OF_CRASH;
    if (code != 0 && output.size == 0)
        buffer_append_text(&output, "The server exited before it was ready. Check its log.\n");
    enum err err = process_write_all(STDERR_FILENO, output.data, output.size);
    (void)err; /* a failed write to standard error cannot be reported anywhere */
    _exit(code);
}

enum err daemon_begin(bool keeps_input)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0) return err_from_errno(errno);
    /* If SIGCHLD were inherited as ignored, waitpid would get no status. */
    signal(SIGCHLD, SIG_DFL);
    pid_t pid = fork();
    if (pid < 0) return err_from_errno(errno);
    if (pid > 0) {
        close(ends[1]);
        parent_wait(pid, ends[0]);
    }
    close(ends[0]);
    /* Ignore SIGPIPE, because the parent may exit before the daemon writes to their pipe. */
    signal(SIGPIPE, SIG_IGN);
    if (setsid() < 0) return err_from_errno(errno);
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    if (null < 0) return err_from_errno(errno);
    if (!keeps_input) dup2(null, STDIN_FILENO);
    dup2(null, STDOUT_FILENO);
    dup2(ends[1], STDERR_FILENO);
    close(null);
    close(ends[1]);
    return ERR_NONE;
}

void daemon_notify_ready(void)
{
    enum err err = process_write_all(STDERR_FILENO, "", 1);
    /* Ignore a failure to notify the parent process, which has then already exited. */
    (void)err;
    dup2(STDOUT_FILENO, STDERR_FILENO);
}
