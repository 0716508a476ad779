/* Room: keeps the memory in use below maxmemory, by evicting keys or by refusing commands. Without
 * that option the limit may be a container's (node/core/container.h), for which nothing is evicted.
 *
 * What waits for others does not count (base/memory.h): a replica that hangs or a client that does
 * not read would otherwise push out every key, which frees nothing of what they hold up.
 *
 * One look at a counter before each command that may need memory; the rest only above the limit.
 * A round of eviction ends after its budget of time even when there is no room yet: then commands
 * go on meanwhile, and the next turn evicts further. Refused is only when nothing may go. */
#include "engine/room.h"

#include "base/ensure.h"
#include "base/error_text.h"
#include "base/memory.h"
#include "engine/internal.h"
#include "keyspace/evict.h"

#define KEYS_BETWEEN_CLOCKS 16 /* evicted before the time is read again */
/* Links, tables by slot and compressors, which a cluster takes to plan and make a move. */
#define BOOKKEEPING_MAX (2 * MIB)

/* CONFIG SET maxmemory may have come since the node last said so. */
static bool is_exhausted(const struct engine *engine)
{
    return engine->room.is_exhausted && engine->settings.is_container_limit;
}

static size_t memory_over(const struct engine *engine)
{
    if (is_exhausted(engine)) return SIZE_MAX;
    size_t limit = engine->settings.memory_max + engine->room.imported;
    size_t used = memory_lasting() + engine->room.reserved;
    return used > limit ? used - limit : 0;
}

/* A hand-over or a paused server must not change: its replicas count offsets. A restore
 * counts the keys that it loses (room.h). */
static bool may_evict(const struct engine *engine)
{
    return !engine_is_paused(engine) && !restore_mark_is_closed(&engine->permit.restore_mark);
}

/* Over the limit, whether something may go or not. */
static void note_excess(struct room *room, uint64_t now)
{
    if (room->over_since == 0) room->over_since = now;
}

static void note_enough(struct room *room, uint64_t now)
{
    if (room->over_since != 0) room->over_ticks += now - room->over_since;
    room->over_since = 0;
}

/* False when there is nothing left that may go. */
static bool evict_some(struct engine *engine)
{
    struct access access = { .wall_ms = engine->clock.wall_ms,
                             .may_expire = true,
                             .changes = &engine->changes };
    bool is_found = true;
    for (int i = 0; i < KEYS_BETWEEN_CLOCKS && is_found && memory_over(engine) > 0; i++)
        is_found = keyspace_evict(engine->keyspace, &access, &engine->settings.evict);
    propagation_of_changes(engine);
    return is_found;
}

static void make_room(struct engine *engine)
{
    struct room *room = &engine->room;
    uint64_t start = engine->ticks();
    uint64_t now = start;
    bool is_found = engine->settings.may_evict;
    while (is_found && memory_over(engine) > 0 && now - start < engine->settings.evict_budget_ns) {
        is_found = evict_some(engine);
        now = engine->ticks();
    }
    latency_note(engine, LATENCY_EVICTION_CYCLE, now - start);
    bool is_over = memory_over(engine) > 0;
    room->is_lacking = is_over && !is_found;
    room->is_evicting = is_over && is_found;
    if (is_over)
        note_excess(room, start);
    else
        note_enough(room, now);
}

static bool obeys_limit(const struct engine *engine)
{
    /* A full sync that is loaded beside the keys will replace them: no room is made for it. */
    if (engine->permit.is_loading_beside) return false;
    if (engine->permit.is_standby) return false;
    return !engine->permit.is_replica || !engine->settings.replica_ignores_memory;
}

void room_check(struct engine *engine)
{
    if (coroutine_is_unfinished(&engine->runner.coroutine)) return;
    engine->room.is_lacking = false;
    engine->room.settled_limit = 0;
    /* Nobody has asked for this limit, so far below it a write must not pay for a check. */
    engine->room.is_distant = engine->settings.is_container_limit && !engine->room.is_exhausted &&
                              memory_lasting() < engine->settings.memory_max / 2;
    if (memory_over(engine) == 0) {
        engine->room.is_evicting = false;
        if (engine->room.over_since != 0) note_enough(&engine->room, engine->ticks());
        return;
    }
    if (!obeys_limit(engine)) return;
    engine->room.is_lacking = engine->permit.is_loading; /* what is not here yet cannot be chosen */
    if (engine->permit.is_loading || !may_evict(engine)) return;
    make_room(engine);
}

/* A cache is always full, so every byte that the cluster takes for itself would evict keys, even
 * while it is growing. So a little of that is left for the next write to make room for. */
void room_turn(struct engine *engine)
{
    struct room *room = &engine->room;
    const struct permit *permit = &engine->permit;
    bool may_settle = engine->settings.may_evict && permit->is_cluster && !permit->is_replica &&
                      !permit->is_loading && room->reserved == 0 && !room->has_imported;
    size_t limit = engine->settings.memory_max;
    bool is_settled = may_settle && room->settled_limit == limit;
    if (is_settled && memory_over(engine) <= BOOKKEEPING_MAX) return;
    room_check(engine);
    room->settled_limit = may_settle && memory_over(engine) == 0 ? limit : 0;
}

void engine_reserve_room(struct engine *engine, size_t bytes)
{
    engine->room.reserved = bytes;
}

void engine_set_container_room(struct engine *engine, size_t bytes, size_t used)
{
    engine->room.is_exhausted = bytes == 0;
    engine->room.used_max = used + bytes;
}

static uint64_t container_room(const struct engine *engine)
{
    size_t used_max = engine->room.used_max;
    if (used_max == 0) return UINT64_MAX;
    return engine->room.is_exhausted ? 0 : used_max - MIN(memory_used(), used_max);
}

bool engine_fills_container(const struct engine *engine)
{
    return container_room(engine) == 0;
}

void engine_set_unevictable(struct engine *engine, size_t bytes)
{
    struct room *room = &engine->room;
    room->unevictable = bytes;
    if (room->least == 0 || memory_lasting() < room->least) room->least = memory_lasting();
}

/* With eviction, other keys make room afterwards, as far as they may go. */
static uint64_t size_within_limit(const struct engine *engine, uint64_t kept, uint64_t replaced)
{
    size_t limit = engine->settings.memory_max, staying = memory_lasting();
    if (limit == 0) return UINT64_MAX;
    if (engine->settings.may_evict) staying = MIN(staying, engine->room.unevictable);
    uint64_t size = kept + MAX(limit - MIN(staying, limit) + replaced, ROOM_OVERRUN_MAX);
    if (!engine->settings.may_evict) return size;
    return MIN(size, MAX(limit - MIN(engine->room.least, limit), ROOM_OVERRUN_MAX));
}

uint64_t engine_value_size_max(const struct engine *engine, uint64_t kept, uint64_t replaced)
{
    /* A write that a primary, an AOF or the source of a slot has accepted must be applied. */
    if (engine->running != NULL && session_is_stream(engine->running)) return UINT64_MAX;
    uint64_t size = size_within_limit(engine, kept, replaced), room = container_room(engine);
    return room == UINT64_MAX ? size : MIN(size, kept + MAX(room, ROOM_OVERRUN_MAX));
}

const char *engine_oom_error(const struct engine *engine)
{
    return engine->settings.is_container_limit
               ? error_container_full
               : "OOM command not allowed when used memory > 'maxmemory'.";
}

/* During a pause, `is_lacking` is false whatever the policy. */
static bool has_firm_limit(const struct engine *engine)
{
    if (engine->settings.memory_max == 0) return false;
    return engine->room.is_lacking || !engine->settings.may_evict;
}

bool engine_lacks_room(const struct engine *engine, size_t slack)
{
    /* The kernel kills a replica too. */
    bool obeys = obeys_limit(engine) || engine->settings.is_container_limit;
    return has_firm_limit(engine) && obeys && memory_over(engine) > slack;
}

/* A replica or standby ignores the limit, but needs the room once it is promoted. */
bool engine_is_nearly_full(const struct engine *engine, size_t reserve)
{
    return has_firm_limit(engine) && memory_lasting() + reserve > engine->settings.memory_max;
}

void engine_evict_excess(struct engine *engine, struct engine_clock clock)
{
    if (engine->settings.memory_max == 0 || !engine->settings.may_evict) return;
    if (engine_is_paused(engine)) return;
    engine->clock = clock;
    struct access access = { .wall_ms = clock.wall_ms,
                             .may_expire = true,
                             .changes = &engine->changes };
    /* The DEL of a small key takes as much as the key until it is in the stream, so the excess is
     * not read again. */
    for (int64_t excess = (int64_t)memory_over(engine); excess > 0;) {
        int64_t before = (int64_t)memory_lasting();
        if (!keyspace_evict(engine->keyspace, &access, &engine->settings.evict)) return;
        excess -= before - (int64_t)memory_lasting();
        propagation_of_changes(engine);
    }
}

void room_forget(struct engine *engine)
{
    engine->room.is_lacking = false;
    engine->room.is_evicting = false;
    engine->room.over_since = 0;
}
