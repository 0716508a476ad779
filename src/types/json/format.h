/* Formats stored JSON text with the white space that JSON.GET's options ask for. */
#ifndef EIR_TYPES_JSON_FORMAT_H
#define EIR_TYPES_JSON_FORMAT_H

#include "base/buffer.h"

struct json_format {
    /* Printed before each child of a JSON array or object, and before the closing bracket that
     * follows the last child. */
    struct bytes newline;
    struct bytes indent; /* printed after each `newline`, once per nesting level */
    struct bytes space;  /* the text printed after the colon of each object member */
};

/* Appends the formatted text. Returns false, without allocating, if it would exceed `size_max`. */
bool json_format(struct bytes text, const struct json_format *format, size_t size_max,
                 struct buffer *into);

#endif
