/* Reading a command-line option by a table with one row for each option. The reader prints nothing:
 * each program words its own errors, because scripts match those of the program it replaces. */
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
/* Reads the option at argv[0], and stores its value in the struct that `options` points to. */
struct option_match option_table_read(const struct tool_option_table *table, void *options,
                                      size_t argc, char **argv);
/* Sets `number` only if `text` is an integer within the option's range. */
enum option_fault option_table_parse_number(const struct tool_option *option, struct bytes text,
                                            int64_t *number);

#endif
