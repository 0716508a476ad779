/* The sandbox: the globals that scripts see. Only listed names exist, and every table is read-only.
 *
 * It omits everything that reaches outside the interpreter (io, require, all of os except clock) or
 * into its internals (debug, getfenv, setfenv). It also omits newproxy: without it a script cannot
 * define __gc, so no script code runs inside the collector. */
#include "script/internal.h"

#include "base/ensure.h"
#include "script/views.h"
#include <lualib.h>

/* clang-format off */
static const char *const offered[] = {
    "_VERSION", "assert", "collectgarbage", "error", "gcinfo", "getmetatable", "ipairs", "load",
    "loadstring", "next", "pairs", "pcall", "rawequal", "rawget", "rawset", "select",
    "setmetatable", "tonumber", "tostring", "type", "unpack", "xpcall",
    "bit", "cjson", "cmsgpack", "coroutine", "math", "os", "string", "struct", "table",
};
/* clang-format on */

/* Opens a stock library and leaves its table on the stack. */
static void open_stock(lua_State *lua, lua_CFunction library)
{
    lua_pushcfunction(lua, library);
    lua_call(lua, 0, 1);
}

/* Opens all libraries in Lua's stock globals, which no script sees. */
static void open_libraries(lua_State *lua, struct scripts *scripts)
{
    open_stock(lua, luaopen_base);
    open_stock(lua, luaopen_table);
    script_open_table(lua);
    open_stock(lua, luaopen_string);
    script_open_patterns(lua);
    script_open_repeat(lua);
    open_stock(lua, luaopen_math);
    script_open_random(lua, &scripts->random);
    open_stock(lua, luaopen_os);
    lua_newtable(lua);
    lua_getfield(lua, -2, "clock");
    lua_setfield(lua, -2, "clock");
    lua_setglobal(lua, "os");
    script_open_bit(lua);
    lua_setglobal(lua, "bit");
    script_open_cjson(lua);
    lua_setglobal(lua, "cjson");
    script_open_cmsgpack(lua);
    lua_setglobal(lua, "cmsgpack");
    script_open_struct(lua);
    lua_setglobal(lua, "struct");
    guards_install(lua);
    lua_settop(lua, 0);
}

static void keep(lua_State *lua, enum kept what)
{
    lua_rawseti(lua, LUA_REGISTRYINDEX, what);
}

static void make_strict(lua_State *lua)
{
    view_push_strict(lua);
    lua_setmetatable(lua, -2);
}

/* Pushes a table of globals that holds only `server` and its alias `redis`. */
static void push_globals(lua_State *lua, enum server_use use)
{
    lua_newtable(lua);
    make_strict(lua);
    server_table_push(lua, use);
    if (use == SERVER_IN_LOADING) make_strict(lua);
    view_make(lua);
    lua_pushvalue(lua, -1);
    lua_setfield(lua, -3, "redis");
    lua_setfield(lua, -2, "server");
}

/* Valkey exposes its error handler as a global, and a script may pass it to xpcall. */
static int error_as_table(lua_State *lua)
{
    lua_settop(lua, 1);
    if (lua_istable(lua, 1)) return 1;
    push_error_text(lua, 1);
    push_error(lua, script_text_at(lua, -1), false);
    return 1;
}

static void add_for_eval(lua_State *lua)
{
    lua_pushcfunction(lua, error_as_table);
    lua_pushvalue(lua, -1);
    lua_setfield(lua, -3, "__redis__err__handler");
    lua_setfield(lua, -2, "__server__err__handler");
    for (int name = KEPT_KEYS; name <= KEPT_ARGV; name++) {
        push_kept(lua, name);
        lua_pushboolean(lua, false);
        lua_rawset(lua, -3);
    }
}

static void make_globals(lua_State *lua, bool is_for_functions)
{
    push_globals(lua, is_for_functions ? SERVER_IN_FUNCTION : SERVER_IN_EVAL);
    for (size_t i = 0; i < COUNT_OF(offered); i++) {
        lua_getglobal(lua, offered[i]);
        ensure(!lua_isnil(lua, -1));
        if (lua_istable(lua, -1)) view_make(lua);
        lua_setfield(lua, -2, offered[i]);
    }
    if (!is_for_functions) add_for_eval(lua);

    lua_newtable(lua);
    lua_getfield(lua, -2, "string");
    lua_setfield(lua, -2, "__index");
    view_make(lua);
    keep(lua, KEPT_STRING_METATABLE);

    lua_pushvalue(lua, -1);
    view_make(lua);
    lua_pushvalue(lua, -1);
    lua_replace(lua, LUA_GLOBALSINDEX);
    lua_setfield(lua, -2, "_G");
    keep(lua, KEPT_GLOBALS);
}

void sandbox_start(struct interpreter *interpreter)
{
    if (interpreter->lua != NULL) return;
    struct scripts *scripts = interpreter->scripts;
    scripts->limit_lifts++;
    interpreter_open(interpreter);
    lua_State *lua = interpreter->lua;
    open_libraries(lua, scripts);
    make_globals(lua, interpreter->is_for_functions);
    if (interpreter->is_for_functions) {
        push_globals(lua, SERVER_IN_LOADING);
        keep(lua, KEPT_LOADING_GLOBALS);
    }
    lua_pushcfunction(lua, run_in_lua);
    keep(lua, KEPT_RUN);
    lua_pushcfunction(lua, run_on_error);
    keep(lua, KEPT_ON_ERROR);
    scripts->limit_lifts--;
}
