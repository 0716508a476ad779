/* The JSON writer, which places the commas and escapes strings. */
#include "base/json.h"

#include "base/text.h"
#include <math.h>

void json_fini(struct json *json)
{
    buffer_fini(&json->text);
}

static void append_escape(struct buffer *into, unsigned char byte)
{
    static const char letters[][2] = { { '"', '"' },  { '\\', '\\' }, { '\n', 'n' }, { '\r', 'r' },
                                       { '\t', 't' }, { '\b', 'b' },  { '\f', 'f' } };
    for (size_t i = 0; i < COUNT_OF(letters); ++i) {
        if (byte != (unsigned char)letters[i][0]) continue;
        buffer_printf(into, "\\%c", letters[i][1]);
        return;
    }
    buffer_printf(into, "\\u%04x", byte);
}

void json_append_string(struct buffer *into, struct bytes text)
{
    buffer_append_byte(into, '"');
    while (text.size > 0) {
        unsigned char byte = (unsigned char)text.data[0];
        size_t size = text_character_size(text);
        if (size == 0 || byte < ' ' || byte == '"' || byte == '\\')
            append_escape(into, byte);
        else
            buffer_append(into, bytes_of(text.data, size));
        text = bytes_from(text, MAX(size, (size_t)1));
    }
    buffer_append_byte(into, '"');
}

static void begin(struct json *json, const char *name)
{
    if (json->needs_comma) buffer_append_byte(&json->text, ',');
    json->needs_comma = true;
    if (name == NULL) return;
    json_append_string(&json->text, bytes_text(name));
    buffer_append_byte(&json->text, ':');
}

void json_open(struct json *json, const char *name, char bracket)
{
    begin(json, name);
    buffer_append_byte(&json->text, bracket);
    json->needs_comma = false;
}

void json_close(struct json *json, char bracket)
{
    buffer_append_byte(&json->text, bracket);
    json->needs_comma = true;
}

void json_bytes(struct json *json, const char *name, struct bytes value)
{
    begin(json, name);
    json_append_string(&json->text, value);
}

void json_text(struct json *json, const char *name, const char *value)
{
    json_bytes(json, name, bytes_text(value));
}

void json_integer(struct json *json, const char *name, int64_t value)
{
    begin(json, name);
    buffer_append_int(&json->text, value);
}

void json_boolean(struct json *json, const char *name, bool value)
{
    begin(json, name);
    buffer_append_text(&json->text, value ? "true" : "false");
}

void json_null(struct json *json, const char *name)
{
    begin(json, name);
    buffer_append_text(&json->text, "null");
}

void json_number(struct json *json, const char *name, double value)
{
    begin(json, name);
    buffer_printf(&json->text, "%.6g", isfinite(value) ? value : 0.0);
}
