/* Becoming a daemon, watched by the parent until it is known how the start went.
 *
 * Whoever starts a daemon sees only the parent's exit status and what stands on the terminal. So
 * the parent stays until the child serves, or has ended, and then says what the child had to say:
 *
 *     child's standard error  --- pipe --->  parent      text, kept
 *                                                        a zero byte: it serves, exit 0
 *                                                        the end: it failed, print the text
 *
 * A pipe tells of every way to fail, crashes included, without any code in the child that would
 * have to be reached. Data may take longer to load than init systems wait for a daemon (systemd:
 * 90 s), and Valkey's parent does not wait at all, so after PATIENCE_MS the parent leaves a child
 * that still loads to itself. */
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

#define PATIENCE_MS     10000
#define HEARD_SIZE_MAX  (64 * KIB) /* of text; what comes later is read and dropped */
#define STATUS_OF_CRASH 1

/* False when there is nothing more to wait for: the child closed its end, or time is up. */
static bool hear_more(int pipe_fd, time_ms deadline_ms, struct buffer *heard)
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
    if (heard->size < HEARD_SIZE_MAX) buffer_append(heard, bytes_of(text, (size_t)got));
    return true;
}

static _Noreturn void parent_wait(pid_t child, int pipe_fd)
{
    struct buffer heard = { 0 };
    time_ms deadline_ms = clock_now_ms() + PATIENCE_MS;
    while (hear_more(pipe_fd, deadline_ms, &heard)) continue;

    int status;
    pid_t ended;
    do ended = waitpid(child, &status, 0);
    while (ended < 0 && errno == EINTR);
    bool has_status = ended == child && WIFEXITED(status);
    int code = has_status ? WEXITSTATUS(status) : STATUS_OF_CRASH;
    if (code != 0 && heard.size == 0)
        buffer_append_text(&heard, "The server exited before it was ready. Check its log.\n");
    enum err err = process_write_all(STDERR_FILENO, heard.data, heard.size);
    (void)err; /* there is nobody else to tell */
    _exit(code);
}

enum err daemon_begin(bool keeps_input)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0) return err_from_errno(errno);
    signal(SIGCHLD, SIG_DFL); /* ignored, as some starters leave it, there is no status to read */
    pid_t pid = fork();
    if (pid < 0) return err_from_errno(errno);
    if (pid > 0) {
        close(ends[1]);
        parent_wait(pid, ends[0]);
    }
    close(ends[0]);
    signal(SIGPIPE, SIG_IGN); /* the parent may have left */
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

void daemon_tell_ready(void)
{
    enum err err = process_write_all(STDERR_FILENO, "", 1);
    (void)err; /* it has left already */
    dup2(STDOUT_FILENO, STDERR_FILENO);
}
