/* Scenarios of failover, restart and recovery in consensus mode. */
#include "cluster/failover_view.h"
#include "cluster/loss_view.h"
#include "sim/group/story_test.h"

START_TEST(one_shard_replaces_its_killed_primary)
{
    struct sim *sim = shape_in_consensus(1, 2, _i);
    sim_crash(sim, PRIMARY(0));
    expect_within(sim, writer_of(sim, 0) != NOBODY, 500);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

START_TEST(a_witness_lets_a_pair_replace_its_silent_primary)
{
    struct sim *sim = world_in_consensus((struct sim_options){ .primaries = 1,
                                                               .replicas = 1,
                                                               .witnesses = 1,
                                                               .seed = (uint64_t)_i,
                                                               .by_formation = _i % 2 });
    unsigned first = sim_owner_of(sim, 0);
    sim_isolate(sim, first);
    expect_within(sim, sim_may_write(sim, 1 - first), 3000);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

START_TEST(three_shards_and_a_witness_lose_all_primaries_at_once)
{
    struct sim *sim = world_in_consensus((struct sim_options){
        .primaries = 3, .replicas = 1, .witnesses = 1, .seed = (uint64_t)_i });
    for (unsigned i = 0; i < 3; i++) sim_crash(sim, PRIMARY(i));
    /* Allow the failover more time if any link of a crashed primary was reset instead of closed.
     * The crash is then noticed only by the heartbeat timeout. */
    time_ms bound_ms = sim->group.death_is_evident ? 500 : 5000;
    expect_within(sim,
                  sim_may_write(sim, REPLICA(0, 0)) && sim_may_write(sim, REPLICA(1, 0)) &&
                      sim_may_write(sim, REPLICA(2, 0)),
                  bound_ms);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* In consensus mode, a lasting partial partition must leave one writer per shard. In classic mode
 * this one would allow two. Primary `p` reaches only the primaries `v` and `w`, and `v` is replaced
 * without learning of it. Both would keep renewing the lease of `p`, while the other nodes replace
 * `p`. */
START_TEST(a_partial_partition_that_lasts_leaves_one_writer)
{
    struct sim *sim = shape_in_consensus(5, 1, _i);
    const unsigned p = 0, v = 1, w = 2, replica = sim_index(sim, REPLICA(0, 0));
    for (unsigned i = 0; i < sim_node_count(sim); i++) {
        if (i != v && i != p) cut_both_ways(sim, v, i);
        if (i != p && i != v && i != w) cut_both_ways(sim, p, i);
    }
    cut_both_ways(sim, w, replica);
    expect_within(sim, sim_may_write(sim, replica), 20000);
    expect_throughout(sim, !sim_may_write(sim, p), 20000);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* A primary is cut off from the leader, but reaches a bare majority of the voters, itself included.
 * It must keep that majority. The leader could replace it as a voter only by a node that does not
 * hear it either. */
START_TEST(a_primary_that_the_leader_does_not_hear_keeps_its_majority)
{
    struct sim *sim = world_in_consensus((struct sim_options){ .primaries = 5,
                                                               .replicas = 1,
                                                               .node_timeout_ms = 30000,
                                                               .silence_timeout_ms = 2000,
                                                               .seed = (uint64_t)_i,
                                                               .serves_partly = true });
    unsigned leader = sim_leader(sim), primary = 0, kept = 0;
    while (primary == leader || !is_voter(sim, leader, primary)) primary++;
    ck_assert_uint_lt(primary, 5);
    for (unsigned i = 0; i < sim_node_count(sim); i++) {
        if (i == primary) continue;
        if (i == leader || !is_voter(sim, leader, i) || kept++ >= 3) cut_both_ways(sim, primary, i);
    }
    expect_throughout(sim, sim_may_write(sim, primary), 15000);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

static struct sim *shape_at_default_timeouts(struct sim_options shape, int seed)
{
    shape.node_timeout_ms = 15000;
    shape.silence_timeout_ms = 2000;
    shape.seed = (uint64_t)seed;
    shape.serves_partly = true;
    return world_in_consensus(shape);
}

/* Cuts the primary off from its first replica, and then from all nodes but the leader. The leader
 * learns of the lost replica, but the voters that mark the primary as failed never learn of it. */
static void leave_only_the_leader(struct sim *sim, unsigned primary, time_ms replica_first_ms)
{
    unsigned leader = sim_leader(sim);
    ck_assert_uint_ne(leader, sim_index(sim, REPLICA(primary, 0)));
    cut_both_ways(sim, primary, REPLICA(primary, 0));
    sim_run(sim, replica_first_ms);
    for (unsigned i = 0; i < sim_node_count(sim); i++)
        if (i != primary && i != leader) cut_both_ways(sim, primary, i);
}

START_TEST(a_primary_that_reaches_only_the_leader_is_replaced_soon)
{
    struct sim *sim = shape_at_default_timeouts(
        (struct sim_options){ .primaries = 5, .replicas = 1 + (unsigned)_i % 2 }, _i);
    unsigned primary = sim_leader(sim) == 0 ? 1 : 0;
    sim->options.no_writes = true; /* the replicas stay up to date */
    sim_run(sim, 1000);
    leave_only_the_leader(sim, primary, 200 * _i);
    expect_within(sim, writer_of(sim, 3277 * primary) != NOBODY && !sim_is_primary(sim, primary),
                  6000);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

START_TEST(a_replica_that_lacks_a_second_of_writes_waits_for_the_node_timeout)
{
    struct sim *sim =
        shape_at_default_timeouts((struct sim_options){ .primaries = 5, .replicas = 1 }, _i);
    unsigned primary = sim_leader(sim) == 0 ? 1 : 0;
    leave_only_the_leader(sim, primary, 1000);
    sim_run(sim, 12000);
    ck_assert(!sim_is_primary(sim, REPLICA(primary, 0)));
    expect_within(sim, sim_is_primary(sim, REPLICA(primary, 0)), 12000);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* The voters mark the primary FAIL because it has an up-to-date replica, but that replica dies
 * before it can ask for its promotion. */
START_TEST(a_replica_that_is_behind_does_not_win_in_place_of_a_current_one)
{
    struct sim *sim =
        shape_at_default_timeouts((struct sim_options){ .primaries = 5, .replicas = 2 }, _i);
    unsigned primary = sim_leader(sim) == 0 ? 1 : 0;
    cut_both_ways(sim, primary, REPLICA(primary, 1));
    sim_run(sim, 5000);
    leave_only_the_leader(sim, primary, 200 * _i);
    sim_run(sim, 1600);
    sim_crash(sim, REPLICA(primary, 0));
    expect_throughout(sim, !sim_is_primary(sim, REPLICA(primary, 1)), 10000);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* The primary crashes while its up-to-date replica hangs. Because that replica is up to date, the
 * voters mark the primary FAIL at once. Even seeds run in classic mode. */
static struct sim *crash_while_current_replica_hangs(int seed, time_ms hang_ms)
{
    struct sim *sim =
        shape_at_default_timeouts((struct sim_options){ .primaries = 3, .replicas = 2 }, seed);
    if (seed % 2 == 0) {
        all_say(sim, CONSENSUS_NO);
        wait_for(sim, sim_is_classic, 20000, PRIMARY(0));
        sim_run(sim, 20000);
    }
    sim_node(sim, REPLICA(0, 0))->group.gets_no_writes = true;
    sim_run(sim, 4000);
    /* Pause the primary's writes, so that the offsets in gossip show the voters that one replica is
     * up to date. */
    sim_node(sim, PRIMARY(0))->data.paused_until_ms = TIME_NEVER;
    sim_run(sim, 8000);
    sim_freeze(sim, REPLICA(0, 1), hang_ms);
    sim_crash(sim, PRIMARY(0));
    return sim;
}

START_TEST(a_replica_that_is_behind_waits_for_a_current_one_that_hangs_at_a_crash)
{
    struct sim *sim = crash_while_current_replica_hangs(_i, 5000);
    expect_throughout(sim, !sim_is_primary(sim, REPLICA(0, 0)), 5000);
    expect_within(sim, sim_may_write(sim, REPLICA(0, 1)), 3000);
    sim_destroy(sim);
}
END_TEST

/* A lagging replica takes over when its primary and the other replica freeze. It must report a data
 * loss, although the lost writes are so recent that no bus message from the primary has told it
 * their offset. */
START_TEST(a_classic_replica_reports_the_loss_if_primary_and_sibling_fall_silent)
{
    struct sim *sim =
        shape_at_default_timeouts((struct sim_options){ .primaries = 3, .replicas = 2 }, _i);
    all_say(sim, CONSENSUS_NO);
    wait_for(sim, sim_is_classic, 20000, PRIMARY(0));
    sim_node(sim, PRIMARY(0))->data.paused_until_ms = sim->now_us / MS + 20000;
    sim_run(sim, 19900);
    sim_node(sim, REPLICA(0, 0))->group.gets_no_writes = true;
    sim_cut(sim, PRIMARY(0), REPLICA(0, 0));
    sim_run(sim, 3000);
    ck_assert_uint_gt(sim_offset(sim, REPLICA(0, 1)), sim_offset(sim, REPLICA(0, 0)));
    sim_freeze(sim, REPLICA(0, 1), 60000);
    sim_freeze(sim, PRIMARY(0), 60000);
    expect_within(sim, sim_may_write(sim, REPLICA(0, 0)), 40000);
    expect_within(sim, cluster_loss_count(sim_core(sim, REPLICA(0, 0))) == 1, 1000);
    sim_destroy(sim);
}
END_TEST

START_TEST(a_replica_that_has_waited_in_vain_for_a_current_one_reports_the_loss)
{
    struct sim *sim = crash_while_current_replica_hangs(_i, 40000);
    expect_within(sim, sim_may_write(sim, REPLICA(0, 0)), 25000);
    expect_within(sim, cluster_loss_count(sim_core(sim, REPLICA(0, 0))) == 1, 1000);
    ck_assert_uint_eq(cluster_loss_at(sim_core(sim, REPLICA(0, 0)), 0)->given_up_count, 2);
    sim_destroy(sim);
}
END_TEST

/* A primary is cut off from all nodes but its replica, which hears it on the bus until the voters
 * mark it FAIL. That recent contact does not prove that the replica has all writes. Once promoted,
 * the replica must report a data loss if it lagged (odd runs), and none otherwise. */
START_TEST(a_replica_that_still_hears_its_failed_primary_reports_a_loss_if_it_lags)
{
    struct sim *sim =
        shape_at_default_timeouts((struct sim_options){ .primaries = 3, .replicas = 1 }, _i);
    if (_i % 4 >= 2) {
        all_say(sim, CONSENSUS_NO);
        wait_for(sim, sim_is_classic, 20000, PRIMARY(0));
    }
    /* In some runs, slow down the voters' disks to delay the promotion. The replica then still
     * hears from its primary after that primary is marked FAIL. */
    for (unsigned shard = 1; _i > 8 && shard < 3; shard++)
        sim_set_disk(sim, PRIMARY(shard), false, 1500);
    bool lags = _i % 2 == 1;
    sim_node(sim, REPLICA(0, 0))->group.gets_no_writes = lags;
    sim_run(sim, 10000);
    for (unsigned who = 1; who < sim_node_count(sim); who++) {
        if (who == sim_index(sim, REPLICA(0, 0))) continue;
        sim_cut(sim, PRIMARY(0), who);
        sim_cut(sim, who, PRIMARY(0));
    }
    expect_within(sim, sim_may_write(sim, REPLICA(0, 0)), 40000);
    sim_run(sim, 1000);
    ck_assert_uint_eq(cluster_loss_count(sim_core(sim, REPLICA(0, 0))), lags);
    sim_destroy(sim);
}
END_TEST

/* Without an AOF the writes are gone with the process, so the replica takes over at once. It must
 * report them if it lacks those of the last heartbeat (odd runs), and nothing otherwise. In the
 * later runs the primary is back before anybody has missed it. */
START_TEST(a_replica_that_replaces_a_crashed_primary_at_once_reports_a_loss_if_it_lags)
{
    struct sim *sim =
        shape_at_default_timeouts((struct sim_options){ .primaries = 3, .replicas = 1 }, _i);
    bool lags = _i % 2 == 1;
    sim_run(sim, 5000);
    sim_node(sim, REPLICA(0, 0))->group.gets_no_writes = lags;
    sim_run(sim, 400);
    sim->options.is_idle = true;
    sim_run(sim, 500);
    sim_crash(sim, PRIMARY(0));
    if (_i > 8) sim_restart(sim, PRIMARY(0), RESTART_EMPTY);
    expect_within(sim, sim_may_write(sim, REPLICA(0, 0)), 1000);
    sim_run(sim, 1000);
    ck_assert_uint_eq(cluster_loss_count(sim_core(sim, REPLICA(0, 0))), lags);
    sim_destroy(sim);
}
END_TEST

/* The voters' disks are so slow that a candidate's first election attempts time out before the
 * votes are saved. The replica with the most data must still win. */
START_TEST(the_best_replica_wins_although_classic_voters_have_slow_disks)
{
    struct sim *sim =
        shape_at_default_timeouts((struct sim_options){ .primaries = 3, .replicas = 2 }, _i);
    all_say(sim, CONSENSUS_NO);
    wait_for(sim, sim_is_classic, 20000, PRIMARY(0));
    sim_run(sim, 20000);
    const sim_who best = REPLICA(0, _i % 2), other = REPLICA(0, 1 - _i % 2);
    sim_node(sim, other)->group.gets_no_writes = true;
    sim_run(sim, 500);
    for (unsigned shard = 1; shard < 3; shard++)
        sim_set_disk(sim, PRIMARY(shard), false, 250 * (1 + _i % 5));
    sim_crash(sim, PRIMARY(0));
    expect_within(sim, sim_may_write(sim, best) || sim_may_write(sim, other), 10000);
    expect_throughout(sim, !sim_is_primary(sim, other), 10000);
    expect_reached("candidate-awaits-slow-voters");
    sim_destroy(sim);
}
END_TEST

static const struct sim_options small_shapes[] = {
    { .primaries = 1, .replicas = 1, .witnesses = 1 },
    { .primaries = 1, .replicas = 2 },
    { .primaries = 2, .replicas = 1 },
    { .primaries = 3, .replicas = 1 },
};

struct pair {
    unsigned primary, replica;
};

/* Creates a cluster, and cuts the link between a primary and its replica. Depending on `run`, the
 * consensus leader is that primary, that replica, or a third node if there is another shard. */
static struct sim *shape_with_a_broken_link(int run, struct pair *pair)
{
    struct sim_options options = small_shapes[(size_t)run % COUNT_OF(small_shapes)];
    struct sim *sim = shape_at_default_timeouts(options, run);
    unsigned shard = 0;
    for (unsigned i = 0; i < options.primaries; i++)
        if (sim_leader(sim) == i || sim_leader(sim) == sim_index(sim, REPLICA(i, 0))) shard = i;
    if (run % 3 == 2 && options.primaries > 1) shard = shard == 0 ? 1 : 0;
    *pair = (struct pair){ shard, sim_index(sim, REPLICA(shard, 0)) };
    if (run % 3 == 1) {
        sim_failover(sim, pair->replica, FAILOVER_PLAIN);
        *pair = (struct pair){ pair->replica, pair->primary };
        sim_run(sim, 5000);
    }
    ck_assert(sim_may_write(sim, pair->primary));
    cut_both_ways(sim, pair->primary, pair->replica);
    return sim;
}

START_TEST(one_broken_link_costs_no_vote_and_deposes_no_primary)
{
    struct pair pair;
    struct sim *sim = shape_with_a_broken_link(_i, &pair);
    size_t voters = view_of(sim, 0).voter_count;
    expect_throughout(
        sim, sim_may_write(sim, pair.primary) && view_of(sim, 0).voter_count == voters, 20000);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* A primary is cut off from its replica, and later crashes. The voters that last heard from the
 * primary know that the replica is behind, so it must not be promoted even if the set of voters
 * changes. */
START_TEST(a_change_of_voters_does_not_promote_a_replica_that_is_behind)
{
    struct pair pair;
    struct sim *sim = shape_with_a_broken_link(_i, &pair);
    sim_run(sim, 4500);
    sim_crash(sim, pair.primary);
    expect_throughout(sim, !sim_is_primary(sim, pair.replica), 9000);
    sim_heal(sim);
    sim_restart(sim, pair.primary, RESTART_WITH_DATA);
    sim_run(sim, 3000);
    ck_assert(!sim_is_primary(sim, pair.replica));
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* Odd runs stop the primary gracefully. Runs 5 to 8 are in classic mode. */
START_TEST(a_replica_that_is_behind_leaves_its_primary_the_time_to_restart)
{
    struct sim *sim =
        shape_at_default_timeouts((struct sim_options){ .primaries = 3, .replicas = 1 }, _i);
    if (_i > 4) {
        all_say(sim, CONSENSUS_NO);
        wait_for(sim, sim_is_classic, 20000, PRIMARY(0));
        sim_run(sim, 20000);
    }
    const unsigned replica = sim_index(sim, REPLICA(0, 0));
    cut_both_ways(sim, 0, replica);
    sim_run(sim, 9000);
    if (_i % 2 == 1)
        sim_stop(sim, 0);
    else
        sim_crash(sim, 0);
    expect_within(sim, sim_core(sim, 0) == NULL, 12000);
    sim_heal(sim);
    expect_throughout(sim, !sim_is_primary(sim, replica), 2000);
    sim_restart(sim, 0, RESTART_WITH_DATA);
    expect_within(sim, writer_of(sim, 0) == 0, 5000);
    sim_destroy(sim);
}
END_TEST

static unsigned count_verdicts(struct sim *sim, struct node_id primary,
                               enum failover_obstacle obstacle)
{
    unsigned count = 0;
    for (unsigned i = 0; i < sim_node_count(sim); i++) {
        const struct cluster *core = sim_core(sim, i);
        if (core == NULL) continue;
        size_t index = (size_t)cluster_peer_find(core, &primary);
        count += cluster_failover_verdict(core, index).obstacle == obstacle;
    }
    return count;
}

/* A primary with an AOF crashes. Its replica must not take over at once while it lacks writes, even
 * if those span less than two seconds. An up-to-date replica must take over at once. Odd runs are
 * in classic mode. */
START_TEST(a_crash_with_an_aof_fails_over_at_once_only_without_a_loss)
{
    struct sim *sim = shape_at_default_timeouts(
        (struct sim_options){ .primaries = 3, .replicas = 1, .always_sync = UINT64_MAX }, _i);
    if (_i % 2 == 1) {
        all_say(sim, CONSENSUS_NO);
        wait_for(sim, sim_is_classic, 20000, PRIMARY(0));
        sim_run(sim, 20000);
    }
    const unsigned replica = sim_index(sim, REPLICA(0, 0));
    const struct node_id id = sim_id(sim, 0);
    cut_both_ways(sim, 0, replica);
    sim_run(sim, 1000);
    /* Crash the primary twice. Its second process never serves, yet the voters must still know the
     * primary's replication offset after the second crash. */
    for (int crash = 0; crash < 2; crash++) {
        sim_crash(sim, 0);
        expect_throughout(sim, !sim_is_primary(sim, replica), 4000);
        ck_assert_uint_ge(count_verdicts(sim, id, FAILOVER_REPLICA_BEHIND), 2);
        sim_restart(sim, 0, RESTART_WITH_DATA);
        expect_throughout(sim, !sim_may_write(sim, 0), 300);
    }
    sim_heal(sim);
    expect_within(sim, writer_of(sim, 0) == 0, 5000);
    sim_run(sim, 5000);
    sim_crash(sim, 0);
    expect_within(sim, writer_of(sim, 0) == replica, 500);
    sim_destroy(sim);
}
END_TEST

START_TEST(a_slot_stays_in_the_shard_of_a_failed_owner_whose_replica_has_its_keys)
{
    struct sim *sim = shape_in_consensus(3, 1, _i);
    const unsigned replica = sim_index(sim, REPLICA(0, 0));
    sim_freeze(sim, PRIMARY(0), 20000);
    sim_set_slot(sim, PRIMARY(1), 0, SET_SLOT_NODE, PRIMARY(1));
    expect_within(sim, sim_is_primary(sim, replica), 5000);
    ck_assert_uint_eq(metadata_of(sim, replica)->owners[0], metadata_of(sim, replica)->owners[1]);
    sim_destroy(sim);
}
END_TEST

START_TEST(nodes_that_are_stopped_together_keep_their_votes)
{
    struct sim *sim = shape_in_consensus(1, 2, _i);
    for (unsigned i = 0; i < 3; i++) {
        sim_stop(sim, (i + (unsigned)_i) % 3);
        sim_run(sim, 20);
    }
    sim_run(sim, 15000);
    for (unsigned i = 0; i < 3; i++) ck_assert_ptr_null(sim_core(sim, i));
    sim_restart(sim, 0, RESTART_WITH_DATA);
    sim_restart(sim, 1 + (unsigned)_i / 3 % 2, RESTART_WITH_DATA);
    expect_within(sim, sim_leader(sim) != NOBODY, 3000);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

START_TEST(a_pair_that_is_stopped_before_its_witness_starts_without_it)
{
    struct sim *sim = world_in_consensus((struct sim_options){
        .primaries = 1, .replicas = 1, .witnesses = 1, .seed = (uint64_t)_i });
    for (unsigned i = 1; i <= 3; i++) {
        unsigned node = i == 3 ? 2 : i % 2; /* stop the replica, then primary, then witness */
        sim_stop(sim, node);
        expect_within(sim, sim_core(sim, node) == NULL, 4000);
    }
    sim_restart(sim, 0, RESTART_WITH_DATA);
    sim_restart(sim, 1, RESTART_WITH_DATA);
    expect_within(sim, writer_of(sim, 0) != NOBODY, 3000);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

START_TEST(a_restarted_primary_waits_briefly_for_one_replica_when_the_other_is_back)
{
    struct sim *sim = world_in_consensus((struct sim_options){
        .primaries = 3, .replicas = 2, .node_timeout_ms = 15000, .seed = (uint64_t)_i });
    const unsigned back = sim_index(sim, REPLICA(0, 0));
    sim_crash(sim, REPLICA(0, 1));
    sim_crash(sim, back);
    sim_run(sim, 1000);
    sim_stop(sim, 0);
    expect_within(sim, sim_core(sim, 0) == NULL, 12000);
    sim_restart(sim, back, RESTART_EMPTY);
    /* Freeze the replica briefly, so that the restarting primary first has a connection to it, and
     * only later gets the replica's answer. */
    sim_freeze(sim, back, 200);
    sim_restart(sim, 0, RESTART_WITH_DATA);
    expect_within(sim, writer_of(sim, 0) == 0, 4000);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

START_TEST(a_replica_with_the_data_of_another_shard_never_wins_and_syncs_again)
{
    struct sim *sim = shape_in_consensus(3, 1, _i);
    const unsigned mover = sim_index(sim, REPLICA(0, 0));
    order_about(sim, PRIMARY(0), ORDER_BUMP_EPOCH, PRIMARY(0));
    /* Wait until the data of the replica `mover` have a higher epoch than the shard that it is
     * about to join. */
    sim_run(sim, 1000);
    cut_both_ways(sim, mover, PRIMARY(1));
    order_about(sim, mover, ORDER_REPLICATE, PRIMARY(1));
    sim_restart(sim, mover, RESTART_WITH_DATA);
    sim_crash(sim, REPLICA(1, 0));
    sim_run(sim, 8000); /* give the cluster time to choose new voters after the replica's crash */
    sim_crash(sim, PRIMARY(1));
    sim_heal(sim);
    expect_throughout(sim, !sim_is_primary(sim, mover), 8000);
    sim_restart(sim, PRIMARY(1), RESTART_WITH_DATA);
    sim_restart(sim, REPLICA(1, 0), RESTART_WITH_DATA);
    expect_within(sim, sim_node(sim, mover)->data.stream == STREAM_FLOWING, 10000);
    ck_assert(!sim_is_primary(sim, mover));
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

START_TEST(a_replica_too_old_to_stand_recovers_the_shard_once_its_primary_is_forgotten)
{
    struct sim *sim = shape_in_consensus(3, 1, _i);
    sim_power_off(sim, REPLICA(0, 0));
    sim_run(sim, 40000);
    sim_crash(sim, PRIMARY(0));
    sim_restart(sim, REPLICA(0, 0), RESTART_WITH_DATA);
    expect_throughout(sim, writer_of(sim, 0) == NOBODY, 10000);
    order_about(sim, PRIMARY(1), ORDER_FORGET, PRIMARY(0));
    expect_within(sim, sim_may_write(sim, REPLICA(0, 0)), 10000);
    ck_assert_uint_eq(view_of(sim, REPLICA(0, 0)).recoveries, 1);
    sim_destroy(sim);
}
END_TEST

START_TEST(a_shard_whose_nodes_have_all_restarted_goes_on_from_the_best_data)
{
    struct sim *sim = shape_in_consensus(1, 2, _i);
    for (unsigned i = 0; i < 3; i++) sim_crash(sim, i);
    uint64_t best = MAX(sim_offset(sim, 1), sim_offset(sim, 2));
    sim_restart(sim, 0, RESTART_EMPTY);
    sim_restart(sim, 1, RESTART_WITH_DATA);
    expect_throughout(sim, writer_of(sim, 0) == NOBODY, 1000);
    sim_restart(sim, 2, RESTART_WITH_DATA);
    expect_within(sim, writer_of(sim, 0) != NOBODY, 10000);
    ck_assert_uint_ge(sim_offset(sim, writer_of(sim, 0)), best);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* --- rolling --- */

START_TEST(a_rolling_restart_downgrade_or_upgrade_loses_no_write)
{
    static const struct sim_options shapes[] = {
        { .primaries = 1, .replicas = 1 },
        { .primaries = 1, .replicas = 2 },
        { .primaries = 2, .replicas = 1 },
        { .primaries = 3, .replicas = 1 },
    };
    struct sim_options options = shapes[_i % COUNT_OF(shapes)];
    enum sim_roll roll = ROLL_RESTART + _i / COUNT_OF(shapes);
    options.seed = (uint64_t)_i;
    struct sim *sim = world_in_consensus(options);
    sim_roll(sim, roll);
    heal_and_finish(sim, roll == ROLL_DOWNGRADE ? sim_is_classic : sim_has_consensus);
}
END_TEST

static bool has_three_living_voters(struct sim *sim, sim_who viewer)
{
    struct group_view view = view_of(sim, viewer);
    return view.is_member && view.voter_count == 3 && view.voters_reachable == 3 &&
           is_voter(sim, viewer, viewer);
}

/* Each node restarts under a new id. The new id replaces the old one as a voter once the old one
 * counts as failed. */
START_TEST(a_rolling_restart_without_disks_keeps_the_data_if_it_waits_for_the_voters)
{
    struct sim *sim = world_in_consensus((struct sim_options){
        .primaries = 1, .replicas = 2, .seed = (uint64_t)_i, .by_formation = true });
    sim->group.keeps_writes = true;
    for (unsigned i = 0; i < 3; i++) {
        sim_stop(sim, i);
        expect_within(sim, sim_core(sim, i) == NULL, 10000);
        sim_restart(sim, i, RESTART_WIPED);
        expect_within(sim, has_three_living_voters(sim, i), 30000);
        expect_within(sim, sim_node(sim, i)->data.stream == STREAM_FLOWING, 30000);
    }
    expect_throughout(sim, writer_of(sim, 0) != NOBODY, 5000);
    sim_destroy(sim);
}
END_TEST

/* --- voters --- */

#define REMOVAL_MS 20000

static void shorten_removal(struct sim *sim)
{
    for (unsigned i = 0; i < sim_node_count(sim); i++)
        sim_node(sim, i)->options.removal_timeout_ms = REMOVAL_MS;
    all_say(sim, CONSENSUS_YES);
}

START_TEST(a_dead_voter_of_three_is_dropped_late_and_only_if_one_node_can_serve_alone)
{
    struct sim *sim = _i == 0 ? shape_in_consensus(1, 2, 1) : shape_in_consensus(3, 0, 1);
    shorten_removal(sim);
    sim_crash(sim, 2);
    expect_throughout(sim, view_of(sim, 0).voter_count == 3, REMOVAL_MS - 2000);
    sim_run(sim, 5000);
    ck_assert_uint_eq(view_of(sim, 0).voter_count, _i == 0 ? 1 : 3);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

START_TEST(a_dead_member_that_returns_while_its_removal_is_being_saved_joins_again)
{
    struct sim *sim = world_in_consensus(
        (struct sim_options){ .primaries = 1, .replicas = 3, .seed = 1, .by_formation = true });
    shorten_removal(sim);
    unsigned leader = sim_leader(sim), dead = 0;
    while (is_voter(sim, leader, dead)) dead++;
    sim_crash(sim, dead);
    sim_run(sim, REMOVAL_MS / 2);
    for (unsigned i = 0; i < 4; i++) sim_set_disk(sim, i, i != leader && i != dead, 0);
    sim_run(sim, REMOVAL_MS);
    sim_restart(sim, dead, RESTART_WITH_DATA);
    sim_run(sim, 500);
    for (unsigned i = 0; i < 4; i++) sim_set_disk(sim, i, false, 0);
    expect_within(sim, metadata_of(sim, leader)->member_count == 3, 5000);
    expect_within(sim, metadata_of(sim, leader)->member_count == 4, 30000);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* A stopping primary must exit even if it cannot save the last step of its hand-over to a replica.
 * The failed save drops CLUSTER_HANDED_OVER, the effect that normally lets it exit. */
START_TEST(a_classic_primary_whose_disk_fails_still_stops)
{
    struct sim *sim = shape_in_classic(3, 1, 1);
    sim_stop(sim, PRIMARY(0));
    sim_set_disk(sim, PRIMARY(0), true, 0);
    expect_within(sim, sim_core(sim, PRIMARY(0)) == NULL, 10000);
    expect_reached("hand-over-is-not-saved");
    sim_set_disk(sim, PRIMARY(0), false, 0);
    heal_and_finish(sim, sim_is_classic);
}
END_TEST

START_TEST(the_last_two_nodes_of_several_shards_stop_at_once_and_keep_their_votes)
{
    struct sim *sim = shape_in_consensus(3, 0, 1);
    for (unsigned who = 0; who < 2; who++) {
        sim_stop(sim, who);
        expect_within(sim, sim_core(sim, who) == NULL, 500);
    }
    expect_throughout(sim, view_of(sim, 2).voter_count == 3, 6000);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* All nodes of one zone crash and return; node n is in zone n % 3. Half a second later, no zone may
 * hold half of the votes, because maintenance may take down the next zone as soon as the replicas
 * are in sync. */
START_TEST(a_zone_that_returns_has_its_share_of_the_votes_at_once)
{
    struct sim *sim = world_in_consensus((struct sim_options){
        .primaries = 2 + _i % 2, .replicas = 1, .zones = 3, .seed = 1, .by_formation = true });
    for (unsigned who = 1; who < sim_node_count(sim); who += 3) sim_crash(sim, who);
    expect_within(sim, !is_voter(sim, 0, 1) && view_of(sim, 0).voter_count == 3, 20000);
    sim_run(sim, 1000);
    for (unsigned who = 1; who < sim_node_count(sim); who += 3)
        sim_restart(sim, who, RESTART_WITH_DATA);
    sim_run(sim, 500);
    unsigned votes[3] = { 0 };
    for (unsigned who = 0; who < sim_node_count(sim); who++)
        votes[who % 3] += is_voter(sim, 0, who);
    for (unsigned zone = 0; zone < 3; zone++)
        ck_assert_uint_lt(2ul * votes[zone], view_of(sim, 0).voter_count);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* The dead one of three voters must be removed before its replacement is added. A fourth voter
 * would raise the quorum to three, and that proposal could not be withdrawn if the new voter died
 * too. */
START_TEST(a_new_voter_that_dies_while_it_replaces_a_dead_one_stops_nothing)
{
    struct sim *sim = shape_in_consensus(1, 3, _i);
    unsigned dead = NOBODY, next = NOBODY, leader = sim_leader(sim);
    for (unsigned i = 1; i < 4; i++) {
        if (!is_voter(sim, 0, i))
            next = i;
        else if (i != leader)
            dead = i;
    }
    ck_assert(next != NOBODY && dead != NOBODY);
    sim_crash(sim, dead);
    expect_within(sim, is_voter(sim, leader, next), 10000);
    sim_crash(sim, next);
    expect_throughout(sim, sim_may_write(sim, PRIMARY(0)), 15000);
    ck_assert_uint_eq(view_of(sim, 0).voter_count, 3);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* Two nodes return to a cluster with a sole voter, and one is killed while they are being made
 * voters again. The sole voter must keep serving. The kill comes a millisecond later in each
 * run. */
START_TEST(a_sole_voter_goes_on_whenever_a_returning_node_dies)
{
    struct sim *sim = shape_in_consensus(1, 2, 1);
    sim_crash(sim, 1);
    sim_stop(sim, 2);
    expect_within(sim, view_of(sim, 0).voter_count == 1, 10000);
    expect_throughout(sim, sim_may_write(sim, 0), 5000);
    sim_restart(sim, 1, RESTART_WITH_DATA);
    expect_throughout(sim, sim_may_write(sim, 0), 3000);
    sim_restart(sim, 2, RESTART_WITH_DATA);
    expect_within(sim, is_voter(sim, 0, 2), 5000);
    sim_run(sim, _i);
    sim_crash(sim, 1 + _i % 2);
    sim_run(sim, 500);
    expect_throughout(sim, sim_may_write(sim, 0), 10000);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* The leader proposes a new set of voters that has no majority without the leader. Only one of the
 * two other voters accepts the proposal before the leader loses its metadata file, so neither of
 * the two can be elected. */
START_TEST(a_leader_that_loses_its_store_amid_a_change_of_voters_does_not_stop_the_cluster)
{
    struct sim *sim = shape_in_consensus(1, 2, _i);
    unsigned leader = sim_leader(sim), other = (leader + 1) % 3, away = (leader + 2) % 3;
    shorten_removal(sim);
    sim_isolate(sim, away);
    expect_within(sim, !is_voter(sim, leader, away), 2 * REMOVAL_MS);
    sim_cut(sim, other, leader);
    sim_run(sim, 100);
    sim_crash(sim, leader);
    sim_lose_store(sim, leader, false);
    heal_and_finish(sim, sim_has_consensus);
    expect_reached("proposal-lacks-quorum");
}
END_TEST

START_TEST(a_leader_that_stops_or_is_forgotten_passes_on_its_leadership)
{
    struct sim *sim = shape_in_consensus(1, 4, _i);
    unsigned first = sim_leader(sim), heir = (first + 1) % 5;
    if (sim_is_primary(sim, first)) {
        sim_failover(sim, heir, FAILOVER_PLAIN);
        expect_within(sim, sim_may_write(sim, heir), 5000);
        sim_run(sim, 1000);
    }
    unsigned leader = sim_leader(sim), other = writer_of(sim, 0);
    if (_i % 2 == 0) {
        sim_stop(sim, leader);
        expect_within(sim, sim_core(sim, leader) == NULL, 4000);
        expect_within(sim, sim_leader(sim) != NOBODY, 20);
    } else {
        order_about(sim, other, ORDER_FORGET, leader);
        ck_assert(!is_voter(sim, other, leader));
        ck_assert_uint_eq(metadata_of(sim, other)->member_count, 4);
    }
    expect_throughout(sim, writer_of(sim, 0) != NOBODY, 5000);
    sim_destroy(sim);
}
END_TEST

int main(void)
{
    TCase *tcase = tcase_create("group failover");
    tcase_add_loop_test(tcase, one_shard_replaces_its_killed_primary, 1, 4);
    tcase_add_loop_test(tcase, a_witness_lets_a_pair_replace_its_silent_primary, 1, 5);
    tcase_add_loop_test(tcase, three_shards_and_a_witness_lose_all_primaries_at_once, 1, 6);
    tcase_add_loop_test(tcase, a_partial_partition_that_lasts_leaves_one_writer, 1, 4);
    tcase_add_loop_test(tcase, a_primary_that_the_leader_does_not_hear_keeps_its_majority, 1, 4);
    tcase_add_loop_test(tcase, a_primary_that_reaches_only_the_leader_is_replaced_soon, 0, 8);
    tcase_add_loop_test(tcase, a_replica_that_lacks_a_second_of_writes_waits_for_the_node_timeout,
                        0, 3);
    tcase_add_loop_test(
        tcase, a_replica_that_is_behind_waits_for_a_current_one_that_hangs_at_a_crash, 1, 9);
    tcase_add_loop_test(tcase, a_replica_that_has_waited_in_vain_for_a_current_one_reports_the_loss,
                        1, 9);
    tcase_add_loop_test(
        tcase, a_classic_replica_reports_the_loss_if_primary_and_sibling_fall_silent, 1, 5);
    tcase_add_loop_test(tcase, a_replica_that_is_behind_does_not_win_in_place_of_a_current_one, 3,
                        7);
    tcase_add_loop_test(tcase, one_broken_link_costs_no_vote_and_deposes_no_primary, 0, 24);
    tcase_add_loop_test(tcase, a_change_of_voters_does_not_promote_a_replica_that_is_behind, 0, 24);
    tcase_add_loop_test(tcase, a_replica_that_is_behind_leaves_its_primary_the_time_to_restart, 1,
                        9);
    tcase_add_loop_test(tcase, a_crash_with_an_aof_fails_over_at_once_only_without_a_loss, 0, 4);
    tcase_add_loop_test(
        tcase, a_slot_stays_in_the_shard_of_a_failed_owner_whose_replica_has_its_keys, 1, 7);
    tcase_add_loop_test(tcase, nodes_that_are_stopped_together_keep_their_votes, 0, 6);
    tcase_add_loop_test(tcase, a_pair_that_is_stopped_before_its_witness_starts_without_it, 1, 3);
    tcase_add_loop_test(
        tcase, a_restarted_primary_waits_briefly_for_one_replica_when_the_other_is_back, 1, 4);
    tcase_add_loop_test(tcase, a_replica_with_the_data_of_another_shard_never_wins_and_syncs_again,
                        1, 3);
    tcase_add_loop_test(
        tcase, a_replica_too_old_to_stand_recovers_the_shard_once_its_primary_is_forgotten, 1, 3);
    tcase_add_loop_test(tcase, a_shard_whose_nodes_have_all_restarted_goes_on_from_the_best_data, 1,
                        4);
    tcase_add_loop_test(tcase, a_rolling_restart_downgrade_or_upgrade_loses_no_write, 0, 12);
    tcase_add_loop_test(
        tcase, a_rolling_restart_without_disks_keeps_the_data_if_it_waits_for_the_voters, 1, 4);
    tcase_add_loop_test(tcase, a_new_voter_that_dies_while_it_replaces_a_dead_one_stops_nothing, 1,
                        4);
    tcase_add_loop_test(
        tcase, a_dead_voter_of_three_is_dropped_late_and_only_if_one_node_can_serve_alone, 0, 2);
    tcase_add_test(tcase, a_dead_member_that_returns_while_its_removal_is_being_saved_joins_again);
    tcase_add_test(tcase, the_last_two_nodes_of_several_shards_stop_at_once_and_keep_their_votes);
    tcase_add_loop_test(tcase, a_zone_that_returns_has_its_share_of_the_votes_at_once, 0, 2);
    tcase_add_loop_test(tcase, a_sole_voter_goes_on_whenever_a_returning_node_dies, 0, 12);
    tcase_add_loop_test(tcase, a_leader_that_stops_or_is_forgotten_passes_on_its_leadership, 1, 5);
    tcase_add_loop_test(
        tcase, a_leader_that_loses_its_store_amid_a_change_of_voters_does_not_stop_the_cluster, 1,
        3);
    tcase_add_loop_test(
        tcase, a_replica_that_still_hears_its_failed_primary_reports_a_loss_if_it_lags, 1, 13);
    tcase_add_loop_test(
        tcase, a_replica_that_replaces_a_crashed_primary_at_once_reports_a_loss_if_it_lags, 1, 17);
    tcase_add_loop_test(tcase, the_best_replica_wins_although_classic_voters_have_slow_disks, 1,
                        31);
    tcase_add_test(tcase, a_classic_primary_whose_disk_fails_still_stops);
    return run_stories(tcase, "group failover");
}
