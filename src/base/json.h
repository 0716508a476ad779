/* A JSON text, written from left to right. */
#ifndef EIR_BASE_JSON_H
#define EIR_BASE_JSON_H

#include "base/buffer.h"

/* A zeroed writer holds an empty text. Pass NULL as `name` to write an array element or the
 * top-level value. */
struct json {
    struct buffer text;
    bool needs_comma;
};

void json_fini(struct json *json);
void json_open(struct json *json, const char *name, char bracket); /* `bracket` is '{' or '[' */
void json_close(struct json *json, char bracket);                  /* `bracket` is '}' or ']' */
void json_text(struct json *json, const char *name, const char *value);
void json_bytes(struct json *json, const char *name, struct bytes value);
void json_integer(struct json *json, const char *name, int64_t value);
void json_boolean(struct json *json, const char *name, bool value);
void json_null(struct json *json, const char *name);
void json_number(struct json *json, const char *name, double value);

/* Appends any bytes as a JSON string. A byte that is not UTF-8 is written as \u00XX. */
void json_append_string(struct buffer *into, struct bytes text);

#endif
