/* Scenarios in which a node in a rare state is admitted to the consensus group or assigned to a
 * shard. Random simulator runs have found each state, and a coverage mark proves that the scenario
 * still reaches it. */
#include "sim/group/story_test.h"

#include <string.h>

START_TEST(a_replica_that_takes_over_before_it_is_a_member_gives_the_slots_back)
{
    struct sim *sim = shape_in_classic(3, 1, _i);
    const sim_who outsider = REPLICA(1, 0);
    sim_crash(sim, outsider);
    all_say(sim, CONSENSUS_YES);
    expect_within(sim, view_of(sim, PRIMARY(1)).mode == MODE_CONSENSUS, 15000);
    sim_isolate(sim, outsider);
    sim_restart(sim, outsider, RESTART_WITH_DATA);
    sim_run(sim, 100);
    ck_assert(sim_failover(sim, outsider, FAILOVER_TAKEOVER));
    ck_assert(sim_is_primary(sim, outsider));
    sim_heal(sim);
    expect_within(sim, sim_has_consensus(sim), 15000);
    expect_reached("outsider-is-outbid");
    ck_assert(!sim_is_primary(sim, outsider));
    ck_assert(sim_may_write(sim, PRIMARY(1)));
    sim_destroy(sim);
}
END_TEST

/* The save of its entry stalls. The node then starts in classic mode, as if it had never
 * heard of its admission, and must enter again. */
START_TEST(a_node_that_loses_power_before_its_entry_is_saved_enters_again)
{
    struct sim *sim = shape_in_classic(3, 1, _i);
    const sim_who outsider = REPLICA(1, 0);
    sim_crash(sim, outsider);
    all_say(sim, CONSENSUS_YES);
    expect_within(sim, view_of(sim, PRIMARY(1)).mode == MODE_CONSENSUS, 15000);
    sim_restart(sim, outsider, RESTART_WITH_DATA);
    sim_set_disk(sim, outsider, false, 500);
    expect_within(sim, view_of(sim, outsider).mode == MODE_CONSENSUS, 15000);
    sim_power_off(sim, outsider);
    sim_set_disk(sim, outsider, false, 0);
    sim_restart(sim, outsider, RESTART_WITH_DATA);
    sim_expect_no_violation(sim);
    ck_assert_int_eq(view_of(sim, outsider).mode, MODE_CLASSIC);
    expect_reached("entry-dies-unsaved");
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* Replaces the shard id `from` with `to` in the text of a nodes.conf. The arguments are node ids,
 * because a new shard takes the id of its primary. */
static void rename_shard(struct buffer *conf, struct node_id from, struct node_id to)
{
    static const char key[] = "shard-id=";
    const size_t key_size = sizeof(key) - 1;
    for (size_t at = 0; at + key_size + NODE_ID_SIZE <= conf->size; at++) {
        if (memcmp(conf->data + at, key, key_size) != 0) continue;
        if (memcmp(conf->data + at + key_size, from.hex, NODE_ID_SIZE) == 0)
            memcpy(conf->data + at + key_size, to.hex, NODE_ID_SIZE);
    }
}

START_TEST(two_owners_with_one_shard_id_switch_to_consensus)
{
    struct sim *sim = shape_in_classic(3, 0, _i);
    for (unsigned i = 0; i < 3; i++) sim_crash(sim, i);
    for (unsigned i = 0; i < 3; i++) {
        rename_shard(&sim_node(sim, i)->disk, sim_id(sim, 1), sim_id(sim, 0));
        sim_restart(sim, i, RESTART_WITH_DATA);
    }
    all_say(sim, CONSENSUS_YES);
    expect_within(sim, sim_has_consensus(sim), 15000);
    expect_reached("owner-gets-new-shard-id");
    for (unsigned i = 0; i < 3; i++) ck_assert(sim_may_write(sim, i));
    sim_destroy(sim);
}
END_TEST

/* A removed replica returns empty, as a spare. If it reported ready, a rolling restart would go on
 * to stop the primary, which has the shard's only copy of the data. */
START_TEST(a_node_whose_former_self_was_removed_is_not_ready_until_it_is_a_replica)
{
    struct sim *sim = world_in_consensus((struct sim_options){ .primaries = 3,
                                                               .replicas = 1,
                                                               .by_formation = true,
                                                               .has_names = true,
                                                               .removal_timeout_ms = 6000,
                                                               .seed = (uint64_t)_i });
    unsigned primary = writer_of(sim, 0), replica = 0;
    while (sim_node(sim, replica)->data.follows != primary) replica++;
    sim_crash(sim, replica);
    expect_within(sim, metadata_of(sim, primary)->member_count == 5, 20000);
    ck_assert(sim_pause_plan(sim, primary, 5));
    sim_restart(sim, replica, RESTART_WIPED);
    expect_within(sim, view_of(sim, replica).is_member && !view_of(sim, replica).awaits_succession,
                  20000);
    ck_assert_uint_eq(sim_node(sim, replica)->data.follows, primary);
    expect_reached("spare-is-missed-as-replica");
    heal_and_finish(sim, sim_is_in_shape);
}
END_TEST

/* Inputs queue up while the leader's event loop is busy. The leader then handles them all within
 * the same millisecond. */
START_TEST(a_leader_whose_shard_changes_as_it_measures_its_load_asks_itself_only_once)
{
    struct sim *sim = world_in_consensus((struct sim_options){
        .primaries = 2, .replicas = 1, .spare_members = 2, .seed = (uint64_t)_i });
    struct sim_node *leader = sim_node(sim, sim_leader(sim));
    unsigned other = 1 - leader->index;
    /* Give the other primary the highest epoch, or the leader's BUMPEPOCH below might change
     * nothing. */
    order_about(sim, other, ORDER_BUMP_EPOCH, other);
    ck_assert(sim_scale(sim, leader->index, 3, 1));
    expect_within(sim, leader->shape.is_load_wanted, 5000);
    leader->shape.is_load_wanted = false;
    sim_order(sim, leader->index, &(struct cluster_order){ .type = ORDER_BUMP_EPOCH }, NULL);
    sim_keep_busy(sim, leader->index, 90);
    node_input(sim, leader, (struct sim_input){ .type = CLUSTER_LOAD_MEASURED });
    expect_within(sim, sim_is_in_shape(sim), 60000);
    expect_reached("own-load-is-outdated-at-once");
    sim_destroy(sim);
}
END_TEST

static bool sees_failed(struct sim *sim, sim_who viewer, sim_who who)
{
    struct node_id id = sim_id(sim, who);
    ptrdiff_t index = cluster_peer_find(sim_core(sim, viewer), &id);
    return index >= 0 && (cluster_peer_flags(sim_core(sim, viewer), (size_t)index) & NODE_FAIL);
}

/* A spare that was down when a node failed must still learn of the failure, and replace that node.
 * It could easily miss it: the FAIL message is sent only once, and gossip does not mention a dead
 * node without slots or replicas. */
START_TEST(a_spare_that_has_missed_a_fail_learns_of_it_and_takes_the_place)
{
    struct sim *sim = world_in_consensus((struct sim_options){ .primaries = 3,
                                                               .replicas = 1,
                                                               .spare_members = 1,
                                                               .by_formation = true,
                                                               .seed = (uint64_t)_i });
    unsigned primary = writer_of(sim, 0), spare = 0;
    while (sim_is_primary(sim, spare) || sim_node(sim, spare)->data.follows != NOBODY) spare++;
    sim_crash(sim, spare);
    sim_crash(sim, primary);
    expect_within(sim, writer_of(sim, 0) != NOBODY, 10000);
    sim_run(sim, 10000);
    sim_restart(sim, spare, RESTART_WITH_DATA);
    expect_within(sim, sees_failed(sim, spare, primary), 6000);
    expect_within(sim, sim_node(sim, spare)->data.follows == writer_of(sim, 0), 6000);
    expect_reached("voter-repeats-report");
    sim_destroy(sim);
}
END_TEST

int main(void)
{
    TCase *tcase = tcase_create("group members");
    tcase_add_loop_test(tcase, a_replica_that_takes_over_before_it_is_a_member_gives_the_slots_back,
                        1, 4);
    tcase_add_loop_test(tcase, a_node_that_loses_power_before_its_entry_is_saved_enters_again, 1,
                        4);
    tcase_add_loop_test(tcase, two_owners_with_one_shard_id_switch_to_consensus, 1, 4);
    tcase_add_loop_test(
        tcase, a_node_whose_former_self_was_removed_is_not_ready_until_it_is_a_replica, 1, 4);
    tcase_add_loop_test(
        tcase, a_leader_whose_shard_changes_as_it_measures_its_load_asks_itself_only_once, 1, 4);
    tcase_add_loop_test(tcase, a_spare_that_has_missed_a_fail_learns_of_it_and_takes_the_place, 1,
                        9);
    return run_stories(tcase, "group members");
}
