/* The terminal: whether it is there, reading from it, hiding what is typed, pausing. */
#include "os/terminal.h"

#include "base/text.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <time.h>
#include <unistd.h>

#define READ_SIZE (64 * KIB)

static volatile sig_atomic_t is_interrupted; /* a signal handler is given nothing */

void terminal_prepare(void)
{
    /* open takes the lowest free number. In the wrong direction, each use is an error. */
    for (int fd = TERMINAL_IN; fd <= TERMINAL_ERROR; fd++)
        if (fcntl(fd, F_GETFD) < 0)
            (void)open("/dev/null", fd == TERMINAL_IN ? O_WRONLY : O_RDONLY);
    signal(SIGXFSZ, SIG_IGN);
}

bool terminal_is_attached(enum terminal_stream stream)
{
    return isatty((int)stream) == 1;
}

enum err terminal_read(struct buffer *into)
{
    ssize_t got;
    char *room = buffer_reserve(into, READ_SIZE);
    do {
        got = read(STDIN_FILENO, room, READ_SIZE);
    } while (got < 0 && errno == EINTR);
    if (got < 0) return err_from_errno(errno);
    into->size += (size_t)got;
    return got == 0 ? ERR_CLOSED : ERR_NONE;
}

enum err terminal_read_key(struct buffer *into)
{
    ssize_t got;
    char byte;
    do {
        got = read(STDIN_FILENO, &byte, 1);
    } while (got < 0 && errno == EINTR);
    if (got < 0) return err_from_errno(errno);
    if (got == 0) return ERR_CLOSED;
    buffer_append_byte(into, byte);
    return ERR_NONE;
}

size_t terminal_columns(void)
{
    struct winsize size;
    bool is_known = ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0;
    return is_known ? size.ws_col : 80;
}

static void write_text(const char *text)
{
    ssize_t ignored = write(STDERR_FILENO, text, strlen(text));
    (void)ignored; /* a prompt that cannot be shown is no reason to stop */
}

enum err terminal_read_secret(const char *prompt, struct buffer *into)
{
    struct termios before;
    bool has_terminal = tcgetattr(STDIN_FILENO, &before) == 0;
    if (has_terminal) {
        struct termios hidden = before;
        hidden.c_lflag &= ~(tcflag_t)ECHO;
        tcsetattr(STDIN_FILENO, TCSAFLUSH, &hidden);
        write_text(prompt);
    }
    enum err err = ERR_NONE;
    for (char byte; !err;) {
        ssize_t got = read(STDIN_FILENO, &byte, 1);
        if (got < 0) err = err_from_errno(errno);
        if (got <= 0 || byte == '\n') break;
        buffer_append_byte(into, byte);
    }
    if (has_terminal) {
        tcsetattr(STDIN_FILENO, TCSAFLUSH, &before);
        write_text("\n");
    }
    /* It may come from a file that was saved on Windows. */
    if (into->size > 0 && into->data[into->size - 1] == '\r') into->size--;
    if (bytes_starts_with(buffer_bytes(into), TEXT_BOM)) buffer_consume(into, TEXT_BOM.size);
    return err;
}

void terminal_pause(time_us pause_us)
{
    struct timespec left = { .tv_sec = pause_us / 1000000, .tv_nsec = pause_us % 1000000 * 1000 };
    while (!is_interrupted && nanosleep(&left, &left) < 0 && errno == EINTR) {}
}

static void remember_interrupt(int signal)
{
    (void)signal;
    is_interrupted = 1;
}

/* Ctrl-C, what `kill` and time limits send, and a closed terminal; the last one is ignored by what
 * runs under nohup, and stays so. */
static void handle_ends(const struct sigaction *action)
{
    struct sigaction before;
    sigaction(SIGINT, action, NULL);
    sigaction(SIGTERM, action, NULL);
    sigaction(SIGHUP, NULL, &before);
    if (before.sa_handler != SIG_IGN) sigaction(SIGHUP, action, NULL);
}

void terminal_catch_interrupt(void)
{
    /* A write that ends with EINTR leaves its stream in error for good, and the exit status with
     * it. Waits still end: poll and nanosleep are never restarted (signal(7)). */
    handle_ends(&(struct sigaction){ .sa_handler = remember_interrupt,
                                     .sa_flags = (int)(SA_RESETHAND | SA_RESTART) });
}

bool terminal_is_interrupted(void)
{
    return is_interrupted != 0;
}

void terminal_release_interrupt(void)
{
    handle_ends(&(struct sigaction){ .sa_handler = SIG_DFL });
    is_interrupted = 0;
}

enum err terminal_wait(int fd, struct terminal_ready *ready)
{
    struct termios before;
    struct pollfd polled[] = { { .fd = fd, .events = POLLIN },
                               { .fd = STDIN_FILENO, .events = POLLIN } };
    bool has_terminal = tcgetattr(STDIN_FILENO, &before) == 0;
    if (has_terminal) {
        /* A terminal hands out whole lines otherwise, and shows keys where messages appear. */
        struct termios by_key = before;
        by_key.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
        tcsetattr(STDIN_FILENO, TCSADRAIN, &by_key);
    }
    enum err err = ERR_NONE;
    if (!is_interrupted && poll(polled, 2, -1) < 0 && errno != EINTR) err = err_from_errno(errno);
    if (has_terminal) tcsetattr(STDIN_FILENO, TCSADRAIN, &before);
    *ready = (struct terminal_ready){ .can_read = !is_interrupted && polled[0].revents != 0,
                                      .has_typed = !is_interrupted && polled[1].revents != 0 };
    return err;
}
