/* Canonical text with white space, as JSON.GET's options ask for it. */
#ifndef EIR_TYPES_JSON_FORMAT_H
#define EIR_TYPES_JSON_FORMAT_H

#include "base/buffer.h"

struct json_format {
    struct bytes newline; /* before each child, and before the bracket behind the last */
    struct bytes indent;  /* after each `newline`, once for each level */
    struct bytes space;   /* behind each colon */
};

/* Appends the formatted text. Returns false, without allocating, if it would exceed `size_max`. */
bool json_format(struct bytes text, const struct json_format *format, size_t size_max,
                 struct buffer *into);

#endif
