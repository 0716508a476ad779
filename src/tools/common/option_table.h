/* Reading a command-line option by a table with one row for each option. The reader prints nothing:
 * each program words its own errors, because scripts match those of the program it replaces.
 *
 * A verb is one thing that a program can do: a subcommand, a mode or a scenario. Each row names the
 * verbs that take its option, and all others refuse it. A verb that ignored -n or
 * --cluster-simulate would do more than it was asked to. */
#ifndef EIR_TOOLS_COMMON_OPTION_TABLE_H
#define EIR_TOOLS_COMMON_OPTION_TABLE_H

#include "base/bytes.h"

enum tool_option_kind {
    OPTION_FLAG,     /* an option without an argument; sets a bool */
    OPTION_NUMBER,   /* an option with a numeric value, which sets an int64_t */
    OPTION_TEXT,     /* an option with a text value; sets a const char *, borrowed from argv */
    OPTION_OWN_TEXT, /* sets an owned char * to a copy of the option's value */
    /* The caller stores the option's value itself. A program numbers its own kinds of option from
     * this constant upwards. */
    OPTION_CUSTOM,
};

struct tool_option {
    const char *name;
    int kind;             /* an enum tool_option_kind, or a kind of the program's own */
    size_t offset;        /* where the value is stored in the program's struct of options */
    const char *argument; /* the value's name in the help; NULL: the option takes no value */
    int64_t low, high;    /* the lowest and highest value of a numeric option */
    const char *help;     /* NULL: the help does not list the option */
    uint64_t verbs;       /* the verbs that take the option, as a union of OPTION_VERB */
};

#define OPTION_VERBS_MAX  64
#define OPTION_VERB(verb) (UINT64_C(1) << (verb))
/* For an option that cannot change what a verb does to data, such as one of the connection or the
 * output. Scripts pass those to every call. */
#define ALL_VERBS UINT64_MAX

#define GIVEN_OPTIONS_MAX 128

/* The options on a command line, each once. A zeroed struct has none. */
struct given_options {
    const struct tool_option *rows[GIVEN_OPTIONS_MAX]; /* borrowed */
    size_t count;
};

struct tool_option_table {
    const void *rows; /* borrowed; each row is a struct tool_option, or begins with one */
    size_t count, row_size;
    bool allows_equals; /* "--name=value" is accepted beside "--name value" */
};

#define OPTION_ROWS(array) .rows = (array), .count = COUNT_OF(array), .row_size = sizeof(*(array))

enum option_fault {
    OPTION_OK,
    OPTION_UNKNOWN,
    OPTION_MISSING_VALUE,
    OPTION_UNEXPECTED_VALUE,
    OPTION_NOT_A_NUMBER,
    OPTION_OUT_OF_RANGE,
};

struct option_match {
    enum option_fault fault;
    const void *row;   /* borrowed; the option's table row, or NULL if the option is unknown */
    const char *value; /* borrowed from the arguments; "" if the option has no value */
    int word_count;    /* how many arguments the option and its value take up */
};

/* Returns the row of the option with this name, or NULL. */
const void *option_table_find(const struct tool_option_table *table, struct bytes name);
/* Reads the option at argv[0], stores its value in the struct that `options` points to, and adds it
 * to `given`. */
struct option_match option_table_read(const struct tool_option_table *table, void *options,
                                      struct given_options *given, size_t argc, char **argv);
/* Sets `number` only if `text` is an integer within the option's range. */
enum option_fault option_table_parse_number(const struct tool_option *option, struct bytes text,
                                            int64_t *number);

void given_options_add(struct given_options *given, const struct tool_option *option);
/* Returns the name of the first option that `verb` does not take, or NULL. */
const char *given_options_find_refused(const struct given_options *given, unsigned verb);

/* The message for that option. Its arguments are the names of the option and of the verb. */
#define OPTION_REFUSED "%s is no option of %s"

#endif
