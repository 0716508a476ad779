/* A Lua interpreter with counted and limited memory. EVAL uses one, and functions use another. */
#ifndef EIR_SCRIPT_INTERPRETER_H
#define EIR_SCRIPT_INTERPRETER_H

#include "base/bytes.h"
#include "script/spares.h"
#include <lauxlib.h>
#include <lua.h>

/* Values that every interpreter keeps in its registry, at these indexes. A kept string need not be
 * hashed again, and pushing it neither allocates nor triggers the collector. */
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
    KEPT_GLOBALS,         /* the real table of globals, of which _G is a read-only proxy */
    KEPT_LOADING_GLOBALS, /* the table of globals that _G shows while a function library loads */
    KEPT_STRING_METATABLE,
    KEPT_RUN,
    KEPT_ON_ERROR,
    KEPT_END,
};

/* An interpreter with more memory than this counts as large: one pass over its memory takes
 * milliseconds. */
#define INTERPRETER_LARGE (8 * MIB)
/* The number of Lua instructions between calls of the count hook in an interpreter with much
 * memory. There, one instruction such as `a < b` can take milliseconds without allocating. */
#define HOOK_INSTRUCTIONS_LARGE 40

struct interpreter {
    lua_State *lua;          /* owned; the Lua state, or NULL until the interpreter is first used */
    struct scripts *scripts; /* borrowed; the scripting state that this interpreter is part of */
    bool is_for_functions;
    bool is_retuned; /* a script has changed the settings of Lua's garbage collector */
    struct spares spares;
    size_t memory;    /* bytes in use, as Lua counts them */
    size_t footprint; /* Lua's bytes in use, with each allocation rounded up to its size class */
    /* The last allocation may have been the first of two in a Lua table's rehash (the array part).
     * The next one is then allowed to exceed the memory limit, so that the rehash completes. */
    bool has_grown_array;
    size_t memory_settled; /* bytes in use after the last full garbage collection */
};

/* Creates a Lua state that is empty except for the constant strings cached in its registry.
 * sandbox_start then prepares it for scripts. */
void interpreter_open(struct interpreter *interpreter);
void interpreter_stop(struct interpreter *interpreter);
/* Whether `size` more bytes fit within script-memory-limit. */
bool interpreter_has_room(const struct interpreter *interpreter, size_t size);

/* interpreter_keep pops a value into the registry and returns its reference; interpreter_forget
 * releases a reference. Neither can fail. */
int interpreter_keep(lua_State *lua);
void interpreter_forget(struct interpreter *interpreter, int reference);
/* Runs a full collection, in time slices if memory is large and a script is running. Never
 * fails. */
void interpreter_collect(lua_State *lua);
/* Called after user code has run. Resets the collector's settings, and collects if memory grew
 * much. */
void interpreter_tidy(struct interpreter *interpreter);
/* Yields to the event loop if the script's time slice is used up. Lua's allocator may call it: it
 * changes only the hook's count, and always returns. A killed script ends at a later
 * instruction. */
void interpreter_pause(lua_State *lua);
/* Raises a Lua error once `deadline_ticks` has passed. This limits the time for compiling a script
 * or loading a library, which unlike a running script cannot be killed. */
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
