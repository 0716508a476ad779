/* Compiling Lua source. EVAL, function libraries, load and loadstring all use this file.
 *
 * Bytecode is never loaded, since Lua does not verify it. No script code runs while the parser
 * does, because the parser holds the chunk's name where the garbage collector cannot see it
 * (CVE-2025-49844). */
#include "script/internal.h"

#include "script/steps.h"

/* Source code is limited in size, because Lua's lexer counts in int (CVE-2025-46819). */
#define CODE_SIZE_MAX (512 * MIB)
/* The size of the pieces in which source code is fed to Lua's parser. A long chain of `or` takes
 * quadratic time to parse, so each piece counts as work of the script, and parsing can be
 * interrupted between pieces. */
#define PIECE_SIZE 256

struct script_source {
    bool needs_blank; /* a blank goes before bytecode, so that Lua rejects it as bad source */
    struct bytes rest;
};

static const char *read_piece(lua_State *lua, void *context, size_t *size)
{
    struct script_source *source = context;
    if (source->needs_blank) {
        source->needs_blank = false;
        *size = 1;
        return " ";
    }
    *size = MIN(source->rest.size, PIECE_SIZE);
    if (*size == 0) return NULL;
    luaL_checkstack(lua, LUA_MINSTACK, "code is nested too deeply");
    script_steps(lua, (uint32_t)*size * 4);
    const char *piece = source->rest.data;
    source->rest = bytes_from(source->rest, *size);
    return piece;
}

static bool compile(lua_State *lua, struct bytes code, const char *name)
{
    if (code.size > CODE_SIZE_MAX) {
        lua_pushliteral(lua, "code is too long");
        return false;
    }
    struct script_source source = { .needs_blank =
                                        code.size > 0 && code.data[0] == LUA_SIGNATURE[0],
                                    .rest = code };
    lua_pushstring(lua, name); /* keeps Lua's garbage collector from freeing the script's name */
    int status = lua_load(lua, read_piece, &source, name);
    lua_remove(lua, -2);
    return status == 0;
}

bool script_compile(lua_State *lua, struct bytes code, const char *name)
{
    if (compile(lua, code, name)) return true;
    const char *message = lua_type(lua, -1) == LUA_TSTRING ? lua_tostring(lua, -1) : "";
    if (strstr(message, "nesting of [[...]] is deprecated") == NULL) return false;
    lua_pop(lua, 1);
    long_brackets_push_raised(lua, code);
    bool is_compiled = compile(lua, script_text_at(lua, -1), name);
    lua_remove(lua, -2);
    return is_compiled;
}

static void count_instructions(lua_State *lua, lua_Debug *place)
{
    interpreter_check_deadline(lua, (uint32_t)lua_gethookcount(lua));
}

bool script_prepare(struct interpreter *interpreter, lua_CFunction work, void *context,
                    time_ms timeout_ms)
{
    struct scripts *scripts = interpreter->scripts;
    lua_State *lua = interpreter->lua;
    lua_Hook hook = lua_gethook(lua);
    int mask = lua_gethookmask(lua), count = lua_gethookcount(lua);
    scripts->steps_untimed = 0;
    scripts->deadline_ticks = scripts->ticks() + (uint64_t)timeout_ms * 1000000;
    lua_sethook(lua, count_instructions, LUA_MASKCOUNT, 20);
    int status = lua_cpcall(lua, work, context);
    lua_sethook(lua, hook, mask, count);
    if (status != 0) {
        if (lua_istable(lua, -1)) {
            push_kept(lua, KEPT_ERR);
            lua_rawget(lua, -2);
        }
        bool is_text = lua_type(lua, -1) == LUA_TSTRING;
        struct bytes text = is_text ? script_text_at(lua, -1) : BYTES("unknown error");
        if (bytes_starts_with(text, BYTES("ERR "))) text = bytes_from(text, 4);
        buffer_append(&scripts->error, text);
        if (scripts->has_lacked_memory) buffer_append_text(&scripts->error, MEMORY_HINT);
    }
    interpreter_tidy(interpreter);
    return status == 0;
}
