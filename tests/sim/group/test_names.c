/* Test scenarios for cluster-member-name: fresh nodes that replace the member with their name, the
 * ids of dead members, and forming a cluster of named nodes. */
#include "sim/group/story_test.h"

#include "cluster/loss_view.h"

#include <stdio.h>

#define REMOVAL_MS 20000

static struct sim *named_world(unsigned primaries, unsigned replicas, int seed)
{
    return world_in_consensus((struct sim_options){ .primaries = primaries,
                                                    .replicas = replicas,
                                                    .seed = (uint64_t)seed,
                                                    .has_names = true,
                                                    .by_formation = true,
                                                    .serves_partly = true });
}

static bool is_known_to_any(struct sim *sim, struct node_id id)
{
    for (unsigned i = 0; i < sim_node_count(sim); i++) {
        if (sim_core(sim, i) == NULL || node_id_equal(&sim_node(sim, i)->id, &id)) continue;
        if (cluster_peer_find(sim_core(sim, i), &id) >= 0) return true;
    }
    return false;
}

static bool replicates(struct sim *sim, unsigned who, unsigned slot)
{
    const struct sim_data *data = &sim_node(sim, who)->data;
    return data->stream == STREAM_FLOWING && data->follows == sim_owner_of(sim, slot);
}

static unsigned replica_of(struct sim *sim, unsigned slot)
{
    unsigned who = 0;
    while (!replicates(sim, who, slot)) who++;
    return who;
}

static bool has_logged(struct sim *sim, const char *text)
{
    for (unsigned i = 0; i < sim_node_count(sim); i++)
        if (strstr(sim_trace(sim, i), text) != NULL) return true;
    return false;
}

static void shorten_removal(struct sim *sim)
{
    for (unsigned i = 0; i < sim_node_count(sim); i++) {
        struct sim_node *node = sim_node(sim, i);
        node->options.removal_timeout_ms = REMOVAL_MS;
        sim_set_consensus(sim, i, node->options.consensus);
    }
}

/* Starts the simulation's spare node, which has been down so far, with the cluster-member-name of
 * an existing member. */
static void start_namesake(struct sim *sim, unsigned member)
{
    unsigned spare = sim_node_count(sim) - 1;
    struct cluster_options *options = &sim_node(sim, spare)->options;
    memcpy(options->member_name, sim_node(sim, member)->options.member_name,
           sizeof(options->member_name));
    sim_restart(sim, spare, RESTART_WIPED);
}

static struct sim *world_with_a_node_to_start(unsigned primaries, unsigned replicas, int seed)
{
    struct sim *sim = sim_create(&(struct sim_options){ .primaries = primaries,
                                                        .replicas = replicas,
                                                        .spares = 1,
                                                        .seed = (uint64_t)seed,
                                                        .has_consensus = true,
                                                        .has_names = true,
                                                        .by_formation = true,
                                                        .serves_partly = true });
    sim_run(sim, 1);
    sim_crash(sim, sim_node_count(sim) - 1);
    wait_for(sim, sim_has_consensus, 20000, 0);
    sim_run(sim, 3000);
    sim_mark(sim);
    return sim;
}

/* --- successors --- */

START_TEST(a_node_without_its_disk_takes_the_vote_and_the_shard_of_its_former_self)
{
    struct sim *sim = _i & 4 ? named_world(3, 1, _i) : named_world(1, 2, _i);
    unsigned who = _i & 1 ? sim_owner_of(sim, 0) : replica_of(sim, 0);
    struct node_id former = sim_id(sim, who);
    uint64_t offset = sim_offset(sim, replica_of(sim, 0));
    sim_power_off(sim, who);
    if (_i & 2) sim_readdress(sim, who);
    sim_restart(sim, who, RESTART_WIPED);
    expect_within(sim, replicates(sim, who, 0) && !is_known_to_any(sim, former), 10000);
    ck_assert(has_logged(sim, "which had the same cluster-member-name pod-"));
    ck_assert_uint_ge(sim_offset(sim, sim_owner_of(sim, 0)), offset);
    expect_within(sim, view_of(sim, who).voters_reachable == (_i & 4 ? 5u : 3u), 10000);
    ck_assert_uint_eq(metadata_of(sim, who)->member_count, sim_node_count(sim));
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

START_TEST(a_rolling_restart_without_disks_loses_no_write_and_leaves_no_dead_id)
{
    static const unsigned shapes[][2] = { { 1, 1 }, { 1, 2 }, { 2, 1 }, { 3, 1 } };
    struct sim *sim = named_world(shapes[_i % 4][0], shapes[_i % 4][1], _i);
    sim_roll(sim, ROLL_RESTART);
    for (unsigned i = 0; i < sim_node_count(sim); i++)
        expect_within(sim, cluster_peer_count(sim_core(sim, i)) == sim_node_count(sim), 5000);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

START_TEST(an_empty_successor_never_replaces_a_primary_whose_replica_is_away)
{
    struct sim *sim = named_world(3, 1, _i);
    unsigned primary = sim_owner_of(sim, 0), replica = replica_of(sim, 0);
    struct node_id former = sim_id(sim, primary);
    uint64_t offset = sim_offset(sim, replica);
    sim_isolate(sim, replica);
    sim_restart(sim, primary, RESTART_WIPED);
    expect_within(sim, view_of(sim, primary).is_member, 10000);
    expect_throughout(sim, writer_of(sim, 0) == NOBODY, 10000);
    ck_assert(view_of(sim, primary).awaits_succession);
    sim_heal(sim);
    expect_within(sim, writer_of(sim, 0) == replica && replicates(sim, primary, 0), 15000);
    ck_assert_uint_ge(sim_offset(sim, replica), offset);
    expect_within(sim, !is_known_to_any(sim, former), 5000);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

START_TEST(the_replica_of_a_gone_primary_without_slots_takes_its_place)
{
    struct sim *sim = world_with_a_node_to_start(3, 1, _i);
    unsigned empty = sim_node_count(sim) - 1, replica = replica_of(sim, 0);
    sim_restart(sim, empty, RESTART_WIPED);
    expect_within(sim, view_of(sim, empty).is_member, 10000);
    order_about(sim, replica, ORDER_REPLICATE, empty);
    sim_run(sim, 1000);
    struct node_id former = sim_id(sim, empty);
    sim_restart(sim, empty, RESTART_WIPED);
    expect_within(sim, !is_known_to_any(sim, former), 15000);
    sim_destroy(sim);
}
END_TEST

START_TEST(a_second_process_with_the_name_of_a_running_member_is_refused)
{
    struct sim *sim = world_with_a_node_to_start(1, 2, _i);
    unsigned member = _i % 2 ? sim_owner_of(sim, 0) : replica_of(sim, 0);
    start_namesake(sim, member);
    expect_throughout(sim, !view_of(sim, 3).is_member && view_of(sim, member).is_member, 15000);
    ck_assert(has_logged(sim, "and that member is still heard"));
    ck_assert_ptr_nonnull(strstr(sim_trace(sim, 3), "This node is not admitted: member node"));
    ck_assert(view_of(sim, 3).is_applicant && view_of(sim, 3).hears_leader);
    struct node_id refused = sim_id(sim, 3);
    sim_crash(sim, 3);
    expect_within(sim, !is_known_to_any(sim, refused), 10000);
    sim_destroy(sim);
}
END_TEST

START_TEST(a_succeeded_primary_that_returns_before_it_is_replaced_serves_its_data_again)
{
    struct sim *sim = world_with_a_node_to_start(3, 0, _i);
    unsigned primary = sim_owner_of(sim, 0);
    uint64_t offset = sim_offset(sim, primary);
    sim_crash(sim, primary);
    start_namesake(sim, primary);
    expect_within(sim, view_of(sim, 3).is_member, 10000);
    sim_restart(sim, primary, RESTART_WITH_DATA);
    expect_within(sim, writer_of(sim, 0) == primary && replicates(sim, 3, 0), 15000);
    ck_assert_uint_ge(sim_offset(sim, primary), offset);
    expect_within(sim, has_logged(sim, "It stays a member without a name"), 1000);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

START_TEST(a_refused_namesake_does_not_succeed_a_member_that_pauses)
{
    struct sim *sim = world_with_a_node_to_start(3, 0, _i);
    unsigned member = sim_owner_of(sim, 0);
    start_namesake(sim, member);
    sim_run(sim, 5000);
    sim_isolate(sim, member);
    expect_throughout(sim, !view_of(sim, 3).is_member, 30000);
    expect_within(sim, view_of(sim, 3).is_member, 40000);
    sim_destroy(sim);
}
END_TEST

START_TEST(a_succeeded_primary_takes_its_name_back_from_a_successor_that_was_stopped)
{
    struct sim *sim = world_with_a_node_to_start(3, 0, _i);
    unsigned primary = sim_owner_of(sim, 0);
    sim_crash(sim, primary);
    start_namesake(sim, primary);
    expect_within(sim, view_of(sim, 3).is_member, 10000);
    struct node_id successor = sim_id(sim, 3);
    sim_crash(sim, 3);
    sim_restart(sim, primary, RESTART_WITH_DATA);
    expect_within(sim, writer_of(sim, 0) == primary && !is_known_to_any(sim, successor), 15000);
    ck_assert(!has_logged(sim, "without a name"));
    sim_destroy(sim);
}
END_TEST

START_TEST(a_member_gets_its_name_at_a_restart)
{
    struct sim *sim = shape_in_consensus(1, 2, _i);
    struct sim_node *node = sim_node(sim, REPLICA(0, 0));
    snprintf(node->options.member_name, sizeof(node->options.member_name), "late");
    sim_restart(sim, REPLICA(0, 0), RESTART_WITH_DATA);
    expect_within(sim, metadata_find_member(metadata_of(sim, 0), &node->id)->name[0] != 0, 5000);
    ck_assert_str_eq(metadata_find_member(metadata_of(sim, 0), &node->id)->name, "late");
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* --- dead ids --- */

START_TEST(a_dead_member_is_removed_and_sets_its_data_aside_when_it_joins_again)
{
    struct sim *sim = world_in_consensus((struct sim_options){
        .primaries = 2, .replicas = 1, .seed = (uint64_t)_i, .by_formation = true });
    shorten_removal(sim);
    unsigned who = _i % 2 ? sim_owner_of(sim, 0) : replica_of(sim, 0);
    struct node_id id = sim_id(sim, who);
    sim_crash(sim, who);
    expect_throughout(sim, is_known_to_any(sim, id), REMOVAL_MS - 2000);
    expect_within(sim, !is_known_to_any(sim, id), 5000);
    ck_assert(has_logged(sim, "it has not been heard for a long time"));
    sim_restart(sim, who, RESTART_WITH_DATA);
    const struct sim_data *data = &sim_node(sim, who)->data;
    uint64_t offset = data->offset;
    expect_within(sim, data->set_aside_count == 1, 20000);
    ck_assert_uint_eq(data->offset, offset);
    expect_within(sim, view_of(sim, who).is_member && replicates(sim, who, 0), 20000);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* Its process and its links outlast the removal. */
START_TEST(a_member_that_is_removed_while_it_is_cut_off_joins_again)
{
    struct sim *sim = world_in_consensus((struct sim_options){ .primaries = 1 + _i / 2 % 2,
                                                               .replicas = 2,
                                                               .seed = (uint64_t)_i,
                                                               .silence_timeout_ms = 1000,
                                                               .by_formation = true });
    shorten_removal(sim);
    unsigned who = _i % 2 ? sim_owner_of(sim, 0) : replica_of(sim, 0), other = who == 0;
    unsigned count = sim_node_count(sim);
    sim_isolate(sim, who);
    expect_within(sim, metadata_of(sim, other)->member_count < count, REMOVAL_MS + 10000);
    sim_run(sim, 5000);
    sim_heal(sim);
    expect_within(sim, metadata_of(sim, other)->member_count == count, 20000);
    expect_within(sim, view_of(sim, who).is_member && replicates(sim, who, 0), 20000);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

static bool knows_it_was_given_up(struct sim *sim, unsigned who)
{
    const struct cluster *core = sim_core(sim, who);
    const struct loss_records *records = cluster_all_losses(core);
    for (uint32_t i = 0; i < records->count; i++)
        if (cluster_loss_awaits_me(core, &records->items[i])) return true;
    return false;
}

/* A shard resumes service without an absent node, which must know that before it drops its data.
 * The absent node is the primary in odd runs, and the replica in even runs. In runs 0 and 1 it
 * crashes; in later runs it is only cut off. */
START_TEST(a_node_that_was_given_up_learns_that_before_it_syncs)
{
    struct sim *sim = named_world(3, 1, _i + 1);
    ck_assert(sim_share_option(sim, 0, SHARED_ACCEPT_LOSS, "yes"));
    sim_run(sim, 2000);
    unsigned primary = sim_owner_of(sim, 0), replica = replica_of(sim, 0);
    unsigned absent = _i % 2 ? primary : replica, other = _i % 2 ? replica : primary;
    sim_isolate(sim, absent);
    if (_i < 2) sim_crash(sim, absent);
    sim_crash(sim, other);
    sim_restart(sim, other, RESTART_EMPTY);
    expect_within(sim, sim_may_write(sim, other) && sim_is_primary(sim, other), 80000);
    sim_heal(sim);
    if (_i < 2) sim_restart(sim, absent, RESTART_WITH_DATA);
    const struct sim_data *data = &sim_node(sim, absent)->data;
    uint64_t offset = data->offset;
    expect_within(sim, knows_it_was_given_up(sim, absent), 20000);
    ck_assert_uint_eq(data->offset, offset);
    /* What it saves is now up to its shell (repl/rollback.h). So the checker no longer counts it as
     * a loss if that node syncs from the primary that restarted empty. */
    sim_node(sim, other)->data.was_emptied = false;
    expect_within(sim, replicates(sim, absent, 0), 20000);
    expect_within(sim, !knows_it_was_given_up(sim, absent), 1000);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

START_TEST(the_dead_nodes_of_a_shard_without_a_primary_stay)
{
    struct sim *sim = named_world(3, 1, _i);
    shorten_removal(sim);
    unsigned primary = sim_owner_of(sim, 0), replica = replica_of(sim, 0);
    unsigned other = sim_owner_of(sim, SLOT_COUNT - 1);
    sim_crash(sim, replica);
    sim_crash(sim, primary);
    expect_throughout(sim, metadata_of(sim, other)->member_count == 6, 2 * REMOVAL_MS);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

START_TEST(a_cluster_that_was_built_by_hand_keeps_its_dead_members)
{
    struct sim *sim = shape_in_consensus(1, 2, _i);
    shorten_removal(sim);
    sim_crash(sim, REPLICA(0, 0));
    expect_throughout(sim, metadata_of(sim, 0)->member_count == 3, 2 * REMOVAL_MS);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* --- formation --- */

static bool has_slots_of_its_own(struct sim *sim, unsigned who)
{
    return cluster_peer_slot_count(sim_core(sim, who), 0) > 0;
}

/* Nodes that have lost their files must not form a second cluster while a seed is down. The second
 * run plants a bug, to show that waiting for every seed is what prevents it. */
START_TEST(named_nodes_form_no_second_cluster_while_a_seed_is_down)
{
    bool is_planted = _i == 1;
    struct sim *sim = world_with_a_node_to_start(1, 1, 1);
    unsigned primary = sim_owner_of(sim, 0), replica = 1 - primary;
    sim_crash(sim, primary);
    for (unsigned who = 0; who < 3 && is_planted; who++)
        sim_node(sim, who)->options.plant = PLANT_NAMED_FORMS_EARLY;
    sim_restart(sim, replica, RESTART_WIPED);
    sim_restart(sim, 2, RESTART_WIPED);
    run_until(sim, has_slots_of_its_own(sim, replica) || has_slots_of_its_own(sim, 2), 15000);
    bool has_formed = has_slots_of_its_own(sim, replica) || has_slots_of_its_own(sim, 2);
    ck_assert_int_eq(has_formed || sim_violation(sim) != NULL, is_planted);
    if (!is_planted) {
        ck_assert(has_logged(sim, "with cluster-member-name, every seed must answer"));
        sim_restart(sim, primary, RESTART_WITH_DATA);
        expect_within(sim, writer_of(sim, 0) == primary && replicates(sim, replica, 0), 20000);
    }
    sim_destroy(sim);
}
END_TEST

/* Both seed nodes restart with empty disks, and must rejoin the cluster of the remaining spare
 * node. The spare is not a seed, and looks for the seeds only now and then, so each run erases
 * their disks at a different moment. */
START_TEST(empty_seeds_form_no_second_cluster_beside_a_member_without_slots)
{
    struct sim *sim = world_with_a_node_to_start(2, 0, _i);
    sim_restart(sim, 2, RESTART_WIPED);
    expect_within(sim, view_of(sim, 2).voter_count == 3, 10000);
    sim_run(sim, 5000 + 500L * _i);
    for (unsigned who = 0; who < 2; who++) sim_crash(sim, who);
    for (unsigned who = 0; who < 2; who++) sim_restart(sim, who, RESTART_WIPED);
    expect_within(sim, view_of(sim, 0).is_member && view_of(sim, 1).is_member, 20000);
    ck_assert_uint_eq(view_of(sim, 0).group_number, view_of(sim, 2).group_number);
    sim_destroy(sim);
}
END_TEST

START_TEST(a_fresh_node_with_another_shape_joins_as_a_spare)
{
    struct sim *sim = world_with_a_node_to_start(1, 2, _i);
    sim_node(sim, 3)->options.replicas_per_shard = 0;
    sim_restart(sim, 3, RESTART_WIPED);
    expect_within(sim, view_of(sim, 3).is_member, 10000);
    expect_throughout(sim, !has_slots_of_its_own(sim, 3), 5000);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

START_TEST(formation_spreads_each_shard_and_the_primaries_over_zones)
{
    struct sim *sim = world_in_consensus((struct sim_options){
        .primaries = 3, .replicas = 2, .zones = 3, .seed = (uint64_t)_i, .by_formation = true });
    unsigned primary_zones = 0;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot += SLOT_COUNT / 3 + 1) {
        unsigned zones = 1u << sim_owner_of(sim, slot) % 3;
        primary_zones |= zones;
        for (unsigned who = 0; who < 9; who++) zones |= replicates(sim, who, slot) << who % 3;
        ck_assert_uint_eq(zones, 7);
    }
    ck_assert_uint_eq(primary_zones, 7);
    sim_destroy(sim);
}
END_TEST

/* Runs in classic and in consensus mode. The replica hangs before it has read its restarted
 * primary's request to take over, or just after. */
START_TEST(a_replica_that_was_asked_and_then_given_up_does_not_depose_its_primary)
{
    struct sim *sim = sim_create(&(struct sim_options){ .primaries = 3,
                                                        .replicas = 1,
                                                        .seed = 1,
                                                        .node_timeout_ms = 1000,
                                                        .has_consensus = _i / 2,
                                                        .files = SIM_FILES_NONE,
                                                        .accept_loss = LOSS_YES });
    sim_run(sim, 4000);
    sim_share_option(sim, 0, SHARED_ACCEPT_LOSS, "yes");
    sim_run(sim, 1000);
    sim_who replica = REPLICA(1, 0), teller = _i % 2 ? replica : PRIMARY(1);
    sim_mark(sim);
    sim_restart(sim, PRIMARY(1), RESTART_EMPTY);
    for (int ms = 0; ms < 2000 && sim_trace_lacks(sim, teller, "to take over"); ms++)
        sim_run(sim, 1);
    sim_expect_trace(sim, teller, "to take over");
    sim_freeze(sim, replica, 4500);
    sim_restart(sim, PRIMARY(1), RESTART_EMPTY);
    expect_within(sim, writer_of(sim, SLOT_COUNT / 2) != NOBODY, 15000);
    unsigned writer = writer_of(sim, SLOT_COUNT / 2);
    /* The restarted primary must be the node that serves, unless the replica was frozen only after
     * it had asked to take over. In that case the replica may have won already. */
    ck_assert(writer == PRIMARY(1) || teller == replica);
    expect_throughout(sim, sim_is_primary(sim, writer), 6000);
    heal_and_finish(sim, sim_is_healthy);
}
END_TEST

/* A restarted primary asks a replica to take over. That request is delayed: in the replica's socket
 * in even runs, and in the network in odd runs. */
START_TEST(a_request_that_a_replica_reads_late_does_not_depose_a_primary_that_serves)
{
    struct sim *sim = world_in_classic((struct sim_options){
        .primaries = 3, .replicas = 2, .files = SIM_FILES_NONE, .seed = (uint64_t)_i });
    sim_crash(sim, REPLICA(1, 1));
    sim_mark(sim);
    sim_restart(sim, PRIMARY(1), RESTART_EMPTY);
    /* Let the restarted primary learn the replication position of the running replica. It keeps
     * waiting for that of the crashed replica. */
    sim_run(sim, 2500);
    if (_i % 2 == 0)
        sim_freeze(sim, REPLICA(1, 0), 80000);
    else
        sim_isolate(sim, REPLICA(1, 0));
    expect_within(sim, sim_may_write(sim, PRIMARY(1)), 70000);
    sim_expect_trace(sim, PRIMARY(1), "to take over");
    sim_heal(sim);
    expect_throughout(sim, sim_may_write(sim, PRIMARY(1)), 25000);
    sim_destroy(sim);
}
END_TEST

/* A cluster that accepts data loss promotes even a replica without data. no_failover_if_empty must
 * prevent that, but still let a replica with data be promoted. */
START_TEST(no_failover_if_empty_bars_only_a_replica_without_data)
{
    struct sim *sim = sim_create(&(struct sim_options){ .primaries = 3,
                                                        .replicas = 1,
                                                        .seed = 1,
                                                        .node_timeout_ms = 1000,
                                                        .has_consensus = _i / 3,
                                                        .files = SIM_FILES_NONE,
                                                        .accept_loss = LOSS_YES });
    bool has_option = _i % 3 != 0, is_empty = _i % 3 != 2;
    sim_who replica = REPLICA(1, 0);
    sim_run(sim, 4000);
    sim_share_option(sim, 0, SHARED_ACCEPT_LOSS, "yes");
    sim_node(sim, replica)->options.no_failover_if_empty = has_option;
    sim_set_priority(sim, replica, 0); /* called only to pass the changed options to the core */
    sim_run(sim, 1000);
    if (is_empty) sim_crash(sim, replica);
    sim_crash(sim, PRIMARY(1));
    if (is_empty) sim_restart(sim, replica, RESTART_EMPTY);
    sim_run(sim, 70000);
    ck_assert(sim_is_primary(sim, replica) == !(has_option && is_empty));
    sim_restart(sim, PRIMARY(1), RESTART_EMPTY);
    heal_and_finish(sim, sim_is_healthy);
}
END_TEST

int main(void)
{
    TCase *tcase = tcase_create("group names");
    tcase_add_loop_test(tcase, no_failover_if_empty_bars_only_a_replica_without_data, 0, 6);
    tcase_add_loop_test(
        tcase, a_node_without_its_disk_takes_the_vote_and_the_shard_of_its_former_self, 0, 8);
    tcase_add_loop_test(tcase, a_rolling_restart_without_disks_loses_no_write_and_leaves_no_dead_id,
                        0, 8);
    tcase_add_loop_test(tcase, an_empty_successor_never_replaces_a_primary_whose_replica_is_away, 1,
                        3);
    tcase_add_loop_test(tcase, the_replica_of_a_gone_primary_without_slots_takes_its_place, 1, 3);
    tcase_add_loop_test(tcase, a_second_process_with_the_name_of_a_running_member_is_refused, 1, 3);
    tcase_add_loop_test(
        tcase, a_succeeded_primary_that_returns_before_it_is_replaced_serves_its_data_again, 1, 3);
    tcase_add_loop_test(tcase, empty_seeds_form_no_second_cluster_beside_a_member_without_slots, 0,
                        4);
    tcase_add_test(tcase, a_refused_namesake_does_not_succeed_a_member_that_pauses);
    tcase_add_loop_test(
        tcase, a_succeeded_primary_takes_its_name_back_from_a_successor_that_was_stopped, 1, 4);
    tcase_add_loop_test(tcase, a_member_gets_its_name_at_a_restart, 1, 2);
    tcase_add_loop_test(tcase, a_member_that_is_removed_while_it_is_cut_off_joins_again, 0, 8);
    tcase_add_loop_test(tcase, a_dead_member_is_removed_and_sets_its_data_aside_when_it_joins_again,
                        1, 3);
    tcase_add_loop_test(tcase, a_node_that_was_given_up_learns_that_before_it_syncs, 0, 4);
    tcase_add_loop_test(
        tcase, a_replica_that_was_asked_and_then_given_up_does_not_depose_its_primary, 0, 4);
    tcase_add_loop_test(
        tcase, a_request_that_a_replica_reads_late_does_not_depose_a_primary_that_serves, 1, 7);
    tcase_add_loop_test(tcase, the_dead_nodes_of_a_shard_without_a_primary_stay, 1, 2);
    tcase_add_loop_test(tcase, a_cluster_that_was_built_by_hand_keeps_its_dead_members, 1, 2);
    tcase_add_loop_test(tcase, named_nodes_form_no_second_cluster_while_a_seed_is_down, 0, 2);
    tcase_add_loop_test(tcase, a_fresh_node_with_another_shape_joins_as_a_spare, 1, 2);
    tcase_add_loop_test(tcase, formation_spreads_each_shard_and_the_primaries_over_zones, 1, 4);
    return run_stories(tcase, "group names");
}
