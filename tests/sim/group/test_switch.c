/* Scenarios of switching consensus on and off, and of the commands that tools send. */
#include "sim/group/story_test.h"

static bool all_primaries_write(struct sim *sim)
{
    for (unsigned i = 0; i < sim->options.primaries; i++)
        if (!sim_may_write(sim, PRIMARY(i))) return false;
    return true;
}

/* --- on --- */

START_TEST(switching_on_and_off_never_stops_a_primary)
{
    struct sim *sim = shape_in_classic(1 + (unsigned)_i % 3, 1, _i);
    sim_set_consensus(sim, REPLICA(0, 0), CONSENSUS_YES);
    expect_throughout(sim, all_primaries_write(sim), 5000);
    ck_assert_msg(sim_has_consensus(sim), "%s", sim_complaint(sim));
    switch_off_at(sim, PRIMARY(0));
    expect_throughout(sim, all_primaries_write(sim), 8000);
    heal_and_finish(sim, sim_is_classic);
}
END_TEST

START_TEST(a_dead_node_without_slots_does_not_keep_consensus_off)
{
    struct sim *sim = shape_in_classic(3, 1, _i);
    sim_crash(sim, REPLICA(1, 0));
    all_say(sim, CONSENSUS_YES);
    expect_within(sim, view_of(sim, PRIMARY(1)).mode == MODE_CONSENSUS, 15000);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* A node is cut off just after founding a consensus group. The other nodes create their own group,
 * whose number is by chance above or below that of the first group. */
START_TEST(a_founder_that_was_cut_off_at_once_joins_the_group_of_the_others)
{
    struct sim *sim = shape_in_classic(3, 1, _i);
    all_say(sim, CONSENSUS_YES);
    unsigned founder = 0;
    for (unsigned i = 1; i < 3; i++)
        if (node_id_compare(&sim->nodes[i].id, &sim->nodes[founder].id) < 0) founder = i;
    sim_run(sim, 100);
    /* Slow the disk of the node that founds the consensus group. It announces the group only after
     * saving it, so the test can cut it off before any other node knows. */
    sim_set_disk(sim, founder, false, 20);
    expect_within(sim, view_of(sim, founder).mode == MODE_PREPARING, 5000);
    sim_isolate(sim, founder);
    sim_set_disk(sim, founder, false, 0);
    expect_within(sim, view_of(sim, REPLICA(founder, 0)).mode == MODE_CONSENSUS, 20000);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* --- off --- */

/* The last commit before consensus mode ends raises the primary's config epoch. But the primary has
 * been downgraded to Valkey by then, and does not learn of that commit. */
START_TEST(consensus_returns_after_a_primary_was_downgraded_and_upgraded)
{
    struct sim *sim = shape_that_may_switch_off(3, 1, _i);
    sim_restart_as(sim, PRIMARY(0), true);
    expect_within(sim, sim_is_classic(sim), 10000);
    sim_restart_as(sim, PRIMARY(0), false);
    sim_set_consensus(sim, PRIMARY(1), CONSENSUS_YES);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

START_TEST(a_primary_that_came_back_empty_feeds_nobody_after_the_group_has_ended)
{
    struct sim *sim = shape_that_may_switch_off(3, 1, _i);
    sim_crash(sim, PRIMARY(0));
    sim_freeze(sim, REPLICA(0, 0), 1500);
    uint64_t offset = sim_offset(sim, REPLICA(0, 0));
    sim_restart(sim, PRIMARY(0), RESTART_EMPTY);
    switch_off_at(sim, PRIMARY(1));
    expect_within(sim, view_of(sim, PRIMARY(0)).mode == MODE_CLASSIC, 1400);
    expect_within(sim, writer_of(sim, 0) != NOBODY, 15000);
    ck_assert_uint_ge(sim_offset(sim, writer_of(sim, 0)), offset);
    heal_and_finish(sim, sim_is_classic);
}
END_TEST

/* One node is down while consensus mode ends. The other two forget the group by being downgraded to
 * Valkey, and then either keep running Valkey or are upgraded again. */
START_TEST(a_node_that_missed_the_end_of_its_group_does_not_bring_it_back)
{
    struct sim *sim = shape_that_may_switch_off(1, 2, _i);
    sim_crash(sim, 2);
    switch_off_at(sim, 1);
    expect_within(sim, sim_is_classic(sim), 10000);
    sim_failover(sim, 1, FAILOVER_PLAIN);
    expect_within(sim, sim_may_write(sim, 1), 5000);
    all_say(sim, CONSENSUS_AUTO);
    for (unsigned i = 0; i < 2; i++) {
        sim_restart_as(sim, i, true);
        sim_run(sim, 1000);
        if (_i % 2 == 0) sim_restart_as(sim, i, false);
        sim_run(sim, 3000);
    }
    expect_within(sim, sim_is_classic(sim), 10000);
    unsigned owner = sim_owner_of(sim, 0);
    sim_restart(sim, 2, RESTART_WITH_DATA);
    expect_throughout(sim, sim_may_write(sim, owner), 10000);
    heal_and_finish(sim, sim_is_classic);
}
END_TEST

START_TEST(a_replica_that_forgets_the_group_before_it_hears_of_its_promotion_takes_over)
{
    struct sim *sim = shape_that_may_switch_off(1, 2, _i);
    ck_assert_uint_eq(sim_leader(sim), 0);
    /* Add one to the metadata version, because a planned failover first commits a request that
     * changes nothing. */
    uint64_t version = view_of(sim, 0).version + 1;
    sim_failover(sim, 1, FAILOVER_PLAIN);
    expect_within(sim, store_of(sim, 0)->accepted->stamp.version > version, 1000);
    sim_isolate(sim, 1);
    expect_within(sim, !sim_is_primary(sim, 0), 200);
    sim_restart_as(sim, 1, true);
    sim_set_consensus(sim, 0, CONSENSUS_NO);
    expect_within(sim, view_of(sim, 0).mode == MODE_CLASSIC, 1000);
    sim_restart_as(sim, 1, false);
    heal_and_finish(sim, sim_is_classic);
}
END_TEST

START_TEST(a_primary_in_doubt_about_its_hand_over_writes_again_when_the_group_ends)
{
    struct sim *sim = shape_that_may_switch_off(3, 1, _i);
    /* Cut the network from the primary to the replica, so that the planned failover is still
     * unfinished when the replica crashes. */
    sim_cut(sim, PRIMARY(0), REPLICA(0, 0));
    sim_failover(sim, REPLICA(0, 0), FAILOVER_PLAIN);
    expect_within(sim, !sim_may_write(sim, PRIMARY(0)), 100);
    sim_crash(sim, REPLICA(0, 0));
    switch_off_at(sim, PRIMARY(1));
    expect_within(sim, view_of(sim, PRIMARY(0)).mode == MODE_CLASSIC, 2000);
    expect_within(sim, sim_may_write(sim, PRIMARY(0)), 6000);
    heal_and_finish(sim, sim_is_classic);
}
END_TEST

START_TEST(a_planned_failover_right_after_the_end_of_a_group_gets_its_votes)
{
    struct sim *sim = shape_that_may_switch_off(3, 1, _i);
    sim->group.keeps_writes = true;
    switch_off_at(sim, PRIMARY(1));
    expect_within(sim, sim_is_classic(sim), 2000);
    sim_stop(sim, PRIMARY(0));
    expect_within(sim, sim_may_write(sim, REPLICA(0, 0)), 1000);
    heal_and_finish(sim, sim_is_classic);
}
END_TEST

/* --- tools --- */

static void add_quarter(struct sim *sim, unsigned who)
{
    struct slot_set slots = { 0 };
    slot_set_fill(&slots, who * SLOT_COUNT / 4, (who + 1) * SLOT_COUNT / 4, true);
    sim_order(sim, who, &(struct cluster_order){ .type = ORDER_ADD_SLOTS, .slots = &slots }, NULL);
    expect_done(sim, who);
}

START_TEST(nodes_that_say_yes_can_be_made_a_cluster_by_hand_at_any_pace)
{
    struct sim *sim = sim_create(&(struct sim_options){
        .primaries = 4, .replicas = 1, .seed = (uint64_t)_i, .has_consensus = true });
    for (unsigned i = 0; i < 8; i++) sim_crash(sim, i);
    for (unsigned i = 0; i < 8; i++) sim_restart(sim, i, RESTART_WIPED);
    for (unsigned i = 0; i < 4; i++) add_quarter(sim, i);
    for (unsigned i = 1; i < 8; i++) {
        sim_meet(sim, i, 0);
        expect_done(sim, i);
        sim_run(sim, _i * 400);
    }
    for (unsigned i = 4; i < 8; i++) {
        expect_within(sim, cluster_peer_count(sim_core(sim, i)) == 8 && sim_agrees(sim), 15000);
        order_about(sim, i, ORDER_REPLICATE, i - 4);
    }
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

START_TEST(a_node_that_was_added_takes_a_replica_and_a_slot)
{
    struct sim *sim = world_in_consensus(
        (struct sim_options){ .primaries = 3, .replicas = 1, .spares = 2, .seed = (uint64_t)_i });
    const unsigned primary = 6, replica = 7, slot = 1;
    sim_meet(sim, primary, 0);
    sim_meet(sim, replica, 0);
    expect_within(sim, view_of(sim, primary).is_member && view_of(sim, replica).is_member, 10000);
    expect_within(sim, cluster_peer_count(sim_core(sim, replica)) == 8, 10000);
    sim_run(sim, 1000);
    order_about(sim, replica, ORDER_REPLICATE, primary);
    ck_assert(sim_set_slot(sim, primary, slot, SET_SLOT_IMPORTING, 0));
    ck_assert(sim_set_slot(sim, 0, slot, SET_SLOT_MIGRATING, primary));
    const unsigned told[] = { primary, 0, 1, 2 };
    for (size_t i = 0; i < COUNT_OF(told); i++) {
        sim_set_slot(sim, told[i], slot, SET_SLOT_NODE, primary);
        expect_done(sim, told[i]);
    }
    expect_within(sim, writer_of(sim, slot) == primary, 1000);
    expect_within(sim, sim_node(sim, replica)->data.stream == STREAM_FLOWING, 5000);
    sim_run(sim, 1000);
    sim_crash(sim, primary);
    expect_within(sim, writer_of(sim, slot) == replica, 5000);
    sim_destroy(sim);
}
END_TEST

/* An operator can take a slot from an unreachable owner by DELSLOTS, ADDSLOTS and BUMPEPOCH. The
 * test lets no time pass between them, because `--cluster fix` sends them in one transaction. */
START_TEST(the_slot_of_a_silent_owner_can_be_taken_by_order)
{
    struct sim *sim = shape_in_consensus(3, 0, _i);
    sim_isolate(sim, PRIMARY(0));
    sim_run(sim, 3000);
    ck_assert(sim_order_slot(sim, PRIMARY(1), ORDER_DEL_SLOTS, 0));
    ck_assert(sim_order_slot(sim, PRIMARY(1), ORDER_ADD_SLOTS, 0));
    order_about(sim, PRIMARY(1), ORDER_BUMP_EPOCH, PRIMARY(1));
    expect_within(sim, writer_of(sim, 0) == 1, 100);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

int main(void)
{
    TCase *tcase = tcase_create("group switch");
    tcase_add_loop_test(tcase, switching_on_and_off_never_stops_a_primary, 0, 6);
    tcase_add_loop_test(tcase, a_dead_node_without_slots_does_not_keep_consensus_off, 1, 3);
    tcase_add_loop_test(
        tcase, a_primary_that_came_back_empty_feeds_nobody_after_the_group_has_ended, 1, 4);
    tcase_add_loop_test(tcase, a_node_that_missed_the_end_of_its_group_does_not_bring_it_back, 1,
                        5);
    tcase_add_loop_test(
        tcase, a_primary_in_doubt_about_its_hand_over_writes_again_when_the_group_ends, 1, 4);
    tcase_add_loop_test(tcase, a_planned_failover_right_after_the_end_of_a_group_gets_its_votes, 1,
                        4);
    tcase_add_loop_test(tcase, nodes_that_say_yes_can_be_made_a_cluster_by_hand_at_any_pace, 0, 6);
    tcase_add_loop_test(tcase, a_node_that_was_added_takes_a_replica_and_a_slot, 1, 3);
    tcase_add_loop_test(tcase, the_slot_of_a_silent_owner_can_be_taken_by_order, 1, 4);
    tcase_add_loop_test(tcase, a_founder_that_was_cut_off_at_once_joins_the_group_of_the_others, 1,
                        7);
    tcase_add_loop_test(tcase, consensus_returns_after_a_primary_was_downgraded_and_upgraded, 1, 3);
    tcase_add_loop_test(
        tcase, a_replica_that_forgets_the_group_before_it_hears_of_its_promotion_takes_over, 1, 5);
    return run_stories(tcase, "group switch");
}
