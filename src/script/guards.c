/* Wrappers that replace functions of Lua's standard library in the sandbox.
 *
 * A function is wrapped for one of three reasons: it must handle read-only views (views.h), it must
 * obey the memory and time limits, or it has a defect in Lua 5.1.5, which is no longer maintained.
 * Each wrapper has the stock function as its first upvalue and delegates to it where possible, so
 * that results and messages stay the same. */
#include "script/internal.h"

#include "script/steps.h"
#include "script/text.h"
#include "script/views.h"

/* Calls the stock function in the wrapper's frame, so that errors show the name the script used. */
static int run_stock(lua_State *lua)
{
    lua_CFunction stock = lua_tocfunction(lua, lua_upvalueindex(1));
    return stock(lua);
}

/* --- functions whose time grows with a value's size ------------------------------------------- */

/* Counts a value's size as steps, so that a script that works on large values can be interrupted.
 * Nothing else would notice that work: Lua's instruction hook counts a call as one instruction,
 * however long it takes, and the allocator is not called for a result that is already interned. */
static void count_size(lua_State *lua, int index)
{
    int type = lua_type(lua, index);
    if (type != LUA_TSTRING && type != LUA_TTABLE) return;
    size_t steps = lua_objlen(lua, index) * (type == LUA_TTABLE ? 16 : 1);
    if (steps >= STEPS_BATCH) script_steps(lua, (uint32_t)MIN(steps, UINT32_MAX));
}

static int by_argument(lua_State *lua)
{
    count_size(lua, 1);
    return run_stock(lua);
}

static int by_result(lua_State *lua)
{
    int count = run_stock(lua);
    count_size(lua, -1);
    return count;
}

static int by_both(lua_State *lua)
{
    count_size(lua, 1);
    return by_result(lua);
}

static int format(lua_State *lua)
{
    return script_format_plain(lua) ? 1 : by_both(lua);
}

/* Runs a stock function that walks a table, such as table.maxn. It counts a fixed number of steps
 * for the call, since the table's number of entries is unknown. */
static int by_call(lua_State *lua)
{
    script_steps(lua, STEPS_BATCH);
    return run_stock(lua);
}

/* --- functions that bypass metatables --------------------------------------------------------- */

static int on_real(lua_State *lua)
{
    if (view_push_real(lua, 1)) lua_replace(lua, 1);
    return run_stock(lua);
}

/* Wraps table.foreach so that a long script can still be interrupted. Running time is checked by a
 * hook on Lua instructions, and a callback written in C runs none. So the wrapper counts the work
 * itself. */
static int for_each(lua_State *lua)
{
    script_steps(lua, STEPS_BATCH);
    return on_real(lua);
}

static int not_on_view(lua_State *lua)
{
    view_refuse(lua, 1);
    return run_stock(lua);
}

/* The sandbox's `pairs`. A read-only view of a table needs the sandbox's own `next` as its
 * iterator. Other tables get Lua's faster original `next`, which is this function's upvalue. */
static int pairs(lua_State *lua)
{
    luaL_checktype(lua, 1, LUA_TTABLE);
    if (view_push_real(lua, 1))
        lua_getglobal(lua, "next");
    else
        lua_pushvalue(lua, lua_upvalueindex(1));
    lua_pushvalue(lua, 1);
    lua_pushnil(lua);
    return 3;
}

/* Replaces Lua's getmetatable, to hide two kinds of metatable: that of strings, which all scripts
 * share, and that of a view, which would expose the real table. Scripts get the same results as in
 * Valkey. */
static int get_metatable(lua_State *lua)
{
    if (lua_type(lua, 1) == LUA_TSTRING) {
        push_kept(lua, KEPT_STRING_METATABLE);
    } else if (lua_rawequal(lua, 1, LUA_GLOBALSINDEX)) {
        view_push_strict(lua);
        view_make(lua);
    } else if (view_push_real(lua, 1)) {
        lua_pushnil(lua);
    } else {
        return run_stock(lua);
    }
    return 1;
}

/* The stock unpack overflows when it counts its results (CVE-2025-46817). */
static int unpack(lua_State *lua)
{
    luaL_checktype(lua, 1, LUA_TTABLE);
    int64_t first = luaL_optint(lua, 2, 1);
    int64_t last = lua_isnoneornil(lua, 3) ? (int)lua_objlen(lua, 1) : luaL_checkint(lua, 3);
    if (first > last) return 0;
    int64_t count = last - first + 1;
    if (count > LUAI_MAXCSTACK || !lua_checkstack(lua, (int)count))
        return luaL_error(lua, "too many results to unpack");
    if (count >= STEPS_BATCH / 4) script_steps(lua, (uint32_t)count);
    for (int64_t i = first; i <= last; i++) lua_rawgeti(lua, 1, (int)i);
    return (int)count;
}

/* --- catching errors ----------------------------------------------------------------------- */

/* Collects garbage after a script has caught an error, if memory had run out. Lua 5.1 does not do
 * that by itself, so the script could not otherwise recover from a memory error. */
static void after_error(lua_State *lua)
{
    struct scripts *scripts = interpreter_of(lua)->scripts;
    if (!scripts->has_lacked_memory) return;
    script_steps(lua, UINT32_MAX);
    scripts->has_lacked_memory = false;
    interpreter_collect(lua);
}

/* For a command's error, pcall returns the message instead of the error table, as scripts written
 * for older Redis versions expect. */
static int protected_call(lua_State *lua)
{
    int count = run_stock(lua);
    if (lua_toboolean(lua, 1)) return count;
    after_error(lua);
    if (!lua_istable(lua, 2)) return count;
    push_kept(lua, KEPT_ERR);
    lua_rawget(lua, 2);
    if (lua_isstring(lua, 3)) lua_replace(lua, 2);
    lua_settop(lua, 2);
    return 2;
}

static int call_with_handler(lua_State *lua)
{
    int count = run_stock(lua);
    if (!lua_toboolean(lua, 1)) after_error(lua);
    return count;
}

/* --- coroutines ---------------------------------------------------------------------------- */

static int resume(lua_State *lua)
{
    struct scripts *scripts = interpreter_of(lua)->scripts;
    lua_State *coroutine = lua_tothread(lua, 1);
    if (coroutine != NULL) {
        /* Count each resume as steps of the script. Each coroutine has its own instruction count,
         * so many short coroutines would never reach the hook that can interrupt the script. */
        script_steps(lua, (uint32_t)lua_gethookcount(lua));
        /* If the coroutine's stack cannot grow for the arguments, Lua raises the error in that
         * coroutine, which is not running, and the process exits. So the stack is grown here
         * first. */
        if (!interpreter_has_room(interpreter_of(lua), 0)) luaL_error(lua, "not enough memory");
        scripts->limit_lifts++;
        lua_checkstack(coroutine, lua_gettop(lua) - 1);
        scripts->limit_lifts--;
    }
    int count = run_stock(lua);
    if (!lua_toboolean(lua, -count)) after_error(lua);
    return count;
}

/* The function that coroutine.wrap returns. Its upvalues are Lua's resume and the coroutine. */
static int resume_wrapped(lua_State *lua)
{
    lua_pushvalue(lua, lua_upvalueindex(2));
    lua_insert(lua, 1);
    int count = resume(lua);
    if (lua_toboolean(lua, -count)) return count - 1;
    if (lua_isstring(lua, -1)) {
        luaL_where(lua, 1);
        lua_insert(lua, -2);
        lua_concat(lua, 2);
    }
    return lua_error(lua);
}

/* The sandbox's replacement for coroutine.wrap. Its upvalue is Lua's original coroutine.resume. */
static int wrap(lua_State *lua)
{
    luaL_argcheck(lua, lua_isfunction(lua, 1) && !lua_iscfunction(lua, 1), 1,
                  "Lua function expected");
    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_State *coroutine = lua_newthread(lua);
    lua_pushvalue(lua, 1);
    lua_xmove(lua, coroutine, 1);
    lua_pushcclosure(lua, resume_wrapped, 2);
    return 1;
}

/* --- loading code ----------------------------------------------------------------------------- */

static int load_failed(lua_State *lua)
{
    after_error(lua);
    lua_pushnil(lua);
    lua_insert(lua, -2);
    return 2;
}

static int load_string(lua_State *lua)
{
    const char *name = luaL_optstring(lua, 2, luaL_checkstring(lua, 1));
    return script_compile(lua, script_text_at(lua, 1), name) ? 1 : load_failed(lua);
}

/* Implements Lua's `load`. It collects the whole source from the script's reader function before
 * parsing, because no script code may run while the parser does (see compile.c). */
static int load_pieces(lua_State *lua)
{
    const char *name = luaL_optstring(lua, 2, "=(load)");
    luaL_checktype(lua, 1, LUA_TFUNCTION);
    struct text code;
    text_init(&code, lua);
    for (;; lua_pop(lua, 1)) {
        script_steps(lua, 16);
        lua_pushvalue(lua, 1);
        if (lua_pcall(lua, 0, 1, 0) != 0) return load_failed(lua);
        if (lua_isnil(lua, -1)) break;
        if (!lua_isstring(lua, -1)) {
            luaL_where(lua, 1);
            lua_pushliteral(lua, "reader function must return a string");
            lua_concat(lua, 2);
            return load_failed(lua);
        }
        struct bytes piece = script_text_at(lua, -1);
        if (piece.size == 0) break;
        text_append(&code, piece.data, piece.size);
    }
    return script_compile(lua, bytes_of(code.data, code.size), name) ? 1 : load_failed(lua);
}

/* Collector settings that a script changes are reset when it ends. */
static int collect_garbage(lua_State *lua)
{
    struct interpreter *interpreter = interpreter_of(lua);
    const char *option = luaL_optstring(lua, 1, "collect");
    script_steps(lua, STEPS_BATCH);
    if (strcmp(option, "collect") == 0) {
        interpreter_collect(lua);
        lua_pushinteger(lua, 0);
        return 1;
    }
    if (strcmp(option, "count") != 0) interpreter->is_retuned = true;
    return run_stock(lua);
}

void guards_install(lua_State *lua)
{
    /* The wrappers replace Lua's functions in the order of this table. So a wrapper that needs the
     * original of another wrapped function must come before that function's row. */
    static const struct {
        const char *library;
        const char *name;
        lua_CFunction function;
        const char *stock; /* the name of Lua's own function to wrap; NULL: the same as `name` */
    } guards[] = {
        { "_G", "collectgarbage", collect_garbage },
        { "_G", "getmetatable", get_metatable },
        { "_G", "load", load_pieces },
        { "_G", "loadstring", load_string },
        { "_G", "pairs", pairs, "next" },
        { "_G", "next", on_real },
        { "_G", "pcall", protected_call },
        { "_G", "rawget", on_real },
        { "_G", "rawset", not_on_view },
        { "_G", "setmetatable", not_on_view },
        { "_G", "tonumber", by_argument },
        { "_G", "unpack", unpack },
        { "_G", "xpcall", call_with_handler },
        { "coroutine", "wrap", wrap, "resume" },
        { "coroutine", "resume", resume },
        { "string", "format", format },
        { "string", "lower", by_argument },
        { "string", "reverse", by_argument },
        { "string", "sub", by_result },
        { "string", "upper", by_argument },
        { "table", "concat", by_both },
        { "table", "foreach", for_each },
        { "table", "maxn", by_call },
    };
    for (size_t i = 0; i < COUNT_OF(guards); i++) {
        lua_getglobal(lua, guards[i].library);
        lua_getfield(lua, -1, guards[i].stock != NULL ? guards[i].stock : guards[i].name);
        lua_pushcclosure(lua, guards[i].function, 1);
        lua_setfield(lua, -2, guards[i].name);
        lua_pop(lua, 1);
    }
}
