/* A Lua interpreter: its allocator, garbage collection, creation and destruction.
 *
 * Any Lua API call that allocates can raise a memory error. So all such calls are made inside
 * lua_pcall, or with the memory limit lifted. */
#include "script/internal.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "engine/coroutine.h"
#include "script/string_table.h"

/* Up to this much Lua garbage is left to the incremental collector. More is not tolerated, because
 * garbage counts as used memory and could cause keys to be evicted. */
#define GARBAGE_TOLERATED (1 * MIB)
#define GROWTH_NOTABLE    (4 * KIB)
/* How many steps Lua code runs before its deadline is first checked. A small function library never
 * takes that many, so it loads however busy the machine is. */
#define STEPS_UNTIMED 100000
/* Cell sizes of the array part and the hash part of a Lua 5.1 table: a tagged value, and two tagged
 * values with a link. Each part has a power of two of cells. */
#define ARRAY_CELL_SIZE                                                                            \
    (sizeof(struct {                                                                               \
        lua_Number value;                                                                          \
        int type;                                                                                  \
    }))
#define HASH_CELL_SIZE (2 * ARRAY_CELL_SIZE + sizeof(void *))

bool interpreter_has_room(const struct interpreter *interpreter, size_t size)
{
    const struct scripts *scripts = interpreter->scripts;
    size_t used = scripts->eval.memory + scripts->functions.memory + scripts->cache.memory +
                  scripts->libraries.memory;
    return (size <= scripts->memory_max && used <= scripts->memory_max - size) ||
           scripts->limit_lifts > 0;
}

void interpreter_pause(lua_State *lua)
{
    const struct interpreter *interpreter = interpreter_of(lua);
    struct engine *engine = interpreter->scripts->engine;
    if (interpreter->scripts->run == NULL) return;
    int count = lua_gethookcount(lua);
    if (interpreter->memory >= INTERPRETER_LARGE) count = MIN(count, HOOK_INSTRUCTIONS_LARGE);
    if (!coroutine_poll(engine)) {
        coroutine_yield_if_due(engine);
        count = 1;
    }
    if (count != lua_gethookcount(lua)) lua_sethook(lua, lua_gethook(lua), LUA_MASKCOUNT, count);
}

static bool is_power_of_two_times(size_t size, size_t unit)
{
    size_t count = size / unit;
    return size % unit == 0 && count > 0 && (count & (count - 1)) == 0;
}

/* Whether an allocation looks like the new hash part of a Lua table that is being resized. It must
 * succeed even above the memory limit: Lua has already enlarged the array part but not moved
 * entries into it, so after a failure the empty cells would hide those entries for good. The excess
 * is brief, since the old hash part, at least half as large, is freed next. */
static bool completes_rehash(const struct interpreter *interpreter, size_t before, size_t after)
{
    return interpreter->has_grown_array && before == 0 && after / 2 <= interpreter->memory &&
           is_power_of_two_times(after, HASH_CELL_SIZE);
}

static size_t footprint_of(size_t size)
{
    return size <= SPARE_SIZE_MAX ? spare_size(size) : memory_class(size);
}

static void *allocate(void *context, void *block, size_t before, size_t after)
{
    struct interpreter *interpreter = context;
    struct scripts *scripts = interpreter->scripts;
    /* A reallocation to the same size needs no work. Usually both sizes are 0, for the parts of an
     * empty Lua table. */
    if (after == before) return block;
    bool is_refused = after > before && !interpreter_has_room(interpreter, after - before) &&
                      !completes_rehash(interpreter, before, after);
    interpreter->has_grown_array =
        !is_refused && after > before && is_power_of_two_times(after, ARRAY_CELL_SIZE);
    if (is_refused) {
        scripts->has_lacked_memory = true;
        return NULL;
    }
    interpreter->memory += after - before;
    interpreter->footprint += footprint_of(after) - footprint_of(before);
    block = spares_resize(&interpreter->spares, block, before, after);
    /* Let the script yield after a large allocation: one Lua instruction may copy a hundred
     * megabytes, so the instruction hook would yield too late. */
    if (after >= before + GROWTH_NOTABLE && scripts->run != NULL && scripts->limit_lifts == 0)
        interpreter_pause(interpreter->lua);
    return block;
}

/* Without a panic handler, Lua would call exit(). */
static int panic(lua_State *lua)
{
    ensure_unreachable();
}

void interpreter_open(struct interpreter *interpreter)
{
    static const char *const names[] = {
        [KEPT_KEYS] = "KEYS",
        [KEPT_ARGV] = "ARGV",
        [KEPT_OK] = "ok",
        [KEPT_ERR] = "err",
        [KEPT_COUNTED] = "ignore_error_stats_update",
        [KEPT_DOUBLE] = "double",
        [KEPT_BIG_NUMBER] = "big_number",
        [KEPT_VERBATIM] = "verbatim_string",
        [KEPT_FORMAT] = "format",
        [KEPT_STRING] = "string",
        [KEPT_MAP] = "map",
        [KEPT_SET] = "set",
        /* Lua creates the next three error messages at points where it could not catch a failed
         * allocation. Interning them in advance avoids the allocation. */
        [KEPT_END] = "error in error handling",
        [KEPT_END + 1] = "C stack overflow",
        [KEPT_END + 2] = "cannot resume non-suspended coroutine",
    };
    ensure(interpreter->scripts->limit_lifts > 0);
    lua_State *lua = interpreter->lua = lua_newstate(allocate, interpreter);
    lua_atpanic(lua, panic);
    string_table_verify(lua);
    for (size_t i = 1; i < COUNT_OF(names); i++) {
        lua_pushstring(lua, names[i] != NULL ? names[i] : "");
        lua_rawseti(lua, LUA_REGISTRYINDEX, (int)i);
    }
}

void interpreter_stop(struct interpreter *interpreter)
{
    if (interpreter->lua == NULL) return;
    lua_close(interpreter->lua);
    spares_clear(&interpreter->spares);
    interpreter->lua = NULL;
    interpreter->memory_settled = 0;
    ensure(interpreter->memory == 0);
}

/* Stores the top value in the Lua registry. The scripts' memory limit is lifted meanwhile, because
 * the registry is a table, and a Lua 5.1 table that fails to grow may lose entries. */
int interpreter_keep(lua_State *lua)
{
    struct scripts *scripts = interpreter_of(lua)->scripts;
    scripts->limit_lifts++;
    int reference = luaL_ref(lua, LUA_REGISTRYINDEX);
    scripts->limit_lifts--;
    return reference;
}

void interpreter_forget(struct interpreter *interpreter, int reference)
{
    interpreter->scripts->limit_lifts++;
    luaL_unref(interpreter->lua, LUA_REGISTRYINDEX, reference);
    interpreter->scripts->limit_lifts--;
}

/* Runs Lua's collector without the memory limit, because it allocates a smaller string table before
 * it frees the old one. */
static int run_collector(lua_State *lua, int what, int amount)
{
    struct scripts *scripts = interpreter_of(lua)->scripts;
    scripts->limit_lifts++;
    int result = lua_gc(lua, what, amount);
    scripts->limit_lifts--;
    return result;
}

void interpreter_collect(lua_State *lua)
{
    struct interpreter *interpreter = interpreter_of(lua);
    if (interpreter->memory < INTERPRETER_LARGE) {
        run_collector(lua, LUA_GCCOLLECT, 0);
        return;
    }
    /* Collecting a gigabyte of Lua garbage takes seconds, so yield to the event loop between steps.
     * Finish two collection cycles, because the one under way may have marked objects as live that
     * are garbage now. */
    for (int cycles = 0; cycles < 2; coroutine_yield_if_due(interpreter->scripts->engine))
        cycles += run_collector(lua, LUA_GCSTEP, 0);
}

/* Repeats full collections, because each only halves Lua's internal buffers and stacks. */
static void collect_fully(struct interpreter *interpreter)
{
    if (interpreter->lua == NULL) return;
    size_t before;
    do {
        before = interpreter->memory;
        interpreter_collect(interpreter->lua);
    } while (interpreter->memory < before - before / 8);
    interpreter->memory_settled = interpreter->memory;
}

static void drop_arguments(lua_State *lua)
{
    push_kept(lua, KEPT_GLOBALS);
    for (int name = KEPT_KEYS; name <= KEPT_ARGV; name++) {
        push_kept(lua, name);
        /* KEYS and ARGV are set to false. Unlike nil, that keeps their entries among the globals,
         * so setting them later allocates nothing. */
        lua_pushboolean(lua, false);
        lua_rawset(lua, -3);
    }
    lua_pop(lua, 1);
}

void interpreter_tidy(struct interpreter *interpreter)
{
    struct scripts *scripts = interpreter->scripts;
    lua_State *lua = interpreter->lua;
    lua_settop(lua, 0);
    if (interpreter->is_retuned) {
        lua_gc(lua, LUA_GCSETPAUSE, LUAI_GCPAUSE);
        lua_gc(lua, LUA_GCSETSTEPMUL, LUAI_GCMUL);
        lua_gc(lua, LUA_GCRESTART, 0);
        interpreter->is_retuned = false;
    }
    /* Run a full garbage collection only when Lua's memory has tripled since the last full
     * collection, because the incremental collector normally lets it slightly more than double. */
    bool has_grown = interpreter->memory > 3 * interpreter->memory_settled + GARBAGE_TOLERATED;
    if (!has_grown && !scripts->has_lacked_memory) return;
    if (!interpreter->is_for_functions) drop_arguments(lua);
    collect_fully(interpreter);
    if (scripts->has_lacked_memory)
        collect_fully(interpreter->is_for_functions ? &scripts->eval : &scripts->functions);
    scripts->has_lacked_memory = false;
}

void interpreter_check_deadline(lua_State *lua, uint32_t steps)
{
    struct interpreter *interpreter = interpreter_of(lua);
    struct scripts *scripts = interpreter->scripts;
    scripts->steps_untimed += steps;
    if (scripts->steps_untimed < STEPS_UNTIMED) return;
    if (scripts->ticks() < scripts->deadline_ticks) return;
    lua_pushstring(lua, interpreter->is_for_functions ? "FUNCTION LOAD timeout"
                                                      : "compiling takes too long");
    lua_error(lua);
}
