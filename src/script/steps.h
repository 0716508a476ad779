/* Step counting for C functions that scripts call.
 *
 * Lua's hook counts instructions, so a loop in a script can be interrupted. A C function that
 * compares bytes for a minute cannot, unless it periodically reports how much work it has done. */
#ifndef EIR_SCRIPT_STEPS_H
#define EIR_SCRIPT_STEPS_H

#include "base/units.h"
#include <lua.h>

/* Reports `count` steps of work (a byte compared, a value encoded). The server may serve other
 * clients during the call. If the script was killed, the call raises an error and does not return,
 * so the caller must hold no resources outside Lua's memory. */
void script_steps(lua_State *lua, uint32_t count);

/* C functions that a script calls report their work to script_steps in batches of this many steps.
 * 4096 of the cheapest steps take a few microseconds. */
#define STEPS_BATCH 4096

struct steps {
    lua_State *lua;
    size_t count;
};

static inline void steps_flush(struct steps *steps)
{
    size_t count = steps->count;
    steps->count = 0; /* reset before script_steps, which never returns if the script was killed */
    script_steps(steps->lua, count > UINT32_MAX ? UINT32_MAX : (uint32_t)count);
}

static inline void steps_add(struct steps *steps, size_t count)
{
    steps->count += count;
    if (steps->count >= STEPS_BATCH) steps_flush(steps);
}

/* Like script_steps, for a loop that has shifted `moves` elements of a table so far. Killing the
 * script in mid-shift would leave a duplicate element in a table that may outlive it. So a kill is
 * put off until the loop has made more moves than the table can have elements. */
void script_moves(lua_State *lua, size_t moves);

static inline void steps_amid_moves(lua_State *lua, size_t moves)
{
    if (moves % STEPS_BATCH == STEPS_BATCH - 1) script_moves(lua, moves);
}

#endif
