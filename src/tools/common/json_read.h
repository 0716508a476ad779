/* Reading JSON from left to right. Each function skips blanks, and consumes from `rest`. */
#ifndef EIR_TOOLS_COMMON_JSON_READ_H
#define EIR_TOOLS_COMMON_JSON_READ_H

#include "base/buffer.h"

void json_skip_blanks(struct bytes *rest);
/* Consumes the character `c`. If another comes next, consumes only blanks and returns false. */
bool json_take_char(struct bytes *rest, char c);
/* Reads a JSON string. `text` is what stands between the quotes, with its escapes. */
bool json_take_string(struct bytes *rest, struct bytes *text);
/* Reads a number, null, true or false. */
struct bytes json_take_word(struct bytes *rest);
bool json_skip_value(struct bytes *rest);
/* Appends the bytes that a string means. \udc80 to \udcff are bytes that were no UTF-8, as Python
 * writes them in file names and arguments. */
bool json_unescape(struct bytes text, struct buffer *into);

#endif
