/* The JSON decoder of `cjson`.
 *
 * The input is untrusted. It is read in one pass, without recursion: incomplete tables stay on the
 * Lua stack, an object with its pending key above it, and `levels` records their kinds. The input
 * ends at its first zero byte, and Lua terminates every string with one, so no loop here checks the
 * length. */
#include "script/cjson.h"
#include "script/steps.h"
#include "script/text.h"
#include <lauxlib.h>
#include <stdlib.h>

enum token {
    TOKEN_OBJECT_BEGIN,
    TOKEN_OBJECT_END,
    TOKEN_ARRAY_BEGIN,
    TOKEN_ARRAY_END,
    TOKEN_STRING, /* tokens from here to TOKEN_NULL leave their value on the Lua stack */
    TOKEN_NUMBER,
    TOKEN_BOOLEAN,
    TOKEN_NULL,
    TOKEN_COLON,
    TOKEN_COMMA,
    TOKEN_END,
    TOKEN_WRONG, /* invalid JSON; the field `problem` describes the error */
};

struct decode_level {
    uint32_t count; /* in an array, the number of elements so far */
    uint32_t is_object;
};

struct decoder {
    lua_State *lua;
    const struct cjson_options *options;
    const char *start;   /* the start of the JSON text */
    const char *at;      /* the next unread byte of the JSON text */
    const char *token;   /* the start of the last token, or the position of an error */
    const char *problem; /* the error message for an invalid token */
    struct text string;  /* buffer for a string with escapes */
    struct text levels;
    struct steps steps;
};

static enum token found_problem(struct decoder *decoder, const char *at, const char *problem)
{
    decoder->token = at;
    decoder->problem = problem;
    return TOKEN_WRONG;
}

/* --- Strings --- */

/* Returns the value of four hexadecimal digits, or -1 if they are invalid. */
static int32_t read_hex(const char *text)
{
    int32_t code = 0;
    for (int i = 0; i < 4; ++i) {
        char digit = text[i];
        if (digit >= '0' && digit <= '9')
            code = code * 16 + digit - '0';
        else if ((digit | 0x20) >= 'a' && (digit | 0x20) <= 'f')
            code = code * 16 + (digit | 0x20) - 'a' + 10;
        else
            return -1;
    }
    return code;
}

static void append_utf8(struct text *string, uint32_t code)
{
    char bytes[4];
    size_t size = code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
    static const uint8_t first[] = { 0, 0, 0xC0, 0xE0, 0xF0 };
    for (size_t i = size - 1; i > 0; --i) {
        bytes[i] = (char)(0x80 | (code & 0x3F));
        code >>= 6;
    }
    bytes[0] = (char)(first[size] | code);
    text_append(string, bytes, size);
}

/* Reads `\u00e9`, or a surrogate pair of two such escapes. */
static bool read_unicode(struct decoder *decoder)
{
    const char *at = decoder->at;
    int32_t code = read_hex(at + 2);
    if (code < 0 || (code >= 0xDC00 && code <= 0xDFFF)) return false;
    at += 6;
    if (code >= 0xD800 && code <= 0xDBFF) {
        int32_t low = at[0] == '\\' && at[1] == 'u' ? read_hex(at + 2) : -1;
        if (low < 0xDC00 || low > 0xDFFF) return false;
        code = 0x10000 + (code - 0xD800) * 0x400 + (low - 0xDC00);
        at += 6;
    }
    append_utf8(&decoder->string, (uint32_t)code);
    decoder->at = at;
    return true;
}

/* Decodes a backslash escape in a JSON string. Returns NULL on success, or an error message. */
static const char *read_escape(struct decoder *decoder)
{
    static const char letters[] = "\"\\/bfnrt";
    static const char meanings[] = "\"\\/\b\f\n\r\t";
    char letter = decoder->at[1];
    if (letter == 'u') return read_unicode(decoder) ? NULL : "invalid unicode escape code";
    const char *found = letter == '\0' ? NULL : strchr(letters, letter);
    if (found == NULL) return "invalid escape code";
    text_append_byte(&decoder->string, meanings[found - letters]);
    decoder->at += 2;
    return NULL;
}

static enum token read_string(struct decoder *decoder)
{
    struct text *string = &decoder->string;
    const char *start = ++decoder->at;
    string->size = 0;
    for (;;) {
        const char *plain = decoder->at;
        const char *at = plain + strcspn(plain, "\"\\");
        decoder->at = at;
        if (*at == '\0') return found_problem(decoder, at, "unexpected end of string");
        /* A string without escapes is pushed straight from the input. */
        if (*at == '"' && plain == start) {
            lua_pushlstring(decoder->lua, start, (size_t)(at - start));
            break;
        }
        text_append(string, plain, (size_t)(at - plain));
        if (*at == '"') {
            text_push(string);
            break;
        }
        const char *problem = read_escape(decoder);
        if (problem != NULL) return found_problem(decoder, at, problem);
    }
    ++decoder->at;
    steps_add(&decoder->steps, (size_t)(decoder->at - start) / 4);
    return TOKEN_STRING;
}

/* --- Numbers --- */

/* Whether the text at `at`, after an optional minus sign, is a number that strtod accepts but JSON
 * does not. */
static bool is_invalid_number(const char *at)
{
    if (*at == '-') ++at;
    if (*at == '0') return (at[1] >= '0' && at[1] <= '9') || (at[1] | 0x20) == 'x';
    return *at == '+' || (*at | 0x20) == 'i' || (*at | 0x20) == 'n';
}

static bool is_digit(char byte)
{
    return byte >= '0' && byte <= '9';
}

static bool may_continue_number(char byte)
{
    return is_digit(byte) || byte == '.' || (byte | 0x20) == 'e' || (byte | 0x20) == 'x';
}

static enum token read_number(struct decoder *decoder)
{
    if (!decoder->options->decode_invalid && is_invalid_number(decoder->at))
        return found_problem(decoder, decoder->at, "invalid number");
    /* Fast path for up to 15 digits: read them as an integer, and divide by a power of ten. Both
     * numbers are exact in a double, so the division rounds as strtod does. */
    const char *digits = decoder->at + (*decoder->at == '-');
    const char *at = digits;
    int64_t integer = 0, scale = 1;
    for (; at < digits + 15 && is_digit(*at); ++at) integer = integer * 10 + (*at - '0');
    if (at > digits && *at == '.' && is_digit(at[1]))
        for (++at; at < digits + 16 && is_digit(*at); ++at, scale *= 10)
            integer = integer * 10 + (*at - '0');
    double number;
    if (at > digits && !may_continue_number(*at)) {
        number = (double)integer / (double)scale;
        if (digits > decoder->at) number = -number;
        decoder->at = at;
    } else {
        char *end;
        number = strtod(decoder->at, &end);
        if (end == decoder->at) return found_problem(decoder, decoder->at, "invalid number");
        steps_add(&decoder->steps, (size_t)(end - decoder->at) / 4);
        decoder->at = end;
    }
    lua_pushnumber(decoder->lua, number);
    return TOKEN_NUMBER;
}

/* --- Tokens --- */

static bool skip_word(struct decoder *decoder, const char *word)
{
    size_t size = strlen(word);
    if (strncmp(decoder->at, word, size) != 0) return false;
    decoder->at += size;
    return true;
}

static enum token read_word(struct decoder *decoder)
{
    if (skip_word(decoder, "true")) {
        lua_pushboolean(decoder->lua, true);
        return TOKEN_BOOLEAN;
    }
    if (skip_word(decoder, "false")) {
        lua_pushboolean(decoder->lua, false);
        return TOKEN_BOOLEAN;
    }
    if (skip_word(decoder, "null")) {
        lua_pushlightuserdata(decoder->lua, NULL);
        return TOKEN_NULL;
    }
    if (decoder->options->decode_invalid &&
        (strncasecmp(decoder->at, "inf", 3) == 0 || strncasecmp(decoder->at, "nan", 3) == 0))
        return read_number(decoder);
    return found_problem(decoder, decoder->at, "invalid token");
}

static enum token read_token(struct decoder *decoder)
{
    const char *at = decoder->at;
    while (*at == ' ' || *at == '\n' || *at == '\r' || *at == '\t') ++at;
    steps_add(&decoder->steps, 1 + (size_t)(at - decoder->at) / 4);
    decoder->at = decoder->token = at;
    switch (*at) {
    case '"': return read_string(decoder);
    case '+':
        if (!decoder->options->decode_invalid) return read_word(decoder);
        return read_number(decoder);
    case '-':
    case '0' ... '9': return read_number(decoder);
    case '\0': return TOKEN_END;
    case '{': ++decoder->at; return TOKEN_OBJECT_BEGIN;
    case '}': ++decoder->at; return TOKEN_OBJECT_END;
    case '[': ++decoder->at; return TOKEN_ARRAY_BEGIN;
    case ']': ++decoder->at; return TOKEN_ARRAY_END;
    case ':': ++decoder->at; return TOKEN_COLON;
    case ',': ++decoder->at; return TOKEN_COMMA;
    default: return read_word(decoder);
    }
}

/* The token names are those of lua-cjson, because scripts and tests compare the messages. */
static void expected(struct decoder *decoder, const char *what, enum token token)
{
    static const char *const names[] = {
        [TOKEN_OBJECT_BEGIN] = "T_OBJ_BEGIN",
        [TOKEN_OBJECT_END] = "T_OBJ_END",
        [TOKEN_ARRAY_BEGIN] = "T_ARR_BEGIN",
        [TOKEN_ARRAY_END] = "T_ARR_END",
        [TOKEN_STRING] = "T_STRING",
        [TOKEN_NUMBER] = "T_NUMBER",
        [TOKEN_BOOLEAN] = "T_BOOLEAN",
        [TOKEN_NULL] = "T_NULL",
        [TOKEN_COLON] = "T_COLON",
        [TOKEN_COMMA] = "T_COMMA",
        [TOKEN_END] = "T_END",
    };
    luaL_error(decoder->lua, "Expected %s but found %s at character %d", what,
               token == TOKEN_WRONG ? decoder->problem : names[token],
               (int)(decoder->token - decoder->start + 1));
}

/* --- Tables --- */

static struct decode_level *innermost(struct decoder *decoder)
{
    return (struct decode_level *)(void *)(decoder->levels.data + decoder->levels.size) - 1;
}

static void open_table(struct decoder *decoder, enum token token)
{
    if (token != TOKEN_OBJECT_BEGIN && token != TOKEN_ARRAY_BEGIN)
        expected(decoder, "value", token);
    size_t depth = decoder->levels.size / sizeof(struct decode_level) + 1;
    /* The Lua stack needs room for a key, a value, and what an error pushes. */
    if (depth > (size_t)decoder->options->decode_depth || !lua_checkstack(decoder->lua, 6))
        luaL_error(decoder->lua, "Found too many nested data structures (%d) at character %d",
                   (int)depth, (int)(decoder->at - decoder->start));
    struct decode_level level = { .is_object = token == TOKEN_OBJECT_BEGIN };
    text_append(&decoder->levels, &level, sizeof(level));
    lua_newtable(decoder->lua);
}

/* Returns true if the token closes the innermost table, which is then a complete value on top of
 * the stack. */
static bool closes_table(struct decoder *decoder, enum token token)
{
    if (token != (innermost(decoder)->is_object ? TOKEN_OBJECT_END : TOKEN_ARRAY_END)) return false;
    decoder->levels.size -= sizeof(struct decode_level);
    return true;
}

/* In an object, reads the key and the colon. Returns the first token of the value. */
static enum token begin_element(struct decoder *decoder, enum token token)
{
    if (!innermost(decoder)->is_object) return token;
    if (token != TOKEN_STRING) expected(decoder, "object key string", token);
    token = read_token(decoder);
    if (token != TOKEN_COLON) expected(decoder, "colon", token);
    return read_token(decoder);
}

/* Stores the top value in the innermost table. Returns the next token: a comma or the table's
 * end. */
static enum token store_value(struct decoder *decoder)
{
    struct decode_level *level = innermost(decoder);
    if (level->is_object)
        lua_rawset(decoder->lua, -3);
    else
        lua_rawseti(decoder->lua, -2, (int)++level->count);
    enum token token = read_token(decoder);
    if (token != TOKEN_COMMA && token != (level->is_object ? TOKEN_OBJECT_END : TOKEN_ARRAY_END))
        expected(decoder, level->is_object ? "comma or object end" : "comma or array end", token);
    return token;
}

static void read_value(struct decoder *decoder)
{
    enum token token = read_token(decoder);
    for (;;) {
        if (token < TOKEN_STRING || token > TOKEN_NULL) {
            open_table(decoder, token);
            token = read_token(decoder);
            if (!closes_table(decoder, token)) {
                token = begin_element(decoder, token);
                continue;
            }
        }
        do { /* store the decoded value in its enclosing table; repeat if that table ends too */
            if (decoder->levels.size == 0) return;
            token = store_value(decoder);
        } while (closes_table(decoder, token));
        token = begin_element(decoder, read_token(decoder));
    }
}

void cjson_decode(lua_State *lua, const struct cjson_options *options)
{
    size_t size;
    const char *json = luaL_checklstring(lua, 1, &size);
    if (size >= 2 && (json[0] == '\0' || json[1] == '\0'))
        luaL_error(lua, "JSON parser does not support UTF-16 or UTF-32");
    struct decoder decoder = {
        .lua = lua, .options = options, .start = json, .at = json, .steps = { .lua = lua }
    };
    text_init(&decoder.string, lua);
    text_init(&decoder.levels, lua);
    read_value(&decoder);
    enum token token = read_token(&decoder);
    if (token != TOKEN_END) expected(&decoder, "the end", token);
}
