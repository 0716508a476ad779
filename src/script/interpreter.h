/* One state of Lua, its memory counted and limited. EVAL has one, and functions have another. */
#ifndef EIR_SCRIPT_INTERPRETER_H
#define EIR_SCRIPT_INTERPRETER_H

#include "base/bytes.h"
#include "script/spares.h"
#include <lauxlib.h>
#include <lua.h>

/* What every interpreter keeps in its registry, under these numbers. A name that is kept need not
 * be hashed again, and pushing it neither allocates nor lets the collector run. */
enum kept {
    KEPT_KEYS = 1,
    KEPT_ARGV,
    KEPT_OK,
    KEPT_ERR,
    KEPT_COUNTED,
    KEPT_DOUBLE,
    KEPT_BIG_NUMBER,
    KEPT_VERBATIM,
    KEPT_FORMAT,
    KEPT_STRING,
    KEPT_MAP,
    KEPT_SET,
    KEPT_GLOBALS,         /* the table behind the view that scripts have as _G */
    KEPT_LOADING_GLOBALS, /* what stands there while a library loads */
    KEPT_STRING_METATABLE,
    KEPT_RUN,
    KEPT_ON_ERROR,
    KEPT_END,
};

/* From so much memory on, one pass over it takes milliseconds. */
#define INTERPRETER_LARGE (8 * MIB)
/* With large values one instruction can take milliseconds and allocate nothing: `a < b`. */
#define HOOK_INSTRUCTIONS_LARGE 40

struct interpreter {
    lua_State *lua;          /* owned; NULL: not needed yet */
    struct scripts *scripts; /* borrowed */
    bool is_for_functions;
    bool is_retuned; /* a script has changed the settings of the collector */
    struct spares spares;
    size_t memory;         /* as Lua counts it */
    size_t footprint;      /* the same in the allocator's size classes */
    bool has_grown_array;  /* the last allocation may have been the first half of a rehash */
    size_t memory_settled; /* after the last whole collection that we asked for */
};

/* An empty state but for the kept names; sandbox_start makes it fit for scripts. */
void interpreter_open(struct interpreter *interpreter);
void interpreter_stop(struct interpreter *interpreter);
/* Would so many more bytes be within maxmemory-scripts? */
bool interpreter_has_room(const struct interpreter *interpreter, size_t size);

/* Pops a value into the registry, and lets go of one. Neither fails. */
int interpreter_keep(lua_State *lua);
void interpreter_forget(struct interpreter *interpreter, int reference);
/* Collects all garbage, in slices if it is much and a script runs; never fails. */
void interpreter_collect(lua_State *lua);
/* After foreign code ran: undoes its settings, and collects if it left much. */
void interpreter_tidy(struct interpreter *interpreter);
/* Lets the server serve others, and always returns: a script that must end does so at one of its
 * next instructions. It touches nothing of Lua but the hook's count, so the allocator may call it.
 */
void interpreter_pause(lua_State *lua);
/* Outside of a run nobody can end what takes too long: raises an error after `deadline_ticks`. */
void interpreter_check_deadline(lua_State *lua, uint32_t steps);

static inline struct interpreter *interpreter_of(lua_State *lua)
{
    void *interpreter;
    lua_getallocf(lua, &interpreter);
    return interpreter;
}

static inline void push_kept(lua_State *lua, int reference)
{
    lua_rawgeti(lua, LUA_REGISTRYINDEX, reference);
}

static inline void push_bytes(lua_State *lua, struct bytes bytes)
{
    lua_pushlstring(lua, bytes.size > 0 ? bytes.data : "", bytes.size);
}

static inline struct bytes script_text_at(lua_State *lua, int index)
{
    size_t size;
    const char *text = lua_tolstring(lua, index, &size);
    return bytes_of(text, size);
}

#endif
