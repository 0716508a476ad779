/* The `cjson` library, with the names, settings and error messages of lua-cjson. */
#include "script/cjson.h"
#include "script/libs.h"
#include <lauxlib.h>
#include <limits.h>

static const struct cjson_options defaults = {
    .sparse_ratio = 2,
    .sparse_safe = 10,
    .encode_depth = 1000,
    .decode_depth = 1000,
    .precision = 14,
    .keep_buffer = true,
    .encode_invalid = CJSON_REFUSE,
    .decode_invalid = CJSON_ALLOW,
};

static struct cjson_options *options_of(lua_State *lua)
{
    return lua_touserdata(lua, lua_upvalueindex(1));
}

static int encode(lua_State *lua)
{
    luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
    cjson_encode(lua, options_of(lua));
    return 1;
}

static int decode(lua_State *lua)
{
    luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
    cjson_decode(lua, options_of(lua));
    return 1;
}

/* --- Settings: each function takes new values, or nil, and returns the current ones --- */

static struct cjson_options *options_for(lua_State *lua, int arguments_max)
{
    luaL_argcheck(lua, lua_gettop(lua) <= arguments_max, arguments_max + 1,
                  "found too many arguments");
    lua_settop(lua, arguments_max);
    return options_of(lua);
}

static void set_integer(lua_State *lua, int argument, int *option, int min, int max)
{
    if (!lua_isnil(lua, argument)) {
        lua_Integer value = luaL_checkinteger(lua, argument);
        if (value < min || value > max) {
            lua_pushfstring(lua, "expected integer between %d and %d", min, max);
            /* The error names argument 1, whichever argument is wrong, as lua-cjson does. */
            luaL_argerror(lua, 1, lua_tostring(lua, -1));
        }
        *option = (int)value;
    }
    lua_pushinteger(lua, *option);
}

/* Accepts a boolean, "off" or "on". Only encode_invalid_numbers also accepts "null". */
static void set_switch(lua_State *lua, int argument, int *option, bool has_null)
{
    static const char *const names[] = { "off", "on", "null", NULL };
    static const char *const switches[] = { "off", "on", NULL };
    if (lua_isboolean(lua, argument))
        *option = lua_toboolean(lua, argument);
    else if (!lua_isnil(lua, argument))
        *option = luaL_checkoption(lua, argument, NULL, has_null ? names : switches);
    if (*option == CJSON_AS_NULL)
        lua_pushstring(lua, names[CJSON_AS_NULL]);
    else
        lua_pushboolean(lua, *option);
}

static int encode_sparse_array(lua_State *lua)
{
    struct cjson_options *options = options_for(lua, 3);
    set_switch(lua, 1, &options->sparse_convert, false);
    set_integer(lua, 2, &options->sparse_ratio, 0, INT_MAX);
    set_integer(lua, 3, &options->sparse_safe, 0, INT_MAX);
    return 3;
}

static int encode_max_depth(lua_State *lua)
{
    set_integer(lua, 1, &options_for(lua, 1)->encode_depth, 1, INT_MAX);
    return 1;
}

static int decode_max_depth(lua_State *lua)
{
    set_integer(lua, 1, &options_for(lua, 1)->decode_depth, 1, INT_MAX);
    return 1;
}

static int encode_number_precision(lua_State *lua)
{
    set_integer(lua, 1, &options_for(lua, 1)->precision, 1, 14);
    return 1;
}

static int encode_keep_buffer(lua_State *lua)
{
    set_switch(lua, 1, &options_for(lua, 1)->keep_buffer, false);
    return 1;
}

static int encode_invalid_numbers(lua_State *lua)
{
    set_switch(lua, 1, &options_for(lua, 1)->encode_invalid, true);
    return 1;
}

static int decode_invalid_numbers(lua_State *lua)
{
    set_switch(lua, 1, &options_for(lua, 1)->decode_invalid, false);
    return 1;
}

/* --- The library's table --- */

static int new_library(lua_State *lua)
{
    static const luaL_Reg functions[] = {
        { "new", new_library },
        { "encode", encode },
        { "decode", decode },
        { "encode_sparse_array", encode_sparse_array },
        { "encode_max_depth", encode_max_depth },
        { "decode_max_depth", decode_max_depth },
        { "encode_number_precision", encode_number_precision },
        { "encode_keep_buffer", encode_keep_buffer },
        { "encode_invalid_numbers", encode_invalid_numbers },
        { "decode_invalid_numbers", decode_invalid_numbers },
    };
    lua_settop(lua, 0);
    lua_createtable(lua, 0, COUNT_OF(functions) + 3);
    struct cjson_options *options = lua_newuserdata(lua, sizeof(*options));
    *options = defaults;
    for (size_t i = 0; i < COUNT_OF(functions); ++i) {
        lua_pushvalue(lua, 2);
        lua_pushcclosure(lua, functions[i].func, 1);
        lua_setfield(lua, 1, functions[i].name);
    }
    lua_pushlightuserdata(lua, NULL);
    lua_setfield(lua, 1, "null");
    lua_pushliteral(lua, "cjson");
    lua_setfield(lua, 1, "_NAME");
    lua_pushliteral(lua, "2.1.0");
    lua_setfield(lua, 1, "_VERSION");
    lua_settop(lua, 1);
    return 1;
}

void script_open_cjson(lua_State *lua)
{
    lua_pushcfunction(lua, new_library);
    lua_call(lua, 0, 1);
}
