/* Simulates rolling restarts, upgrades and downgrades, as a Kubernetes StatefulSet makes them: one
 * node is stopped, comes back, and is ready before the next is stopped. No write may be lost. A
 * node keeps its disk, unless it has a cluster-member-name. */
#include "sim/world.h"

#define STEP_MS 30000

static bool is_ready(struct sim *sim, struct sim_node *node)
{
    if (node->state != NODE_RUNNING) return false;
    node_refresh(sim, node);
    bool is_replica = node->data.follows_ip != NOBODY;
    if (!node->status.is_ok || (is_replica && node->data.stream != STREAM_FLOWING)) return false;
    struct group_view view;
    cluster_group_view(node->core, &view);
    if (view.mode == MODE_CONSENSUS && !view.is_member) return false;
    if (cluster_awaits_in_sync(node->core)) return false;
    bool has_place = view.is_member && !view.awaits_succession && !node->status.looks_for_place;
    if (sim->options.has_names && !has_place) return false;
    return is_replica || !node->status.is_owner || data_may_write(sim, node);
}

static bool is_down(struct sim *sim, struct sim_node *node)
{
    (void)sim;
    return node->state == NODE_DOWN;
}

static bool is_replica(struct sim *sim, struct sim_node *node)
{
    return !sim_is_primary(sim, node->index) && is_ready(sim, node);
}

static void await(struct sim *sim, struct sim_node *node,
                  bool (*holds)(struct sim *, struct sim_node *), const char *what)
{
    for (time_ms waited_ms = 0; sim->violation == NULL && !holds(sim, node); waited_ms += 20) {
        if (waited_ms > STEP_MS)
            sim_fail(sim, "rolling-goes-on", "node %u is not %s after %d ms", node->index, what,
                     STEP_MS);
        sim_run(sim, 20);
    }
}

/* Orders a failover before a primary is stopped, as an operator would. That is not needed if
 * primary and replica both run Eir, because the primary then hands over by itself. */
static void fail_over(struct sim *sim, struct sim_node *primary)
{
    for (uint32_t i = 0; i < sim->node_count && sim_is_primary(sim, primary->index); i++) {
        if (sim->nodes[i].data.follows != primary->index) continue;
        if (!primary->is_classic && !sim->nodes[i].is_classic) continue;
        await(sim, &sim->nodes[i], is_ready, "ready");
        /* Wait before the failover, because voters refuse a second vote for the same shard for two
         * node timeouts. */
        sim_run(sim, 2 * sim->options.node_timeout_ms);
        sim_failover(sim, i, FAILOVER_PLAIN);
        await(sim, primary, is_replica, "replaced");
        return;
    }
}

static void roll_once(struct sim *sim, bool to_valkey)
{
    uint32_t first = (uint32_t)prng_below(&sim->prng, sim->member_count);
    for (uint32_t i = 0; i < sim->member_count && sim->violation == NULL; i++) {
        struct sim_node *node = &sim->nodes[(first + sim->member_count - i) % sim->member_count];
        fail_over(sim, node);
        sim_stop(sim, node->index);
        await(sim, node, is_down, "down");
        sim_run(sim, prng_between(&sim->prng, 1, prng_chance(&sim->prng, 1, 2) ? 300 : 8000));
        if (sim->options.has_names)
            sim_restart(sim, node->index, RESTART_WIPED);
        else
            sim_restart_as(sim, node->index, to_valkey && !node->options.is_witness);
        await(sim, node, is_ready, "ready");
        /* The delay until Kubernetes next probes for readiness. */
        sim_run(sim, prng_between(&sim->prng, 1, 1000));
    }
}

static void all_say(struct sim *sim, enum consensus_setting setting)
{
    for (uint32_t i = 0; i < sim->member_count; i++) sim_set_consensus(sim, i, setting);
}

void sim_roll(struct sim *sim, enum sim_roll roll)
{
    for (uint32_t i = 0; i < sim->member_count; i++) await(sim, &sim->nodes[i], is_ready, "ready");
    /* Give the primaries time to hear that their replicas are in sync. */
    sim_run(sim, sim->options.node_timeout_ms);
    sim->group.keeps_writes = true;
    if (roll != ROLL_RESTART) all_say(sim, CONSENSUS_AUTO);
    roll_once(sim, roll != ROLL_RESTART);
    if (roll != ROLL_DOWN_AND_UP) return;
    if (!sim->options.by_formation) all_say(sim, CONSENSUS_YES);
    roll_once(sim, false);
}
