/* A replacement for Lua's string.rep that counts its work, so that the script can be interrupted.
 * Lua's own version can spend a very long time on repeating an empty string. */
#include "script/libs.h"
#include "script/steps.h"
#include "script/text.h"
#include <lauxlib.h>

static int string_rep(lua_State *lua)
{
    size_t size;
    const char *piece = luaL_checklstring(lua, 1, &size);
    lua_Integer count = luaL_checkinteger(lua, 2);
    if (size == 0 || count <= 0) {
        lua_pushliteral(lua, "");
        return 1;
    }
    if ((size_t)count > SIZE_MAX / 8 / size) return luaL_error(lua, "resulting string too large");

    struct steps steps = { .lua = lua };
    struct text text;
    size_t whole = size * (size_t)count;
    text_init(&text, lua);
    char *data = text_reserve(&text, whole);
    memcpy(data, piece, size);
    /* Each pass appends the result so far to itself, which doubles its length. */
    for (text.size = size; text.size < whole;) {
        size_t part = MIN(text.size, whole - text.size);
        memcpy(data + text.size, data, part);
        text.size += part;
        steps_add(&steps, part / 16);
    }
    text_push(&text);
    return 1;
}

void script_open_repeat(lua_State *lua)
{
    lua_pushcfunction(lua, string_rep);
    lua_setfield(lua, -2, "rep");
}
