/* Disks that stall on many nodes at once, as shared storage does, and the invariant reads-go-on.
 *
 * A primary whose disk stalls gets disk alarms, and asks a replica to take over. If a majority of
 * the voters cannot save, no failover can be committed. Each primary that served reads before must
 * then go on serving them, until the stall ends or anything else happens to the cluster. Reads need
 * the lease and wait during a pause, as writes do; so data_may_write also tells whether a node
 * serves reads. */
#include "sim/group/faults.h"

#include "cluster/group/group.h"
#include "cluster/group/state.h"
#include "sim/world.h"

/* The time until a stalled disk raises an alarm in the simulator. A real server waits ten seconds,
 * but few simulated stalls last that long. */
#define ALARM_MS 1500
#define POLL_MS  50 /* the interval between checks whether a stalled save can finish */

/* --- the fault --- */

void stall_disk(struct sim *sim, struct sim_node *node, bool fails)
{
    sim_set_disk(sim, node->index, fails, fails ? 0 : POLL_MS);
    node->group.disk_hangs = !fails;
    node->group.stalled_us = sim->now_us;
}

void stall_majority(struct sim *sim, unsigned first, bool fails)
{
    const struct group_record *record = group_in_force(sim);
    if (record == NULL) return;
    const struct voter_config *config = &group_last_value(record)->config;
    for (unsigned i = 0; i < voter_config_majority(config); i++) {
        /* Find the voter by its node id alone, not by the id of its saved consensus state. A node
         * whose saved state counts as lost may have been made a voter again, and then votes. */
        const struct node_id *id = &config->voters[(first + i) % config->count].node;
        struct sim_node *voter = sim_find_node(sim, id);
        if (voter != NULL) stall_disk(sim, voter, fails);
    }
}

unsigned stall_alarms(const struct sim *sim, const struct sim_node *node)
{
    if (node->group.stalled_us == 0) return 0;
    return (unsigned)((sim->now_us - node->group.stalled_us) / (ALARM_MS * MS));
}

/* Whether the cluster is healthy, and has been undisturbed for so long that earlier faults have had
 * all their consequences. */
static bool is_calm(struct sim *sim)
{
    time_us calm_us = 3 * sim->options.node_timeout_ms * MS;
    time_us since_us = MAX(sim->group.changed_us, sim->lag.until_us + 100 * sim->lag.first_us);
    if (sim->node_count > 64 || sim->has_cuts || sim->now_us - since_us < calm_us) return false;
    for (uint32_t i = 0; i < sim->node_count; i++) {
        struct sim_node *node = &sim->nodes[i];
        if (node->state != NODE_RUNNING || node->disk_fails || node->disk_stall_ms > 0)
            return false;
        if (manual_is_running(node->core)) return false;
    }
    return !sim->group.was_rolled_back && sim_has_consensus(sim);
}

void fault_stall_disks(struct sim *sim, const struct fault *fault)
{
    bool was_calm = is_calm(sim), fails = fault->mask % 4 == 0;
    sim->group.readers = 0;
    if (fault->number == 1) {
        stall_disk(sim, &sim->nodes[fault->a], fails);
        return;
    }
    if (fault->number == 2)
        stall_majority(sim, fault->b, fails);
    else
        for (uint32_t i = 0; i < sim->node_count; i++) stall_disk(sim, &sim->nodes[i], fails);
    sim->group.stall_us = sim->now_us;
    for (uint32_t i = 0; was_calm && i < sim->node_count; i++)
        sim->group.readers |= (uint64_t)data_may_write(sim, &sim->nodes[i]) << i;
}

void fault_end_stall(struct sim *sim, const struct fault *fault)
{
    (void)fault;
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (sim->nodes[i].group.stalled_us != 0) sim_set_disk(sim, i, false, 0);
}

/* --- the invariant --- */

/* Whether some node has accepted a proposal for a new set of voters that is not committed yet. That
 * node no longer grants leases as a member of the old set (tenure.c). */
static bool are_voters_changing(const struct sim *sim, const struct group_record *record)
{
    for (uint32_t i = 0; i < sim->node_count; i++) {
        const struct cluster *core = sim->nodes[i].core;
        const struct consensus_value *accepted = core != NULL ? core->group->accepted.value : NULL;
        if (accepted != NULL &&
            stamp_compare(accepted->config.id, group_last_value(record)->config.id) > 0)
            return true;
    }
    return false;
}

void check_reads(struct sim *sim)
{
    struct group_world *world = &sim->group;
    if (world->readers == 0) return;
    const struct group_record *record = group_in_force(sim);
    if (world->changed_us != world->stall_us || record == NULL ||
        exempt_if(EXEMPT_VOTERS_CHANGE_IN_STALL, are_voters_changing(sim, record)))
        world->readers = 0;
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (world->readers >> i & 1 && !data_may_write(sim, &sim->nodes[i]))
            sim_fail(sim, "reads-go-on", "node %u serves no reads, %lld ms after the disks stalled",
                     i, (long long)((sim->now_us - world->stall_us) / MS));
}
