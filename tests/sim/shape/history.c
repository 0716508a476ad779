/* Histories with a shape: those of consensus mode, with spare nodes and with orders for the planner
 * among the faults.
 *
 *   planner-ends    once everything is healed, the planner runs out of steps, whatever hinders it
 *   fitting-shape   it does not then lack memory for a shape that a greedy packing fits
 *   reaches-shape   once nothing hinders it, the cluster has the wanted shape
 *   stays-in-shape  and then the planner does nothing
 *   shards-are-even in slots, or in load
 *   primaries-are-spread over the hosts, with cluster-rebalance */
#include "sim/shape/faults.h"

#include "cluster/plan_view.h"
#include "sim/group/faults.h"
#include "sim/world.h"

#include <stdio.h>

#define PLAN_MS       300000 /* time for the planner to finish any change in these small clusters */
#define LONG_FAULT_MS 75000  /* a failed replica is replaced after a minute */

/* --- drawing --- */

void shape_history_draw_options(struct sim_options *options, uint64_t seed)
{
    static const unsigned zones[] = { 0, 0, 2, 3, 3 };
    struct prng prng;
    prng_init(&prng, seed * 5 + 1);
    unsigned replicas = prng_chance(&prng, 2, 3) ? 1 : 2 * (unsigned)prng_below(&prng, 2);
    unsigned primaries =
        (unsigned)prng_between(&prng, replicas == 0 ? 2 : 1, replicas == 2 ? 2 : 4);
    unsigned witnesses = prng_chance(&prng, 1, 8);
    if (options->primaries == 0) {
        options->primaries = primaries;
        options->replicas = replicas;
        options->witnesses = witnesses;
    }
    options->spare_members = (unsigned)prng_below(&prng, 5);
    options->zones = zones[prng_below(&prng, COUNT_OF(zones))];
    options->rebalances = prng_chance(&prng, 1, 8);
}

static enum fault_kind draw_order(struct prng *prng)
{
    static const enum fault_kind kinds[] = {
        FAULT_SCALE,         FAULT_SCALE, FAULT_SCALE,        FAULT_SCALE,
        FAULT_RAISE_OPTIONS, FAULT_DRAIN, FAULT_DRAIN,        FAULT_PIN,
        FAULT_PAUSE_PLAN,    FAULT_SKEW,  FAULT_LIMIT_MEMORY, FAULT_LOSE_ZONE,
    };
    return kinds[prng_below(prng, COUNT_OF(kinds))];
}

/* Picks a random time for an operator's command. Most commands come shortly before a fault or
 * another command, so that the latter finds the planner at work. */
static time_ms draw_moment(const struct history *history, struct prng *prng)
{
    if (history->fault_count == 0 || prng_chance(prng, 1, 4))
        return prng_between(prng, 0, history->active_ms - 1000);
    time_ms at_ms = history->faults[prng_below(prng, history->fault_count)].at_ms;
    at_ms -= prng_between(prng, 0, prng_chance(prng, 1, 2) ? 500 : 4000);
    return MAX(at_ms, 0);
}

/* Shortens the list of faults for a simulator run. It keeps only the first three faults, and any
 * that an option of the simulator has asked for. */
static void thin_out(struct history *history)
{
    unsigned count = 0;
    history->members_may_change = false;
    for (unsigned i = 0; i < history->fault_count; i++) {
        enum fault_kind kind = history->faults[i].kind;
        if (i >= 3 && history_group_weight(kind) > 0) continue;
        history->faults[count++] = history->faults[i];
        history->members_may_change |= history_is_destructive(kind);
    }
    history->fault_count = count;
}

void shape_history_draw_orders(struct history *history)
{
    struct prng prng;
    prng_init(&prng, history->seed * 5 + 2);
    /* Put several nodes on one host in some runs, or the planner would never have to spread
     * primaries over hosts. */
    bool shares_hosts = prng_chance(&prng, history->options.rebalances ? 3 : 1, 4);
    if (shares_hosts && !history->options.by_formation)
        history->options.nodes_per_host = history->options.rebalances ? 3 : 2;
    history->roll = ROLL_NONE;
    history->active_ms = MAX(history->active_ms, 5000);
    /* Give half of the simulation runs only a few faults, so that the planner can make much
     * progress between faults. */
    if (prng_chance(&prng, 1, 2)) thin_out(history);
    if (history->options.rebalances) group_history_draw_fault(history, &prng, FAULT_SKEW, 0);
    for (int left = 2; left > 0 && prng_chance(&prng, 1, 3); left--)
        group_history_draw_fault(history, &prng, FAULT_LIMIT_MEMORY, 0);
    group_history_draw_fault(history, &prng, FAULT_SCALE, prng_between(&prng, 0, 2000));
    for (uint64_t left = prng_below(&prng, 10); left > 0; left--) {
        enum fault_kind kind = draw_order(&prng);
        group_history_draw_fault(history, &prng, kind, draw_moment(history, &prng));
    }
    if (!prng_chance(&prng, 1, 5)) return;
    history->faults[prng_below(&prng, history->fault_count)].duration_ms += LONG_FAULT_MS;
    history->active_ms += LONG_FAULT_MS;
}

/* --- the operator --- */

static bool is_anything_pending(const struct sim *sim)
{
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (sim->nodes[i].core != NULL && sim->nodes[i].group.orders_pending > 0) return true;
    return false;
}

/* Gives at most one operator's command, to remove an obstacle that keeps the planner from reaching
 * the wanted numbers of shards and replicas. Returns false if there is no such obstacle. */
static bool remove_obstacle(struct sim *sim, const struct metadata *metadata, unsigned leader)
{
    const struct metadata_shape *shape = &metadata->shape;
    unsigned usable = 0;
    const struct metadata_member *draining = NULL;
    for (size_t i = 0; i < metadata->member_count; i++) {
        const struct metadata_member *member = &metadata->members[i];
        if (member->is_witness || !shape_member_runs(sim, member)) continue;
        if (member->is_draining) draining = member;
        usable += !member->is_draining;
    }
    unsigned size = shape->wanted.replicas + 1u;
    if (metadata_sync_copies(metadata) > MIN(size, usable))
        sim_set_copies(sim, leader, MIN(size, usable));
    else if (!slot_set_is_empty(&shape->pinned))
        sim_order_range(sim, leader, ORDER_UNPIN, 0, SLOT_COUNT - 1);
    else if (draining != NULL && usable < MAX(size, 2u))
        sim_order(sim, leader,
                  &(struct cluster_order){ .type = ORDER_UNDRAIN, .id = draining->identity.node },
                  NULL);
    else if (shape->wanted.shards == 0 || shape->wanted.shards * size > usable)
        sim_scale(sim, leader, MAX(usable / size, 1u), (int)MIN(size, MAX(usable, 1u)) - 1);
    else
        return false;
    return true;
}

/* --- the end --- */

static bool has_planner_ended(struct sim *sim)
{
    if (!sim->shape.has_settled(sim) || is_anything_pending(sim)) return false;
    unsigned leader = sim_leader(sim);
    if (leader == NOBODY) return sim_is_at_rest(sim);
    struct plan *plan = cluster_plan(sim_core(sim, leader));
    if (plan == NULL) return sim_is_at_rest(sim);
    enum shape_state state = plan->state;
    snprintf(sim->complaint, sizeof(sim->complaint), "%s, %zu steps: %.90s",
             shape_state_name(state), plan->step_count, plan->reason);
    plan_destroy(plan);
    if (state == SHAPE_PAUSED) sim_pause_plan(sim, leader, 0);
    return state != SHAPE_PAUSED && state != SHAPE_CHANGING;
}

/* Whether the planner has finished, and the cluster has its wanted numbers of shards and replicas.
 * A cluster that has left consensus mode has no wanted numbers, and counts as finished. */
static bool has_reached_shape(struct sim *sim)
{
    if (!has_planner_ended(sim)) return false;
    unsigned leader = sim_leader(sim);
    const struct metadata *metadata = shape_leaders_metadata(sim);
    if (metadata == NULL) return true;
    return !remove_obstacle(sim, metadata, leader) && sim_is_in_shape(sim);
}

static void await(struct sim *sim, sim_condition condition, const char *invariant)
{
    if (!sim_run_until(sim, condition, PLAN_MS))
        sim_fail(sim, invariant, "not within %d ms: %s", PLAN_MS, sim->complaint);
}

/* Before that, the planner may call a shape reached that new limits let it improve. */
static void await_reports(struct sim *sim)
{
    if (sim->now_us - sim->shape.load_changed_us < REPORT_AGE_US) sim_run(sim, REPORT_AGE_US / MS);
}

/* Changes the number of shards once more. Any such change must make the shards even,
 * whatever has happened before. */
static void scale_once_more(struct sim *sim, const struct metadata *metadata)
{
    unsigned shards = metadata->shape.wanted.shards;
    await_reports(sim);
    sim->shape.was_hindered = false;
    sim_scale(sim, sim_leader(sim), shards > 1 ? shards - 1 : 2, -1);
    await(sim, has_reached_shape, "reaches-shape");
}

/* Orders failovers that put several primaries on one host, as restarts can do. Random faults alone
 * seldom leave two primaries on one of the simulated hosts. */
static void crowd_primaries(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->member_count; i++) {
        const struct sim_node *node = &sim->nodes[i];
        if (node->core == NULL || node->data.follows == NOBODY) continue;
        if (shape_count_primaries_at(sim, node->ip) == 0 && i % 2 == 0) continue;
        sim_failover(sim, i, FAILOVER_PLAIN);
        sim_run(sim, 500);
    }
}

/* Expects a period of `quiet_ms` in which no slot or node moves to another shard. With
 * `may_balance`, a move only restarts that period, because the planner acts late in two cases: it
 * may move recently moved slots again to balance the load, and it spreads primaries only after a
 * calm period. */
static void expect_stillness(struct sim *sim, time_ms quiet_ms, bool may_balance)
{
    time_us since_us = sim->now_us, until_us = sim->now_us + 4 * quiet_ms * MS;
    while (sim->violation == NULL && sim->now_us < since_us + quiet_ms * MS) {
        sim_run(sim, 1000);
        if (sim->shape.changed_us <= since_us) continue;
        since_us = sim->shape.changed_us;
        if (!may_balance || since_us > until_us)
            sim_fail(sim, "stays-in-shape", "slots or nodes still change their shards");
    }
}

static bool lacks_memory_for_slots(struct sim *sim)
{
    if (shape_leaders_metadata(sim) == NULL) return false;
    struct plan *plan = cluster_plan(sim_core(sim, sim_leader(sim)));
    bool lacks = plan != NULL && strstr(plan->reason, "would not fit: the") != NULL;
    plan_destroy(plan);
    return lacks;
}

/* In half of the histories the machines then differ, but each can hold all slots. */
static void enlarge_machines(const struct history *history, struct sim *sim)
{
    struct slot_set all;
    memset(&all, 0xff, sizeof(all));
    uint64_t bytes = BASE_BYTES + load_set_bytes(sim, &all) * 5 / 4 + 8 * MIB;
    struct prng prng;
    prng_init(&prng, history->seed * 5 + 3);
    bool do_differ = prng_chance(&prng, 1, 2);
    for (uint32_t i = 0; i < sim->node_count; i++)
        load_set_limit(sim, &sim->nodes[i], do_differ ? bytes * (1 + prng_below(&prng, 3)) : 0);
}

void shape_history_judge(const struct history *history, struct sim *sim, sim_condition has_settled)
{
    sim->members_may_change = history->members_may_change;
    sim->shape.has_settled = has_settled;
    await(sim, has_planner_ended, "planner-ends");
    /* Do not expect the wanted numbers of shards and replicas after destructive faults: shards may
     * have lost all their nodes or data, which only an operator can repair. */
    if (sim->violation != NULL) return;
    if (exempt_if(EXEMPT_MEMBERS_CHANGE, history->members_may_change)) return;
    COVERAGE_MARK("shape-lacks-memory", lacks_memory_for_slots(sim));
    if (lacks_memory_for_slots(sim) && sim_would_shape_fit(sim))
        sim_fail(sim, "fitting-shape", "%s", sim->complaint);
    enlarge_machines(history, sim);
    await_reports(sim);
    await(sim, has_reached_shape, "reaches-shape");
    const struct metadata *metadata = shape_leaders_metadata(sim);
    if (sim->violation != NULL || metadata == NULL) return;
    sim->shape.is_judged = true;
    if (history->seed % 3 == 0) scale_once_more(sim, metadata);
    if (sim->options.rebalances && sim->options.nodes_per_host > 1) crowd_primaries(sim);
    /* Check that the planner makes no more changes. Only some runs watch for ten simulated minutes,
     * because that costs as much as ten whole runs. */
    bool waits_long = sim->options.rebalances || history->seed % 16 == 0;
    sim->options.no_writes = waits_long;
    expect_stillness(sim, waits_long ? SLOT_REST_MS + 60000 : 10000, sim->options.rebalances);
    if (sim->violation == NULL && !sim_is_even(sim))
        sim_fail(sim, "shards-are-even", "%s", sim->complaint);
    if (sim->violation == NULL && sim->options.rebalances && !sim_are_primaries_spread(sim))
        sim_fail(sim, "primaries-are-spread", "%s", sim->complaint);
}
