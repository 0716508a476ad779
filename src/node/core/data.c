/* The keyspace in the node's hands: made, flushed, swapped, cleared of slots, rid of what expired.
 */
#include "node/core/data.h"

#include "base/memory.h"
#include "base/slabs.h"
#include "cluster/view.h"
#include "engine/builtin/hot_keys.h"
#include "node/core/effects.h"
#include "node/core/events.h"
#include "node/core/options.h"
#include "node/core/reading.h"
#include "node/core/state.h"
#include "node/core/switches.h"
#include "persist/snapshot.h"
#include "repl/primary.h"
#include "script/scripts.h"
#include "search/catalog.h"

/* Expired keys that one turn removes at most: about a quarter of a millisecond of work at the usual
 * active-expire-effort of 1, a millisecond at 10. */
static size_t expire_a_turn(const struct config *config)
{
    return 256 * (size_t)(config->active_expire_effort + 2) / 3;
}

struct keyspace *data_create_keyspace(struct node *node)
{
    const struct config *config = node->config;
    if (node->data->hash_key.words[0] == 0 && node->data->hash_key.words[1] == 0) {
        node->data->hash_key.words[0] = prng_next(&node->prng);
        node->data->hash_key.words[1] = prng_next(&node->prng);
    }
    enum config_policy policy = config->maxmemory_policy;
    bool is_lfu = policy == CONFIG_POLICY_ALLKEYS_LFU || policy == CONFIG_POLICY_VOLATILE_LFU;
    struct keyspace_options options = {
        .database_count =
            (uint32_t)(config_has_slots(config) ? config->cluster_databases : config->databases),
        .is_clustered = config_has_slots(config),
        .pinned = config->cluster_pinned_databases,
        .hash_key = node->data->hash_key,
        .seed = prng_next(&node->prng),
        .clock = is_lfu ? KEYSPACE_CLOCK_LFU : KEYSPACE_CLOCK_LRU,
        .lfu_log_factor = (uint32_t)config->lfu_log_factor,
        .lfu_decay_minutes = (uint32_t)config->lfu_decay_time_minutes,
        .values = options_value_rules(node),
    };
    struct keyspace *keyspace = keyspace_create(&options);
    keyspace_set_protected(keyspace, &config->noeviction_databases);
    return keyspace;
}

/* A region of memory that was made ready and not needed is given back after this. */
#define REGION_KEPT_MS 1000

static void garbage_free(void *garbage)
{
    garbage_destroy(garbage);
}

static void count_garbage(struct node *node, const struct garbage *garbage)
{
    struct engine_counters *counters = engine_counters(node->engine);
    size_t count = garbage_count(garbage);
    counters->freed_aside += count - MIN(count, counters->flushed_sync);
    counters->flushed_sync = 0;
}

void data_sweep(struct node *node)
{
    node->data->has_returned_memory = !slabs_collect(); /* what was garbage earlier */
    void *region = node->effects == NULL ? NULL : slabs_region_ahead();
    if (region != NULL) {
        node_add_effect(node, NODE_TOUCH)->region = region;
        node->data->region_until_ms = node->clock.now_ms + REGION_KEPT_MS;
    } else if (node->data->region_until_ms != 0 &&
               node->clock.now_ms > node->data->region_until_ms) {
        if (slabs_drop_ahead()) node->data->region_until_ms = 0;
    }
    struct garbage *garbage = keyspace_garbage_take(node->keyspace);
    if (garbage != NULL) count_garbage(node, garbage);
    node_free_later(node, garbage, garbage_free);
}

static struct access data_access(const struct node *node, struct changes *changes)
{
    return (struct access){ .wall_ms = node->clock.wall_ms, .changes = changes };
}

void data_flush(struct node *node)
{
    struct access access = data_access(node, NULL);
    keyspace_flush_all(node->keyspace, &access);
    hot_keys_reset(node->engine);
    scripts_drop_libraries(node->scripts);
    engine_set_restore_mark(node->engine, &(struct restore_mark){ 0 });
    engine_keys_replaced(node->engine);
    data_sweep(node);
}

struct key_collector {
    struct node *node;
    uint32_t db;
    bool propagates;
    bool notifies;
};

static void collect_key(void *context, const struct entry *entry)
{
    struct key_collector *collector = context;
    struct engine *engine = collector->node->engine;
    struct bytes argv[] = { BYTES("DEL"), entry_key(entry) };
    if (collector->propagates) engine_propagate(engine, (int32_t)collector->db, 2, argv);
    engine_key_dropped(engine, entry_key(entry));
    if (collector->notifies) engine_notify_dropped(engine, collector->db, entry_key(entry));
}

/* Replicas learn of new owners on their own, but drop keys only when told. One command for the slot
 * does that in constant time, where a DEL for each key would stop the node. */
static void drop_slot(struct node *node, unsigned slot, bool propagates, bool notifies)
{
    /* In standalone client mode the slots change their owner only all together. This node then
     * becomes a replica, and replication decides what is left of its keys. */
    if (!keyspace_is_clustered(node->keyspace)) return;
    struct access access = data_access(node, NULL);
    bool by_key = propagates && primary_knew_old_replica(node->primary);
    bool is_told = engine_tracks_keys(node->engine) || (notifies && engine_notifies(node->engine));
    size_t dropped = 0;
    for (uint32_t db = 0; db < keyspace_database_count(node->keyspace); db++) {
        struct key_collector collector = { .node = node, .db = db, .propagates = by_key };
        collector.notifies = notifies;
        size_t count = keyspace_slot_count(node->keyspace, db, slot);
        if (by_key || is_told)
            keyspace_visit_slot(node->keyspace, db, slot, count, collect_key, &collector);
        dropped += keyspace_drop_slot(node->keyspace, &access, db, slot);
    }
    if (dropped > 0) hot_keys_reset(node->engine);
    if (dropped == 0 || !propagates || by_key) return;
    char number[NUMBER_TEXT_MAX];
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("FLUSHSLOT"),
                            bytes_of(number, number_print(slot, number)), BYTES("ASYNC") };
    engine_propagate(node->engine, -1, COUNT_OF(argv), argv);
}

void data_drop_slot(struct node *node, unsigned slot, bool propagates)
{
    drop_slot(node, slot, propagates, false);
}

/* A replica hears of a slot that has moved by the same command as of one that was flushed. */
void data_flush_slot(struct node *node, unsigned slot, bool propagates)
{
    ptrdiff_t primary = cluster_peer_primary(node->cluster, 0);
    bool has_moved = primary >= 0 && cluster_slot_owners(node->cluster)[slot] != primary;
    drop_slot(node, slot, propagates, !has_moved);
}

size_t data_slot_key_count(const struct node *node, unsigned slot)
{
    size_t count = 0;
    for (uint32_t db = 0; db < keyspace_database_count(node->keyspace); db++)
        count += keyspace_slot_count(node->keyspace, db, slot);
    return count;
}

void data_drop_slots(struct node *node, const struct slot_set *slots)
{
    unsigned slot = 0;
    unsigned first;
    unsigned last;
    bool propagates = !node_is_replica(node);
    catalog_begin_slot_drops(node->catalog);
    while (slot_set_next_range(slots, &slot, &first, &last))
        for (unsigned at = first; at <= last; at++) data_drop_slot(node, at, propagates);
    catalog_end_slot_drops(node->catalog);
    data_sweep(node);
}

void data_adopt(struct node *node, struct keyspace *keyspace)
{
    struct access access = data_access(node, NULL);
    keyspace_adopt(node->keyspace, &access, keyspace);
    hot_keys_reset(node->engine);
    engine_keys_replaced(node->engine);
    data_sweep(node);
}

/* At most ten cycles a second, as a key past its time is invisible anyway; the next millisecond has
 * another one while a cycle leaves something that is due. */
#define CYCLE_MS 100

/* Replicas do so only with what their own clients wrote: of the rest the primary speaks. */
static bool expires_by_itself(const struct node *node)
{
    return (!node_is_replica(node) || engine_has_own_keys(node->engine)) &&
           !node_is_loading(node) && !node->debug->skips_expire_cycle &&
           !node->debug->pauses_cron && !node->config->import_mode && !node->is_standby;
}

static void expire_own(struct node *node, struct engine_clock clock)
{
    if (node->clock.now_ms < node->data->own_keys_due_ms) return;
    node->data->own_keys_due_ms = node->clock.now_ms + CYCLE_MS;
    engine_expire_own(node->engine, clock, expire_a_turn(node->config));
}

static void data_expire(struct node *node)
{
    node->data->is_behind_expiry = false;
    struct engine_clock clock = node_engine_clock(node);
    if (!expires_by_itself(node)) return;
    if (node_is_replica(node)) {
        expire_own(node, clock);
        return;
    }
    if (keyspace_next_expiry_ms(node->keyspace) > node->clock.wall_ms) return;
    if (engine_stream_is_paused(node->engine) || engine_is_paused(node->engine)) return;

    engine_expire_due(node->engine, clock, expire_a_turn(node->config));
    node->data->is_behind_expiry = keyspace_next_expiry_ms(node->keyspace) <= node->clock.wall_ms;
    node_mark(node, "expiry");
}

static uint64_t count_keys(const struct node *node)
{
    uint64_t count = 0;
    for (uint32_t db = 0; db < keyspace_database_count(node->keyspace); db++)
        count += keyspace_count(node->keyspace, db);
    return count;
}

/* A replica that resumes has these keys and fields too, and removes them only when it is told. */
void data_expire_loaded(struct node *node)
{
    uint64_t before = count_keys(node);
    struct engine_clock clock = node_engine_clock(node);
    while (keyspace_next_expiry_ms(node->keyspace) <= clock.wall_ms) {
        engine_expire_due(node->engine, clock, expire_a_turn(node->config));
        data_sweep(node);
    }
    uint64_t expired = before - count_keys(node);
    ensure(expired <= node->data->loaded_keys);
    node->data->loaded_keys -= expired;
    node->data->expired_keys += expired;
}

static time_ms work_deadline(const struct node *node)
{
    if (node->data->has_returned_memory || node->data->is_behind_expiry)
        return node->clock.now_ms + 1;
    if (!expires_by_itself(node)) return TIME_NEVER;
    if (node_is_replica(node)) return MAX(node->data->own_keys_due_ms, node->clock.now_ms);
    time_ms due_wall_ms = keyspace_next_expiry_ms(node->keyspace);
    if (due_wall_ms == TIME_NEVER) return TIME_NEVER;
    /* From the wall clock to the loop's. */
    time_ms wait_ms = MAX(due_wall_ms - node->clock.wall_ms, CYCLE_MS);
    return node->clock.now_ms + wait_ms;
}

static time_ms data_deadline(const struct node *node)
{
    time_ms deadline_ms = work_deadline(node);
    return node->data->has_losses ? MIN(deadline_ms, node->data->log_losses_ms) : deadline_ms;
}

void data_note_load(struct node *node, const struct snapshot_result *result)
{
    node->data->loaded_keys = result->keys_loaded;
    node->data->expired_keys = result->keys_expired;
}

/* An import may restore millions of keys, so their losses are summed up for so long. */
#define LOSSES_PERIOD_MS 10000

static void log_losses(struct node *node, struct engine_losses *losses)
{
    struct data *data = node->data;
    data->has_losses = (losses->key_metadata | losses->idempotency_records |
                        losses->released_entries | losses->later_version) != 0;
    if (!data->has_losses || node->clock.now_ms < data->log_losses_ms) return;
    struct snapshot_losses sum = { .key_metadata = losses->key_metadata,
                                   .idempotency_records = losses->idempotency_records,
                                   .released_entries = losses->released_entries };
    reading_log_losses(node, &sum);
    if (losses->later_version != 0)
        node_emit(node, EVENT_LATER_PAYLOAD_REFUSED, .count = (int64_t)losses->later_version);
    *losses = (struct engine_losses){ 0 };
    data->has_losses = false;
    data->log_losses_ms = node->clock.now_ms + LOSSES_PERIOD_MS;
}

static void data_after_clients(struct node *node)
{
    data_sweep(node);
    struct engine_counters *counters = engine_counted(node->engine);
    log_losses(node, &counters->losses);
    if (!counters->has_dropped_idempotency) return;
    if (!node->data->has_reported_idempotency) node_emit(node, EVENT_IDEMPOTENT_WRITES);
    node->data->has_reported_idempotency = true;
}

const struct service data_service = {
    .name = "data",
    SERVICE_FIELD(data),
    .turn[PHASE_KEYSPACE] = data_expire,
    .turn[PHASE_AFTER_CLIENTS] = data_after_clients,
    .deadline = data_deadline,
};
