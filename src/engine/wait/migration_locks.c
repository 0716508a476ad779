/* Migration locks: taking and releasing them, and finding the requests that they stop. */
#include "engine/wait/migration_locks.h"

#include "engine/internal.h"
#include "engine/multi.h"

#define CHANGES (CMD_WRITE | CMD_MAY_REPLICATE)

void migration_locks_fini(struct migration_locks *locks)
{
    number_map_fini(&locks->keys);
}

void migration_lock_key(struct engine *engine, struct bytes key, bool is_locked)
{
    struct migration_locks *locks = &engine->migration_locks;
    uint64_t hash = keyspace_key(engine->keyspace, 0, key).hash;
    /* A key that MIGRATE names twice is locked or unlocked only once. */
    if ((number_map_find(&locks->keys, hash) != NULL) == is_locked) return;
    if (is_locked)
        number_map_put(&locks->keys, hash, locks);
    else
        number_map_remove(&locks->keys, hash);
    /* Free the empty map of locks, because one MIGRATE may have grown it to millions of keys. */
    if (locks->keys.count == 0) {
        number_map_fini(&locks->keys);
        locks->keys = (struct number_map){ 0 };
    }
    wait_switch(engine, WAIT_KEY_MIGRATION, locks->keys.count > 0);
    /* Wake the waiting requests here: the wait reason stays set while other keys are locked. */
    if (!is_locked) waits_wake(engine);
}

void migration_lock_slot(struct engine *engine, unsigned slot, enum slot_lock lock)
{
    struct migration_locks *locks = &engine->migration_locks;
    locks->slot_counts[locks->slots[slot]]--;
    locks->slot_counts[lock]++;
    locks->slots[slot] = (uint8_t)lock;
    wait_switch(engine, WAIT_SLOT_THROTTLE, locks->slot_counts[SLOT_THROTTLED] > 0);
    wait_switch(engine, WAIT_SLOT_HANDOVER, locks->slot_counts[SLOT_LOCKED] > 0);
    /* Wake the waiting requests here: the wait reason stays set while other slots are locked. */
    if (lock == SLOT_UNLOCKED) waits_wake(engine);
}

/* A request with undeclared keys may write to any key, so it waits while a migration has locked any
 * key or slot. A slot whose writers are merely slowed down does not stop it. */
static enum wait_reason find_for_any_key(const struct engine *engine)
{
    uint32_t strict = engine->waits.set & MIGRATION_LOCK_REASONS & ~(1u << WAIT_SLOT_THROTTLE);
    return strict == 0 ? WAIT_NONE : (enum wait_reason)__builtin_ctz(strict);
}

static enum wait_reason find_for_key(const struct engine *engine, uint32_t db, struct bytes name)
{
    const struct migration_locks *locks = &engine->migration_locks;
    struct key key = keyspace_key(engine->keyspace, db, name);
    if (locks->slots[key.slot] == SLOT_LOCKED) return WAIT_SLOT_HANDOVER;
    if (locks->slots[key.slot] == SLOT_THROTTLED) return WAIT_SLOT_THROTTLE;
    return number_map_find(&locks->keys, key.hash) != NULL ? WAIT_KEY_MIGRATION : WAIT_NONE;
}

static enum wait_reason find_for_request(struct engine *engine, uint32_t db,
                                         const struct command_entry *entry,
                                         const struct bytes *argv, uint32_t argc)
{
    bool has_undeclared_keys =
        entry->flags & CMD_RUNS || (entry->flags & CMD_WRITE && entry->key_shape == KEYS_ABSENT);
    enum wait_reason reason = has_undeclared_keys ? find_for_any_key(engine) : WAIT_NONE;
    if (reason != WAIT_NONE) return reason;
    if (!(entry->flags & (CHANGES | CMD_RUNS)) || entry->flags & CMD_PUBSUB) return WAIT_NONE;
    if (entry->flags & CMD_WRITE && wait_is_set(engine, WAIT_QUIESCE)) return WAIT_QUIESCE;
    /* While a migration throttles writes to a pinned database's slot, scripts without keys are
     * throttled too: they may be that database's only writers. */
    if (entry->flags & CMD_RUNS && keyspace_is_pinned(engine->keyspace, db) &&
        engine->migration_locks.slots[pinned_slot(db)] == SLOT_THROTTLED)
        return WAIT_SLOT_THROTTLE;
    if (!keys_find(entry, argv, argc, &engine->places)) return WAIT_NONE;
    for (uint32_t i = 0; i < engine->places.count && reason == WAIT_NONE; i++)
        reason = find_for_key(engine, db, argv[engine->places.items[i].index]);
    return reason;
}

enum wait_reason migration_locks_find(const struct call *call, uint32_t flags)
{
    if (!(flags & CHANGES)) return WAIT_NONE;
    struct engine *engine = call->engine;
    uint32_t db = (uint32_t)call->session->db;
    if (!(flags & CMD_IS_EXEC)) {
        /* A command inside MULTI need not wait, because it is only queued. */
        if (call->session->flags & SESSION_MULTI) return WAIT_NONE;
        return find_for_request(engine, db, call->entry, call->argv, call->argc);
    }
    enum wait_reason reason = WAIT_NONE;
    for (const struct queued_command *queued = call->session->queue_first;
         queued != NULL && reason == WAIT_NONE; queued = queued->next) {
        reason = find_for_request(engine, db, queued->entry, queued->argv, queued->argc);
        db = database_after(engine->keyspace, db, queued->entry, queued->argv, queued->argc);
    }
    return reason;
}
