/* Definitions and requests as the tests of their parsers write them: arguments in one line, which
 * are parted by spaces. */
#ifndef EIR_TESTS_UNIT_SEARCH_SPOKEN_H
#define EIR_TESTS_UNIT_SEARCH_SPOKEN_H

#include "search/definition.h"

#define SPOKEN_MAX 4200

struct spoken {
    struct bytes argv[SPOKEN_MAX];
    size_t argc;
};

/* Two spaces in a row enclose an empty argument. */
static inline void spoken_add(struct spoken *spoken, struct bytes line)
{
    if (line.size == 0) return;
    for (struct bytes word; bytes_next_part(&line, ' ', &word);) {
        ck_assert_uint_lt(spoken->argc, SPOKEN_MAX);
        spoken->argv[spoken->argc++] = word;
    }
}

static inline struct search_definition *spoken_define(struct bytes line, struct search_error *error)
{
    struct spoken spoken;
    spoken.argc = 0;
    spoken_add(&spoken, line);
    return search_definition_create(spoken.argv, spoken.argc, error);
}

static inline void spoken_repeat(struct buffer *line, const char *piece, size_t count)
{
    for (size_t i = 0; i < count; i++) buffer_append_text(line, piece);
}

#define COUNT_OF(array) (sizeof(array) / sizeof((array)[0]))

#endif
