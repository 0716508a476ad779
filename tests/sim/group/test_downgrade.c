/* Scenarios in which nodes run Valkey for a while, and so lose Eir's additions to nodes.conf. Each
 * was first found by a random simulation. A COVERAGE_MARK proves that the scripted version still
 * reaches the same situation. */
#include "sim/group/story_test.h"

#include "cluster/state/rules.h"
#include "sim/group/faults.h"

/* A primary that restarts empty stops sending and answering PINGs, so that its Valkey replica takes
 * over. If that replica is upgraded to Eir, the primary must answer again, or the replica would
 * wait for it for ever. */
START_TEST(a_primary_speaks_again_when_its_valkey_replica_is_cut_off_and_upgraded)
{
    struct sim *sim = shape_in_classic(1, 1, _i);
    sim_restart_as(sim, 1, true);
    sim_run(sim, 3000);
    uint64_t offset = sim_offset(sim, 1);
    sim_restart(sim, 0, RESTART_EMPTY);
    expect_within(sim, sim_core(sim, 0)->shown.is_mute, 5000);
    sim_isolate(sim, 1);
    sim_restart_as(sim, 1, false);
    sim_run(sim, 8000);
    sim_heal(sim);
    expect_within(sim, sim_may_write(sim, 1), 10000);
    expect_reached("mute-primary-hears-replica-return");
    ck_assert_uint_ge(sim_offset(sim, 1), offset);
    heal_and_finish(sim, sim_is_classic);
}
END_TEST

/* Valkey drops the group from nodes.conf, so the two grant each other leases as in classic mode. */
START_TEST(two_primaries_run_as_valkey_for_a_moment_and_then_reach_only_each_other)
{
    struct sim *sim = shape_in_consensus(3, 2, 1);
    sim_partition(sim, 1u << sim_index(sim, PRIMARY(0)) | 1u << sim_index(sim, PRIMARY(1)));
    for (unsigned i = 0; i < 2; i++) sim_restart_as(sim, PRIMARY(i), true);
    sim_run(sim, 500);
    for (unsigned i = 0; i < 2; i++) sim_restart_as(sim, PRIMARY(i), false);
    sim_run(sim, 20000);
    expect_reached("two-primaries-forget-group");
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* Restarts a primary without its data, so that it stops answering PINGs to make its Valkey replica
 * take over. A second replica runs Eir, has less data, and is down. That replica restarts before
 * the primary or, with `is_eir_late`, after the primary has stopped answering. */
static void await_valkey_replica(struct sim *sim, sim_who valkey, sim_who eir, bool is_eir_late)
{
    sim_restart_as(sim, valkey, true);
    sim_run(sim, 3000);
    sim_crash(sim, eir);
    sim_run(sim, 3000);
    sim_crash(sim, PRIMARY(0));
    if (!is_eir_late) sim_restart(sim, eir, RESTART_WITH_DATA);
    sim_restart(sim, PRIMARY(0), RESTART_EMPTY);
    expect_within(sim, sim_core(sim, PRIMARY(0))->shown.is_mute, 5000);
    if (is_eir_late) sim_restart(sim, eir, RESTART_WITH_DATA);
}

START_TEST(an_eir_replica_with_less_does_not_win_in_place_of_a_valkey_replica)
{
    const sim_who valkey = REPLICA(0, _i / 2 % 2), eir = REPLICA(0, 1 - _i / 2 % 2);
    struct sim *sim = shape_in_classic(3, 2, _i);
    await_valkey_replica(sim, valkey, eir, _i % 2 == 1);
    expect_within(sim, sim_is_primary(sim, valkey) || sim_is_primary(sim, eir), 30000);
    ck_assert(sim_is_primary(sim, valkey));
    expect_reached("valkey-replica-is-ahead-of-sibling");
    heal_and_finish(sim, sim_is_classic);
}
END_TEST

START_TEST(a_valkey_replica_that_is_upgraded_late_in_the_wait_gets_a_wait_of_its_own)
{
    const sim_who valkey = REPLICA(0, 0), eir = REPLICA(0, 1);
    struct sim *sim = shape_in_classic(3, 2, _i);
    await_valkey_replica(sim, valkey, eir, false);
    sim_cut(sim, valkey, PRIMARY(1));
    sim_cut(sim, valkey, PRIMARY(2));
    expect_throughout(sim, !sim_is_primary(sim, eir), 58000);
    sim_crash(sim, valkey);
    expect_throughout(sim, !sim_is_primary(sim, eir), sim->options.node_timeout_ms + 500);
    sim_heal(sim);
    sim_restart_as(sim, valkey, false);
    expect_within(sim, sim_may_write(sim, valkey), 20000);
    heal_and_finish(sim, sim_is_classic);
}
END_TEST

START_TEST(a_valkey_replica_that_keeps_crashing_is_given_up)
{
    const sim_who valkey = REPLICA(0, 0), eir = REPLICA(0, 1);
    struct sim *sim = shape_in_classic(3, 2, _i);
    await_valkey_replica(sim, valkey, eir, false);
    for (int round = 0; round < 6 && !sim_is_primary(sim, eir); round++) {
        sim_crash(sim, valkey);
        sim_run(sim, 7000);
        sim_restart(sim, valkey, RESTART_WITH_DATA);
        sim_run(sim, 20000);
    }
    ck_assert(sim_is_primary(sim, eir));
    sim_destroy(sim);
}
END_TEST

/* An Eir replica waits a limited time for a Valkey replica with more data to be elected. In even
 * runs the voters are frozen; that time must not count, and the Valkey replica must win afterwards.
 * In odd runs the voters run but never hear the Valkey replica, so the wait ends and the Eir
 * replica must win. */
START_TEST(the_wait_for_a_valkey_replica_counts_only_while_there_is_a_quorum)
{
    const sim_who valkey = REPLICA(0, 0), eir = REPLICA(0, 1);
    struct sim *sim = world_in_classic((struct sim_options){
        .primaries = 3, .replicas = 2, .node_timeout_ms = 15000, .seed = (uint64_t)_i });
    await_valkey_replica(sim, valkey, eir, false);
    bool has_quorum = _i % 2 == 1;
    for (unsigned shard = 1; shard < 3; shard++) {
        if (has_quorum)
            sim_cut(sim, valkey, PRIMARY(shard));
        else
            sim_freeze(sim, PRIMARY(shard), 125000);
    }
    sim_run(sim, has_quorum ? 55000 : 125000);
    expect_within(sim, sim_is_primary(sim, valkey) || sim_is_primary(sim, eir), 30000);
    ck_assert(sim_is_primary(sim, has_quorum ? eir : valkey));
    sim_destroy(sim);
}
END_TEST

START_TEST(a_spare_that_alone_has_kept_the_cluster_id_is_no_stranger)
{
    struct sim *sim = world_in_consensus((struct sim_options){ .primaries = 1,
                                                               .replicas = 1,
                                                               .spare_members = 1,
                                                               .by_formation = true,
                                                               .seed = (uint64_t)_i });
    unsigned primary = writer_of(sim, 0), replica = 0;
    while (sim_node(sim, replica)->data.follows != primary) replica++;
    unsigned spare = 3 - primary - replica;
    struct cluster_status before, after;
    sim_status(sim, spare, &before);
    sim_restart_as(sim, replica, true);
    sim_restart_as(sim, primary, true);
    expect_within(sim, sim_is_classic(sim), 20000);
    sim_restart_as(sim, replica, false);
    sim_restart_as(sim, primary, false);
    all_say(sim, CONSENSUS_YES);
    expect_within(sim, sim_has_consensus(sim), 30000);
    expect_reached("cluster-id-from-node-without-slots");
    sim_status(sim, primary, &after);
    ck_assert_uint_eq(after.cluster_id, before.cluster_id);
    ck_assert_uint_eq(metadata_of(sim, primary)->member_count, 3);
    sim_destroy(sim);
}
END_TEST

/* The primary loses its last writes in a power cut. It then takes new writes in classic mode, until
 * its offset exceeds that of the replicas, which still have the lost writes. */
START_TEST(a_recovery_does_not_prefer_a_primary_that_has_written_more_since_a_downgrade)
{
    struct sim *sim = world_in_consensus((struct sim_options){
        .primaries = 1, .replicas = 2, .sync_copies = 2, .always_sync = 6, .seed = (uint64_t)_i });
    sim_set_copies(sim, 0, 2);
    expect_within(sim, sim_copies(sim) == 2 && sim_serves_synchronously(sim), 5000);
    sim_run(sim, 1500);
    for (unsigned i = 0; i < 3; i++) sim_power_off(sim, i);
    sim_restart_as(sim, 0, true);
    sim_restart_as(sim, 0, false);
    sim_run(sim, 100);
    ck_assert(sim_order(sim, 0, &(struct cluster_order){ .type = ORDER_SERVE_EMPTY }, NULL));
    expect_within(sim, sim_offset(sim, 0) > sim_offset(sim, 1) + 1000, 10000);
    sim_restart(sim, 1, RESTART_WITH_DATA);
    sim_restart(sim, 2, RESTART_WITH_DATA);
    expect_within(sim, sim_has_consensus(sim) && sim_serves_synchronously(sim), 30000);
    ck_assert_uint_ne(writer_of(sim, 0), 0);
    expect_reached("copy-has-forked");
    sim_destroy(sim);
}
END_TEST

/* The primary differs in its release from all others, and in one of each two cases it is they who
 * are too old. It must be replaced like a node that is cut off, although it can send, and the
 * cluster must be whole again as soon as the releases fit. */
START_TEST(a_primary_that_is_more_than_one_release_apart_is_replaced)
{
    bool has_consensus = _i / 2 % 2 == 1;
    struct sim *sim = has_consensus ? shape_in_consensus(3, 1, _i) : shape_in_classic(3, 1, _i);
    sim_crash(sim, PRIMARY(0));
    uint64_t primary = (uint64_t)1 << sim_index(sim, PRIMARY(0));
    sim_set_outdated(sim, _i % 2 == 0 ? primary : ~primary);
    sim_restart(sim, PRIMARY(0), RESTART_WITH_DATA);
    expect_within(sim, sim_may_write(sim, REPLICA(0, 0)), 60000);
    expect_throughout(sim, sim_may_write(sim, REPLICA(0, 0)) && !sim_may_write(sim, PRIMARY(0)),
                      150000);
    ck_assert_ptr_nonnull(strstr(sim_trace(sim, _i % 2 == 0 ? REPLICA(0, 0) : PRIMARY(0)),
                                 "stop all nodes and start all"));
    for (unsigned who = 0; who < sim_node_count(sim); who++)
        if (((primary >> who & 1) != 0) == (_i % 2 == 0)) sim_crash(sim, who);
    sim_set_outdated(sim, 0);
    heal_and_finish(sim, has_consensus ? sim_has_consensus : sim_is_classic);
}
END_TEST

static bool is_in_phase(struct sim *sim, sim_who who, enum formation_phase phase)
{
    const struct cluster *core = sim_core(sim, who);
    return core != NULL && core->formation.agreement.phase == phase;
}

/* One node has formed the cluster, and the other crashes before it hears of that. The first then
 * looks like a healthy cluster, but the random histories must not downgrade it yet. */
static bool downgrade_before_all_have_formed(uint64_t seed)
{
    struct sim *sim = sim_create(&(struct sim_options){
        .primaries = 1, .replicas = 1, .by_formation = true, .has_consensus = true, .seed = seed });
    run_until(sim, is_in_phase(sim, 0, FORMATION_FORMED) || is_in_phase(sim, 1, FORMATION_FORMED),
              10000);
    uint32_t first = is_in_phase(sim, 0, FORMATION_FORMED) ? 0 : 1;
    sim_cut(sim, first, 1 - first);
    sim_run(sim, 100);
    sim_crash(sim, 1 - first);
    sim_run(sim, 1000);
    struct fault fault = { .a = first };
    fault_downgrade(sim, &fault);
    fault_upgrade(sim, &fault);
    bool is_reached = marks_was_reached("downgrade-while-lock-is-awaited");
    heal_and_finish(sim, sim_is_healthy);
    return is_reached;
}

START_TEST(no_node_is_downgraded_while_a_crashed_one_still_needs_its_lock)
{
    uint64_t seed = 1;
    while (!downgrade_before_all_have_formed(seed)) ck_assert_uint_lt(seed++, 20);
}
END_TEST

int main(void)
{
    TCase *tcase = tcase_create("group downgrade");
    tcase_add_loop_test(
        tcase, a_primary_speaks_again_when_its_valkey_replica_is_cut_off_and_upgraded, 1, 4);
    tcase_add_loop_test(tcase, an_eir_replica_with_less_does_not_win_in_place_of_a_valkey_replica,
                        1, 9);
    tcase_add_loop_test(
        tcase, a_valkey_replica_that_is_upgraded_late_in_the_wait_gets_a_wait_of_its_own, 1, 4);
    tcase_add_loop_test(tcase, a_valkey_replica_that_keeps_crashing_is_given_up, 1, 4);
    tcase_add_loop_test(tcase, the_wait_for_a_valkey_replica_counts_only_while_there_is_a_quorum, 1,
                        7);
    tcase_add_loop_test(tcase, a_spare_that_alone_has_kept_the_cluster_id_is_no_stranger, 1, 4);
    tcase_add_loop_test(
        tcase, a_recovery_does_not_prefer_a_primary_that_has_written_more_since_a_downgrade, 1, 4);
    tcase_add_loop_test(tcase, a_primary_that_is_more_than_one_release_apart_is_replaced, 1, 9);
    tcase_add_test(tcase, two_primaries_run_as_valkey_for_a_moment_and_then_reach_only_each_other);
    tcase_add_test(tcase, no_node_is_downgraded_while_a_crashed_one_still_needs_its_lock);
    return run_stories(tcase, "group downgrade");
}
