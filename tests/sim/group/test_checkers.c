/* Correct scenarios that the simulator's checkers could mistake for violations. Each test's
 * coverage mark is at the place where a checker allows that case. */
#include "sim/group/story_test.h"

#include "cluster/state/rules.h"
#include "sim/history.h"

START_TEST(a_spare_may_lose_its_config_epoch_in_a_group_without_showing_it)
{
    struct sim *sim = world_in_classic((struct sim_options){
        .primaries = 3, .replicas = 0, .spare_members = 1, .seed = (uint64_t)_i });
    const unsigned spare = 3;
    order_about(sim, spare, ORDER_BUMP_EPOCH, spare);
    sim_run(sim, 3000);
    sim_set_consensus(sim, 0, CONSENSUS_YES);
    expect_within(sim, view_of(sim, 0).mode == MODE_CONSENSUS, 5000);
    sim_set_consensus(sim, 0, CONSENSUS_NO);
    expect_within(sim, sim_is_classic(sim), 5000);
    sim_run(sim, 3000);
    expect_reached("epoch-falls-unseen-in-group");
    heal_and_finish(sim, sim_is_classic);
}
END_TEST

START_TEST(a_value_may_be_committed_by_a_voter_that_has_abandoned_the_group_since)
{
    struct sim *sim = shape_that_may_switch_off(3, 0, _i);
    unsigned leader = sim_leader(sim), voter = (leader + 1) % 3;
    /* First give another voter the highest config epoch. If the leader had the highest, its
     * BUMPEPOCH below would propose no change of the metadata. */
    order_about(sim, voter, ORDER_BUMP_EPOCH, voter);
    sim_run(sim, 100);
    uint64_t version = view_of(sim, leader).version;
    sim_crash(sim, (leader + 2) % 3);
    sim_order(sim, leader, &(struct cluster_order){ .type = ORDER_BUMP_EPOCH }, NULL);
    expect_within(sim, store_of(sim, voter)->accepted->stamp.version > version, 1000);
    sim_keep_busy(sim, leader, 6000);
    sim_run(sim, 100);
    sim_cut(sim, leader, voter);
    expect_within(sim, !view_of(sim, voter).has_quorum, 5000);
    order_about(sim, voter, ORDER_ABANDON, voter);
    sim_run(sim, 6000);
    expect_reached("voter-leaves-after-accepting");
    heal_and_finish(sim, sim_is_classic);
}
END_TEST

START_TEST(a_store_that_has_never_reached_the_disk_counts_as_lost)
{
    struct sim *sim = shape_in_consensus(1, 2, _i);
    const unsigned voter = 2;
    sim_crash(sim, voter);
    sim_lose_store(sim, voter, false);
    sim_restart(sim, voter, RESTART_WITH_DATA);
    sim_set_disk(sim, voter, false, 500);
    struct voter_identity identity = store_of(sim, voter)->me;
    expect_within(sim,
                  metadata_find_member(metadata_of(sim, 0), &identity.node)->identity.store_id ==
                      identity.store_id,
                  5000);
    sim_power_off(sim, voter);
    sim_set_disk(sim, voter, false, 0);
    /* The test needs a voter whose metadata never reached the disk. Remove the file, because the
     * save that the power cut interrupted may have completed by chance. */
    buffer_clear(&sim_node(sim, voter)->group.file);
    sim_node(sim, voter)->group.lacks_file = true;
    sim_restart(sim, voter, RESTART_WITH_DATA);
    expect_reached("admitted-store-was-never-saved");
    ck_assert_ptr_null(group_node_of(sim, &identity));
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

static bool is_asked(struct sim *sim, sim_who who)
{
    return sim_core(sim, who)->election.kind == ELECTION_FORCED;
}

START_TEST(a_replica_that_was_asked_to_take_over_may_win_with_less_than_its_sibling)
{
    struct sim *sim = shape_in_consensus(3, 2, _i);
    const sim_who one = REPLICA(0, 0), other = REPLICA(0, 1);
    sim_run(sim, 4000); /* the checker judges only replicas that have long been undisturbed */
    sim_restart(sim, PRIMARY(0), RESTART_EMPTY);
    expect_within(sim, is_asked(sim, one) || is_asked(sim, other), 3000);
    sim_who asked = is_asked(sim, one) ? one : other, sibling = asked == one ? other : one;
    sim_crash(sim, PRIMARY(0));
    /* The crashed primary's last writes arrive only now, and only at the replica that was not asked
     * to take over. */
    sim_set_offset(sim, sibling, sim_offset(sim, asked) + 1000);
    /* Delay the other replica's packets, so that it does not follow the promoted replica before the
     * latter has learned of its own promotion. */
    sim->lag =
        (struct lag){ sim_index(sim, sibling), 100 * MS, sim->now_us, sim->now_us + 200 * MS };
    expect_within(sim, sim_may_write(sim, asked), 3000);
    expect_reached("forced-winner-has-less");
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

START_TEST(a_replica_of_another_shard_may_sync_from_a_primary_that_came_back_empty)
{
    struct sim *sim = shape_in_consensus(3, 1, _i);
    const sim_who mover = REPLICA(1, 0);
    sim_run(sim, 5000);
    sim_crash(sim, REPLICA(0, 0));
    sim_restart(sim, PRIMARY(0), RESTART_EMPTY);
    sim_restart(sim, REPLICA(0, 0), RESTART_EMPTY);
    expect_within(sim, sim_may_write(sim, PRIMARY(0)), 5000);
    order_about(sim, mover, ORDER_REPLICATE, PRIMARY(0));
    expect_within(sim, sim_node(sim, mover)->data.stream == STREAM_FLOWING, 5000);
    expect_reached("replica-moves-to-emptied-primary");
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* This scenario is written as a `struct history`, because only history_run has the final check that
 * must wait for the pending CLUSTER FORGET. */
START_TEST(a_forget_may_be_committed_after_the_healing)
{
    struct history history = {
        .seed = 2,
        .options = { .primaries = 3, .replicas = 1, .has_consensus = true, .seed = (uint64_t)_i },
        .faults = { { .kind = FAULT_ISOLATE, .at_ms = 1000, .duration_ms = 500, .a = 1 },
                    { .kind = FAULT_FORGET, .at_ms = 1100, .a = 1, .b = 3 } },
        .fault_count = 2,
        .active_ms = 1200,
        .members_may_change = true,
        .awaits_start = true,
    };
    struct verdict verdict;
    history_run(&history, &verdict);
    ck_assert_msg(verdict.is_kept, "%s", verdict.text);
    expect_reached("forget-outlasts-healing");
}
END_TEST

int main(void)
{
    TCase *tcase = tcase_create("group checkers");
    tcase_add_loop_test(tcase, a_spare_may_lose_its_config_epoch_in_a_group_without_showing_it, 1,
                        4);
    tcase_add_loop_test(
        tcase, a_value_may_be_committed_by_a_voter_that_has_abandoned_the_group_since, 1, 4);
    tcase_add_loop_test(tcase, a_store_that_has_never_reached_the_disk_counts_as_lost, 1, 4);
    tcase_add_loop_test(
        tcase, a_replica_that_was_asked_to_take_over_may_win_with_less_than_its_sibling, 1, 4);
    tcase_add_loop_test(
        tcase, a_replica_of_another_shard_may_sync_from_a_primary_that_came_back_empty, 1, 4);
    tcase_add_loop_test(tcase, a_forget_may_be_committed_after_the_healing, 1, 4);
    return run_stories(tcase, "group checkers");
}
