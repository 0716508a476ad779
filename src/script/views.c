/* Read-only views of tables. A view is recognized by the __newindex of its metatable, a function
 * that no script can reach. */
#include "script/views.h"

#include <lauxlib.h>

static const char read_only[] = "Attempt to modify a readonly table";

static int refuse_write(lua_State *lua)
{
    return luaL_error(lua, "%s", read_only);
}

static int refuse_read(lua_State *lua)
{
    return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'",
                      luaL_checkstring(lua, 2));
}

void view_make(lua_State *lua)
{
    lua_newtable(lua);
    lua_createtable(lua, 0, 2);
    lua_pushvalue(lua, -3);
    lua_setfield(lua, -2, "__index");
    lua_pushcfunction(lua, refuse_write);
    lua_setfield(lua, -2, "__newindex");
    lua_setmetatable(lua, -2);
    lua_replace(lua, -2);
}

bool view_push_real(lua_State *lua, int index)
{
    if (!luaL_getmetafield(lua, index, "__newindex")) return false;
    bool is_view = lua_tocfunction(lua, -1) == refuse_write;
    lua_pop(lua, 1);
    return is_view && luaL_getmetafield(lua, index, "__index");
}

void view_set_real(lua_State *lua, int index)
{
    lua_getmetatable(lua, index);
    lua_insert(lua, -2);
    lua_setfield(lua, -2, "__index");
    lua_pop(lua, 1);
}

void view_refuse(lua_State *lua, int index)
{
    if (!view_push_real(lua, index)) return;
    lua_pushstring(lua, read_only); /* the error has no source location, as in Valkey */
    lua_error(lua);
}

void view_push_strict(lua_State *lua)
{
    lua_createtable(lua, 0, 1);
    lua_pushcfunction(lua, refuse_read);
    lua_setfield(lua, -2, "__index");
}
