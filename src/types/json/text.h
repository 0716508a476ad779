/* Canonical JSON text: the one form in which documents are kept, compared, saved and sent.
 *
 * It has no white space, no name twice in an object, and one spelling for each string. Numbers keep
 * the digits that they came with. Only json_parse makes it from outside bytes; the functions here
 * trust it. */
#ifndef EIR_TYPES_JSON_TEXT_H
#define EIR_TYPES_JSON_TEXT_H

#include "base/buffer.h"

/* The limit on a document's text. It equals the largest argument of a request, because a request
 * must be able to carry a whole document. */
#define JSON_SIZE_MAX (512 * MIB)
/* The limit on nested containers, whatever json.max-path-limit says. It also bounds recursion. */
#define JSON_DEPTH_MAX 1000

enum json_type {
    JSON_NULL,
    JSON_BOOLEAN,
    JSON_NUMBER,
    JSON_STRING,
    JSON_ARRAY,
    JSON_OBJECT,
};

/* The errors that a user can cause with JSON commands. commands/json.c has their texts. */
enum json_fault {
    JSON_OK,
    JSON_BAD_TEXT,
    JSON_TOO_DEEP,
    JSON_TOO_LARGE,
    JSON_TOO_COSTLY,
    JSON_UNCLEAR_WRITE,
    JSON_BAD_PATH,
    JSON_BAD_NAME,
    JSON_BAD_NUMBER,
    JSON_BAD_INDEX,
    JSON_EMPTY_TOKEN,
    JSON_ZERO_STEP,
    JSON_PATH_TOO_LONG,
    JSON_PATH_TOO_DEEP,
    JSON_TOO_MANY_DESCENTS,
    JSON_NO_MATCH,
    JSON_NO_PLACE_FOR_MEMBER,
    JSON_OUT_OF_BOUNDS,
    JSON_NOT_BOOLEAN,
    JSON_NOT_NUMBER,
    JSON_NOT_STRING,
    JSON_NOT_ARRAY,
    JSON_NOT_OBJECT,
    JSON_SUM_OVERFLOWS,
    JSON_PRODUCT_OVERFLOWS,
    JSON_FAULT_COUNT
};

/* Appends the canonical form of RFC 8259 text, and says how many containers nest in it. After a
 * fault `into` is as it was. */
enum json_fault json_parse(struct bytes input, unsigned depth_max, struct buffer *into,
                           unsigned *depth);
/* For an input that gave JSON_BAD_TEXT: the offset of the byte or the token that is wrong. */
size_t json_fault_offset(struct bytes input);

static inline enum json_type json_type_at(const char *text)
{
    switch (*text) {
    case 'n': return JSON_NULL;
    case 't':
    case 'f': return JSON_BOOLEAN;
    case '"': return JSON_STRING;
    case '[': return JSON_ARRAY;
    case '{': return JSON_OBJECT;
    default: return JSON_NUMBER;
    }
}

static inline bool json_is_opener(char byte)
{
    return byte == '[' || byte == '{';
}

static inline bool json_is_closer(char byte)
{
    return byte == ']' || byte == '}';
}

/* Returns the end of the JSON value that begins at `at`, or NULL if it is a string, array or object
 * that continues past `end`. */
const char *json_skip(const char *at, const char *end);

/* ---- Strings. A "string" is text with its quotes; "bytes" are what it stands for. ---- */

#define JSON_ESCAPE_MAX 6
/* Writes one byte as it appears in a JSON string, escaped if necessary, and returns the length. */
size_t json_byte_spell(unsigned char byte, char text[JSON_ESCAPE_MAX]);
void json_string_encode(struct bytes bytes, struct buffer *into);
void json_string_decode(struct bytes string, struct buffer *into);
struct json_escapes {
    uint32_t size : 31;    /* the extra bytes that escape sequences take up in the JSON text */
    uint32_t has_zero : 1; /* the text has an escape sequence that stands for a zero byte */
};
struct json_escapes json_escapes_in(struct bytes text);

static inline bool json_text_has_zero(struct bytes text)
{
    return json_escapes_in(text).has_zero;
}

/* Returns the length of a JSON string once its quotes and escapes are decoded. */
size_t json_string_length(struct bytes string);
/* Compares the decoded bytes of two JSON strings, like memcmp. */
int json_string_compare(struct bytes a, struct bytes b);

/* ---- Numbers ---- */

struct json_numeric {
    bool is_integer; /* the number has no decimal point or exponent, and fits an int64_t */
    int64_t integer;
    double real; /* the number as a double; also set for integers */
};

struct json_numeric json_numeric_of(struct bytes number);
int json_numeric_compare(struct json_numeric a, struct json_numeric b);
/* These functions append a sum or a product, with the same digits as valkey-json, because a replica
 * computes them again, whether it runs Eir or Valkey. */
enum json_fault json_numeric_add(struct json_numeric a, struct json_numeric b, struct buffer *into);
enum json_fault json_numeric_multiply(struct json_numeric a, struct json_numeric b,
                                      struct buffer *into);
/* Appends a finite double in the fewest digits, and never as an integer: 1.5, 100.0, 1e30. */
void json_double_print(double value, struct buffer *into);

#endif
