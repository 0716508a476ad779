/* How long a slot may be without a writer while a group is on (invariant service-in-time).
 *
 * The clock of a slot runs while no fault begins or ends, and there is a set of well nodes that all
 * reach each other and hold
 *
 *   - a majority of the voters, of the last committed value and of every later proposal
 *   - the process that is the slot's primary, or a replica of it that was in sync in this run
 *     and is in the shard's in-sync set, if there is one
 *
 * Other nodes may be down, stand still, have failing disks, or be cut off in any way. After a death
 * in a world that was calm, the bounds of classic mode hold (check_failover.c), also when the
 * leader has died. After anything else, links and elections get some time-outs more. */
#include "sim/world.h"

#include "cluster/state/rules.h"

#define HARD_MS       1200
#define DRIFT_PERCENT 6
#define NODES_MAX     64

void check_changed(struct sim *sim)
{
    struct group_world *world = &sim->group;
    if (world->changed_us != sim->now_us) world->changed_before_us = world->changed_us;
    world->changed_us = sim->now_us;
}

void check_death(struct sim *sim, const struct sim_node *node)
{
    struct group_world *world = &sim->group;
    if (world->died_us != sim->now_us) world->death_is_evident = true;
    world->death_is_evident &= node->vacancy.is_hard;
    world->died_us = sim->now_us;
}

/* --- who could serve --- */

static bool is_well(const struct sim_node *node)
{
    return node->state == NODE_RUNNING && !node->disk_fails && !node->data.is_stopping &&
           node->listens && node->false_refusals == 0 && node->group.mode == MODE_CONSENSUS;
}

static bool reaches_all(const struct sim *sim, uint32_t index, uint64_t set)
{
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (set >> i & 1 && !(net_reaches(sim, i, index) && net_reaches(sim, index, i)))
            return false;
    return true;
}

/* Tries to extend `set` to a majority of healthy voters that all reach each other. The search is
 * greedy and may miss such a majority, which only makes the check of availability more lenient. */
static bool extend_to_majority(const struct sim *sim, const struct voter_config *config,
                               uint64_t *set)
{
    unsigned count = 0;
    for (unsigned i = 0; i < config->count; i++) {
        const struct sim_node *voter = group_node_of(sim, &config->voters[i]);
        if (voter == NULL || !is_well(voter) || !reaches_all(sim, voter->index, *set)) continue;
        *set |= (uint64_t)1 << voter->index;
        count++;
    }
    return count >= voter_config_majority(config);
}

static bool has_quorum(const struct sim *sim, const struct group_record *record,
                       const struct sim_node *node)
{
    const struct consensus_value *last = group_last_value(record);
    uint64_t set = (uint64_t)1 << node->index;
    if (!extend_to_majority(sim, &last->config, &set)) return false;
    for (uint32_t i = 0; i < sim->node_count; i++) {
        struct group_view view = { 0 };
        if (set >> i & 1) cluster_group_view(sim->nodes[i].core, &view);
        const struct consensus_value *accepted = view.store != NULL ? view.store->accepted : NULL;
        if (accepted != NULL && !extend_to_majority(sim, &accepted->config, &set)) return false;
    }
    return true;
}

/* Whether the node's data are recent enough to serve the slot. They are compared with those of the
 * last primary that wrote to the slot: the node may lack only that primary's last write, or lag by
 * no more than is allowed. */
static bool is_fit(const struct sim *sim, const struct sim_node *node, unsigned sample)
{
    const struct writer_record *writer = &sim->group.writers[sample];
    if (!writer->is_set) return false;
    if (writer->node == node->index) {
        /* This node was the last primary to write to the slot. If it has since become a replica,
         * its data count as recent enough only if it handed over its role voluntarily. Otherwise it
         * cannot know whether its successor has accepted writes. */
        bool is_deposed = node->data.follows_ip != NOBODY && node->data.active_ms == 0 &&
                          node->core->positions.handed_over_ms == 0;
        COVERAGE_MARK("last-writer-is-deposed", is_deposed &&
                                                    sim->now_us - writer->at_us > 10000 * MS &&
                                                    writer->process == node->process);
        return writer->process == node->process && !exempt_if(EXEMPT_DEPOSED_WRITER, is_deposed);
    }
    if (node->group.gets_no_writes) return false;
    const struct sim_data *data = &node->data;
    return data->follows == writer->node && data->source_process == writer->process &&
           data->has_synced && data->active_ms > 0 && data->stream != STREAM_SYNCING &&
           data->heard_us + 2 * TICK_US + sim->group.service_lag_ms * MS > writer->at_us;
}

static bool could_be_served(const struct sim *sim, const struct group_record *record,
                            unsigned sample)
{
    const struct metadata *metadata = record->metadata;
    uint16_t shard = metadata->owners[sample * SAMPLE_STRIDE];
    for (size_t i = 0; i < metadata->member_count && shard != NO_SHARD; i++) {
        if (metadata->members[i].shard != shard) continue;
        const struct sim_node *node = group_node_of(sim, &metadata->members[i].identity);
        if (node == NULL || !is_well(node) || !is_fit(sim, node, sample)) continue;
        if (metadata->shards[shard].has_in_sync_set && !copies_has_process(metadata, node))
            continue;
        if (has_quorum(sim, record, node)) return true;
    }
    return false;
}

/* --- the clock --- */

/* Returns a bit for each sample slot that some node may write to. cluster_state is ignored, since
 * it may be "fail" only because another shard has no primary. */
static uint64_t served_slots(struct sim *sim)
{
    uint64_t served = 0;
    for (uint32_t i = 0; i < sim->node_count; i++) {
        struct sim_node *node = &sim->nodes[i];
        if (node->state != NODE_RUNNING || node->data.follows_ip != NOBODY) continue;
        node_refresh(sim, node);
        time_ms now_ms = node_local_ms(sim, node);
        if (!node->status.serves || !lease_allows_writes(node->status.lease_until_ms, now_ms))
            continue;
        const int16_t *owners = cluster_slot_owners(node->core);
        for (unsigned sample = 0; sample < SAMPLE_SLOTS; sample++)
            served |= (uint64_t)(owners[sample * SAMPLE_STRIDE] == 0) << sample;
    }
    return served;
}

static bool is_slow_anywhere(const struct sim *sim)
{
    for (uint32_t i = 0; i < sim->node_count; i++) {
        const struct sim_node *node = &sim->nodes[i];
        if (node->disk_stall_ms > 0 || (node->state == NODE_FROZEN && node->is_working))
            return true;
    }
    return sim->now_us < sim->lag.until_us + 100 * sim->lag.first_us;
}

static bool follows_a_lone_death(const struct sim *sim, time_ms settle_ms)
{
    const struct group_world *world = &sim->group;
    for (uint32_t i = 0; i < sim->node_count; i++) {
        const struct sim_node *node = &sim->nodes[i];
        if (node->state == NODE_DOWN ? node->down_us != world->died_us : !is_well(node))
            return false;
        /* Return false if a node started at the very moment when another node died, because the
         * starting node has not seen that death. */
        if (node->started_us == world->died_us && node->down_us != world->died_us) return false;
    }
    return world->died_us == world->changed_us && !sim->has_cuts &&
           world->died_us - world->changed_before_us > settle_ms * MS;
}

static time_ms bound_ms_of(const struct sim *sim, const struct group_record *record)
{
    if (sim->group.service_bound_ms != 0) return sim->group.service_bound_ms;
    time_ms timeout_ms =
        MAX(sim->options.node_timeout_ms, (time_ms)group_last_value(record)->config.lease_ms);
    time_ms bound_ms = 3 * timeout_ms + 3000;
    if (follows_a_lone_death(sim, 3 * timeout_ms))
        bound_ms = sim->group.death_is_evident ? HARD_MS : timeout_ms * 3 / 2 + 2000;
    return bound_ms + bound_ms * DRIFT_PERCENT / 100;
}

void check_service(struct sim *sim)
{
    struct group_world *world = &sim->group;
    const struct group_record *record = group_in_force(sim);
    bool is_due = record != NULL && sim->node_count <= NODES_MAX && !world->was_rolled_back &&
                  !exempt_if(EXEMPT_SLOW_WORLD, is_slow_anywhere(sim));
    uint64_t served = is_due ? served_slots(sim) : UINT64_MAX;
    /* Checking every fourth sample slot still covers every shard, and costs less. */
    for (unsigned sample = 0; sample < SAMPLE_SLOTS; sample += 4) {
        time_us *since_us = &world->unserved_us[sample];
        if (served >> sample & 1) {
            bool was_timed = is_due && *since_us != 0 && sample == 0;
            if (was_timed && follows_a_lone_death(sim, 0))
                ++*(world->death_is_evident ? &sim->checker.replaced_by_evidence
                                            : &sim->checker.replaced_by_silence);
            *since_us = 0;
            continue;
        }
        if (*since_us <= world->changed_us || !could_be_served(sim, record, sample))
            *since_us = sim->now_us;
        time_ms bound_ms = bound_ms_of(sim, record);
        if (sim->now_us - *since_us > bound_ms * MS)
            sim_fail(sim, "service-in-time", "slot %u could have had a writer for %lld ms",
                     sample * SAMPLE_STRIDE, (long long)bound_ms);
    }
}
