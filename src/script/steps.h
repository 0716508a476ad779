/* Work that a C function does for a script without running Lua instructions.
 *
 * Lua's own hook counts instructions, so a loop of a script can be interrupted. A C function that
 * compares bytes for a minute cannot, unless it says now and then how much it has done. */
#ifndef EIR_SCRIPT_STEPS_H
#define EIR_SCRIPT_STEPS_H

#include "base/units.h"
#include <lua.h>

/* For C functions that can work long without running Lua instructions: call it for each so many
 * steps of work (a byte compared, a value encoded). The server may serve others meanwhile, and the
 * call may not return (an error is raised: the script was ended). So whoever calls it holds nothing
 * outside of Lua's memory. */
void script_steps(lua_State *lua, uint32_t count);

/* Few steps are not worth a call: they are gathered first. 4096 of the cheapest take some
 * microseconds. */
#define STEPS_GATHERED 4096

struct steps {
    lua_State *lua;
    size_t count;
};

static inline void steps_tell(struct steps *steps)
{
    size_t count = steps->count;
    steps->count = 0; /* first, since the call may not return */
    script_steps(steps->lua, count > UINT32_MAX ? UINT32_MAX : (uint32_t)count);
}

static inline void steps_add(struct steps *steps, size_t count)
{
    steps->count += count;
    if (steps->count >= STEPS_GATHERED) steps_tell(steps);
}

/* The same as script_steps for a loop that shifts the elements of a table and has made so many
 * moves. Ending there would leave an element twice in a table that may outlive the script. So a
 * script ends only after more moves than there can be elements. */
void script_moves(lua_State *lua, size_t moves);

static inline void steps_amid_moves(lua_State *lua, size_t moves)
{
    if (moves % STEPS_GATHERED == STEPS_GATHERED - 1) script_moves(lua, moves);
}

#endif
