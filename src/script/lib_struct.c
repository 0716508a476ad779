/* The `struct` library: packs numbers and strings into binary records, and unpacks them.
 *
 * A format is read from left to right:
 *
 *   b B h H i I l L T   signed and unsigned integers; i and I take a size
 *   f d                 float, double
 *   s                   a zero-terminated string
 *   cN, c0              N bytes; as many bytes as the previous value says
 *   x                   a padding byte
 *   < >                 byte order from here on
 *   !N                  alignment from here on
 *
 * Names, error messages and corner cases are those of the Lua library of that name. */
#include "script/libs.h"
#include "script/steps.h"
#include "script/text.h"
#include <lauxlib.h>
#include <limits.h>

#define INTEGER_SIZE_MAX 32
#define ALIGNMENT_NATIVE 8

struct format {
    lua_State *lua;
    const char *at; /* the unread rest of the format string */
    bool is_big_endian;
    size_t alignment;
};

struct format_field {
    char letter;
    size_t size;
    size_t padding; /* the number of alignment bytes before this field of the packed data */
};

static struct format format_of(lua_State *lua)
{
    return (struct format){ .lua = lua, .at = luaL_checkstring(lua, 1), .alignment = 1 };
}

/* --- Formats --- */

static bool is_digit(char byte)
{
    return byte >= '0' && byte <= '9';
}

static size_t read_size(struct format *format, size_t missing)
{
    if (!is_digit(*format->at)) return missing;
    size_t size = 0;
    for (; is_digit(*format->at); ++format->at) {
        size = size * 10 + (size_t)(*format->at - '0');
        if (size > INT_MAX) luaL_error(format->lua, "integral size overflow");
    }
    return size;
}

static size_t read_integer_size(struct format *format)
{
    size_t size = read_size(format, sizeof(int));
    if (size > INTEGER_SIZE_MAX)
        luaL_error(format->lua, "integral size %d is larger than limit of %d", (int)size,
                   INTEGER_SIZE_MAX);
    return size;
}

static size_t field_size(struct format *format, char letter)
{
    switch (letter) {
    case 'b':
    case 'B':
    case 'x': return 1;
    case 'h':
    case 'H': return 2;
    case 'f': return 4;
    case 'l':
    case 'L':
    case 'T':
    case 'd': return 8;
    case 'c': return read_size(format, 1);
    case 'i':
    case 'I': return read_integer_size(format);
    default: return 0;
    }
}

/* Returns the padding that aligns the field at this offset. */
static size_t padding_for(const struct format *format, const struct format_field *field,
                          size_t offset)
{
    size_t size = MIN(field->size, format->alignment);
    if (size == 0 || field->letter == 'c') return 0;
    return (size - (offset & (size - 1))) & (size - 1);
}

/* Handles a character of a struct format string that stands for no value, such as one that sets the
 * byte order or the alignment. */
static void read_control(struct format *format, char letter)
{
    if (letter == '<' || letter == '>') {
        format->is_big_endian = letter == '>';
    } else if (letter == '!') {
        size_t alignment = read_size(format, ALIGNMENT_NATIVE);
        if (alignment == 0 || (alignment & (alignment - 1)) != 0)
            luaL_error(format->lua, "alignment %d is not a power of 2", (int)alignment);
        format->alignment = alignment;
    } else if (letter != ' ') {
        luaL_argerror(format->lua, 1,
                      lua_pushfstring(format->lua, "invalid format option '%c'", letter));
    }
}

/* Reads the next field, to be placed at this offset. Returns false at the end of the format. */
static bool read_field(struct format *format, size_t offset, struct format_field *field)
{
    while (*format->at != '\0') {
        char letter = *format->at++;
        if (strchr("bBhHiIlLTfdscx", letter) != NULL) {
            field->letter = letter;
            field->size = field_size(format, letter);
            field->padding = padding_for(format, field, offset);
            return true;
        }
        read_control(format, letter);
    }
    return false;
}

/* --- Values --- */

/* Converts to 64 bits, and defines the cases that a C cast leaves undefined: a number from 2^64 on
 * becomes 0, and one below -2^63 or NaN becomes INT64_MIN. */
static uint64_t bits_of(double number)
{
    if (number >= 0x1p64) return 0;
    if (number >= 0) return (uint64_t)number;
    return number >= -0x1p63 ? (uint64_t)(int64_t)number : (uint64_t)INT64_MIN;
}

static void append_integer(struct text *text, const struct format *format, uint64_t value,
                           size_t size)
{
    char *bytes = text_reserve(text, size);
    for (size_t i = 0; i < size; ++i) {
        bytes[format->is_big_endian ? size - 1 - i : i] = (char)value;
        value >>= 8;
    }
    text->size += size;
}

/* Reads an integer of `size` bytes, and returns its low 64 bits. */
static uint64_t read_integer(const struct format *format, const char *bytes, size_t size)
{
    uint64_t value = 0;
    for (size_t i = size; i > 0; --i)
        value = value << 8 | (uint8_t)bytes[format->is_big_endian ? size - i : i - 1];
    return value;
}

static double number_of(const struct format *format, const struct format_field *field,
                        const char *bytes)
{
    uint64_t value = read_integer(format, bytes, field->size);
    if (field->letter == 'f') {
        uint32_t bits = (uint32_t)value;
        float number;
        memcpy(&number, &bits, sizeof(number));
        return number;
    }
    if (field->letter == 'd') {
        double number;
        memcpy(&number, &value, sizeof(number));
        return number;
    }
    if (strchr("BHILT", field->letter) != NULL) return (double)value;
    unsigned shift = field->size == 0 || field->size >= 8 ? 0 : 64 - 8 * (unsigned)field->size;
    return (double)((int64_t)(value << shift) >> shift); /* sign-extend the field to 64 bits */
}

/* --- The functions --- */

static void pack_number(struct text *text, const struct format *format,
                        const struct format_field *field, double number)
{
    uint64_t bits = bits_of(number);
    if (field->letter == 'f') {
        float narrow = (float)number;
        uint32_t narrow_bits;
        memcpy(&narrow_bits, &narrow, sizeof(narrow_bits));
        bits = narrow_bits;
    } else if (field->letter == 'd') {
        memcpy(&bits, &number, sizeof(bits));
    }
    append_integer(text, format, bits, field->size);
}

static int pack(lua_State *lua)
{
    struct format format = format_of(lua);
    struct steps steps = { .lua = lua };
    struct text text;
    struct format_field field;
    int argument = 2;
    lua_pushnil(lua); /* push nil after the arguments, so errors report a missing one as nil */
    text_init(&text, lua);
    while (read_field(&format, text.size, &field)) {
        for (; field.padding > 0; --field.padding) text_append_byte(&text, '\0');
        if (field.letter == 'x') {
            text_append_byte(&text, '\0');
        } else if (field.letter == 's' || field.letter == 'c') {
            size_t size;
            const char *data = luaL_checklstring(lua, argument++, &size);
            /* The argument number in this error is one too high on purpose, to match the original
             * Lua struct library. */
            luaL_argcheck(lua, size >= field.size, argument, "string too short");
            text_append(&text, data, field.size == 0 ? size : field.size);
            if (field.letter == 's') text_append_byte(&text, '\0');
        } else {
            pack_number(&text, &format, &field, luaL_checknumber(lua, argument++));
        }
        steps_add(&steps, 1);
    }
    text_push(&text);
    return 1;
}

static void check_data(lua_State *lua, size_t offset, size_t size, size_t data_size)
{
    luaL_argcheck(lua, offset <= data_size && size <= data_size - offset, 2,
                  "data string too short");
}

/* Pops the previously unpacked value, which gives the length for the format `c0`. */
static size_t take_size(lua_State *lua, int *count)
{
    if (*count == 0 || !lua_isnumber(lua, -1)) luaL_error(lua, "format 'c0' needs a previous size");
    double size = lua_tonumber(lua, -1);
    lua_pop(lua, 1);
    --*count;
    /* An invalid size becomes SIZE_MAX, which fails the caller's bounds check. */
    return size > -1 && size < 0x1p63 ? (size_t)size : SIZE_MAX;
}

static int unpack(lua_State *lua)
{
    struct format format = format_of(lua);
    struct steps steps = { .lua = lua };
    struct format_field field;
    size_t data_size;
    const char *data = luaL_checklstring(lua, 2, &data_size);
    /* A negative offset wraps around, and then fails the bounds check. */
    size_t offset = (size_t)luaL_optinteger(lua, 3, 1) - 1;
    luaL_argcheck(lua, offset != SIZE_MAX, 3, "offset must be 1 or greater");
    lua_settop(lua, 2);
    int count = 0;
    while (read_field(&format, offset, &field)) {
        check_data(lua, offset, field.padding, data_size);
        offset += field.padding;
        check_data(lua, offset, field.size, data_size);
        luaL_checkstack(lua, 3, "too many results");
        if (field.letter == 's') {
            const char *end = memchr(data + offset, '\0', data_size - offset);
            if (end == NULL) return luaL_error(lua, "unfinished string in data");
            field.size = (size_t)(end - data) - offset;
            lua_pushlstring(lua, data + offset, field.size++);
        } else if (field.letter == 'c') {
            if (field.size == 0) field.size = take_size(lua, &count);
            check_data(lua, offset, field.size, data_size);
            lua_pushlstring(lua, data + offset, field.size);
        } else if (field.letter != 'x') {
            lua_pushnumber(lua, number_of(&format, &field, data + offset));
        }
        if (field.letter != 'x') ++count;
        offset += field.size;
        steps_add(&steps, 1 + field.size / 16);
    }
    lua_pushinteger(lua, (lua_Integer)offset + 1);
    return count + 1;
}

static int size(lua_State *lua)
{
    struct format format = format_of(lua);
    struct format_field field;
    size_t offset = 0;
    while (read_field(&format, offset, &field)) {
        luaL_argcheck(lua, field.letter != 's', 1, "option 's' has no fixed size");
        luaL_argcheck(lua, field.letter != 'c' || field.size > 0, 1,
                      "option 'c0' has no fixed size");
        offset += field.padding + field.size;
    }
    lua_pushinteger(lua, (lua_Integer)offset);
    return 1;
}

void script_open_struct(lua_State *lua)
{
    static const luaL_Reg functions[] = {
        { "pack", pack }, { "unpack", unpack }, { "size", size }, { NULL, NULL }
    };
    lua_newtable(lua);
    luaL_register(lua, NULL, functions);
}
