/* The console of --cluster: printing messages and asking the user. */
#ifndef EIR_TOOLS_CLUSTER_CONSOLE_H
#define EIR_TOOLS_CLUSTER_CONSOLE_H

#include "base/json.h"

enum console_style {
    CONSOLE_PLAIN,
    CONSOLE_TITLE,
    CONSOLE_GOOD,
    CONSOLE_WARNING,
    CONSOLE_BAD,
};

struct console {
    bool has_colour;
    /* JSON mode: warnings and errors go to standard error, and other messages are dropped. */
    bool is_json;
    bool leaves_stdout; /* standard output carries data, so messages go to standard error */
    bool is_muted;      /* the console prints nothing; set for attempts that are expected to fail */
    bool says_yes;      /* --cluster-yes was given, to answer confirmation prompts with yes */
    bool has_document;  /* a JSON document has already been printed */
    struct buffer input; /* owned: unconsumed bytes of standard input */
    /* The fields of the JSON object that console_print_result will print, without the braces;
     * owned. */
    struct json result;
    struct buffer failure; /* owned: the errors so far, as one line */

    size_t refused_login_count; /* WRONGPASS and NOAUTH replies so far */
};

void console_init(struct console *console, bool is_json, bool says_yes);
void console_fini(struct console *console);

/* Prints a message. Control characters are replaced, because the text may come from a server. */
void console_print(struct console *console, enum console_style style, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Formats a key for console_print, null-terminated. A key with control characters is quoted, so
 * that it cannot forge output lines. */
void console_write_key(struct buffer *into, struct bytes key);
/* Prints an error to standard error, whatever the console's output mode is. */
void console_error(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Prints an error that ends the subcommand to standard error, and records it for the JSON
 * result. */
void console_fail(struct console *console, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Records an error for the JSON result, when it has been printed in another way. */
void console_note_failure(struct console *console, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Prints a JSON document that a subcommand has built, in place of the standard result document. */
void console_print_json(struct console *console, const struct json *json);
/* In JSON mode, prints the subcommand's result, unless a JSON document was printed already. The
 * result has the field `ok` and the fields of `console->result`. After a failure, the field `error`
 * has the messages that were printed as CONSOLE_BAD or noted as failures. */
void console_print_result(struct console *console, bool is_good);

/* Prints the question and reads one line, trimmed. Returns false at the end of input. */
bool console_ask(struct console *console, const char *question, struct buffer *answer);
/* Asks "... (type 'yes' to accept): " and returns true only for "yes". With `is_dangerous`,
 * --cluster-yes does not answer the question. */
bool console_confirm(struct console *console, const char *question, bool is_dangerous);

#endif
