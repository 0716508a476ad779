/* Counts a script's work, yields to the event loop, and ends a script that was killed. */
#include "script/steps.h"

#include "script/internal.h"

/* The number of Lua instructions between two checks of a script's running time. They take a few
 * microseconds, so reading the clock adds about 1 %. */
#define HOOK_INSTRUCTIONS 1000

static void hook(lua_State *lua, lua_Debug *place);

static void note_line(lua_State *lua, struct script_run *run)
{
    lua_Debug place;
    for (int level = 0; run->ended_line == 0 && lua_getstack(lua, level, &place); level++) {
        lua_getinfo(lua, "l", &place);
        run->ended_line = MAX(place.currentline, 0);
    }
}

/* Ends the script by provoking a memory error, the only error for which Lua calls no xpcall
 * handler. A handler would run inside Lua's instruction hook, where instructions are not counted,
 * so it could never be interrupted. If the script catches the error, the next instruction raises it
 * again. */
static void raise_end(lua_State *lua, struct script_run *run)
{
    note_line(lua, run);
    lua_sethook(lua, hook, LUA_MASKCOUNT, 1);
    lua_sethook(interpreter_of(lua)->lua, hook, LUA_MASKCOUNT, 1);
    lua_newuserdata(lua, SIZE_MAX / 4 * 3);
    ensure_unreachable();
}

void script_steps(lua_State *lua, uint32_t count)
{
    struct scripts *scripts = interpreter_of(lua)->scripts;
    if (scripts->run == NULL)
        interpreter_check_deadline(lua, count);
    else if (!coroutine_poll(scripts->engine))
        raise_end(lua, scripts->run);
    else
        steps_watch(lua);
}

void script_moves(lua_State *lua, size_t moves)
{
    if (moves <= interpreter_of(lua)->memory / sizeof(lua_Number))
        interpreter_pause(lua);
    else
        script_steps(lua, STEPS_BATCH);
}

static void hook(lua_State *lua, lua_Debug *place)
{
    (void)place;
    script_steps(lua, HOOK_INSTRUCTIONS);
}

void steps_watch(lua_State *lua)
{
    bool is_large = interpreter_of(lua)->memory >= INTERPRETER_LARGE;
    lua_sethook(lua, hook, LUA_MASKCOUNT, is_large ? HOOK_INSTRUCTIONS_LARGE : HOOK_INSTRUCTIONS);
}
