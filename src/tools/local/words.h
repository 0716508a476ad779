/* A growing list of texts: a command line, or a part of one. */
#ifndef EIR_TOOLS_LOCAL_WORDS_H
#define EIR_TOOLS_LOCAL_WORDS_H

#include "base/buffer.h"
#include <stdarg.h>

/* A list of strings. A zeroed struct is an empty list. */
struct word_list {
    char **items; /* owned, as is each string; the words, followed by NULL */
    size_t count;
};

void words_fini(struct word_list *words);
void words_adopt(struct word_list *words, char *word);
/* Appends a copy of each string argument to the list. The last argument must be NULL. */
void words_add(struct word_list *words, ...) __attribute__((sentinel));
/* Quotes and joins the words into a command line for a Unix shell. The caller owns the result. */
char *words_quote(const struct word_list *words);
/* Formats a text as printf does. The caller owns the result. */
char *word_format(const char *format, ...) __attribute__((format(printf, 1, 2)));
char *word_format_list(const char *format, va_list arguments) __attribute__((format(printf, 1, 0)));

#endif
