/* Checks of the writers and their keys, in worlds that use consensus.
 *
 *   one-writer       once a process could write to a slot, no process with an older right can
 *   move-keeps-keys  a slot leaves a shard only when its primary holds no keys there, or has
 *                    exported them and not written since
 *   no-write-lost    a writer holds the last acknowledged write, if no fault may have lost it
 *
 * The first does not wait for a client to write at a bad moment. It asks who could, at every tick
 * and every change of a view, and asks the old writer at the moment in which a new one appears. */
#include "sim/world.h"

/* Valkey votes and writes without leases, so leases cannot rule out two writers just after an
 * upgrade. The checker does not rely on them for this long after a node last ran Valkey. */
#define VALKEY_LASTS_US (15000 * MS)

static bool takes_writes(const struct sim_node *node, unsigned sample)
{
    unsigned slot = sample * SAMPLE_STRIDE;
    return cluster_slot_owners(node->core)[slot] == 0 &&
           !cluster_slot_is_in_transfer(node->core, slot);
}

/* Returns a record of the process, epoch and metadata version under which the node accepts writes
 * now. `node->status` must be up to date. */
static struct writer_record right_of(const struct sim *sim, const struct sim_node *node)
{
    bool is_agreed = node->group.mode == MODE_CONSENSUS;
    return (struct writer_record){ .is_set = true,
                                   .node = node->index,
                                   .process = node->process,
                                   .epoch = node->status.config_epoch,
                                   .group_number = is_agreed ? node->group.group_number : 0,
                                   .version = is_agreed ? node->group.version : 0,
                                   .at_us = sim->now_us };
}

static bool are_of_one_group(const struct writer_record *a, const struct writer_record *b)
{
    return a->group_number != 0 && a->group_number == b->group_number;
}

/* Notes when two primaries have both forgotten their consensus group, because they ran as Valkey,
 * which drops it from nodes.conf. They grant each other leases as in classic mode until the group
 * admits them again. docs/mixed-clusters.md says not to downgrade such nodes. */
static void note_forgetful(struct sim *sim, struct sim_node *node)
{
    for (uint32_t i = 0; i < sim->node_count && node->group.has_lost_group; i++) {
        const struct sim_node *other = &sim->nodes[i];
        if (other != node && other->group.has_lost_group && other->status.is_primary)
            node->group.forgetful_us = sim->now_us;
    }
}

static bool is_promised(const struct sim *sim, const struct writer_record *a,
                        const struct writer_record *b)
{
    const struct group_world *world = &sim->group;
    if (world->was_rolled_back) return false;
    if (are_of_one_group(a, b)) return true;
    time_us forgetful_us = sim->nodes[a->node].group.forgetful_us;
    bool is_forgetful = a->group_number == 0 && b->group_number != 0 && forgetful_us != 0 &&
                        sim->now_us - forgetful_us < sim->options.node_timeout_ms * MS;
    COVERAGE_MARK("two-primaries-forget-group", is_forgetful);
    if (exempt_if(EXEMPT_TWO_DOWNGRADED_PRIMARIES, is_forgetful)) return false;
    bool has_valkey = world->valkey_us != 0 && sim->now_us - world->valkey_us < VALKEY_LASTS_US;
    return sim->checker.lease_holds && !exempt_if(EXEMPT_RECENT_VALKEY, has_valkey);
}

static void fail_two_writers(struct sim *sim, unsigned sample, const struct writer_record *stale,
                             const struct writer_record *later)
{
    if (!is_promised(sim, stale, later)) return;
    sim_fail(sim, "one-writer",
             "node %u (epoch %llu, version %llu) takes writes to slot %u, %lld ms after node %u "
             "(epoch %llu, version %llu) did",
             stale->node, (unsigned long long)stale->epoch, (unsigned long long)stale->version,
             sample * SAMPLE_STRIDE, (long long)((sim->now_us - later->at_us) / MS), later->node,
             (unsigned long long)later->epoch, (unsigned long long)later->version);
}

static void check_slot(struct sim *sim, unsigned sample, const struct writer_record *right)
{
    struct writer_record *last = &sim->group.writers[sample];
    if (last->is_set && last->node != right->node) {
        bool is_older = are_of_one_group(right, last) ? right->version <= last->version
                                                      : right->epoch <= last->epoch;
        if (is_older) {
            fail_two_writers(sim, sample, right, last);
            return;
        }
        struct sim_node *former = &sim->nodes[last->node];
        bool is_between_steps = former->effect_next == former->effects.count;
        if (is_between_steps && data_may_write(sim, former) && takes_writes(former, sample)) {
            struct writer_record other = right_of(sim, former);
            fail_two_writers(sim, sample, &other, right);
        }
    }
    *last = *right;
}

void check_writer(struct sim *sim, struct sim_node *node)
{
    note_forgetful(sim, node);
    if (node->is_foreign || !data_may_write(sim, node)) return;
    struct writer_record right = right_of(sim, node);
    for (unsigned sample = 0; sample < SAMPLE_SLOTS; sample++)
        if (takes_writes(node, sample)) check_slot(sim, sample, &right);
}

/* --- keys --- */

bool group_write(struct sim *sim, struct sim_node *node, unsigned sample)
{
    struct sim_keys *keys = &node->data.keys;
    uint64_t bit = (uint64_t)1 << sample;
    struct slot_view slot;
    cluster_slot_view(node->core, sample * SAMPLE_STRIDE, &slot);
    if (!takes_writes(node, sample)) return false;
    /* A write to a missing key of a migrating slot is redirected with ASK. */
    if (slot.state == SLOT_MIGRATING && !(keys->filled & bit)) return false;
    uint32_t *acknowledged = &sim->group.writes[sample];
    if (sim->group.keeps_writes && keys->writes[sample] != *acknowledged)
        sim_fail(sim, "no-write-lost", "node %u has write %u to slot %u, but %u were acknowledged",
                 node->index, keys->writes[sample], sample * SAMPLE_STRIDE, *acknowledged);
    keys->writes[sample] = ++*acknowledged;
    keys->filled ^= bit;
    return true;
}

void check_moved_slots(struct sim *sim, const struct metadata *before, const struct metadata *after)
{
    for (unsigned sample = 0; sample < SAMPLE_SLOTS; sample++) {
        unsigned slot = sample * SAMPLE_STRIDE;
        if (before->owners[slot] == NO_SHARD || after->owners[slot] == NO_SHARD) continue;
        const struct metadata_shard *source = &before->shards[before->owners[slot]];
        const struct metadata_shard *now = metadata_find_shard(after, &source->id);
        if (now == NULL || now == &after->shards[after->owners[slot]]) continue;
        /* Check for keys left behind only if the slot's last writer is still its old shard's
         * primary. A shard without a primary may lose its slots by force, without their keys. */
        const struct writer_record *writer = &sim->group.writers[sample];
        const struct sim_node *node = &sim->nodes[writer->node];
        if (!writer->is_set || node->process != writer->process) continue;
        bool is_exported = sim->shape.exported >> sample & 1 &&
                           sim->shape.exported_writes[sample] == node->data.keys.writes[sample];
        if (is_exported || !(node->data.keys.filled >> sample & 1)) continue;
        bool is_owner = now->state == SHARD_SERVING && node_id_equal(&now->primary.node, &node->id);
        if (exempt_if(EXEMPT_SLOT_OF_FAILED_OWNER, !is_owner)) continue;
        bool may_be_unsynced = node->state == NODE_DOWN && sim->options.sync_copies > 0;
        if (exempt_if(EXEMPT_UNSYNCED_DELETION, may_be_unsynced)) continue;
        if (!sim->group.was_rolled_back)
            sim_fail(sim, "move-keeps-keys", "slot %u leaves node %u, which has keys in it", slot,
                     node->index);
    }
}
