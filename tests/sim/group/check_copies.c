/* Checks of the synchronous class, in worlds with cluster-sync-copies.
 *
 *   in-sync-has-writes    a running process of an in-sync set has every write that a reply showed
 *   reply-not-stale       a reply shows no less than one that came before its command
 *   only-members-promoted a shard with a set gets its primary from the set, by consent, or by a
 *                         recovery in which a node of the set runs
 *   leaves-enough-copies  no running process leaves a set that is then below the wanted copies
 *   heals-by-itself       no shard asks for consent while a node of its set has all on its disk
 *
 * Writes are excused where the promise ends: by an operator's consent, when the setting is 0, when
 * their slot changes its owner without them, and with the group. */
#include "sim/world.h"

#include <stdio.h>

#define SERVED_US (1000 * MS)

static const struct group_record *find_record(const struct sim *sim)
{
    if (sim->group.was_rolled_back) return NULL;
    for (size_t i = 0; i < sim->group.group_count; i++) {
        const struct group_record *record = &sim->group.groups[i];
        if (record->group.number == sim->sync.group_number && !record->is_abandon_ordered)
            return record;
    }
    return NULL;
}

unsigned sim_copies(const struct sim *sim)
{
    for (size_t i = 0; i < sim->group.group_count; i++) {
        const struct group_record *record = &sim->group.groups[i];
        if (record->group.number == sim->sync.group_number && record->group.phase == GROUP_ON)
            return metadata_sync_copies(record->metadata);
    }
    return 0;
}

bool copies_has_process(const struct metadata *metadata, const struct sim_node *node)
{
    if (node->core == NULL || node->is_classic) return false;
    struct process process = cluster_process(node->core);
    return in_sync_set_has(metadata, &process);
}

static void excuse(struct sim *sim, unsigned sample, enum exemption why)
{
    exempt_if(why, sim->sync.shown[sample] > sim->sync.excused[sample]);
    sim->sync.excused[sample] = sim->group.writes[sample];
}

static bool lacks(const struct sim *sim, unsigned sample, uint32_t write, uint32_t shown)
{
    return write < shown && shown > sim->sync.excused[sample];
}

static void check_members(struct sim *sim, const struct metadata *metadata)
{
    for (uint32_t i = 0; i < sim->node_count; i++) {
        const struct sim_node *node = &sim->nodes[i];
        if (!copies_has_process(metadata, node)) continue;
        uint16_t shard = metadata_find_member(metadata, cluster_peer_id(node->core, 0))->shard;
        for (unsigned sample = 0; sample < SAMPLE_SLOTS; sample++) {
            uint32_t write = node->data.keys.writes[sample], shown = sim->sync.shown[sample];
            if (metadata->owners[sample * SAMPLE_STRIDE] == shard &&
                lacks(sim, sample, write, shown))
                sim_fail(sim, "in-sync-has-writes",
                         "node %u is in sync, and has write %u to slot %u, but %u was shown", i,
                         write, sample * SAMPLE_STRIDE, shown);
        }
    }
}

void check_barrier(struct sim *sim, struct sim_node *node)
{
    const struct sim_barrier *barrier = &node->sync.barrier;
    const struct group_record *record = find_record(sim);
    node->sync.served_us = sim->now_us;
    if (record == NULL || node->group.group_number != record->group.number) return;
    sim->sync.barrier_count++;
    for (unsigned sample = 0; sample < SAMPLE_SLOTS; sample++) {
        uint32_t write = barrier->keys.writes[sample];
        if (!(barrier->samples >> sample & 1)) continue;
        if (lacks(sim, sample, write, barrier->shown_before[sample]))
            sim_fail(sim, "reply-not-stale", "node %u shows write %u to slot %u after write %u",
                     node->index, write, sample * SAMPLE_STRIDE, barrier->shown_before[sample]);
        sim->sync.shown[sample] = MAX(sim->sync.shown[sample], write);
        /* Synchronous writes were turned off and this primary has not heard so yet, so the write
         * may be lost. */
        if (sim_copies(sim) == 0) excuse(sim, sample, EXEMPT_NO_SYNC_COPIES);
    }
    check_members(sim, record->metadata);
}

/* --- commits --- */

static bool has_running_node(const struct sim *sim, const struct metadata *metadata,
                             const struct metadata_shard *shard)
{
    struct processes set;
    in_sync_set_read(metadata, shard, &set);
    for (unsigned i = 0; i < set.count; i++) {
        const struct sim_node *node = sim_find_node(sim, &set.items[i].node);
        if (node != NULL && node->core != NULL) return true;
    }
    return false;
}

/* Checks a promotion against the in-sync set. Returns true if the promoted node may lack writes. */
static bool check_promotion(struct sim *sim, const struct metadata *before,
                            const struct metadata_shard *old, const struct metadata_shard *shard)
{
    const struct tenure *winner = &shard->primary;
    if (old->primary.version == winner->version || !in_sync_set_binds(before, old)) return false;
    if (in_sync_set_has(before, &(struct process){ winner->node, winner->incarnation }))
        return false;
    const struct sim_node *node = sim_find_node(sim, &winner->node);
    const struct metadata_member *member = metadata_find_member(before, &winner->node);
    if (node == NULL || node->sync.copy.consent == winner->incarnation) return true;
    if (metadata_accepts_loss(before)) return true;
    sim->sync.recovery_count++;
    /* Check that the promoted node was in the in-sync set. Recovering a shard waits for all nodes
     * of that set; the invariant in-sync-has-writes checks the promoted node's data. */
    if (member == NULL || (member->in_sync_incarnation == 0 && !has_running_node(sim, before, old)))
        sim_fail(sim, "only-members-promoted", "node %u is not in the in-sync set", node->index);
    return false;
}

static void check_leaving(struct sim *sim, const struct metadata *before,
                          const struct metadata *after)
{
    for (uint32_t i = 0; i < sim->node_count; i++) {
        const struct sim_node *node = &sim->nodes[i];
        const struct metadata_shard *old = metadata_shard_of(before, &node->id);
        if (!copies_has_process(before, node) || copies_has_process(after, node)) continue;
        const struct metadata_shard *shard = metadata_find_shard(after, &old->id);
        if (shard == NULL || !in_sync_set_binds(after, shard)) continue;
        /* A node that leaves the in-sync set must leave at least cluster-sync-copies members
         * behind. There are two exceptions: a node outside the set has been promoted, or an
         * operator has removed the leaving node as dead. */
        if (shard->primary.version != old->primary.version) continue;
        if (metadata_find_member(after, &node->id) == NULL) continue;
        if (in_sync_set_count(after, shard) <
            MIN(metadata_sync_copies(before), metadata_sync_copies(after)))
            sim_fail(sim, "leaves-enough-copies", "node %u leaves too few in the set", i);
    }
}

/* Whether a slot has kept its keys across a commit: it stayed in its shard, or another shard
 * imported it. An import shows as a change of the target shard's `minimum` position. */
static bool has_kept_keys(const struct metadata *before, const struct metadata *after,
                          unsigned slot)
{
    if (before->owners[slot] == NO_SHARD || after->owners[slot] == NO_SHARD) return false;
    const struct metadata_shard *source = &before->shards[before->owners[slot]];
    const struct metadata_shard *target = &after->shards[after->owners[slot]];
    const struct metadata_shard *old = metadata_find_shard(before, &target->id);
    return old == source ||
           (old != NULL && memcmp(&old->minimum, &target->minimum, sizeof(old->minimum)) != 0);
}

void check_copies_commit(struct sim *sim, const struct metadata *before,
                         const struct metadata *after, bool is_rescue)
{
    if (sim->options.sync_copies == 0 || after->group.number < sim->sync.group_number) return;
    bool is_new = before == NULL || after->group.number != sim->sync.group_number;
    sim->sync.group_number = after->group.number;
    for (unsigned sample = 0; sample < SAMPLE_SLOTS; sample++) {
        if (is_new || metadata_sync_copies(after) == 0)
            excuse(sim, sample, EXEMPT_NO_SYNC_COPIES);
        else if (!has_kept_keys(before, after, sample * SAMPLE_STRIDE))
            excuse(sim, sample, EXEMPT_SYNC_SLOT_WITHOUT_KEYS);
    }
    if (is_new || find_record(sim) == NULL) return;
    for (size_t i = 0; i < after->shard_count; i++) {
        const struct metadata_shard *old = metadata_find_shard(before, &after->shards[i].id);
        if (is_rescue || old == NULL || !check_promotion(sim, before, old, &after->shards[i]))
            continue;
        for (unsigned sample = 0; sample < SAMPLE_SLOTS; sample++)
            if (after->owners[sample * SAMPLE_STRIDE] == i)
                excuse(sim, sample, EXEMPT_SYNC_LOSS_ACCEPTED);
    }
    if (!is_rescue) check_leaving(sim, before, after);
    check_members(sim, after);
}

/* --- restarts --- */

void check_copy_died(struct sim_node *node)
{
    struct sim_copy *copy = &node->sync.copy;
    struct in_sync_view view;
    cluster_in_sync_view(node->core, &view);
    struct process process = cluster_process(node->core);
    bool is_safe = (node->options.syncs_every_write || node->sync.has_stopped_cleanly) &&
                   !node->is_classic && !node->disk_fails;
    bool has_noted = node->state == NODE_RUNNING && view.copies > 0;
    if (!is_safe)
        copy->incarnation = 0;
    else if (has_noted && processes_have(&view.committed, &process))
        copy->incarnation = process.incarnation;
}

void check_consent_needed(struct sim *sim, const struct sim_node *node)
{
    const struct group_record *record = find_record(sim);
    if (record == NULL || sim->members_may_change) return;
    const struct metadata_shard *shard = metadata_shard_of(record->metadata, &node->id);
    if (shard == NULL || node->group.version != group_last_value(record)->stamp.version) return;
    for (uint32_t i = 0; i < sim->node_count; i++) {
        const struct sim_node *other = &sim->nodes[i];
        struct process process = { other->id, other->sync.copy.incarnation };
        if (metadata_shard_of(record->metadata, &other->id) != shard) continue;
        if (!in_sync_set_has(record->metadata, &process)) continue;
        sim_fail(sim, "heals-by-itself", "node %u asks for consent, but node %u has all",
                 node->index, i);
    }
}

/* --- at rest --- */

bool sim_serves_synchronously(struct sim *sim)
{
    const struct metadata *metadata = shape_leaders_metadata(sim);
    unsigned copies = metadata != NULL ? metadata_sync_copies(metadata) : 0;
    for (uint32_t i = 0; i < sim->node_count && copies > 0; i++) {
        struct sim_node *node = &sim->nodes[i];
        const struct metadata_shard *shard = metadata_shard_of(metadata, &node->id);
        if (node->core == NULL || shard == NULL || !metadata_shard_has_slots(metadata, shard))
            continue;
        unsigned running = 0;
        for (uint32_t j = 0; j < sim->node_count; j++)
            running += sim->nodes[j].core != NULL &&
                       metadata_shard_of(metadata, &sim->nodes[j].id) == shard;
        if (running < copies) continue;
        bool is_idle = sim_is_primary(sim, i) && !sim->options.no_writes &&
                       sim->now_us - node->sync.served_us > SERVED_US;
        if (copies_has_process(metadata, node) && !is_idle) continue;
        snprintf(sim->complaint, sizeof(sim->complaint), "node %u %s", i,
                 is_idle ? "completes no barrier" : "is not in the in-sync set");
        return false;
    }
    return true;
}
