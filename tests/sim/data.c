/* The data side of a node, as far as the cluster sees it: an offset that grows by writes while
 * they are permitted, a stream to replicas that lags, syncs that take time, histories by id. */
#include "sim/world.h"

#include <string.h>

#define WRITE_SIZE        100
#define ACK_OVERDUE_US    (2500 * MS)
#define STREAM_SILENCE_US (10000 * MS) /* repl-timeout of the model */

static bool replid_equal(const struct replid *a, const struct replid *b)
{
    return memcmp(a->hex, b->hex, sizeof(a->hex)) == 0;
}

static void replid_draw(struct sim *sim, struct replid *replid)
{
    prng_hex(&sim->prng, replid->hex, sizeof(replid->hex));
}

/* From here on this node writes a history of its own, which continues the old one. */
static void data_branch(struct sim *sim, struct sim_data *data)
{
    data->replid2 = data->replid;
    data->offset2 = data->offset;
    replid_draw(sim, &data->replid);
}

void data_start(struct sim *sim, struct sim_node *node, bool keeps_data)
{
    struct sim_data *data = &node->data;
    bool had_data = data->has_keys || data->offset > 0;
    struct sim_data fresh = { .follows = NOBODY, .follows_ip = NOBODY };
    /* A real stream begins with its epoch, so files show a sync even without a write. */
    if (keeps_data && (had_data || data->epoch.config_epoch != 0)) {
        fresh.replid = data->replid;
        fresh.offset = fresh.received = data->offset;
        fresh.has_keys = data->has_keys;
        fresh.has_synced = data->has_synced;
        fresh.epoch = data->epoch;
        fresh.keys = fresh.received_keys = data->keys;
    }
    fresh.lost_lineage = !keeps_data && had_data && node->disk.size > 0;
    fresh.was_emptied = fresh.lost_lineage;
    *data = fresh;
    data_branch(sim, data);
}

void data_lead(struct sim *sim, struct sim_node *node)
{
    struct sim_data *data = &node->data;
    uint32_t old_primary = data->follows;
    bool was_replica = data->follows_ip != NOBODY;
    data->stream = STREAM_NONE;
    data->is_unchecked = false;
    data->is_draining = data->is_drained = false;
    if (was_replica) {
        check_promoted(sim, node, old_primary);
        check_classic_election(sim, node);
        data_branch(sim, data);
    }
    data->follows = data->follows_ip = NOBODY;
    node->facts_due = true;
}

void data_follow(struct sim *sim, struct sim_node *node, const struct node_id *id,
                 const struct address *address)
{
    struct sim_data *data = &node->data;
    bool keeps_age = data->follows_ip != NOBODY && node_id_equal(id, &data->primary_id);
    data->primary_id = *id;
    uint32_t ip = net_parse_address(address);
    uint32_t target = ip < sim->ip_count ? sim->node_of_ip[ip] : NOBODY;
    bool is_same = target != NOBODY && data->follows == target && data->stream == STREAM_FLOWING;
    data->follows_ip = ip;
    data->follows = target;
    data->is_draining = data->is_drained = false;
    data->paused_until_ms = 0;
    if (!is_same) {
        data->stream = STREAM_WAITING;
        if (!keeps_age) data->active_ms = 0;
        data->is_unchecked = false;
    }
    node->facts_due = true;
}

void data_drain(struct sim *sim, struct sim_node *node)
{
    time_us took_us = (time_us)prng_below(&sim->prng, 40 * MS);
    node->data.is_draining = true;
    sim_put(sim, EVENT_DRAINED, node->index, sim->now_us + took_us, node->process);
}

void data_drained(struct sim *sim, struct sim_node *node)
{
    struct sim_data *data = &node->data;
    COVERAGE_MARK("drain-outlives-primary", !data->is_draining && data->follows_ip != NOBODY);
    if (!data->is_draining) return; /* it leads already, or follows another */
    data->offset = data->received;
    data->keys = data->received_keys;
    data->is_drained = true;
    node_tell_facts(sim, node);
}

static uint64_t samples_of(const struct slot_set *slots)
{
    uint64_t samples = 0;
    for (unsigned sample = 0; sample < SAMPLE_SLOTS; sample++)
        samples |= (uint64_t)slot_set_has(slots, sample * SAMPLE_STRIDE) << sample;
    return samples;
}

void data_drop_keys(struct sim_node *node, const struct slot_set *slots)
{
    node->data.keys.filled &= ~samples_of(slots);
    node->data.received_keys.filled &= ~samples_of(slots);
}

bool data_has_keys(const struct sim_node *node, const struct slot_set *slots)
{
    return (node->data.keys.filled & samples_of(slots)) != 0;
}

void data_flush(struct sim *sim, struct sim_node *node)
{
    struct sim_data *data = &node->data;
    data->keys = data->received_keys = (struct sim_keys){ 0 };
    data->offset = data->received = 0;
    data->has_keys = data->has_synced = data->lost_lineage = false;
    data->replid2 = (struct replid){ { 0 } };
    replid_draw(sim, &data->replid);
    node->facts_due = true;
}

void data_facts(const struct sim *sim, const struct sim_node *node, struct cluster_facts *facts)
{
    const struct sim_data *data = &node->data;
    memset(facts, 0, sizeof(*facts)); /* compared as bytes */
    facts->is_loading = sim->now_us < node->loaded_us;
    if (facts->is_loading) return;
    facts->offset = data->offset;
    facts->epoch = data->epoch;
    bool is_at_fork = data->replid2.hex[0] != 0 && data->offset == data->offset2;
    memcpy(facts->history_id, is_at_fork ? data->replid2.hex : data->replid.hex, 40);
    facts->is_in_full_sync = data->stream == STREAM_SYNCING && data->is_full_sync;
    facts->unchecked_connection = data->is_unchecked ? data->connections : 0;
    facts->has_keys = data->has_keys;
    facts->set_aside_count = data->set_aside_count;
    facts->link_is_up = data->stream == STREAM_FLOWING;
    facts->link_active_ms = data->active_ms;
    facts->has_synced = data->has_synced;
    facts->is_drained = data->is_drained;
    facts->lost_lineage = data->lost_lineage;
    facts->has_data_files = data->has_keys;
    facts->is_stopping = data->is_stopping;
    facts->cannot_persist = node->group.stalled_us != 0;
    facts->disk_alarms = stall_alarms(sim, node);
    facts->wants_successor = node->group.wants_successor;
    memcpy(facts->replication_id, data->replid.hex, sizeof(facts->replication_id));
    exports_add_facts(node, facts);
    files_add_facts(sim, node, facts);
    if (data->follows_ip != NOBODY) return;
    for (uint32_t i = 0; i < sim->node_count; i++) {
        const struct sim_node *other = &sim->nodes[i];
        if (other->data.follows != node->index || other->data.stream != STREAM_FLOWING) continue;
        facts->replicas_online++;
        if (other->data.is_stopping || other->state == NODE_DOWN) continue;
        if (sim->now_us - other->data.heard_us > ACK_OVERDUE_US) continue;
        facts->has_successor = true;
        facts->successor_offset = MAX(facts->successor_offset, other->data.offset);
    }
}

/* --- the stream of a replica --- */

/* The process that the replica talks to, if it answers; NULL when nobody does. */
static struct sim_node *data_source(struct sim *sim, struct sim_node *node)
{
    struct sim_data *data = &node->data;
    uint32_t there = data->follows_ip < sim->ip_count ? sim->node_of_ip[data->follows_ip] : NOBODY;
    /* Another node had the address when this one began to connect, and now its primary has. */
    bool has_changed_hands = data->stream == STREAM_WAITING && there != NOBODY &&
                             data->follows != NOBODY && there != data->follows &&
                             node_id_equal(&sim->nodes[there].id, &data->primary_id);
    COVERAGE_MARK("primary-regains-its-address", has_changed_hands);
    if (data->follows == NOBODY || has_changed_hands) data->follows = there;
    if (data->follows == NOBODY || data->follows == node->index) return NULL;
    struct sim_node *source = &sim->nodes[data->follows];
    if (source->state == NODE_DOWN || source->ip_number != data->follows_ip) return NULL;
    return source;
}

static bool data_may_continue(const struct sim_data *data, const struct sim_data *source)
{
    if (data->offset > source->offset || !data->has_synced) return false;
    if (replid_equal(&data->replid, &source->replid)) return true;
    return replid_equal(&data->replid, &source->replid2) && data->offset <= source->offset2;
}

/* As node/bus/position.c does it. */
static void data_update_epoch(struct sim_node *node, struct data_epoch epoch)
{
    if (node->is_classic || !cluster_data_epoch(node->core, &epoch)) return;
    node->facts_due |= !node->data.has_synced || !data_epoch_equal(&epoch, &node->data.epoch);
    node->data.epoch = epoch;
    node->data.has_synced = true;
}

/* Connects, and then waits until the core has confirmed who is there. */
static bool data_is_checked(struct sim_node *node, const struct sim_node *source)
{
    struct sim_data *data = &node->data;
    if (node->is_classic) return true;
    if (!data->is_unchecked || data->source_process != source->process) {
        data->source_process = source->process;
        data->connections++;
        data->is_unchecked = node->facts_due = true;
        return false;
    }
    data->is_unchecked = !cluster_primary_is_checked(node->core, data->connections);
    return !data->is_unchecked;
}

static void data_begin_sync(struct sim *sim, struct sim_node *node, struct sim_node *source)
{
    struct sim_data *data = &node->data;
    bool is_partial = data_may_continue(data, &source->data);
    time_us took_us = is_partial ? 2 * MS + (time_us)prng_below(&sim->prng, 10 * MS)
                                 : 20 * MS + (time_us)prng_below(&sim->prng, 800 * MS);
    data->stream = STREAM_SYNCING;
    data->is_full_sync = !is_partial;
    node->facts_due = true;
    data->source_process = source->process;
    data->syncs_us = sim->now_us + took_us;
}

static void data_end_sync(struct sim *sim, struct sim_node *node, struct sim_node *source)
{
    struct sim_data *data = &node->data;
    check_synced(sim, node, source);
    node->written_data = (struct sim_data){ 0 };
    data->was_emptied = false;
    data->replid = source->data.replid;
    data->replid2 = (struct replid){ { 0 } };
    if (!node->group.gets_no_writes) {
        data->offset = data->received = source->data.offset;
        data->has_keys = source->data.has_keys;
        data->keys = data->received_keys = source->data.keys;
    }
    data->has_synced = true;
    data_update_epoch(node, source->data.epoch);
    data->lost_lineage = false;
    data->stream = STREAM_FLOWING;
    data->active_ms = node_local_ms(sim, node);
    data->heard_us = sim->now_us;
    node->facts_due = true;
}

static void data_lose_stream(struct sim_node *node)
{
    node->data.stream = STREAM_WAITING;
    node->facts_due = true;
}

/* The host of a dead process still sends what that has written to its socket. Only an AOF tells
 * afterwards what that was, and a primary that is stopped waits until its replicas have all. */
static void data_end_stream(const struct sim *sim, struct sim_node *node)
{
    struct sim_data *data = &node->data;
    const struct sim_node *source = &sim->nodes[data->follows];
    bool was_awaited =
        source->data.is_stopping && source->down_us - data->heard_us < ACK_OVERDUE_US;
    COVERAGE_MARK("stop-awaits-attached-replica",
                  was_awaited && !source->options.has_aof && source->data.offset > data->received);
    if ((source->options.has_aof || was_awaited) && !node->group.gets_no_writes &&
        source->process == data->source_process &&
        replid_equal(&data->replid, &source->data.replid) && !data->is_drained &&
        source->data.offset >= data->received && net_reaches(sim, source->index, node->index)) {
        data->offset = data->received = source->data.offset;
        data->keys = data->received_keys = source->data.keys;
        data->has_keys = source->data.has_keys;
    }
    data_lose_stream(node);
}

static void data_flow(struct sim *sim, struct sim_node *node, struct sim_node *source)
{
    struct sim_data *data = &node->data;
    bool is_same = source->process == data->source_process &&
                   replid_equal(&data->replid, &source->data.replid);
    if (!is_same) {
        data_lose_stream(node);
        return;
    }
    if (source->state != NODE_RUNNING) return;
    node->facts_due |= data->is_drained;
    data->is_drained = false; /* as in repl/replica.c, never while a stream flows */
    /* What the last tick brought is applied now; what is new arrives, all of it or not yet. */
    if (data->offset != data->received) node->facts_due = true;
    data->offset = data->received;
    data->keys = data->received_keys;
    data_update_epoch(node, source->data.epoch);
    data->has_keys = data->offset > 0 && source->data.has_keys;
    if (!prng_chance(&sim->prng, 1, 8) && !node->group.gets_no_writes) {
        data->received = source->data.offset;
        data->received_keys = source->data.keys;
    }
    barriers_acknowledge(sim, node);
    data->active_ms = node_local_ms(sim, node);
    data->heard_us = sim->now_us;
}

/* An owner that does not serve, because its own data are missing, feeds nobody. */
static bool data_feeds(struct sim *sim, struct sim_node *source)
{
    if (source->state != NODE_RUNNING || source->data.follows_ip != NOBODY) return false;
    node_refresh(sim, source);
    return source->status.serves || !source->status.is_primary;
}

static void data_tick_replica(struct sim *sim, struct sim_node *node)
{
    struct sim_data *data = &node->data;
    struct sim_node *source = data_source(sim, node);
    bool is_silent = source != NULL && (!net_reaches(sim, source->index, node->index) ||
                                        !net_reaches(sim, node->index, source->index));
    if (source == NULL && data->stream == STREAM_FLOWING && data->follows != NOBODY) {
        /* A dead process ends the stream; a dead machine says nothing. */
        if (sim->nodes[data->follows].is_powered)
            data_end_stream(sim, node);
        else
            is_silent = true;
    }
    if (is_silent || source == NULL) {
        if (data->stream == STREAM_FLOWING && sim->now_us - data->heard_us > STREAM_SILENCE_US)
            data_lose_stream(node);
        if (data->stream == STREAM_SYNCING) data->stream = STREAM_WAITING;
        return;
    }
    if (data->stream == STREAM_FLOWING) {
        data_flow(sim, node, source);
    } else if (data->stream == STREAM_SYNCING) {
        if (source->process != data->source_process)
            data->stream = STREAM_WAITING;
        else if (sim->now_us >= data->syncs_us)
            data_end_sync(sim, node, source);
    } else if (data_feeds(sim, source) && data_is_checked(node, source)) {
        data_begin_sync(sim, node, source);
    }
}

/* --- the writers of a primary --- */

bool data_may_write(struct sim *sim, struct sim_node *node)
{
    if (node->state != NODE_RUNNING || node->data.follows_ip != NOBODY) return false;
    time_ms now_ms = node_local_ms(sim, node);
    if (node->data.paused_until_ms > now_ms) return false;
    node_refresh(sim, node);
    const struct cluster_status *status = &node->status;
    return status->is_primary && status->is_ok && status->serves &&
           lease_allows_writes(status->lease_until_ms, now_ms);
}

static void data_tick_primary(struct sim *sim, struct sim_node *node)
{
    if (!data_may_write(sim, node)) return;
    data_update_epoch(node, node->data.epoch);
    bool has_consensus = sim->options.has_consensus;
    if (has_consensus) check_writer(sim, node);
    if (sim->options.no_writes || sim->options.is_idle) return;
    const int16_t *owners = cluster_slot_owners(node->core);
    for (uint64_t count = prng_below(&sim->prng, 4); count > 0; count--) {
        unsigned sample = (unsigned)prng_below(&sim->prng, SAMPLE_SLOTS);
        if (owners[sample * SAMPLE_STRIDE] != 0) continue;
        if (has_consensus && !group_write(sim, node, sample)) continue;
        node->data.received_keys = node->data.keys;
        node->data.offset += WRITE_SIZE;
        node->data.received = node->data.offset;
        node->data.has_keys = true;
        node->written_data = node->data;
        node->facts_due = true;
        if (!node->is_foreign && !has_consensus)
            check_write(sim, node, sample, node->status.config_epoch);
    }
}

void data_tick(struct sim *sim, struct sim_node *node)
{
    struct sim_data *data = &node->data;
    if (node->core != NULL) check_disproof(sim, node);
    exports_tick(sim, node);
    if (node->shape.is_load_wanted) {
        node->shape.is_load_wanted = false;
        node_input(sim, node, (struct sim_input){ .type = CLUSTER_LOAD_MEASURED });
    }
    if (node->facts.is_loading) {
        sim_disturb(sim, node);
        node_tell_facts(sim, node);
    } else if (node->state == NODE_RUNNING && node->effect_next == node->effects.count) {
        bool is_replica = data->follows_ip != NOBODY;
        if (is_replica)
            data_tick_replica(sim, node);
        else
            data_tick_primary(sim, node);
        files_tick(sim, node);
        barriers_tick(sim, node);
        /* What its replicas acknowledge is among a primary's facts. */
        node->facts_due |= !is_replica && !sim->options.keeps_no_disk;
        if (node->facts_due) node_pump(sim, node);
    }
    if (node->state == NODE_DOWN) return;
    time_us period_us = sim->options.no_writes ? 4 * TICK_US : TICK_US;
    sim_put(sim, EVENT_TICK, node->index, sim->now_us + period_us, node->process);
}
