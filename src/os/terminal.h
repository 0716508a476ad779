/* The terminal and the standard streams of a program that a person runs. */
#ifndef EIR_OS_TERMINAL_H
#define EIR_OS_TERMINAL_H

#include "base/buffer.h"
#include "base/err.h"

enum terminal_stream {
    TERMINAL_IN = 0,
    TERMINAL_OUT = 1,
    TERMINAL_ERROR = 2,
};

/* For the start of a program. A standard stream that is closed fails from now on, instead of
 * becoming the next socket; and a file at its size limit fails like one on a full disk. */
void terminal_prepare(void);
bool terminal_is_attached(enum terminal_stream stream);
/* Adds what can be read from standard input, waiting for at least one byte; ERR_CLOSED at its
 * end. */
NODISCARD enum err terminal_read(struct buffer *into);
/* One byte, for who looks at every key. */
NODISCARD enum err terminal_read_key(struct buffer *into);
/* How wide it is; 80 when it does not say. */
size_t terminal_columns(void);
/* A line that is not shown while it is typed; without line end. */
NODISCARD enum err terminal_read_secret(const char *prompt, struct buffer *into);
/* Ends early when the person wants an end, see below. */
void terminal_pause(time_us pause_us);

/* From now on the first Ctrl-C (or SIGTERM, SIGHUP) does not end the program, but is remembered, so
 * that long work can stop, tidy up and still report; the second one ends it. */
void terminal_catch_interrupt(void);
bool terminal_is_interrupted(void);
/* Ctrl-C ends the program again, and what was remembered is forgotten. */
void terminal_release_interrupt(void);

/* Waits until the descriptor can be read or somebody types, whichever comes first; the key stays
 * to be read and is not shown. Both false after Ctrl-C, if that is caught. */
struct terminal_ready {
    bool can_read;
    bool has_typed;
};
NODISCARD enum err terminal_wait(int fd, struct terminal_ready *ready);

#endif
