/* What a verb of --cluster says to whoever runs it, and what it asks. */
#ifndef EIR_TOOLS_CLUSTER_CONSOLE_H
#define EIR_TOOLS_CLUSTER_CONSOLE_H

#include "base/buffer.h"

enum console_style {
    CONSOLE_PLAIN,
    CONSOLE_TITLE,
    CONSOLE_GOOD,
    CONSOLE_WARNING,
    CONSOLE_BAD,
};

struct console {
    bool has_colour;
    bool is_for_programs; /* a document will stand on standard output, alone: complaints go to
                             standard error, the rest is left out */
    bool says_yes;        /* --cluster-yes */
    struct buffer input;  /* owned: read from standard input, not used yet */
};

void console_init(struct console *console, bool is_for_programs, bool says_yes);
void console_fini(struct console *console);

/* Text may come from servers: control characters do not get through. */
void console_say(struct console *console, enum console_style tone, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* A key for console_say, with a zero byte behind it: quoted where it holds what is no text, or it
 * could write lines of its own. */
void console_write_key(struct buffer *into, struct bytes key);
/* To standard error, in every mode. */
void console_complain(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Asks and reads a line, without its end; false at the end of the input. */
bool console_ask(struct console *console, const char *question, struct buffer *answer);
/* "... (type 'yes' to accept): " True for yes and nothing else. `is_grave`: --cluster-yes is no
 * answer to that. */
bool console_confirm(struct console *console, const char *question, bool is_grave);

#endif
