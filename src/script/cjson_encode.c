/* The JSON encoder of `cjson`.
 *
 * Tables are walked without recursion, since they may be nested a thousand deep and the
 * interpreter's C stack is small. A table that is being written stays on the Lua stack, an object
 * with its current key above it. `levels` records the progress in each. */
#include "base/number.h"
#include "script/cjson.h"
#include "script/steps.h"
#include "script/text.h"
#include <lauxlib.h>
#include <limits.h>
#include <math.h>
#include <stdio.h>

struct encode_level {
    uint32_t count;  /* how many elements of this JSON array or object are written so far */
    uint32_t length; /* the length of the array being encoded; 0 for an object */
};

struct encoder {
    lua_State *lua;
    const struct cjson_options *options;
    struct text json;
    struct text levels;
    struct steps steps;
};

/* --- Scalars --- */

/* Returns the escape letter for a byte, or 0 if it needs none. `u` is followed by four digits. */
static char escape_of(uint8_t byte)
{
    switch (byte) {
    case '"':
    case '\\':
    case '/': return (char)byte;
    case '\b': return 'b';
    case '\t': return 't';
    case '\n': return 'n';
    case '\f': return 'f';
    case '\r': return 'r';
    default: return byte < 32 || byte == 127 ? 'u' : '\0';
    }
}

/* Whether one of eight bytes needs an escape. Subtracting n from every byte sets a top bit that was
 * clear only if some byte is below n. */
static bool has_escape(const char *data)
{
    const uint64_t ones = 0x0101010101010101;
    uint64_t word;
    memcpy(&word, data, sizeof(word));
    uint64_t below = (word - ones * 32) | ((word ^ ones * '"') - ones) |
                     ((word ^ ones * '\\') - ones) | ((word ^ ones * '/') - ones) |
                     ((word ^ ones * 127) - ones);
    return (below & ~word & ones * 128) != 0;
}

static void write_string(struct encoder *encoder, int index)
{
    size_t size;
    const char *data = lua_tolstring(encoder->lua, index, &size);
    const char *end = data + size;
    struct text *json = &encoder->json;
    text_append_byte(json, '"');
    while (data < end) {
        const char *plain = data;
        char escape = '\0';
        while (end - data >= 8 && !has_escape(data)) data += 8;
        while (data < end && (escape = escape_of((uint8_t)*data)) == '\0') ++data;
        text_append(json, plain, (size_t)(data - plain));
        if (data == end) break;
        char sequence[8] = { '\\', escape };
        if (escape == 'u')
            snprintf(sequence, sizeof(sequence), "\\u%04x", (unsigned)(uint8_t)*data);
        text_append(json, sequence, escape == 'u' ? 6 : 2);
        ++data;
    }
    text_append_byte(json, '"');
    steps_add(&encoder->steps, 1 + size / 4);
}

[[noreturn]] static void refuse(struct encoder *encoder, int index, const char *reason)
{
    luaL_error(encoder->lua, "Cannot serialise %s: %s", luaL_typename(encoder->lua, index), reason);
    __builtin_unreachable(); /* musl lacks the macro of C23 */
}

/* Prints what `%.*g` would, for the common numbers: those that a decimal of at most `precision`
 * digits gives exactly, and that need no exponent. Returns 0 for the others. */
static size_t print_short(double number, int precision, char *text)
{
    static const double powers[] = { 1e0, 1e1, 1e2,  1e3,  1e4,  1e5,  1e6, 1e7,
                                     1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14 };
    const size_t decimals_max = 6;
    double magnitude = fabs(number);
    if (magnitude < 1e-4 && (number != 0 || signbit(number))) return 0;
    for (size_t decimals = 0; decimals <= decimals_max; decimals++) {
        double scaled = magnitude * powers[decimals] + 0.5;
        if (scaled >= powers[precision]) break;
        int64_t digits = (int64_t)scaled;
        if ((double)digits / powers[decimals] != magnitude) continue;
        if (decimals == 0) return number_print((int64_t)number, text);
        int64_t unit = (int64_t)powers[decimals];
        size_t size = number < 0;
        text[0] = '-';
        size += number_print(digits / unit, text + size);
        /* To keep the fraction's leading zeros, print it with a 1 in front, and overwrite the 1
         * with the decimal point: 105 becomes .05. */
        char fraction[NUMBER_TEXT_MAX];
        number_print(unit + digits % unit, fraction);
        fraction[0] = '.';
        memcpy(text + size, fraction, 1 + decimals);
        return size + 1 + decimals;
    }
    return 0;
}

static void write_number(struct encoder *encoder, int index)
{
    double number = lua_tonumber(encoder->lua, index);
    int precision = encoder->options->precision;
    char text[NUMBER_TEXT_MAX];
    if (!isfinite(number)) {
        int invalid = encoder->options->encode_invalid;
        if (invalid == CJSON_REFUSE) refuse(encoder, index, "must not be NaN or Inf");
        const char *name = isnan(number) ? "nan" : number > 0 ? "inf" : "-inf";
        if (invalid == CJSON_AS_NULL) name = "null";
        text_append(&encoder->json, name, strlen(name));
        return;
    }
    size_t size = print_short(number, precision, text);
    if (size == 0) size = (size_t)snprintf(text, sizeof(text), "%.*g", precision, number);
    text_append(&encoder->json, text, size);
}

/* --- Tables --- */

/* Returns the highest index of the top table if it is encoded as an array, else 0. */
static uint32_t array_length(struct encoder *encoder)
{
    lua_State *lua = encoder->lua;
    const struct cjson_options *options = encoder->options;
    double highest = 0;
    uint64_t count = 0;
    for (lua_pushnil(lua); lua_next(lua, -2); ++count) {
        lua_pop(lua, 1);
        double key = lua_type(lua, -1) == LUA_TNUMBER ? lua_tonumber(lua, -1) : 0;
        if (key < 1 || key > INT_MAX || key != floor(key)) {
            lua_pop(lua, 1);
            return 0;
        }
        highest = MAX(highest, key);
        steps_add(&encoder->steps, 1);
    }
    uint64_t ratio = (uint64_t)options->sparse_ratio;
    if (ratio > 0 && highest > (double)(count * ratio) && highest > options->sparse_safe) {
        if (!options->sparse_convert) refuse(encoder, -1, "excessively sparse array");
        return 0;
    }
    return (uint32_t)highest;
}

/* Starts to write the table on top of the stack. */
static void open_table(struct encoder *encoder)
{
    size_t depth = encoder->levels.size / sizeof(struct encode_level) + 1;
    /* The Lua stack needs room for a key, a value, and the encoder's temporary values. */
    if (depth > (size_t)encoder->options->encode_depth || !lua_checkstack(encoder->lua, 6))
        luaL_error(encoder->lua, "Cannot serialise, excessive nesting (%d)", (int)depth);
    struct encode_level level = { .length = array_length(encoder) };
    text_append(&encoder->levels, &level, sizeof(level));
    text_append_byte(&encoder->json, level.length > 0 ? '[' : '{');
    /* A nil key makes lua_next start at the object's first key. */
    if (level.length == 0) lua_pushnil(encoder->lua);
}

static void write_key(struct encoder *encoder)
{
    if (lua_type(encoder->lua, -2) == LUA_TSTRING) {
        write_string(encoder, -2);
    } else if (lua_type(encoder->lua, -2) == LUA_TNUMBER) {
        text_append_byte(&encoder->json, '"');
        write_number(encoder, -2);
        text_append_byte(&encoder->json, '"');
    } else {
        refuse(encoder, -2, "table key must be a number or string");
    }
    text_append_byte(&encoder->json, ':');
}

/* Writes the next key of the innermost table and pushes its value. At the end of the table, closes
 * it and returns false. */
static bool next_value(struct encoder *encoder)
{
    lua_State *lua = encoder->lua;
    struct encode_level *level =
        (struct encode_level *)(void *)(encoder->levels.data + encoder->levels.size) - 1;
    bool is_array = level->length > 0;
    if (is_array ? level->count == level->length : !lua_next(lua, -2)) {
        text_append_byte(&encoder->json, is_array ? ']' : '}');
        encoder->levels.size -= sizeof(*level);
        lua_pop(lua, 1);
        return false;
    }
    if (level->count++ > 0) text_append_byte(&encoder->json, ',');
    if (is_array)
        lua_rawgeti(lua, -1, (int)level->count);
    else
        write_key(encoder);
    return true;
}

/* Writes the top value and pops it. A table is only opened, and stays on the stack. */
static void write_value(struct encoder *encoder)
{
    lua_State *lua = encoder->lua;
    struct text *json = &encoder->json;
    switch (lua_type(lua, -1)) {
    case LUA_TTABLE: open_table(encoder); return;
    case LUA_TSTRING: write_string(encoder, -1); break;
    case LUA_TNUMBER: write_number(encoder, -1); break;
    case LUA_TBOOLEAN:
        if (lua_toboolean(lua, -1))
            TEXT_APPEND(json, "true");
        else
            TEXT_APPEND(json, "false");
        break;
    case LUA_TLIGHTUSERDATA:
        if (lua_touserdata(lua, -1) != NULL) refuse(encoder, -1, "type not supported");
        TEXT_APPEND(json, "null");
        break;
    case LUA_TNIL: TEXT_APPEND(json, "null"); break;
    default: refuse(encoder, -1, "type not supported");
    }
    lua_pop(lua, 1);
    steps_add(&encoder->steps, 1);
}

void cjson_encode(lua_State *lua, const struct cjson_options *options)
{
    struct encoder encoder = { .lua = lua, .options = options, .steps = { .lua = lua } };
    text_init(&encoder.json, lua);
    text_init(&encoder.levels, lua);
    lua_pushvalue(lua, 1);
    write_value(&encoder);
    while (encoder.levels.size > 0)
        if (next_value(&encoder)) write_value(&encoder);
    text_push(&encoder.json);
}
