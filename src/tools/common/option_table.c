/* The reader of options for all tools. */
#include "tools/common/option_table.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "base/number.h"

const void *option_table_find(const struct tool_option_table *table, struct bytes name)
{
    for (size_t i = 0; i < table->count; i++) {
        const void *row = (const char *)table->rows + i * table->row_size;
        const struct tool_option *option = row;
        if (bytes_equal(name, bytes_text(option->name))) return row;
    }
    return NULL;
}

enum option_fault option_table_parse_number(const struct tool_option *option, struct bytes text,
                                            int64_t *number)
{
    int64_t parsed;
    if (!number_parse(text, &parsed)) return OPTION_NOT_A_NUMBER;
    if (parsed < option->low || parsed > option->high) return OPTION_OUT_OF_RANGE;
    *number = parsed;
    return OPTION_OK;
}

static enum option_fault store(const struct tool_option *option, const char *value, void *options)
{
    void *field = (char *)options + option->offset;
    switch (option->kind) {
    case OPTION_FLAG: *(bool *)field = true; break;
    case OPTION_NUMBER: return option_table_parse_number(option, bytes_text(value), field);
    case OPTION_TEXT: *(const char **)field = value; break;
    case OPTION_OWN_TEXT:
        memory_free(*(char **)field);
        *(char **)field = memory_copy_text(value);
        break;
    default: break;
    }
    return OPTION_OK;
}

void given_options_add(struct given_options *given, const struct tool_option *option)
{
    ensure(option->verbs != 0);
    for (size_t i = 0; i < given->count; i++)
        if (given->rows[i] == option) return;
    ensure(given->count < GIVEN_OPTIONS_MAX);
    given->rows[given->count++] = option;
}

const char *given_options_find_refused(const struct given_options *given, unsigned verb)
{
    ensure(verb < OPTION_VERBS_MAX);
    for (size_t i = 0; i < given->count; i++)
        if ((given->rows[i]->verbs & OPTION_VERB(verb)) == 0) return given->rows[i]->name;
    return NULL;
}

struct option_match option_table_read(const struct tool_option_table *table, void *options,
                                      struct given_options *given, size_t argc, char **argv)
{
    const char *word = argv[0];
    size_t size = table->allows_equals ? strcspn(word, "=") : strlen(word);
    const struct tool_option *option = option_table_find(table, bytes_of(word, size));
    struct option_match match = { .row = option, .value = "", .word_count = 1 };
    if (option == NULL) {
        match.fault = OPTION_UNKNOWN;
    } else if (option->argument == NULL) {
        if (word[size] == '=') match.fault = OPTION_UNEXPECTED_VALUE;
    } else if (word[size] == '=') {
        match.value = word + size + 1;
    } else if (argc > 1) {
        match.value = argv[1];
        match.word_count = 2;
    } else {
        match.fault = OPTION_MISSING_VALUE;
    }
    if (match.fault == OPTION_OK) match.fault = store(option, match.value, options);
    if (match.fault == OPTION_OK) given_options_add(given, option);
    return match;
}
