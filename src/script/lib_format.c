/* A fast path of string.format, for the formats that build key names: plain `%d` and `%s`.
 *
 * The stock function calls sprintf for each of them. Every other format, and every argument that
 * it would convert, cut or refuse, is left to it. */
#include "base/number.h"
#include "script/libs.h"
#include <limits.h>
#include <math.h>

#define RESULT_SIZE_MAX 256

/* Converts an argument of string.format to text. The result's data is NULL if the conversion must
 * be left to Lua's own string.format. */
static struct bytes text_of(lua_State *lua, int index, char conversion, char *digits)
{
    int type = lua_type(lua, index);
    if (conversion == 'd' && type == LUA_TNUMBER) {
        double number = lua_tonumber(lua, index);
        if (fabs(number) < (double)LONG_MAX)
            return bytes_of(digits, number_print((int64_t)number, digits));
    } else if (conversion == 's' && type == LUA_TSTRING) {
        size_t size;
        const char *data = lua_tolstring(lua, index, &size);
        if (size <= RESULT_SIZE_MAX && strlen(data) == size) return bytes_of(data, size);
    }
    return bytes_of(NULL, 0);
}

bool script_format_plain(lua_State *lua)
{
    if (lua_type(lua, 1) != LUA_TSTRING) return false;
    char result[RESULT_SIZE_MAX], digits[NUMBER_TEXT_MAX];
    size_t format_size, size = 0;
    const char *format = lua_tolstring(lua, 1, &format_size);
    if (format_size > RESULT_SIZE_MAX) return false;
    int index = 1, last = lua_gettop(lua);
    for (const char *at = format; at < format + format_size; at++) {
        if (*at != '%') {
            if (size == sizeof(result)) return false;
            result[size++] = *at;
            continue;
        }
        if (++index > last) return false;
        /* If the format ends in `%`, the conversion letter read here is its terminating zero. */
        struct bytes text = text_of(lua, index, *++at, digits);
        if (text.data == NULL || text.size > sizeof(result) - size) return false;
        memcpy(result + size, text.data, text.size);
        size += text.size;
    }
    lua_pushlstring(lua, result, size);
    return true;
}
