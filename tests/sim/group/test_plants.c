/* Scenarios in which a single rule, about leases or about switching the cluster's mode, keeps two
 * primaries from writing at once. Each scenario runs twice. With the rule, a replica must take
 * over. With a planted bug that breaks the rule, the named invariant must catch the bug. Each
 * scenario's function returns that replica. */
#include "sim/group/story_test.h"

static void force(struct sim *sim, unsigned replica)
{
    run_until(sim, view_of(sim, replica).has_quorum, 1000);
    sim_failover(sim, replica, FAILOVER_FORCE);
}

/* --- one shard --- */

/* A scenario in which the voters restart, and so forget the lease that they have granted to an
 * isolated primary. */
static unsigned voters_restart_during_a_lease(struct sim *sim)
{
    sim_isolate(sim, PRIMARY(0));
    sim_restart(sim, 1, RESTART_WITH_DATA);
    sim_restart(sim, 2, RESTART_WITH_DATA);
    sim_run(sim, 100);
    force(sim, 1);
    return 1;
}

/* A restarted primary must not go on serving in its old tenure (its term as primary). Voters that
 * know of the restart let a successor start at once, without waiting for that tenure's lease to
 * end. */
static unsigned a_restarted_primary_is_cut_off(struct sim *sim)
{
    sim_restart(sim, PRIMARY(0), RESTART_WITH_DATA);
    run_until(sim, sim_may_write(sim, PRIMARY(0)), 5000);
    sim_run(sim, 1000);
    unsigned primary = sim_owner_of(sim, 0), replica = (primary + 1) % 3;
    sim_isolate(sim, primary);
    force(sim, replica);
    return replica;
}

/* Restarts an isolated primary without its metadata file. It must not fall back to classic mode,
 * where the primary of a single shard needs no lease to accept writes. */
static unsigned a_primary_loses_its_store_and_is_cut_off(struct sim *sim)
{
    sim_crash(sim, PRIMARY(0));
    sim_isolate(sim, PRIMARY(0));
    sim_lose_store(sim, PRIMARY(0), true);
    sim_restart(sim, PRIMARY(0), RESTART_WITH_DATA);
    sim_run(sim, 8000);
    return sim_is_primary(sim, 1) ? 1 : 2;
}

/* --- one shard that is switching on --- */

static bool has_accepted_on(struct sim *sim, unsigned who)
{
    struct group_view view = view_of(sim, who);
    return view.store != NULL && consensus_value_stamp(view.store->accepted).version == 2;
}

/* The primary is the leader. It proposes to turn consensus mode on, and is cut off before it hears
 * the answers. */
static void cut_off_prepared_primary(struct sim *sim)
{
    all_say(sim, CONSENSUS_YES);
    run_until(sim, has_accepted_on(sim, PRIMARY(0)), 5000);
    for (unsigned i = 1; i < sim_node_count(sim); i++) sim_cut(sim, i, PRIMARY(0));
    for (unsigned i = 1; i < sim_node_count(sim); i++) run_until(sim, has_accepted_on(sim, i), 100);
    sim_isolate(sim, PRIMARY(0));
    ck_assert_uint_eq(view_of(sim, PRIMARY(0)).mode, MODE_PREPARING);
}

static unsigned a_prepared_primary_misses_the_outcome(struct sim *sim)
{
    cut_off_prepared_primary(sim);
    sim_run(sim, 8000);
    return sim_is_primary(sim, 1) ? 1 : 2;
}

/* A primary proposes the switch to consensus mode, and is cut off before it hears the answers.
 * Later it reaches only node 4, which had agreed, but has forgotten that in a downgrade and now
 * refuses. The primary must still not write beside the replica that has replaced it. */
static unsigned a_prepared_primary_hears_only_a_node_with_a_new_store(struct sim *sim)
{
    cut_off_prepared_primary(sim);
    sim_restart_as(sim, 4, true);
    sim_restart_as(sim, 4, false);
    sim_crash(sim, 4);
    sim_run(sim, 8000);
    for (unsigned i = 1; i < 4; i++) cut_both_ways(sim, i, 4);
    /* Reconnects node 4 and the primary. */
    sim->cuts[4] = sim->cuts[(size_t)4 * sim->node_count] = 0;
    net_release(sim);
    sim_restart(sim, 4, RESTART_WITH_DATA);
    sim_run(sim, 8000);
    unsigned replica = 1;
    while (replica < 3 && !sim_is_primary(sim, replica)) replica++;
    return replica;
}

/* --- three shards of two: five nodes vote, and one primary does not --- */

static unsigned primary_without_vote(struct sim *sim)
{
    unsigned primary = 0;
    while (is_voter(sim, primary, primary)) primary++;
    ck_assert_uint_lt(primary, 3);
    return primary;
}

/* Cuts a primary off from the other primaries, so that its lease comes from the three replicas
 * alone, and then from all nodes. Returns that primary. */
static unsigned cut_off_from_primaries_then_from_all(struct sim *sim)
{
    unsigned primary = primary_without_vote(sim);
    cut_both_ways(sim, primary, (primary + 1) % 3);
    cut_both_ways(sim, primary, (primary + 2) % 3);
    sim_run(sim, 5000);
    ck_assert(sim_may_write(sim, primary));
    sim_isolate(sim, primary);
    return primary;
}

/* Scenario: an isolated primary holds a lease from three of the five voters. CLUSTER FORGET removes
 * two of those three, so the two voters that granted no lease become a majority. The primary's
 * replica is then told to force a failover. */
static unsigned the_voters_change_during_a_lease(struct sim *sim)
{
    unsigned primary = cut_off_from_primaries_then_from_all(sim), other = (primary + 1) % 3;
    order_about(sim, other, ORDER_FORGET, REPLICA(other, 0));
    order_about(sim, other, ORDER_FORGET, REPLICA((primary + 2) % 3, 0));
    force(sim, sim_index(sim, REPLICA(primary, 0)));
    return sim_index(sim, REPLICA(primary, 0));
}

/* Ends consensus mode while an isolated primary still holds a lease, and forces a failover. The two
 * other primaries then vote in classic mode, although they had no part in granting that lease. */
static unsigned the_group_ends_during_a_lease(struct sim *sim)
{
    all_say(sim, CONSENSUS_AUTO);
    sim_run(sim, 100);
    unsigned primary = cut_off_from_primaries_then_from_all(sim);
    unsigned replica = sim_index(sim, REPLICA(primary, 0));
    sim_set_consensus(sim, replica, CONSENSUS_NO);
    expect_within(sim, view_of(sim, replica).mode == MODE_CLASSIC, 1000);
    sim_run(sim, 100);
    sim_failover(sim, replica, FAILOVER_FORCE);
    return replica;
}

/* A network cut leaves the primary in contact with three of the five voters. One of the three
 * accepts the removal of another, but never hears that the removal was committed. After a second
 * change of the voters, the leader and the primary's replica are a majority by themselves. The
 * primary must stop writing before they promote that replica. */
static unsigned a_primary_misses_two_changes_of_the_voters(struct sim *sim)
{
    unsigned primary = primary_without_vote(sim), leader = sim_leader(sim);
    unsigned replica = sim_index(sim, REPLICA(primary, 0));
    unsigned helper = sim_index(sim, REPLICA(leader, 0));
    for (unsigned i = 0; i < sim_node_count(sim); i++) {
        if (i == leader || i == replica || i == helper) continue;
        cut_both_ways(sim, i, leader);
        cut_both_ways(sim, i, replica);
    }
    /* Force a change of the voters by telling the leader to forget one of them; this partial
     * network cut alone would cause none. The voters that the leader cannot hear are then removed
     * first. */
    sim_run(sim, 6000);
    sim_order(sim, leader,
              &(struct cluster_order){ .type = ORDER_FORGET, .id = sim_id(sim, helper) }, NULL);
    run_until(sim, store_of(sim, helper)->accepted->config.count == 4, 20000);
    sim_cut(sim, leader, helper);
    sim_cut(sim, replica, helper);
    sim_run(sim, 15000);
    return replica;
}

static const struct {
    unsigned (*story)(struct sim *sim);
    unsigned primaries, replicas;
    bool begins_classic;
    enum cluster_plant plant;
    const char *invariant;
} rows[] = {
    // clang-format off
    { voters_restart_during_a_lease, 1, 2, false, PLANT_FENCE_AFTER_START, "one-writer" },
    { a_restarted_primary_is_cut_off, 1, 2, false, PLANT_RESTARTED_SERVES, "one-writer" },
    { a_primary_loses_its_store_and_is_cut_off, 1, 2, false,
      PLANT_LOST_STORE_IS_CLASSIC, "no-classic-member" },
    { a_prepared_primary_misses_the_outcome, 1, 2, true, PLANT_PREPARED_ONE_LEASE, "one-writer" },
    { a_prepared_primary_misses_the_outcome, 1, 2, true,
      PLANT_RELEASE_BY_TIMEOUT, "no-classic-member" },
    { a_prepared_primary_hears_only_a_node_with_a_new_store, 1, 4, true,
      PLANT_REFUSAL_BY_NEW_STORE, "no-classic-member" },
    { the_voters_change_during_a_lease, 3, 1, false, PLANT_FENCE_AFTER_CONFIG, "one-writer" },
    { the_group_ends_during_a_lease, 3, 1, false, PLANT_NO_WAIT_AFTER_OFF, "one-writer" },
    { a_primary_misses_two_changes_of_the_voters, 3, 1, false,
      PLANT_GRANT_ACROSS_CONFIGS, "one-writer" },
    // clang-format on
};

static struct sim *play(int row, enum cluster_plant plant, unsigned *replica)
{
    struct sim *sim = sim_create(&(struct sim_options){ .primaries = rows[row].primaries,
                                                        .replicas = rows[row].replicas,
                                                        .seed = 1,
                                                        .has_consensus = true,
                                                        .serves_partly = true,
                                                        .plant = plant });
    for (unsigned i = 0; i < sim_node_count(sim); i++)
        sim_node(sim, i)->options.prefers_replica_voters = true;
    all_say(sim, rows[row].begins_classic ? CONSENSUS_AUTO : CONSENSUS_YES);
    wait_for(sim, rows[row].begins_classic ? sim_is_classic : sim_has_consensus, 10000, 0);
    sim_run(sim, 3000);
    *replica = rows[row].story(sim);
    run_until(sim, sim_may_write(sim, *replica), 10000);
    sim_run(sim, 2000);
    return sim;
}

START_TEST(with_the_rule_a_replica_becomes_the_only_writer)
{
    unsigned replica;
    struct sim *sim = play(_i, PLANT_NONE, &replica);
    sim_expect_no_violation(sim);
    ck_assert(sim_may_write(sim, replica));
    sim_destroy(sim);
}
END_TEST

START_TEST(without_it_the_invariant_is_violated)
{
    unsigned replica;
    struct sim *sim = play(_i, rows[_i].plant, &replica);
    ck_assert_pstr_eq(sim->invariant, rows[_i].invariant);
    sim_destroy(sim);
}
END_TEST

int main(void)
{
    TCase *tcase = tcase_create("group plants");
    tcase_add_loop_test(tcase, with_the_rule_a_replica_becomes_the_only_writer, 0, COUNT_OF(rows));
    tcase_add_loop_test(tcase, without_it_the_invariant_is_violated, 0, COUNT_OF(rows));
    return run_stories(tcase, "group plants");
}
