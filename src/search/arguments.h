/* Reading the arguments of FT.CREATE and FT.SEARCH from left to right, and the errors of both. */
#ifndef EIR_SEARCH_ARGUMENTS_H
#define EIR_SEARCH_ARGUMENTS_H

#include "base/bytes.h"
#include "search/limits.h"

/* A client's text as an error may show it: cut short, and without control characters. */
struct shown_text {
    char text[48];
};
struct shown_text search_shown(struct bytes text);
/* Sets the error, and returns false. */
bool search_fail(struct search_error *error, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

struct arguments {
    const struct bytes *argv;
    size_t count;
    size_t at; /* the next one to be read */
    /* What errors call argv[0]. The argument after the command's name is number 1. */
    size_t first_number;
    struct search_error *error;
};

static inline size_t arguments_left(const struct arguments *arguments)
{
    return arguments->count - arguments->at;
}

/* Returns the argument that stands `ahead` after the next one; empty beyond the end. */
struct bytes arguments_peek(const struct arguments *arguments, size_t ahead);
/* Reads the next argument if it is this keyword. */
bool arguments_accept(struct arguments *arguments, const char *keyword);
/* The same for a list that ends with NULL. Both return the keyword's index there, or -1. */
int arguments_accept_any(struct arguments *arguments, const char *const *keywords);
int arguments_find_keyword(struct bytes word, const char *const *keywords);

/* Sets the error, with the place of the argument that was read last, and returns false. */
bool arguments_fail(struct arguments *arguments, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* The same for a keyword that other servers have. */
bool arguments_refuse(struct arguments *arguments, const char *keyword);
/* Reads the next argument, and fails because it is no keyword that may stand there. */
bool arguments_fail_unknown(struct arguments *arguments);

/* These read the value of the option `keyword`. False: the error is set. */
bool arguments_text(struct arguments *arguments, const char *keyword, struct bytes *value);
bool arguments_integer(struct arguments *arguments, const char *keyword, uint64_t min, uint64_t max,
                       uint64_t *value);
/* A fraction is rounded up: redis-py sends times as floats. The value fits 32 bits. */
bool arguments_milliseconds(struct arguments *arguments, const char *keyword, uint64_t *value);
bool arguments_double(struct arguments *arguments, const char *keyword, double *value);
bool arguments_language(struct arguments *arguments, const char **name);
/* Reads a count of at most `max`, and as many arguments, which stay borrowed. */
bool arguments_list(struct arguments *arguments, const char *keyword, size_t max,
                    const struct bytes **list, size_t *count);

size_t arguments_total_size(const struct bytes *list, size_t count);

#endif
