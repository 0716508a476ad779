/* The `bit` library: the standard Lua BitOp, with a fix for tohex. */
#include "script/libs.h"

int luaopen_bit(lua_State *lua); /* declared here, because only Debian ships a header for BitOp */

/* The library's tohex negates the number of digits, and for -2^31 writes far outside its buffer
 * (CVE-2024-31449). Upvalues: the library's tohex and tobit. */
static int to_hex(lua_State *lua)
{
    if (lua_isnumber(lua, 2)) {
        lua_pushvalue(lua, lua_upvalueindex(2));
        lua_pushvalue(lua, 2);
        lua_call(lua, 1, 1);
        lua_Number digits = lua_tonumber(lua, -1);
        lua_pushnumber(lua, digits < -8 ? -8 : digits);
        lua_replace(lua, 2);
    }
    return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

void script_open_bit(lua_State *lua)
{
    lua_pushcfunction(lua, luaopen_bit);
    lua_call(lua, 0, 1);
    lua_getfield(lua, -1, "tohex");
    lua_getfield(lua, -2, "tobit");
    lua_pushcclosure(lua, to_hex, 2);
    lua_setfield(lua, -2, "tohex");
}
