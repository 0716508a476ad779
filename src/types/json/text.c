/* Reading canonical text: where values end, and what strings and numbers stand for. */
#include "types/json/text.h"

#include "base/decimal.h"
#include "base/ensure.h"
#include "base/memory.h"
#include "base/number.h"
#include "types/json/words.h"
#include <math.h>
#include <stdckdint.h>
#include <stdlib.h>

/* ---- Skipping ---- */

static inline const char *skip_string(const char *at, const char *end)
{
    for (at++; at < end;) {
        if (end - at >= SPAN_MAX) {
            unsigned span = string_span(at);
            at += span;
            if (span == SPAN_MAX) continue;
        }
        if (*at == '"') return at + 1;
        if (*at == '\\' && ++at == end) break;
        at++;
    }
    return NULL;
}

static const char *skip_container(const char *at, const char *end)
{
    unsigned depth = 0;
    while (at != NULL && at < end) {
        char byte = *at;
        if (byte == '"') {
            at = skip_string(at, end);
            continue;
        }
        at++;
        if (json_is_opener(byte)) depth++;
        if (json_is_closer(byte) && --depth == 0) return at;
    }
    return NULL;
}

const char *json_skip(const char *at, const char *end)
{
    if (*at == '"') return skip_string(at, end);
    if (json_is_opener(*at)) return skip_container(at, end);
    while (at < end && *at != ',' && !json_is_closer(*at)) at++;
    return at;
}

/* ---- Strings ---- */

static const char escaped_bytes[] = "\"\\\b\f\n\r\t";
static const char escape_letters[] = "\"\\bfnrt";
static const char hex_digits[] = "0123456789ABCDEF";

size_t json_byte_spell(unsigned char byte, char text[JSON_ESCAPE_MAX])
{
    if (byte >= ' ' && byte != '"' && byte != '\\') {
        text[0] = (char)byte;
        return 1;
    }
    const char *known = byte == 0 ? NULL : strchr(escaped_bytes, byte);
    text[0] = '\\';
    if (known != NULL) {
        text[1] = escape_letters[known - escaped_bytes];
        return 2;
    }
    text[1] = 'u';
    text[2] = text[3] = '0';
    text[4] = hex_digits[byte >> 4];
    text[5] = hex_digits[byte & 15];
    return JSON_ESCAPE_MAX;
}

void json_string_encode(struct bytes bytes, struct buffer *into)
{
    buffer_append_byte(into, '"');
    for (size_t i = 0; i < bytes.size; i++) {
        char *room = buffer_reserve(into, JSON_ESCAPE_MAX);
        into->size += json_byte_spell((unsigned char)bytes.data[i], room);
    }
    buffer_append_byte(into, '"');
}

/* The next byte of a string, or -1 at its closing quote. */
static inline int take_byte(const char **at)
{
    const char *text = *at;
    if (text[0] == '"') return -1;
    *at += text[0] != '\\' ? 1 : text[1] != 'u' ? 2 : JSON_ESCAPE_MAX;
    if (text[0] != '\\') return (unsigned char)text[0];
    if (text[1] != 'u') return escaped_bytes[strchr(escape_letters, text[1]) - escape_letters];
    return (text[4] - '0') << 4 | (int)(strchr(hex_digits, text[5]) - hex_digits);
}

void json_string_decode(struct bytes string, struct buffer *into)
{
    const char *at = string.data + 1;
    (void)buffer_reserve(into, string.size);
    for (int byte; (byte = take_byte(&at)) >= 0;) into->data[into->size++] = (char)byte;
}

struct json_escapes json_escapes_in(struct bytes text)
{
    if (text.size == 0) return (struct json_escapes){ 0 };
    size_t total = 0;
    bool has_zero = false;
    const char *end = text.data + text.size;
    for (const char *at = text.data; (at = memchr(at, '\\', (size_t)(end - at))) != NULL;) {
        size_t size = at[1] == 'u' ? JSON_ESCAPE_MAX : 2;
        total += size - 1;
        has_zero |= size == JSON_ESCAPE_MAX && memcmp(at + 2, "0000", 4) == 0;
        at += size;
    }
    return (struct json_escapes){ (uint32_t)total, has_zero };
}

size_t json_string_length(struct bytes string)
{
    return string.size - 2 - json_escapes_in(string).size;
}

int json_string_compare(struct bytes a, struct bytes b)
{
    const char *left = a.data + 1;
    const char *right = b.data + 1;
    for (;;) {
        int ours = take_byte(&left);
        int theirs = take_byte(&right);
        if (ours != theirs || ours < 0) return ours - theirs;
    }
}

/* ---- Numbers ---- */

/* Parses a JSON number as a double. Unlike number_parse_double, it returns zero for a number that
 * is too small for a double. */
static double real_of(struct bytes number)
{
    char copy[64];
    if (bytes_to_text(number, copy, sizeof(copy))) return strtod(copy, NULL);
    char *long_copy = bytes_copy_text(number);
    double real = strtod(long_copy, NULL);
    memory_free(long_copy);
    return real;
}

struct json_numeric json_numeric_of(struct bytes number)
{
    struct json_numeric numeric = { 0 };
    numeric.is_integer = number_parse(number, &numeric.integer);
    numeric.real = numeric.is_integer ? (double)numeric.integer : real_of(number);
    return numeric;
}

int json_numeric_compare(struct json_numeric a, struct json_numeric b)
{
    if (a.is_integer && b.is_integer) return (a.integer > b.integer) - (a.integer < b.integer);
    return (a.real > b.real) - (a.real < b.real);
}

static bool append_real(double real, struct buffer *into)
{
    if (!isfinite(real)) return false;
    /* Print negative zero as "0", because canonical JSON text has no "-0". */
    buffer_printf(into, "%.17g", real == 0 ? 0 : real);
    return true;
}

enum json_fault json_numeric_add(struct json_numeric a, struct json_numeric b, struct buffer *into)
{
    int64_t sum;
    if (!a.is_integer || !b.is_integer || ckd_add(&sum, a.integer, b.integer))
        return append_real(a.real + b.real, into) ? JSON_OK : JSON_SUM_OVERFLOWS;
    buffer_append_int(into, sum);
    return JSON_OK;
}

enum json_fault json_numeric_multiply(struct json_numeric a, struct json_numeric b,
                                      struct buffer *into)
{
    double product = a.real * b.real;
    bool is_whole = product >= -0x1p63 && product < 0x1p63 && product == (double)(int64_t)product;
    if (!is_whole) return append_real(product, into) ? JSON_OK : JSON_PRODUCT_OVERFLOWS;
    buffer_append_int(into, (int64_t)product);
    return JSON_OK;
}

/* Doubles from 1e-6 up to 1e21 are printed without an exponent, as in JavaScript. */
void json_double_print(double value, struct buffer *into)
{
    static const char zeros[] = "000000000000000000000";
    struct decimal decimal = { .digits = "0", .count = 1, .exponent = 1 };
    ensure(isfinite(value));
    if (signbit(value)) buffer_append_byte(into, '-');
    if (value != 0) decimal_of(fabs(value), &decimal);
    const char *digits = decimal.digits;
    int count = decimal.count;
    int point = decimal.exponent;
    if (point > 21 || point <= -6)
        buffer_printf(into, "%c%s%.*se%d", digits[0], count > 1 ? "." : "", count - 1, digits + 1,
                      point - 1);
    else if (point <= 0)
        buffer_printf(into, "0.%.*s%.*s", -point, zeros, count, digits);
    else if (point < count)
        buffer_printf(into, "%.*s.%.*s", point, digits, count - point, digits + point);
    else
        buffer_printf(into, "%.*s%.*s.0", count, digits, point - count, zeros);
}
