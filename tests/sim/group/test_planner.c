/* Simulated scenarios for the planner, all run under the invariant checks of shape/check.c. The
 * scenarios in this file's table are also run with a deliberate bug, which the invariant named in
 * their row must catch. */
#include "cluster/plan_view.h"
#include "cluster/state/internal.h"
#include "sim/group/faults.h"
#include "sim/group/story_test.h"

#define SHAPE_MS 60000

static struct sim *world(struct sim_options options)
{
    options.serves_partly = true;
    options.poll_ms = 50;
    options.seed = 1;
    return world_in_consensus(options);
}

static void scale(struct sim *sim, unsigned shards, int replicas)
{
    unsigned leader = sim_leader(sim);
    sim_scale(sim, leader, shards, replicas);
    expect_done(sim, leader);
}

static void reach_shape(struct sim *sim)
{
    if (!sim_run_until(sim, sim_is_in_shape, SHAPE_MS))
        sim_fail(sim, "reaches-shape", "%s", sim_complaint(sim));
}

static void expect_even_and_still(struct sim *sim)
{
    reach_shape(sim);
    uint64_t steps = sim->shape.steps;
    sim_run(sim, 5000);
    if (sim->shape.steps != steps) sim_fail(sim, "stays-in-shape", "the planner goes on");
    if (sim_violation(sim) == NULL && !sim_is_even(sim))
        sim_fail(sim, "shards-are-even", "%s", sim_complaint(sim));
}

static void finish(struct sim *sim)
{
    expect_even_and_still(sim);
    sim_expect_no_violation(sim);
    sim_destroy(sim);
}

static void expect_plan(struct sim *sim, enum shape_state state, const char *reason)
{
    if (sim_violation(sim) != NULL) return;
    struct plan *plan = cluster_plan(sim_core(sim, sim_leader(sim)));
    ck_assert_str_eq(shape_state_name(plan->state), shape_state_name(state));
    ck_assert_msg(strstr(plan->reason, reason) != NULL, "the reason is: %s", plan->reason);
    plan_destroy(plan);
}

static unsigned shard_count(struct sim *sim)
{
    unsigned count = 0;
    for (unsigned i = 0; i < sim_node_count(sim); i++) count += sim_is_primary(sim, i);
    return count;
}

/* Whether a running replica has the same host as its primary or, without `is_about_hosts`, the same
 * zone. */
static bool is_any_shared(struct sim *sim, bool is_about_hosts)
{
    for (unsigned i = 0; i < sim_node_count(sim); i++) {
        const struct sim_node *node = sim_node(sim, i);
        if (node->core == NULL || node->data.follows == NOBODY) continue;
        const struct sim_node *primary = sim_node(sim, node->data.follows);
        if (is_about_hosts ? strcmp(node->ip, primary->ip) == 0
                           : strcmp(node->options.zone, primary->options.zone) == 0)
            return true;
    }
    return false;
}

/* --- growing and shrinking --- */

START_TEST(one_shard_grows_to_four_and_shrinks_to_one_and_no_write_is_lost)
{
    struct sim *sim =
        world((struct sim_options){ .primaries = 1, .replicas = 1, .spare_members = 6 });
    sim->group.keeps_writes = true;
    static const struct {
        unsigned shards, fewest_slots;
    } stages[] = { { 4, 12288 }, { 2, 8192 }, { 3, 5461 }, { 1, 10923 } };
    for (size_t i = 0; i < COUNT_OF(stages); i++) {
        uint64_t moved = sim->shape.slots_moved;
        scale(sim, stages[i].shards, -1);
        expect_even_and_still(sim);
        sim_expect_no_violation(sim);
        ck_assert_uint_le(sim->shape.slots_moved - moved, stages[i].fewest_slots);
    }
    finish(sim);
}
END_TEST

START_TEST(a_shape_that_lacks_nodes_is_approached_and_says_so)
{
    struct sim *sim =
        world((struct sim_options){ .primaries = 2, .replicas = 1, .spare_members = 2 });
    scale(sim, 4, -1);
    sim_run(sim, 10000);
    ck_assert_uint_eq(shard_count(sim), 3);
    expect_plan(sim, SHAPE_WAITING, "needs 2 more nodes");
    scale(sim, 3, -1);
    finish(sim);
}
END_TEST

START_TEST(a_slot_that_was_left_open_is_named_as_what_the_planner_waits_for)
{
    struct sim *sim =
        world((struct sim_options){ .primaries = 2, .replicas = 1, .spare_members = 2 });
    ck_assert(sim_set_slot(sim, PRIMARY(0), 1, SET_SLOT_MIGRATING, PRIMARY(1)));
    scale(sim, 3, -1);
    sim_run(sim, 10000);
    expect_plan(sim, SHAPE_WAITING, "has a slot that is migrating or importing");
    ck_assert(sim_set_slot(sim, PRIMARY(0), 1, SET_SLOT_STABLE, PRIMARY(0)));
    finish(sim);
}
END_TEST

START_TEST(replicas_are_added_and_removed)
{
    struct sim *sim = world((struct sim_options){ .primaries = 2, .spare_members = 4 });
    scale(sim, 2, 2);
    expect_even_and_still(sim);
    scale(sim, 3, 1);
    expect_even_and_still(sim);
    scale(sim, 3, 0);
    finish(sim);
}
END_TEST

START_TEST(a_replica_becomes_a_spare_in_the_moment_in_which_its_primary_dies)
{
    struct sim *sim = world((struct sim_options){ .primaries = 3, .replicas = 2 });
    unsigned leader = sim_leader(sim), primary = NOBODY;
    scale(sim, 3, 1);
    for (int left = 10000; left > 0 && primary == NOBODY; left--) {
        sim_run(sim, 1);
        const struct metadata *metadata = metadata_of(sim, leader);
        for (unsigned i = 0; i < sim_node_count(sim); i++) {
            uint32_t follows = sim->nodes[i].data.follows;
            if (follows != NOBODY && metadata_shard_of(metadata, &sim->nodes[i].id) !=
                                         metadata_shard_of(metadata, &sim->nodes[follows].id))
                primary = follows;
        }
    }
    ck_assert_uint_ne(primary, NOBODY);
    sim_crash(sim, primary);
    sim_run(sim, 5000);
    expect_reached("replica-of-dead-primary-becomes-spare");
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

START_TEST(options_that_most_members_have_raised_grow_the_cluster_once)
{
    struct sim *sim = world((struct sim_options){
        .primaries = 2, .replicas = 1, .spare_members = 2, .by_formation = true });
    for (unsigned i = 0; i < 3; i++) sim_set_shape_options(sim, i, 3, 1);
    expect_throughout(sim, sim->shape.steps == 0, 10000);
    sim_set_shape_options(sim, 3, 3, 1);
    expect_even_and_still(sim);
    ck_assert_uint_eq(shard_count(sim), 3);
    scale(sim, 2, -1);
    reach_shape(sim);
    sim_crash(sim, sim_leader(sim));
    for (unsigned i = 0; i < 6; i++) sim_set_shape_options(sim, i, 3, 1);
    for (unsigned i = 0; i < 6; i++)
        if (sim_core(sim, i) == NULL) sim_restart(sim, i, RESTART_WITH_DATA);
    sim_run(sim, 15000);
    ck_assert_uint_eq(shard_count(sim), 2);
    finish(sim);
}
END_TEST

/* The cluster scales from one shard to two, or from two to one. The consensus leader dies after
 * each metadata commit or planner step in turn, and the next leader must finish the change. */
START_TEST(a_new_leader_goes_on_wherever_the_last_one_died)
{
    bool grows = _i % 2;
    for (uint64_t count = 1;; count++) {
        struct sim *sim = world((struct sim_options){
            .primaries = grows ? 1 : 2, .replicas = 1, .spare_members = grows ? 2 : 0 });
        const uint64_t *counter = _i / 2 ? &sim->group.commits : &sim->shape.steps;
        uint64_t due = *counter + count;
        sim_scale(sim, PRIMARY(0), grows ? 2 : 1, -1);
        run_until(sim, *counter >= due, 10000);
        bool is_past_the_end = *counter < due;
        ck_assert(!is_past_the_end || count > 4);
        unsigned leader = sim_leader(sim);
        sim_crash(sim, leader);
        sim_run(sim, 3000);
        sim_restart(sim, leader, RESTART_WITH_DATA);
        finish(sim);
        if (is_past_the_end) return;
    }
}
END_TEST

/* --- draining, zones and hosts --- */

static bool can_go(struct sim *sim)
{
    if (sim_leader(sim) == UINT32_MAX) return false;
    struct plan *plan = cluster_plan(sim_core(sim, sim_leader(sim)));
    bool is_drained = plan->draining_count == 1 && plan->draining[0].can_go;
    plan_destroy(plan);
    return is_drained;
}

START_TEST(each_node_in_turn_is_drained_and_no_write_is_lost)
{
    struct sim *sim =
        world((struct sim_options){ .primaries = 2, .replicas = 1, .spare_members = 1 });
    sim->group.keeps_writes = true;
    for (unsigned i = 0; i < sim_node_count(sim); i++) {
        order_about(sim, i, ORDER_DRAIN, i);
        expect_even_and_still(sim);
        expect_within(sim, can_go(sim), 5000);
        ck_assert(!is_voter(sim, sim_leader(sim), i));
        order_about(sim, i, ORDER_UNDRAIN, i);
    }
    finish(sim);
}
END_TEST

START_TEST(a_dead_replica_can_go_once_the_shape_is_reached_without_it)
{
    struct sim *sim = world((struct sim_options){ .primaries = 1, .replicas = 2 });
    sim_crash(sim, 2);
    scale(sim, 1, 1);
    order_about(sim, 0, ORDER_DRAIN, 2);
    expect_within(sim, can_go(sim), 10000);
    expect_throughout(sim, can_go(sim) && !is_voter(sim, 0, 2) && sim_may_write(sim, 0), 5000);
    sim_restart(sim, 2, RESTART_WITH_DATA);
    finish(sim);
}
END_TEST

/* By node number, the shards are {0, 3}, {1, 4} and {2, 5}. So at first both nodes of each shard
 * are in the same zone, and the planner has to spread them. */
START_TEST(shards_are_spread_and_repaired_when_a_zone_is_lost_and_spread_when_it_is_back)
{
    struct sim *sim = world(
        (struct sim_options){ .primaries = 3, .replicas = 1, .spare_members = 3, .zones = 3 });
    scale(sim, 3, 1);
    expect_even_and_still(sim);
    ck_assert(!is_any_shared(sim, false));
    sim_run(sim, 70000); /* wait until the voters are spread over the zones */
    for (unsigned i = (unsigned)_i; i < 9; i += 3) sim_power_off(sim, i);
    sim_run(sim, 5000);
    expect_even_and_still(sim);
    for (unsigned i = (unsigned)_i; i < 9; i += 3) sim_restart(sim, i, RESTART_WITH_DATA);
    sim_run(sim, 5000);
    expect_even_and_still(sim);
    ck_assert(!is_any_shared(sim, false));
    finish(sim);
}
END_TEST

/* Nodes 0 and 1 share a host; node 2 has its own. */
START_TEST(a_replica_leaves_the_host_of_its_primary)
{
    struct sim *sim = world((struct sim_options){
        .primaries = 1, .replicas = 1, .spare_members = 1, .nodes_per_host = 3 });
    ck_assert(is_any_shared(sim, true));
    scale(sim, 1, 1);
    sim_run(sim, 10000);
    ck_assert(!is_any_shared(sim, true));
    finish(sim);
}
END_TEST

/* --- a group that is abandoned --- */

static bool is_in_later_group(struct sim *sim, uint64_t number)
{
    struct group_view view = view_of(sim, 0);
    return view.mode == MODE_CONSENSUS && view.metadata != NULL && view.group_number > number;
}

static void abandon(struct sim *sim)
{
    fault_abandon(sim, &(struct fault){ .kind = FAULT_ABANDON, .a = 0 });
    sim_run(sim, 1000);
}

/* Abandons consensus mode on each node after a power cut. The nodes restart isolated, so each knows
 * only what it has saved. */
static void abandon_after_power_cut(struct sim *sim)
{
    sim_run(sim, 1000);
    for (unsigned i = 0; i < sim_node_count(sim); i++) sim_power_off(sim, i);
    for (unsigned i = 0; i < sim_node_count(sim); i++) {
        sim_isolate(sim, i);
        sim_restart(sim, i, RESTART_WITH_DATA);
        sim_run(sim, 100);
        fault_abandon(sim, &(struct fault){ .kind = FAULT_ABANDON, .a = i });
    }
    sim_run(sim, 1000);
    sim_heal(sim);
}

/* Consensus mode is abandoned and then switched on again. In iterations 1 and 4 all nodes restart
 * in between. In iteration 2 an attempt to switch it on is cancelled. */
START_TEST(what_an_operator_has_declared_outlasts_an_abandoned_group)
{
    struct sim *sim = world((struct sim_options){ .primaries = 3, .replicas = 1 });
    sim_pause_plan(sim, 0, PAUSE_FOR_EVER);
    expect_done(sim, 0);
    scale(sim, 2, 1);
    sim_order_range(sim, 0, ORDER_PIN, 0, 10);
    expect_done(sim, 0);
    order_about(sim, 0, ORDER_DRAIN, 5);
    uint64_t number = view_of(sim, 0).group_number;
    (_i < 3 ? abandon : abandon_after_power_cut)(sim);
    for (unsigned i = 0; _i % 3 == 1 && i < 6; i++) sim_restart(sim, i, RESTART_WITH_DATA);
    if (_i == 2) {
        sim_set_disk(sim, 4, true, 0);
        expect_within(sim, view_of(sim, 0).mode == MODE_PREPARING, 30000);
        expect_within(sim, view_of(sim, 0).mode == MODE_CLASSIC, 30000);
        sim_set_disk(sim, 4, false, 0);
    }
    expect_within(sim, is_in_later_group(sim, number), 30000);
    expect_throughout(sim, sim->shape.steps == 0, 5000);
    const struct metadata *metadata = metadata_of(sim, 0);
    ck_assert(shape_size_equal(metadata->shape.wanted, (struct shape_size){ 2, 1 }));
    ck_assert_uint_eq(slot_set_count(&metadata->shape.pinned), 11);
    ck_assert_uint_eq(metadata->shape.pause_s, PAUSE_FOR_EVER);
    ck_assert(metadata_find_member(metadata, &sim_node(sim, 5)->id)->is_draining);
    sim_pause_plan(sim, 0, 0);
    finish(sim);
}
END_TEST

START_TEST(a_shard_that_is_half_filled_when_its_group_is_abandoned_gets_the_rest)
{
    struct sim *sim =
        world((struct sim_options){ .primaries = 3, .replicas = 1, .spare_members = 2 });
    load_set_slot_bytes(sim, 0, SLOT_COUNT - 1, 400000);
    scale(sim, 4, -1);
    expect_within(sim, sim->shape.slots_moved > 0, SHAPE_MS);
    sim_pause_plan(sim, 0, 30);
    sim_run(sim, 10000);
    ck_assert_uint_lt(sim->shape.slots_moved, SLOT_COUNT / 4);
    abandon(sim);
    sim_run(sim, 40000);
    reach_shape(sim);
    sim->shape.was_hindered = false;
    finish(sim);
}
END_TEST

START_TEST(a_shard_that_is_added_by_hand_between_two_groups_stays)
{
    struct sim *sim =
        world((struct sim_options){ .primaries = 3, .spare_members = 1, .no_writes = true });
    scale(sim, 3, 0);
    uint64_t number = view_of(sim, 0).group_number;
    abandon(sim);
    ck_assert(sim_set_slot(sim, 3, 1, SET_SLOT_IMPORTING, 0));
    ck_assert(sim_set_slot(sim, 3, 1, SET_SLOT_NODE, 3));
    expect_within(sim, is_in_later_group(sim, number), 30000);
    ck_assert_uint_eq(metadata_of(sim, 0)->shape.wanted.shards, 4);
    sim_destroy(sim);
}
END_TEST

/* --- primaries --- */

/* Builds a cluster in which the primaries 1 and 2 share a host. By node number, the hosts are {0},
 * {1, 2}, {3, 4} and {5}, and the shards are {0, 3}, {1, 4} and {2, 5}. */
static struct sim *world_with_two_primaries_on_a_host(enum cluster_plant plant)
{
    struct sim *sim = world((struct sim_options){
        .primaries = 3, .replicas = 1, .nodes_per_host = 2, .rebalances = true, .plant = plant });
    sim->group.keeps_writes = true;
    return sim;
}

START_TEST(primaries_are_spread_when_all_nodes_are_back_and_the_plan_is_not_paused)
{
    struct sim *sim = world_with_two_primaries_on_a_host(PLANT_NONE);
    sim_stop(sim, 3);
    expect_throughout(sim, sim->shape.spreads == 0, 20000);
    sim_pause_plan(sim, 0, PAUSE_FOR_EVER);
    sim_restart(sim, 3, RESTART_WITH_DATA);
    expect_throughout(sim, sim->shape.spreads == 0, 20000);
    ck_assert(!sim_are_primaries_spread(sim));
    sim_pause_plan(sim, 0, 0);
    expect_within(sim, sim_are_primaries_spread(sim) && sim_is_in_shape(sim), 10000);
    /* The planner repeats an order that has overtaken the end of the pause. */
    uint64_t takeovers = 0;
    for (unsigned who = 0; who < sim_node_count(sim); who++)
        takeovers += sim_core(sim, who)->counters.takeovers[TAKEOVER_ORDER];
    ck_assert_uint_eq(takeovers, 1);
    finish(sim);
}
END_TEST

/* The crash of a leader may leave its host with too few primaries, so each round allows one
 * failover to spread them again. */
START_TEST(primaries_that_are_spread_stay_where_they_are_whoever_leads)
{
    struct sim *sim = world_with_two_primaries_on_a_host(PLANT_NONE);
    for (uint64_t round = 1; round <= 4; round++) {
        expect_within(sim, sim_is_in_shape(sim) && sim_are_primaries_spread(sim), 20000);
        uint64_t spreads = sim->shape.spreads;
        expect_throughout(sim, sim->shape.spreads == spreads, 15000);
        ck_assert_uint_le(spreads, round);
        unsigned leader = sim_leader(sim);
        sim->group.keeps_writes = false;
        sim_crash(sim, leader);
        sim_run(sim, 1000);
        sim_restart(sim, leader, RESTART_WITH_DATA);
    }
    heal_and_finish(sim, sim_is_in_shape);
}
END_TEST

START_TEST(primaries_never_rest_if_a_difference_of_one_moves_them)
{
    struct sim *sim = world_with_two_primaries_on_a_host(PLANT_PRIMARIES_SWING);
    expect_within(sim, sim->shape.spreads > 2ul * sim_node_count(sim), 120000);
    sim_destroy(sim);
}
END_TEST

/* --- uneven data and traffic --- */

START_TEST(a_cluster_with_a_large_tenant_returns_to_the_shards_that_held_it)
{
    struct sim *sim = world((struct sim_options){
        .primaries = 3, .replicas = 1, .spare_members = 2, .rebalances = true });
    sim->group.keeps_writes = true;
    load_set_slot_bytes(sim, 7, 7, 7000ull * SLOT_BYTES);
    for (unsigned i = 0; i < sim_node_count(sim); i++)
        load_set_limit(sim, sim_node(sim, i), BASE_BYTES + 9500ull * SLOT_BYTES);
    sim_run(sim, 20000);
    for (unsigned shards = 4; shards >= 3; shards--) {
        scale(sim, shards, -1);
        expect_even_and_still(sim);
    }
    finish(sim);
}
END_TEST

START_TEST(traffic_moves_slots_only_when_it_has_lasted_and_then_comes_to_rest)
{
    struct sim *sim =
        world((struct sim_options){ .primaries = 3, .replicas = 1, .rebalances = true });
    sim->group.keeps_writes = true;
    for (int round = 0; round < 3; round++) {
        load_add_traffic(sim, 0, 5000, 100000);
        expect_throughout(sim, sim->shape.slots_moved == 0, 20000);
        memset(sim->shape.slot_cpu, 0, SLOT_COUNT * sizeof(*sim->shape.slot_cpu));
        sim_run(sim, 12000);
    }
    load_add_traffic(sim, 0, 5000, 100000);
    sim_run(sim, 150000);
    uint64_t cpu[3] = { 0 }, steps = sim->shape.steps;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        cpu[sim_owner_of(sim, slot)] += sim->shape.slot_cpu[slot];
    for (size_t i = 0; i < 3; i++) ck_assert_uint_le(cpu[i], 210000);
    sim->options.no_writes = true;
    expect_throughout(sim, sim->shape.steps == steps, SLOT_REST_MS + 100000);
    finish(sim);
}
END_TEST

/* --- one rule each --- */

/* A new shard must get its full share of the slots, even if they hold so much data that this takes
 * many migrations. */
static void a_new_shard_gets_all_of_its_share(struct sim *sim)
{
    load_set_slot_bytes(sim, 0, SLOT_COUNT - 1, 200000);
    scale(sim, 4, -1);
    expect_even_and_still(sim);
}

static void the_shard_that_is_emptied_stays_the_same(struct sim *sim)
{
    load_set_slot_bytes(sim, 0, SLOT_COUNT - 1, 200000);
    scale(sim, 2, -1);
    expect_even_and_still(sim);
}

static bool has_balanced(struct sim *sim)
{
    return sim->shape.slots_moved > 0 && sim_is_in_shape(sim) && sim_is_even(sim);
}

/* After a change of leader, the test enlarges slots that have just moved, which makes them the
 * planner's first choice for another move. They must not move again so soon. */
static void a_new_leader_lets_moved_slots_rest(struct sim *sim)
{
    load_set_slot_bytes(sim, 12000, SLOT_COUNT - 1, 3ull * SLOT_BYTES);
    wait_for(sim, has_balanced, SHAPE_MS, sim_leader(sim));
    sim_run(sim, 5000);
    unsigned leader = sim_leader(sim);
    sim_crash(sim, leader);
    sim_run(sim, 3000);
    sim_restart(sim, leader, RESTART_WITH_DATA);
    load_set_slot_bytes(sim, 16000, SLOT_COUNT - 1, 100ull * SLOT_BYTES);
    sim->options.no_writes = true;
    sim_run(sim, SLOT_REST_MS + 60000);
    expect_even_and_still(sim);
}

static void a_shard_that_an_operator_adds_stays(struct sim *sim)
{
    scale(sim, 3, 1);
    unsigned spare = sim_node_count(sim) - 1;
    sim_set_slot(sim, spare, 1, SET_SLOT_NODE, spare);
    expect_done(sim, spare);
    reach_shape(sim);
    sim_run(sim, 5000);
    if (sim_violation(sim) == NULL) ck_assert_uint_eq(shard_count(sim), 4);
}

static void pinned_slots_stay_while_the_cluster_grows(struct sim *sim)
{
    unsigned owner = sim_owner_of(sim, 16000);
    sim_order_range(sim, owner, ORDER_PIN, 16000, SLOT_COUNT - 1);
    expect_done(sim, owner);
    scale(sim, 4, -1);
    expect_even_and_still(sim);
}

static void a_pause_holds_every_step_until_it_ends(struct sim *sim)
{
    sim_pause_plan(sim, PRIMARY(0), 20);
    sim_scale(sim, PRIMARY(0), 4, -1);
    sim_run(sim, 15000);
    expect_plan(sim, SHAPE_PAUSED, "");
    expect_even_and_still(sim);
}

/* Scaling from three shards to two must wait while the removed shard's data would fit into the
 * memory of the remaining primaries, but not into that of their replicas. */
static void a_shard_stays_while_its_data_would_not_fit_elsewhere(struct sim *sim)
{
    for (unsigned i = 0; i < 3; i++)
        load_set_limit(sim, sim_node(sim, REPLICA(i, 0)), BASE_BYTES + 7000ull * SLOT_BYTES);
    scale(sim, 2, -1);
    sim_run(sim, 10000);
    expect_plan(sim, SHAPE_WAITING, "would not fit");
    for (unsigned i = 0; i < 3; i++) load_set_limit(sim, sim_node(sim, REPLICA(i, 0)), 0);
    expect_even_and_still(sim);
}

static void a_draining_replica_stays_until_another_is_synced(struct sim *sim)
{
    /* For a while, the invariant checker excuses planner steps that may be based on outdated
     * reports from nodes. Let that time pass, so that a wrong step is detected. */
    sim_run(sim, 15000);
    order_about(sim, PRIMARY(1), ORDER_DRAIN, REPLICA(0, 0));
    expect_even_and_still(sim);
}

static const struct {
    void (*story)(struct sim *sim);
    enum cluster_plant plant;
    const char *invariant;
    bool rebalances;
} rows[] = {
    // clang-format off
    { a_new_shard_gets_all_of_its_share, PLANT_FIRST_SLOTS_FILL, "shards-are-even" },
    { the_shard_that_is_emptied_stays_the_same, PLANT_LEAVING_CHANGES, "slots-move-once" },
    { a_new_leader_lets_moved_slots_rest, PLANT_LEADER_FORGETS_REST, "slots-rest", true },
    { a_shard_that_an_operator_adds_stays, PLANT_ADDED_SHARD_UNWANTED, "shrinks-only-on-order" },
    { pinned_slots_stay_while_the_cluster_grows, PLANT_PINS_IGNORED, "pinned-slots-stay" },
    { a_pause_holds_every_step_until_it_ends, PLANT_PAUSE_IGNORED, "rests-while-paused" },
    { a_shard_stays_while_its_data_would_not_fit_elsewhere, PLANT_REPLICAS_ROOM_IGNORED,
      "data-fit" },
    { a_draining_replica_stays_until_another_is_synced, PLANT_SYNC_NOT_AWAITED, "keeps-a-replica" },
    // clang-format on
};

static struct sim *play(int row, enum cluster_plant plant)
{
    struct sim *sim = world((struct sim_options){ .primaries = 3,
                                                  .replicas = 1,
                                                  .spare_members = 2,
                                                  .rebalances = rows[row].rebalances,
                                                  .plant = plant });
    rows[row].story(sim);
    return sim;
}

START_TEST(with_the_rule_every_invariant_holds)
{
    struct sim *sim = play(_i, PLANT_NONE);
    sim_expect_no_violation(sim);
    sim_destroy(sim);
}
END_TEST

START_TEST(without_it_the_invariant_is_violated)
{
    struct sim *sim = play(_i, rows[_i].plant);
    ck_assert_pstr_eq(sim->invariant, rows[_i].invariant);
    sim_destroy(sim);
}
END_TEST

int main(void)
{
    TCase *tcase = tcase_create("planner");
    tcase_add_test(tcase, one_shard_grows_to_four_and_shrinks_to_one_and_no_write_is_lost);
    tcase_add_test(tcase, a_shape_that_lacks_nodes_is_approached_and_says_so);
    tcase_add_test(tcase, a_slot_that_was_left_open_is_named_as_what_the_planner_waits_for);
    tcase_add_test(tcase, replicas_are_added_and_removed);
    tcase_add_test(tcase, a_replica_becomes_a_spare_in_the_moment_in_which_its_primary_dies);
    tcase_add_test(tcase, options_that_most_members_have_raised_grow_the_cluster_once);
    tcase_add_loop_test(tcase, a_new_leader_goes_on_wherever_the_last_one_died, 0, 4);
    tcase_add_test(tcase, each_node_in_turn_is_drained_and_no_write_is_lost);
    tcase_add_test(tcase, a_dead_replica_can_go_once_the_shape_is_reached_without_it);
    tcase_add_loop_test(
        tcase, shards_are_spread_and_repaired_when_a_zone_is_lost_and_spread_when_it_is_back, 0, 3);
    tcase_add_test(tcase, a_replica_leaves_the_host_of_its_primary);
    tcase_add_loop_test(tcase, what_an_operator_has_declared_outlasts_an_abandoned_group, 0, 5);
    tcase_add_test(tcase, a_shard_that_is_half_filled_when_its_group_is_abandoned_gets_the_rest);
    tcase_add_test(tcase, a_shard_that_is_added_by_hand_between_two_groups_stays);
    tcase_add_test(tcase, primaries_are_spread_when_all_nodes_are_back_and_the_plan_is_not_paused);
    tcase_add_test(tcase, primaries_that_are_spread_stay_where_they_are_whoever_leads);
    tcase_add_test(tcase, primaries_never_rest_if_a_difference_of_one_moves_them);
    tcase_add_test(tcase, a_cluster_with_a_large_tenant_returns_to_the_shards_that_held_it);
    tcase_add_test(tcase, traffic_moves_slots_only_when_it_has_lasted_and_then_comes_to_rest);
    tcase_add_loop_test(tcase, with_the_rule_every_invariant_holds, 0, COUNT_OF(rows));
    tcase_add_loop_test(tcase, without_it_the_invariant_is_violated, 0, COUNT_OF(rows));
    return run_stories(tcase, "planner");
}
