/* The input of the fuzzers of search: one argument in each line. */
#ifndef EIR_TESTS_FUZZ_SEARCH_LINES_H
#define EIR_TESTS_FUZZ_SEARCH_LINES_H

#include "base/ensure.h"
#include "base/memory.h"
#include "search/definition.h"

#define LINES_MAX 256

struct lines {
    struct bytes argv[LINES_MAX];
    size_t argc;
};

/* Each argument gets a block of its own, so that a sanitizer sees a read beyond its end. */
static inline void lines_init(struct lines *lines, struct bytes text, char separator)
{
    lines->argc = 0;
    for (struct bytes line; lines->argc < LINES_MAX && bytes_next_part(&text, separator, &line);) {
        char *copy = line.size > 0 ? memcpy(memory_alloc(line.size), line.data, line.size) : NULL;
        lines->argv[lines->argc++] = bytes_of(copy, line.size);
    }
}

static inline void lines_fini(struct lines *lines)
{
    for (size_t i = 0; i < lines->argc; i++) memory_free((void *)(uintptr_t)lines->argv[i].data);
}

/* An error must be fit for one line of a reply. */
static inline void check_error(const struct search_error *error)
{
    ensure(error->text[0] != 0);
    for (const char *byte = error->text; *byte != 0; byte++) ensure((uint8_t)*byte >= ' ');
}

#endif
