/* Scenarios with one shard of three nodes, in which one node stays down, and another is the only
 * voter for a while. */
#include "sim/group/story_test.h"

#define REMOVAL_MS 20000

static struct sim *world_without_node_2(int seed, enum cluster_plant plant)
{
    struct sim *sim = world_in_consensus((struct sim_options){ .primaries = 1,
                                                               .replicas = 2,
                                                               .removal_timeout_ms = REMOVAL_MS,
                                                               .plant = plant,
                                                               .seed = (uint64_t)seed });
    sim->group.keeps_writes = true;
    sim_stop(sim, 2);
    sim_run(sim, 6000);
    return sim;
}

/* Restarts the primary, which is node 0 or 1. Returns the other of these two nodes, which was the
 * sole voter while the primary was down. */
static unsigned restart_primary(struct sim *sim)
{
    unsigned primary = writer_of(sim, 0), other = 1 - primary;
    sim_stop(sim, primary);
    expect_within(sim, sim_core(sim, primary) == NULL, 5000);
    expect_within(sim, sim_may_write(sim, other) && view_of(sim, other).voter_count == 1, 1000);
    sim_restart(sim, primary, RESTART_WITH_DATA);
    expect_throughout(sim, sim_may_write(sim, other), 3000);
    return other;
}

START_TEST(any_two_of_three_nodes_serve_after_a_rollout_has_stalled)
{
    bool is_planted = _i == 0;
    struct sim *sim =
        world_without_node_2(_i + 1, is_planted ? PLANT_SOLE_VOTER_STAYS : PLANT_NONE);
    unsigned primary = restart_primary(sim);
    sim->group.keeps_writes = false;
    sim_crash(sim, primary);
    sim_restart(sim, 2, RESTART_WITH_DATA);
    run_until(sim, writer_of(sim, 0) != NOBODY, 10000);
    ck_assert_uint_eq(writer_of(sim, 0), is_planted ? NOBODY : 1 - primary);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

START_TEST(the_two_that_run_restart_in_turn_and_lose_no_write)
{
    struct sim *sim = world_without_node_2(_i, PLANT_NONE);
    for (int round = 0; round < 4; round++) {
        unsigned primary = restart_primary(sim);
        uint64_t commits = sim->group.commits;
        expect_throughout(sim, view_of(sim, primary).voter_count == 3, 3000);
        ck_assert_uint_eq(sim->group.commits, commits);
    }
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

START_TEST(a_node_that_has_been_dead_for_long_does_not_get_its_vote_back)
{
    struct sim *sim = world_without_node_2(_i, PLANT_NONE);
    expect_within(sim, view_of(sim, 0).voter_count == 1, REMOVAL_MS);
    expect_throughout(sim, view_of(sim, 0).voter_count == 1, 5000);
    sim_restart(sim, 1, RESTART_WITH_DATA);
    expect_throughout(sim, view_of(sim, 0).voter_count == 1, 5000);
    sim_crash(sim, 1);
    expect_throughout(sim, sim_may_write(sim, 0), 5000);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

START_TEST(the_voters_get_over_a_heartbeat_timeout_of_a_millisecond)
{
    struct sim *sim = shape_in_consensus(3, 1, _i);
    /* Do not check deadlines: with a heartbeat timeout of 1 ms, the cluster cannot meet any. */
    sim->options.is_late = true;
    for (unsigned i = 0; i < sim_node_count(sim); i++) sim_set_silence(sim, i, 1);
    sim_run(sim, 1000);
    for (unsigned i = 0; i < sim_node_count(sim); i++) sim_set_silence(sim, i, 1000);
    expect_within(sim, store_of(sim, 0)->committed->config.silence_ms == 1000, 3000);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* Of three voters, one is paused and another is shutting down. The latter must keep running until
 * the leader has removed the paused voter, because that change needs its vote. Each run ends the
 * pause at a different moment of the removal, which slow disks prolong. */
START_TEST(a_stopping_voter_stays_for_a_change_that_needs_it)
{
    struct sim *sim = world_in_consensus((struct sim_options){
        .primaries = 1, .replicas = 2, .sync_copies = 2, .seed = (uint64_t)_i });
    ck_assert(sim_set_copies(sim, 0, _i & 8 ? 2 : 0));
    sim_run(sim, 2000);
    unsigned leader = sim_leader(sim), paused = (leader + 1) % 3, other = (leader + 2) % 3;
    unsigned stopping = _i & 1 ? leader : other;
    time_ms silent_ms = store_of(sim, leader)->committed->config.silence_ms;
    sim_set_disk(sim, leader, false, _i & 2 ? 40 : 0);
    sim_set_disk(sim, other, false, _i & 4 ? 40 : 0);
    sim_freeze(sim, paused, silent_ms + 90 + _i % 61);
    sim_run(sim, silent_ms);
    sim_stop(sim, stopping);
    expect_within(sim, sim_core(sim, stopping) == NULL, 5000);
    sim_run(sim, 3 * silent_ms);
    ck_assert_uint_ne(writer_of(sim, 0), NOBODY);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

int main(void)
{
    TCase *tcase = tcase_create("group voters");
    tcase_add_loop_test(tcase, any_two_of_three_nodes_serve_after_a_rollout_has_stalled, 0, 4);
    tcase_add_loop_test(tcase, the_two_that_run_restart_in_turn_and_lose_no_write, 1, 4);
    tcase_add_loop_test(tcase, a_node_that_has_been_dead_for_long_does_not_get_its_vote_back, 1, 3);
    tcase_add_loop_test(tcase, the_voters_get_over_a_heartbeat_timeout_of_a_millisecond, 1, 4);
    tcase_add_loop_test(tcase, a_stopping_voter_stays_for_a_change_that_needs_it, 740, 810);
    return run_stories(tcase, "group voters");
}
