/* Scenarios of shards in classic mode that wait for an absent node. */
#include "sim/group/story_test.h"
#include "sim/outage/internal.h"
#include "sim/outage_history.h"

#define MINUTE_MS 60000

/* The replica has no stream, so it hears its primary only by PINGs that are seconds apart. The
 * primary serves until it fails, at another moment between two PINGs in each run. */
START_TEST(the_minute_begins_no_sooner_than_the_primary_fails)
{
    struct sim *sim = sim_create(&(struct sim_options){ .primaries = 3,
                                                        .replicas = 1,
                                                        .seed = 1,
                                                        .files = SIM_FILES_AOF,
                                                        .accept_loss = LOSS_YES,
                                                        .node_timeout_ms = 15000,
                                                        .has_outage = true });
    const sim_who replica = REPLICA(0, 0);
    wait_for(sim, sim_is_healthy, 20000, PRIMARY(0));
    sim_run(sim, 5000);
    sim_crash(sim, replica);
    sim_restart(sim, replica, RESTART_WITH_DATA);
    struct sim_data *data = &sim_node(sim, replica)->data;
    expect_within(sim, data->stream == STREAM_SYNCING, 5000);
    data->syncs_us = TIME_NEVER;
    sim_run(sim, 20000 + 1500 * (_i / 2));
    ck_assert(sim_may_write(sim, PRIMARY(0)));
    if (_i % 2 == 0)
        sim_crash(sim, PRIMARY(0));
    else
        sim_power_off(sim, PRIMARY(0));
    expect_throughout(sim, !sim_is_primary(sim, replica), MINUTE_MS - 100);
    expect_within(sim, sim_may_write(sim, replica), 15000 / 2 + 2000);
    sim_destroy(sim);
}
END_TEST

static void watch(struct outage *outage, time_ms duration_ms)
{
    for (; duration_ms > 0 && !outage->has_failed; duration_ms -= OUTAGE_POLL_MS)
        outage_step(outage);
}

/* The voters have saved their votes, but not the outcome. For all they know the winner may serve,
 * so the former primary gets no lease until the winner is back. */
START_TEST(a_shard_awaits_a_winner_that_its_voters_have_forgotten)
{
    struct sim *sim = sim_create(&(struct sim_options){ .primaries = 3,
                                                        .replicas = 1,
                                                        .seed = (uint64_t)_i,
                                                        .files = SIM_FILES_NONE,
                                                        .has_outage = true });
    wait_for(sim, sim_is_healthy, 20000, PRIMARY(0));
    sim_run(sim, 5000);
    struct outage_world world = outage_world_of(sim);
    struct outage outage;
    outage_init(&outage, &world);
    struct outage_node *winner = &outage.nodes[sim_index(sim, REPLICA(0, 0))];
    outage_act(&outage, &outage.nodes[0], OUTAGE_CRASH);
    expect_within(sim, sim_is_primary(sim, winner->who), 5000);
    NODES_EACH(&outage, node) if (node->core != NULL) outage_act(&outage, node, OUTAGE_POWER_OFF);
    NODES_EACH(&outage, node) if (node != winner) outage_act(&outage, node, OUTAGE_START);
    watch(&outage, MINUTE_MS);
    sim_expect_no_violation(sim);
    expect_reached("voters-do-not-know-winner");
    ck_assert_uint_eq(writer_of(sim, 0), NOBODY);
    outage_act(&outage, winner, OUTAGE_START);
    watch(&outage, 20000);
    sim_expect_no_violation(sim);
    ck_assert(outage_is_over(&outage));
    sim_destroy(sim);
}
END_TEST

static bool most_know_owner(struct sim *sim, sim_who owner)
{
    struct node_id id = sim_id(sim, owner);
    unsigned count = 0;
    for (unsigned who = 0; who < sim_node_count(sim); who++) {
        const struct cluster *core = sim_core(sim, who);
        if (core == NULL) continue;
        count += node_id_equal(cluster_peer_id(core, (size_t)cluster_slot_owners(core)[0]), &id);
    }
    return count > sim_node_count(sim) / 2;
}

/* All nodes have heard of the winner, and lose their power before they have saved that. Its
 * predecessor returns without data, and waits for it. That is no late failover. */
START_TEST(a_predecessor_that_returns_as_the_owner_awaits_the_winner)
{
    struct sim *sim = sim_create(&(struct sim_options){
        .primaries = 3, .replicas = 1, .seed = (uint64_t)_i, .files = SIM_FILES_AOF });
    const sim_who winner = REPLICA(0, 0);
    wait_for(sim, sim_is_healthy, 20000, PRIMARY(0));
    sim_run(sim, 5000);
    sim_crash(sim, PRIMARY(0));
    expect_within(sim, sim_is_primary(sim, winner), 5000);
    for (unsigned who = 1; who < sim_node_count(sim); who++)
        if (who != sim_index(sim, winner)) sim_set_disk(sim, who, false, 500);
    expect_within(sim, most_know_owner(sim, winner), 400);
    sim_power_off(sim, winner);
    for (unsigned who = 0; who < sim_node_count(sim); who++) {
        if (sim_core(sim, who) != NULL) sim_power_off(sim, who);
        sim_set_disk(sim, who, false, 0);
    }
    for (unsigned who = 0; who < sim_node_count(sim); who++)
        if (who != sim_index(sim, winner))
            sim_restart(sim, who, who == 0 ? RESTART_EMPTY : RESTART_WITH_DATA);
    sim_run(sim, 20000);
    sim_expect_no_violation(sim);
    expect_reached("predecessor-restarts-as-owner");
    ck_assert_uint_eq(writer_of(sim, 0), NOBODY);
    sim_restart(sim, winner, RESTART_WITH_DATA);
    expect_within(sim, sim_may_write(sim, winner), 20000);
    sim_destroy(sim);
}
END_TEST

/* The bits of `_i` choose the nodes that lose their power before they have saved who has won. */
START_TEST(a_shard_heals_if_any_node_remembers_the_winner)
{
    struct sim *sim = sim_create(&(struct sim_options){
        .primaries = 3, .replicas = 1, .seed = 1, .files = SIM_FILES_NONE, .has_outage = true });
    wait_for(sim, sim_is_healthy, 20000, PRIMARY(0));
    sim_run(sim, 5000);
    struct outage_world world = outage_world_of(sim);
    struct outage outage;
    outage_init(&outage, &world);
    struct outage_node *winner = &outage.nodes[sim_index(sim, REPLICA(0, 0))];
    outage_act(&outage, &outage.nodes[0], OUTAGE_CRASH);
    expect_within(sim, sim_is_primary(sim, winner->who), 5000);
    watch(&outage, OUTAGE_POLL_MS);
    outage_act(&outage, winner, OUTAGE_POWER_OFF);
    const sim_who others[] = { PRIMARY(1), PRIMARY(2), REPLICA(1, 0), REPLICA(2, 0) };
    for (unsigned i = 0; i < COUNT_OF(others); i++)
        if (_i >> i & 1)
            outage_act(&outage, &outage.nodes[sim_index(sim, others[i])], OUTAGE_POWER_OFF);
    NODES_EACH(&outage, node)
    if (node != winner && node->core == NULL) outage_act(&outage, node, OUTAGE_START);
    watch(&outage, MINUTE_MS);
    sim_expect_no_violation(sim);
    ck_assert(outage_is_over(&outage));
    sim_destroy(sim);
}
END_TEST

int main(void)
{
    TCase *tcase = tcase_create("waits");
    tcase_add_loop_test(tcase, the_minute_begins_no_sooner_than_the_primary_fails, 0, 8);
    tcase_add_loop_test(tcase, a_shard_awaits_a_winner_that_its_voters_have_forgotten, 1, 4);
    tcase_add_loop_test(tcase, a_shard_heals_if_any_node_remembers_the_winner, 0, 15);
    tcase_add_loop_test(tcase, a_predecessor_that_returns_as_the_owner_awaits_the_winner, 1, 4);
    return run_stories(tcase, "waits");
}
