/* Where a script's work is counted, where it leaves for the loop, and how it is made to end. */
#include "script/steps.h"

#include "script/internal.h"

/* Some microseconds of Lua; the look at the clock costs a hundredth of them. */
#define HOOK_INSTRUCTIONS 1000

static void hook(lua_State *lua, lua_Debug *place);

static void note_place(lua_State *lua, struct run *run)
{
    lua_Debug place;
    for (int level = 0; run->ended_line == 0 && lua_getstack(lua, level, &place); level++) {
        lua_getinfo(lua, "l", &place);
        run->ended_line = MAX(place.currentline, 0);
    }
}

/* It is raised as a lack of memory, the one error for which Lua calls no handler: a handler of
 * xpcall would run inside the hook, where nothing is counted, for as long as it likes. Whoever
 * catches the error meets it again at the next instruction. */
static void raise_end(lua_State *lua, struct run *run)
{
    note_place(lua, run);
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
    else if (!slices_go_on(scripts->engine))
        raise_end(lua, scripts->run);
    else
        steps_watch(lua);
}

void script_moves(lua_State *lua, size_t moves)
{
    if (moves <= interpreter_of(lua)->memory / sizeof(lua_Number))
        interpreter_pause(lua);
    else
        script_steps(lua, STEPS_GATHERED);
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
