/* Other programs that a tool starts, and finds again in a later run. */
#ifndef EIR_OS_PROGRAM_H
#define EIR_OS_PROGRAM_H

#include "base/buffer.h"
#include "base/err.h"

/* Identifies a process by its id and its start time. The id alone is not enough, because the kernel
 * reuses ids. */
struct program {
    int64_t pid;        /* the process id; 0: no process */
    int64_t start_time; /* when the process started, in clock ticks since the boot */
};

enum program_state { PROGRAM_ENDED, PROGRAM_RUNNING, PROGRAM_STOPPED };

/* Sets up signals for a tool that starts programs: resets SIGCHLD so that the tool can wait for
 * them, and ignores SIGPIPE so that the tool is not killed half way. */
void program_prepare(void);
/* Identifies this process. Like any process lookup, it needs the /proc of its PID namespace. */
struct program program_self(void);
enum program_state program_state(struct program program);
/* Sends the program a signal, or returns ERR_NOT_FOUND if it has ended. Another process that has
 * reused its process id is never signalled. */
NODISCARD enum err program_signal(struct program program, int signal);
/* Returns the number of a signal, given its name in upper case and without "SIG"; 0 if there is no
 * such signal. */
int program_signal_number(const char *name);

struct program_start {
    char *const *argv;
    const char *directory, *log;
    bool ends_with_caller;
    /* Called when the child process exists. The child runs the program only if this returns true,
     * so a caller that is killed at any moment leaves no program that it has not recorded. */
    bool (*record)(struct program program, void *context);
    void *context;
};

/* Starts argv[0] in a session of its own, in `directory`, and appends its output to the file `log`
 * there. It inherits no other descriptor. With `ends_with_caller` it cannot outlive the caller. */
NODISCARD enum err program_start(const struct program_start *start);
/* Visits the programs that program_start has started with a log below the absolute `directory`, and
 * whose log has been deleted since. `log` is the rest of its path. */
typedef void (*program_visitor)(struct program program, struct bytes log, void *context);
void program_each_without_log(const char *directory, program_visitor visit, void *context);
/* Runs argv[0] to its end, and collects the beginning of its output. ERR_INVALID: its exit status
 * is not 0. ERR_UNREACHABLE: it was killed, at the timeout or because of Ctrl-C. */
NODISCARD enum err program_run(char *const *argv, const char *directory, time_ms timeout_ms,
                               struct buffer *output);
/* Replaces this process with the program argv[0], found in PATH. Returns only on failure. */
NODISCARD enum err program_become(char *const *argv);
/* The first executable file of this name in `directories`, which are separated as in PATH and may
 * be NULL. The caller owns the result; NULL: there is none. */
char *program_find(const char *name, const char *directories);

#endif
