/* Scenarios of elections in which a message arrives or a node dies at a rare moment. Each was first
 * found by a random simulation. A COVERAGE_MARK proves that the scripted version still reaches the
 * same situation. */
#include "sim/group/story_test.h"

#include "cluster/state/rules.h"

static enum election_state election_of(struct sim *sim, sim_who who)
{
    return sim_core(sim, who)->election.state;
}

static bool are_replicas_idle(struct sim *sim)
{
    for (unsigned i = 0; i < sim->options.replicas; i++)
        if (election_of(sim, REPLICA(0, i)) != ELECTION_IDLE) return false;
    return true;
}

static void thaw(struct sim *sim, sim_who who)
{
    sim_node(sim, who)->thaw_us = sim->now_us;
    node_thaw(sim, sim_node(sim, who));
}

/* The replica with more data asks for votes first, but a busy voter delays the result beyond that
 * replica's head start. The other replica must still let it win. */
START_TEST(a_replica_yields_to_a_better_sibling_that_asked_before_the_ranks_were_known)
{
    struct sim *sim = shape_in_classic(3, 2, _i);
    const sim_who better = REPLICA(0, 0), worse = REPLICA(0, 1);
    sim_keep_busy(sim, worse, 10000);
    sim_run(sim, 500);
    sim_crash(sim, PRIMARY(0));
    expect_within(sim, election_of(sim, better) != ELECTION_IDLE, 1000);
    sim_keep_busy(sim, PRIMARY(1), 10000);
    expect_within(sim, election_of(sim, better) == ELECTION_STANDING, 1000);
    sim_run(sim, 10);
    thaw(sim, worse);
    expect_throughout(sim, election_of(sim, worse) != ELECTION_STANDING, 400);
    expect_reached("sibling-asks-before-ranks");
    thaw(sim, PRIMARY(1));
    expect_within(sim, sim_may_write(sim, better), 3000);
    heal_and_finish(sim, sim_is_classic);
}
END_TEST

START_TEST(a_primary_takes_its_slots_back_if_its_successor_dies_before_the_first_sync)
{
    struct sim *sim = shape_in_consensus(3, 1, _i);
    sim_failover(sim, REPLICA(0, 0), FAILOVER_PLAIN);
    expect_within(sim, !sim_is_primary(sim, PRIMARY(0)), 1000);
    sim_crash(sim, REPLICA(0, 0));
    expect_within(sim, sim_may_write(sim, PRIMARY(0)), 5000);
    expect_reached("former-primary-stands-unsynced");
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* In a cluster of one shard, the primary is the only voter. If it voted for both replicas, each
 * would become the only voter in its own view, and grant itself a lease. */
START_TEST(a_restarted_primary_votes_for_only_one_of_its_replicas)
{
    struct sim *sim = shape_in_classic(1, 2, _i);
    sim_restart(sim, 0, RESTART_EMPTY);
    expect_within(sim, !are_replicas_idle(sim), 3000);
    unsigned first = election_of(sim, 1) != ELECTION_IDLE ? 1 : 2, second = 3 - first;
    /* Slow down the primary's disk. This delays its vote, which is sent only after it is saved. */
    sim_set_disk(sim, 0, false, 20);
    expect_within(sim, sim_core(sim, 0)->voting.cast_count > 0, 1000);
    sim_set_disk(sim, 0, false, 0);
    sim_keep_busy(sim, first, 1000);
    ck_assert(sim_failover(sim, second, FAILOVER_FORCE));
    expect_throughout(sim, !sim_is_primary(sim, second), 900);
    expect_reached("primary-has-voted-for-rival");
    heal_and_finish(sim, sim_is_classic);
}
END_TEST

/* Sends an outdated FAIL message about node `subject`, as if the network had delayed the message
 * until that node had recovered. */
static void send_late_fail(struct sim *sim, sim_who from, sim_who to, sim_who subject)
{
    struct sim_node *sender = sim_node(sim, from);
    const struct peer *receiver = peers_find(sender->core, &sim_node(sim, to)->id);
    struct cluster_message *message = message_start(sender->core, MESSAGE_FAIL);
    message->subject = sim_id(sim, subject);
    sim_disturb(sim, sim_node(sim, subject));
    net_send(sim, sender, receiver->outbound->number, message);
}

START_TEST(three_replicas_do_not_pass_a_late_fail_around)
{
    struct sim *sim = shape_in_classic(3, 3, _i);
    /* Send a replica an outdated FAIL message about its primary, until the replica stands for
     * election and passes the FAIL on. That may take several tries, because a PONG from the primary
     * can arrive first. */
    for (int i = 0; i < 10 && !marks_was_reached("sibling-repeats-old-fail"); i++) {
        send_late_fail(sim, PRIMARY(1), REPLICA(0, 0), PRIMARY(0));
        expect_throughout(sim, sim_is_primary(sim, PRIMARY(0)), 1600);
    }
    expect_reached("sibling-repeats-old-fail");
    expect_throughout(sim, are_replicas_idle(sim) && sim_may_write(sim, PRIMARY(0)), 3000);
    heal_and_finish(sim, sim_is_classic);
}
END_TEST

/* A leader that becomes the sole voter must mark the primary that it suspects as failed by itself:
 * no further failure report will arrive to make it count the reports again. */
START_TEST(a_leader_that_becomes_the_sole_voter_fails_the_primary_that_it_suspects)
{
    struct sim *sim = shape_in_consensus(1, 2, _i);
    const unsigned leader = 0, primary = 1, other = 2;
    sim_failover(sim, primary, FAILOVER_PLAIN);
    expect_within(sim, sim_may_write(sim, primary), 1000);
    sim_run(sim, 3000);
    ck_assert_uint_eq(sim_leader(sim), leader);
    cut_both_ways(sim, leader, primary);
    expect_within(sim, sim_core(sim, leader)->suspect_count > 0, 5000);
    order_about(sim, leader, ORDER_FORGET, other);
    expect_within(sim, view_of(sim, leader).voter_count == 1, 5000);
    expect_within(sim, sim_may_write(sim, leader), 5000);
    expect_reached("new-voters-fail-suspect");
    sim_destroy(sim);
}
END_TEST

int main(void)
{
    TCase *tcase = tcase_create("group elections");
    tcase_add_loop_test(
        tcase, a_replica_yields_to_a_better_sibling_that_asked_before_the_ranks_were_known, 1, 4);
    tcase_add_loop_test(
        tcase, a_primary_takes_its_slots_back_if_its_successor_dies_before_the_first_sync, 1, 4);
    tcase_add_loop_test(tcase, a_restarted_primary_votes_for_only_one_of_its_replicas, 1, 4);
    tcase_add_loop_test(tcase, three_replicas_do_not_pass_a_late_fail_around, 1, 4);
    tcase_add_loop_test(
        tcase, a_leader_that_becomes_the_sole_voter_fails_the_primary_that_it_suspects, 1, 4);
    return run_stories(tcase, "group elections");
}
