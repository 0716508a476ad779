/* Which requests must wait for keys and slots that are on their way. */
#include "engine/wait/migration_locks.h"

#include "engine/internal.h"
#include "engine/multi.h"

#define CHANGES (CMD_WRITE | CMD_MAY_REPLICATE)

static bool holds_are_firm(const struct holds *holds)
{
    return holds->keys.count > 0 || holds->slot_counts[HOLD_FIRMLY] > 0 ||
           holds->has_waiting_slots || holds->stops_all;
}

static void holds_lend(const struct holds *holds, struct engine *engine)
{
    bool has_any =
        holds_are_firm(holds) || holds->slot_counts[HOLD_LOOSELY] > 0 || holds->stops_asks;
    engine->permit.holds = has_any ? holds : NULL;
    engine->plain.is_known = false;
}

/* Whoever must still wait is stopped again when its request is looked at. */
static void wake_writers(struct engine *engine)
{
    engine->waiting.retry_ms = 0;
    LIST_EACH(&engine->paused, struct session, session, blocked.link)
    {
        session_unblock(engine, session);
    }
}

void holds_fini(struct holds *holds)
{
    number_map_fini(&holds->keys);
}

void holds_set_key(struct holds *holds, struct engine *engine, struct bytes key, bool is_held)
{
    uint64_t number = keyspace_key(engine->keyspace, 0, key).hash;
    if ((number_map_find(&holds->keys, number) != NULL) == is_held) return; /* named twice */
    if (is_held)
        number_map_put(&holds->keys, number, holds);
    else
        number_map_remove(&holds->keys, number);
    if (holds->keys.count == 0) { /* one MIGRATE may have named millions */
        number_map_fini(&holds->keys);
        holds->keys = (struct number_map){ 0 };
    }
    if (!is_held) wake_writers(engine);
    holds_lend(holds, engine);
}

void holds_set_asks(struct holds *holds, struct engine *engine, bool are_stopped)
{
    holds->stops_asks = are_stopped;
    if (!are_stopped) wake_writers(engine);
    holds_lend(holds, engine);
}

void holds_set_slot(struct holds *holds, struct engine *engine, unsigned slot, enum slot_hold hold)
{
    holds->slot_counts[holds->slots[slot]]--;
    holds->slot_counts[hold]++;
    holds->slots[slot] = (uint8_t)hold;
    if (hold == HOLD_NONE) wake_writers(engine);
    holds_lend(holds, engine);
}

void holds_set_all(struct holds *holds, struct engine *engine, bool is_held)
{
    holds->stops_all = is_held;
    if (!is_held) wake_writers(engine);
    holds_lend(holds, engine);
}

void holds_set_waiting_slots(struct holds *holds, struct engine *engine, bool has_any)
{
    if (holds->has_waiting_slots == has_any) return;
    holds->has_waiting_slots = has_any;
    if (!has_any) wake_writers(engine);
    holds_lend(holds, engine);
}

static bool stops_request(const struct holds *holds, struct engine *engine,
                          const struct command_entry *entry, const struct bytes *argv,
                          uint32_t argc)
{
    bool has_unnamed_keys =
        entry->flags & CMD_RUNS || (entry->flags & CMD_WRITE && entry->key_shape == KEYS_ABSENT);
    if (has_unnamed_keys && holds_are_firm(holds)) return true;
    if (!(entry->flags & (CHANGES | CMD_RUNS)) || entry->flags & CMD_PUBSUB) return false;
    if (holds->stops_all && entry->flags & CMD_WRITE) return true;
    if (!keys_find(entry, argv, argc, &engine->places)) return false;
    for (uint32_t i = 0; i < engine->places.count; i++) {
        struct key key = keyspace_key(engine->keyspace, 0, argv[engine->places.items[i].index]);
        if (holds->slots[key.slot] != HOLD_NONE) return true;
        if (number_map_find(&holds->keys, key.hash) != NULL) return true;
    }
    return false;
}

bool holds_stop(const struct holds *holds, const struct call *call, uint32_t flags)
{
    if (!(flags & CHANGES)) return false;
    if (!(flags & CMD_IS_EXEC))
        return !(call->session->flags & SESSION_MULTI) &&
               stops_request(holds, call->engine, call->entry, call->argv, call->argc);
    for (const struct queued_command *queued = call->session->queue_first; queued != NULL;
         queued = queued->next)
        if (stops_request(holds, call->engine, queued->entry, queued->argv, queued->argc))
            return true;
    return false;
}
