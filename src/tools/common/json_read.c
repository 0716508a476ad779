/* Reads JSON token by token. Callers know the structure that they expect, so no tree is built. */
#include "tools/common/json_read.h"

#define DEPTH_MAX 16

static bool is_one_of(char c, const char *set)
{
    return c != '\0' && strchr(set, c) != NULL;
}

void json_skip_blanks(struct bytes *rest)
{
    while (rest->size > 0 && is_one_of(rest->data[0], " \t\r\n")) *rest = bytes_from(*rest, 1);
}

bool json_take_char(struct bytes *rest, char c)
{
    json_skip_blanks(rest);
    if (rest->size == 0 || rest->data[0] != c) return false;
    *rest = bytes_from(*rest, 1);
    return true;
}

bool json_take_string(struct bytes *rest, struct bytes *text)
{
    if (!json_take_char(rest, '"')) return false;
    size_t end = 0;
    while (end < rest->size && rest->data[end] != '"') end += rest->data[end] == '\\' ? 2 : 1;
    if (end >= rest->size) return false;
    *text = bytes_of(rest->data, end);
    *rest = bytes_from(*rest, end + 1);
    return true;
}

struct bytes json_take_word(struct bytes *rest)
{
    json_skip_blanks(rest);
    size_t end = 0;
    while (end < rest->size && !is_one_of(rest->data[end], " \t\r\n,:[]{}\"")) end++;
    struct bytes word = bytes_of(rest->data, end);
    *rest = bytes_from(*rest, end);
    return word;
}

bool json_skip_value(struct bytes *rest)
{
    unsigned depth = 0;
    struct bytes text;
    do {
        if (json_take_char(rest, '[') || json_take_char(rest, '{')) {
            if (++depth > DEPTH_MAX) return false;
        } else if (depth > 0 && (json_take_char(rest, ']') || json_take_char(rest, '}'))) {
            depth--;
        } else if (depth > 0 && (json_take_char(rest, ',') || json_take_char(rest, ':'))) {
            continue;
        } else if (json_take_word(rest).size == 0 && !json_take_string(rest, &text)) {
            return false;
        }
    } while (depth > 0);
    return true;
}

static bool take_code_unit(struct bytes *rest, uint32_t *unit)
{
    static const char digits[] = "0123456789abcdef0123456789ABCDEF";
    if (rest->size < 6 || !bytes_starts_with(*rest, BYTES("\\u"))) return false;
    *unit = 0;
    for (size_t i = 2; i < 6; i++) {
        if (!is_one_of(rest->data[i], digits)) return false;
        *unit = *unit << 4 | (uint32_t)(strchr(digits, rest->data[i]) - digits) % 16;
    }
    *rest = bytes_from(*rest, 6);
    return true;
}

static bool take_code_point(struct bytes *rest, struct buffer *into)
{
    uint32_t code, low;
    if (!take_code_unit(rest, &code)) return false;
    if (code < 0x80 || (code >= 0xdc80 && code <= 0xdcff)) {
        buffer_append_byte(into, (char)(code & 0xff));
        return true;
    }
    if (code >= 0xd800 && code <= 0xdfff) {
        if (code >= 0xdc00 || !take_code_unit(rest, &low) || low >> 10 != 0xdc00 >> 10)
            return false;
        code = 0x10000 + ((code & 0x3ff) << 10 | (low & 0x3ff));
    }
    unsigned more = code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
    buffer_append_byte(into, (char)((0xff80U >> more | code >> 6 * more) & 0xff));
    while (more-- > 0) buffer_append_byte(into, (char)(0x80 | (code >> 6 * more & 0x3f)));
    return true;
}

bool json_unescape(struct bytes text, struct buffer *into)
{
    static const char letters[] = "\"\\/bfnrt", meanings[] = "\"\\/\b\f\n\r\t";
    while (text.size > 0) {
        if (text.data[0] != '\\') {
            buffer_append_byte(into, text.data[0]);
            text = bytes_from(text, 1);
        } else if (text.size > 1 && is_one_of(text.data[1], letters)) {
            buffer_append_byte(into, meanings[strchr(letters, text.data[1]) - letters]);
            text = bytes_from(text, 2);
        } else if (!take_code_point(&text, into)) {
            return false;
        }
    }
    return true;
}
