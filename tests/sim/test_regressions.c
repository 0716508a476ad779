/* Regression tests for bugs in classic mode that random simulator runs have found. Each test sets
 * up its situation directly, and uses a coverage mark to prove that it reaches the code of the
 * fix. */
#include "sim/group/story_test.h"

#include "cluster/state/rules.h"
#include "sim/history.h"

#include <string.h>

/* Creates a healthy cluster in classic mode. Unlike a cluster from shape_in_classic(), it runs with
 * the simulator's checkers for classic mode. */
static struct sim *healthy_world(unsigned primaries, unsigned replicas, int seed)
{
    struct sim *sim = sim_create(&(struct sim_options){
        .primaries = primaries, .replicas = replicas, .seed = (uint64_t)seed });
    wait_for(sim, sim_is_healthy, 10000, PRIMARY(0));
    sim_run(sim, 3000); /* let the replicas sync, and every link carry some packets */
    sim_expect_no_violation(sim);
    return sim;
}

static enum election_state election_of(struct sim *sim, sim_who who)
{
    return sim_core(sim, who)->election.state;
}

static bool is_ok(struct sim *sim, sim_who who)
{
    struct cluster_status status;
    sim_status(sim, who, &status);
    return status.is_ok;
}

static void thaw(struct sim *sim, sim_who who)
{
    sim_node(sim, who)->thaw_us = sim->now_us;
    node_thaw(sim, sim_node(sim, who));
}

static void expect_in_no_trace(struct sim *sim, const char *text)
{
    for (unsigned i = 0; i < sim_node_count(sim); i++)
        ck_assert_msg(strstr(sim_trace(sim, i), text) == NULL, "node %u says: %s", i, text);
}

/* --- the product --- */

/* An empty node restarts at a new address, after its peers have formed a cluster without it. It
 * must send them MEET again, although it does not know their capabilities: nodes.conf does not keep
 * those, and an empty node ignores the flags that a formed cluster sends. */
START_TEST(a_fresh_node_that_has_moved_meets_those_who_formed_without_it)
{
    struct sim *sim = sim_create(&(struct sim_options){
        .primaries = 3, .replicas = 1, .spares = 1, .by_formation = true, .seed = (uint64_t)_i });
    const unsigned fresh = 6;
    /* The spare node accepts no connections, so no other node completes a handshake with it, and
     * the cluster forms without it. */
    sim_node(sim, fresh)->listens = false;
    wait_for(sim, sim_is_healthy, 20000, PRIMARY(0));
    sim_run(sim, 2000); /* give the fresh node time to save the peers that it has met */
    sim_crash(sim, fresh);
    sim_run(sim, 5000);
    ck_assert_int_lt(cluster_peer_find(sim_core(sim, 0), &sim_node(sim, fresh)->id), 0);
    sim_readdress(sim, fresh);
    sim_restart(sim, fresh, RESTART_WITH_DATA);
    /* Cut the fresh node off from the seeds. If it resolved a seed's name before its link to that
     * seed was up, it would join by an ordinary MEET, and miss the case under test. */
    for (unsigned i = 0; i < sim->seed_count; i++) cut_both_ways(sim, fresh, i);
    expect_within(sim, sim_core(sim, fresh)->cluster_id == sim_core(sim, 0)->cluster_id, 5000);
    expect_reached("fresh-node-meets-again");
    sim_heal(sim);
    expect_within(sim, is_ok(sim, fresh), 10000);
    heal_and_finish(sim, sim_is_healthy);
}
END_TEST

/* A restarted voter abstains for a node timeout, so while one keeps restarting, the replica with
 * the most data cannot win its election. The replica with less data must keep waiting, and not
 * stand for election itself. */
START_TEST(a_worse_replica_yields_for_as_long_as_a_voter_keeps_restarting)
{
    struct sim *sim = healthy_world(3, 2, _i);
    const sim_who better = REPLICA(0, 0), worse = REPLICA(0, 1);
    sim_keep_busy(sim, worse, 500);
    sim_run(sim, 400);
    sim_power_off(sim, PRIMARY(0));
    expect_within(sim, election_of(sim, better) != ELECTION_IDLE, 5000);
    ck_assert_uint_gt(sim_offset(sim, better), sim_offset(sim, worse));
    for (int i = 0; i < 6; i++) {
        sim_restart(sim, PRIMARY(1), RESTART_WITH_DATA);
        expect_throughout(sim, election_of(sim, worse) != ELECTION_STANDING, 1000);
    }
    expect_reached("sibling-yields-after-voter-restart");
    expect_within(sim, sim_is_primary(sim, better), 5000);
    heal_and_finish(sim, sim_is_healthy);
}
END_TEST

START_TEST(a_forced_election_ends_when_the_replica_follows_another_primary)
{
    struct sim *sim = healthy_world(3, 2, _i);
    const sim_who forced = REPLICA(0, 0), winner = REPLICA(0, 1);
    for (unsigned i = 0; i < sim_node_count(sim); i++)
        if (i != sim_index(sim, forced)) sim_cut(sim, forced, i);
    ck_assert(sim_failover(sim, forced, FAILOVER_FORCE));
    ck_assert(sim_failover(sim, winner, FAILOVER_PLAIN));
    expect_within(sim, sim_node(sim, forced)->data.follows == sim_index(sim, winner), 1000);
    expect_reached("forced-candidate-changes-primary");
    ck_assert_int_eq(election_of(sim, forced), ELECTION_IDLE);
    sim_heal(sim);
    expect_throughout(sim, sim_is_primary(sim, winner), 6000);
    heal_and_finish(sim, sim_is_healthy);
}
END_TEST

/* Only the former primary tells a waiting replica who its successor is. That must be enough to keep
 * the replica from starting an election. */
START_TEST(a_waiting_replica_does_not_stand_against_the_successor_that_its_primary_names)
{
    struct sim *sim = healthy_world(3, 2, _i);
    const sim_who better = REPLICA(0, 0), worse = REPLICA(0, 1);
    sim_keep_busy(sim, worse, 500);
    sim_run(sim, 400);
    sim_freeze(sim, PRIMARY(0), 10000);
    expect_within(sim, election_of(sim, worse) != ELECTION_IDLE, 5000);
    /* Cut the replica `worse` off from all nodes but its old primary, so that only that node can
     * tell it who has won the election. */
    for (unsigned i = 1; i < sim_node_count(sim); i++)
        if (i != sim_index(sim, worse)) sim_cut(sim, i, worse);
    expect_within(sim, election_of(sim, worse) == ELECTION_WAITING, 1000);
    expect_within(sim, sim_is_primary(sim, better), 1000);
    /* Lower the former primary's offset, so that it does not rank first among the replicas. */
    sim_set_offset(sim, PRIMARY(0), 1);
    thaw(sim, PRIMARY(0));
    sim_run(sim, 200);
    expect_reached("rank-changes-with-primary");
    expect_in_no_trace(sim, "to replace primary node 3");
    expect_in_no_trace(sim, "node 3 marked FAIL");
    ck_assert_uint_eq(sim_node(sim, worse)->data.follows, sim_index(sim, better));
    sim_heal(sim);
    expect_throughout(sim, sim_is_primary(sim, better) && is_ok(sim, better), 3000);
    heal_and_finish(sim, sim_is_healthy);
}
END_TEST

/* A voter sees the second primary of a shard step down, and cannot reach the third. The first then
 * returns, and reaches only that voter. One grant would be enough for its lease. */
START_TEST(a_voter_that_cannot_reach_the_owner_grants_no_lease_to_a_replaced_primary)
{
    struct sim *sim = healthy_world(3, 2, _i);
    const sim_who first = PRIMARY(0), voter = PRIMARY(1);
    sim_isolate(sim, first);
    expect_within(sim, sim_is_primary(sim, REPLICA(0, 0)) || sim_is_primary(sim, REPLICA(0, 1)),
                  20000);
    const sim_who third = sim_is_primary(sim, REPLICA(0, 0)) ? REPLICA(0, 1) : REPLICA(0, 0);
    sim_run(sim, 5000);
    cut_both_ways(sim, voter, third);
    ck_assert(sim_failover(sim, third, FAILOVER_FORCE));
    expect_within(sim, sim_is_primary(sim, third), 5000);
    sim_run(sim, 100);
    sim_heal(sim);
    cut_both_ways(sim, voter, third);
    for (unsigned i = 1; i < sim_node_count(sim); i++)
        if (i != sim_index(sim, voter)) cut_both_ways(sim, first, i);
    sim_run(sim, 10000);
    sim_expect_no_violation(sim);
    expect_reached("successor-is-learnt-from-demotion");
    ck_assert(!sim_is_primary(sim, first));
    heal_and_finish(sim, sim_is_healthy);
}
END_TEST

/* Two replicas stand for election while their primary is frozen. Once it answers again, they must
 * stop telling each other that it has failed, or its FAIL mark would never be cleared. */
START_TEST(a_candidate_that_hears_its_primary_again_does_not_call_it_failed)
{
    struct sim *sim = healthy_world(3, 2, _i);
    sim_freeze(sim, PRIMARY(0), 10000);
    expect_within(sim, election_of(sim, REPLICA(0, 0)) != ELECTION_IDLE, 5000);
    /* Restart one voter, which then abstains for a while. That keeps both replicas from winning the
     * election before their frozen primary resumes. */
    sim_restart(sim, PRIMARY(1), RESTART_WITH_DATA);
    /* Cut the replicas off from the voters, so that they do not hear the voters withdraw their
     * failure reports about the primary. */
    for (unsigned i = 0; i < 2; i++) {
        sim_cut(sim, PRIMARY(1), REPLICA(0, i));
        sim_cut(sim, PRIMARY(2), REPLICA(0, i));
    }
    sim_run(sim, 100);
    thaw(sim, PRIMARY(0));
    sim_run(sim, 100);
    sim_mark(sim);
    sim_run(sim, 6000);
    expect_reached("candidate-hears-failed-primary");
    expect_in_no_trace(sim, "Primary node 0 marked FAIL");
    ck_assert(sim_may_write(sim, PRIMARY(0)));
    heal_and_finish(sim, sim_is_healthy);
}
END_TEST

/* Replica A wins an election while replica B still considers A failed. B then asks for votes to
 * replace A, before it has announced that A is its new primary. The voters still take B for a
 * replica of the old, failed primary, but must not vote for it. */
START_TEST(a_replica_gets_no_votes_against_a_new_primary_that_only_it_takes_for_failed)
{
    struct sim *sim = healthy_world(3, 2, 1);
    const sim_who winner = REPLICA(0, 0), other = REPLICA(0, 1);
    sim_freeze(sim, winner, 4000);
    sim_cut(sim, other, winner);
    sim_run(sim, 6000);
    sim_cut(sim, winner, other);
    sim_cut(sim, other, PRIMARY(1)); /* so that `other` cannot win the election */
    sim_crash(sim, PRIMARY(0));
    expect_within(sim, sim_may_write(sim, winner), 6000);
    expect_throughout(sim, sim_may_write(sim, winner), 2000);
    expect_reached("candidate-names-new-primary");
    heal_and_finish(sim, sim_is_healthy);
}
END_TEST

/* Two replicas of a crashed primary cannot be elected while the voters lack a quorum. Both see the
 * quorum return at the same moment, and the replica with more data must still win. The runs differ
 * in which replica that is. */
START_TEST(replicas_that_were_blocked_stand_by_rank_again)
{
    struct sim *sim = healthy_world(3, 2, 1);
    const sim_who best = REPLICA(0, _i), other = REPLICA(0, 1 - _i);
    sim_node(sim, other)->group.gets_no_writes = true;
    sim_run(sim, 500);
    ck_assert_uint_lt(sim_offset(sim, other), sim_offset(sim, best));
    sim_freeze(sim, best, 3500);
    sim_freeze(sim, other, 3500);
    sim_crash(sim, PRIMARY(0));
    sim_run(sim, 3000);
    sim_crash(sim, PRIMARY(1));
    sim_run(sim, 3000);
    sim_restart(sim, PRIMARY(1), RESTART_WITH_DATA);
    expect_within(sim, sim_may_write(sim, best), 8000);
    expect_reached("blocked-replica-waits-for-rank");
    sim_node(sim, other)->group.gets_no_writes = false;
    heal_and_finish(sim, sim_is_healthy);
}
END_TEST

/* A power loss closes no connection: each link to the old process stays open until something is
 * sent on it. So two processes seem to use the primary's id. */
START_TEST(a_primary_that_returns_from_a_power_loss_is_not_taken_for_a_duplicate)
{
    struct sim *sim = healthy_world(3, 0, _i);
    sim_power_off(sim, PRIMARY(0));
    /* Keep the primary down until a voter has sent something on its outbound link to it. That send
     * makes the voter reconnect later. */
    sim_run(sim, 700);
    sim_restart(sim, PRIMARY(0), RESTART_WITH_DATA);
    expect_within(sim, sim_may_write(sim, PRIMARY(0)), 8000);
    expect_reached("first-process-has-another-link");
    heal_and_finish(sim, sim_is_healthy);
}
END_TEST

static bool all_have_answered(struct sim *sim, sim_who who)
{
    const struct cluster *core = sim_core(sim, who);
    PEERS_EACH(core, peer) if (peer != core->me && peer->answered_ms == 0) return false;
    return true;
}

/* The other nodes must answer quickly, because a restarted primary with complete data waits only a
 * second to hear what data its replicas have. */
START_TEST(a_node_that_returns_from_a_power_loss_hears_all_others_at_once)
{
    bool was_reached = false;
    /* Tries many seeds, because the situation depends on the order of two connection resets. */
    for (int seed = 1; seed <= 40; seed++) {
        struct sim *sim = healthy_world(3, 3, seed);
        sim_power_off(sim, PRIMARY(0));
        sim_run(sim, 20);
        sim_restart(sim, PRIMARY(0), RESTART_WITH_DATA);
        expect_within(sim, all_have_answered(sim, PRIMARY(0)), 400);
        was_reached |= marks_was_reached("second-process-speaks-on-both-links");
        sim_destroy(sim);
    }
    ck_assert(was_reached);
}
END_TEST

/* A primary loses power and restarts at another address. Its peers must not take it for a second
 * process with the same id, although their links to the old address stay open: nothing answers
 * there to reset them. */
START_TEST(a_primary_that_returns_on_another_machine_is_not_taken_for_a_duplicate)
{
    struct sim *sim = healthy_world(3, 0, _i);
    sim_power_off(sim, PRIMARY(0));
    sim_run(sim, 700);
    sim_readdress(sim, PRIMARY(0));
    sim_restart(sim, PRIMARY(0), RESTART_WITH_DATA);
    expect_within(sim, sim_may_write(sim, PRIMARY(0)), 8000);
    heal_and_finish(sim, sim_is_healthy);
}
END_TEST

/* --- exceptions that the checkers make --- */

START_TEST(a_primary_counts_as_replaced_although_another_shard_has_no_successor)
{
    struct sim *sim = healthy_world(5, 1, _i);
    sim_crash(sim, REPLICA(1, 0));
    sim_crash(sim, PRIMARY(1));
    expect_within(sim, !is_ok(sim, REPLICA(0, 0)), 5000);
    sim_crash(sim, PRIMARY(0));
    expect_within(sim, sim_is_primary(sim, REPLICA(0, 0)), 1000);
    expect_throughout(sim, !is_ok(sim, REPLICA(0, 0)), 6000);
    expect_reached("successor-in-down-cluster");
    heal_and_finish(sim, sim_is_healthy);
}
END_TEST

/* A node sends a PING, and then runs a command that lasts several node timeouts. It reads the
 * answer only just after its timers have run, and must not suspect its healthy peer meanwhile. */
START_TEST(a_node_suspects_nobody_whose_answer_it_was_too_busy_to_read)
{
    struct sim *sim = healthy_world(3, 1, _i);
    /* With heartbeats, the voters do not replace a primary that is merely busy. */
    for (unsigned who = 0; who < sim_node_count(sim); who++) sim_set_silence(sim, who, 1000);
    sim_run(sim, 5000);
    const sim_who busy = REPLICA(0, 0);
    const struct peer *peer = peers_find(sim_core(sim, busy), &sim_node(sim, PRIMARY(1))->id);
    /* The peer is busy for 10 ms longer, so that its answer comes after the overdue timers. */
    time_ms busy_ms = 4 * sim->options.node_timeout_ms;
    time_us began_us = sim->now_us;
    sim_keep_busy(sim, PRIMARY(1), busy_ms + 10);
    expect_within(sim, peer->ping_sent_ms != 0, sim->options.node_timeout_ms);
    sim_keep_busy(sim, busy, busy_ms - (sim->now_us - began_us) / MS);
    sim_run(sim, 2 * busy_ms);
    expect_reached("busy-node-misses-timeout");
    ck_assert_msg(strstr(sim_trace(sim, busy), "FAIL") == NULL, "%s", sim_trace(sim, busy));
    heal_and_finish(sim, sim_is_healthy);
}
END_TEST

/* A voter has saved the FAIL of a primary whose address another node has taken. The primary returns
 * elsewhere while the voter is down. The voter then hears the replica first. Spare members make it
 * unlikely that the replica's gossip names the primary at once. */
static bool voter_returns_with_old_fail(uint64_t seed)
{
    struct sim *sim = sim_create(
        &(struct sim_options){ .primaries = 3, .replicas = 1, .spare_members = 14, .seed = seed });
    wait_for(sim, sim_is_healthy, 10000, PRIMARY(0));
    const sim_who voter = PRIMARY(0), moved = PRIMARY(1), replica = REPLICA(1, 0);
    const time_ms timeout_ms = sim->options.node_timeout_ms;
    sim_run(sim, 3000);
    sim_crash(sim, replica);
    sim_crash(sim, moved);
    sim_crash(sim, REPLICA(2, 0));
    sim_swap_addresses(sim, moved, REPLICA(2, 0));
    sim_restart(sim, REPLICA(2, 0), RESTART_WITH_DATA);
    sim_run(sim, 3 * timeout_ms);
    sim_crash(sim, voter);
    sim_crash(sim, REPLICA(0, 0));
    sim_restart(sim, moved, RESTART_WITH_DATA);
    sim_restart(sim, replica, RESTART_WITH_DATA);
    sim_run(sim, 6 * timeout_ms);

    sim_mark(sim);
    for (unsigned who = 1; who < sim_node_count(sim); who++)
        if (who != sim_index(sim, replica)) sim_cut(sim, who, voter);
    sim_restart(sim, voter, RESTART_WITH_DATA);
    sim_run(sim, timeout_ms / 2);
    bool is_reached = marks_was_reached("inherited-fail-of-moved-primary");
    ck_assert_msg(strstr(sim_trace(sim, replica), "marked FAIL") == NULL, "%s",
                  sim_trace(sim, replica));
    sim_restart(sim, REPLICA(0, 0), RESTART_WITH_DATA);
    heal_and_finish(sim, sim_is_healthy);
    return is_reached;
}

START_TEST(a_restarted_voter_does_not_tell_a_replica_of_a_failure_that_is_over)
{
    uint64_t seed = 1;
    while (!voter_returns_with_old_fail(seed)) ck_assert_uint_lt(seed++, 10);
}
END_TEST

/* This scenario uses history_run, the runner of random simulations, because only its checks
 * tolerate the consequences of CLUSTER FORGET. */
START_TEST(a_forgotten_replica_may_sync_from_a_primary_that_came_back_empty)
{
    struct history history = {
        .options = { .primaries = 3, .replicas = 1, .node_timeout_ms = 2000, .seed = (uint64_t)_i },
        .faults = { { .kind = FAULT_FORGET, .at_ms = 4000, .a = 0, .b = 3 },
                    { .kind = FAULT_CRASH_EMPTY, .at_ms = 5000, .duration_ms = 10, .a = 0 } },
        .fault_count = 2,
        .active_ms = 8000,
        .members_may_change = true,
    };
    struct verdict verdict;
    history_run(&history, &verdict);
    ck_assert_msg(verdict.is_kept, "%s", verdict.text);
    expect_reached("forgotten-replica-syncs-from-empty");
}
END_TEST

int main(void)
{
    TCase *tcase = tcase_create("regressions");
    tcase_add_loop_test(tcase, a_fresh_node_that_has_moved_meets_those_who_formed_without_it, 1, 4);
    tcase_add_loop_test(tcase, a_worse_replica_yields_for_as_long_as_a_voter_keeps_restarting, 1,
                        4);
    tcase_add_loop_test(tcase, a_forced_election_ends_when_the_replica_follows_another_primary, 1,
                        4);
    tcase_add_loop_test(tcase, a_primary_counts_as_replaced_although_another_shard_has_no_successor,
                        1, 4);
    tcase_add_loop_test(tcase, a_forgotten_replica_may_sync_from_a_primary_that_came_back_empty, 1,
                        4);
    tcase_add_loop_test(
        tcase, a_waiting_replica_does_not_stand_against_the_successor_that_its_primary_names, 1, 4);
    tcase_add_loop_test(
        tcase, a_voter_that_cannot_reach_the_owner_grants_no_lease_to_a_replaced_primary, 1, 4);
    tcase_add_loop_test(tcase, a_candidate_that_hears_its_primary_again_does_not_call_it_failed, 1,
                        4);
    tcase_add_loop_test(
        tcase, a_primary_that_returns_from_a_power_loss_is_not_taken_for_a_duplicate, 1, 4);
    tcase_add_loop_test(
        tcase, a_primary_that_returns_on_another_machine_is_not_taken_for_a_duplicate, 1, 4);
    tcase_add_test(tcase, a_node_that_returns_from_a_power_loss_hears_all_others_at_once);
    tcase_add_loop_test(tcase, replicas_that_were_blocked_stand_by_rank_again, 0, 2);
    tcase_add_test(tcase,
                   a_replica_gets_no_votes_against_a_new_primary_that_only_it_takes_for_failed);
    tcase_add_loop_test(tcase, a_node_suspects_nobody_whose_answer_it_was_too_busy_to_read, 1, 4);
    tcase_add_test(tcase, a_restarted_voter_does_not_tell_a_replica_of_a_failure_that_is_over);
    return run_stories(tcase, "regressions");
}
