/* Scenarios of slot ownership and the right to write: a missed epoch, two election winners with
 * slow disks, forced failovers, and a short total network outage. */
#include "sim/story_test.h"

#include <string.h>

static bool first_shard_has_a_new_primary(struct sim *sim)
{
    unsigned owner = sim_owner_of(sim, 0);
    return owner != sim_index(sim, PRIMARY(0)) && owner != UINT32_MAX;
}

static struct sim *healthy_world(struct sim_options options)
{
    struct sim *sim = sim_create(&options);
    wait_for(sim, sim_is_healthy, 10000, PRIMARY(0));
    sim_run(sim, 3000); /* let the replicas sync, and every link carry some packets */
    sim_expect_no_violation(sim);
    sim_mark(sim);
    return sim;
}

/* --- an epoch that the successor has missed --- */

START_TEST(a_replica_that_missed_its_primarys_last_epoch_learns_it_and_wins)
{
    struct sim *sim = healthy_world((struct sim_options){
        .primaries = 3, .replicas = 1, .seed = (uint64_t)_i, .node_timeout_ms = 5000 });
    /* From now on the primary's packets reach only the voters. */
    sim_cut(sim, PRIMARY(0), REPLICA(0, 0));
    struct cluster_order bump = { .type = ORDER_BUMP_EPOCH };
    ck_assert(sim_order(sim, PRIMARY(0), &bump, NULL));
    sim_run(sim, 20);
    sim_crash(sim, PRIMARY(0));
    wait_for(sim, first_shard_has_a_new_primary, 1200, REPLICA(0, 0));
    sim_destroy(sim);
}
END_TEST

/* --- two winners --- */

/* Returns the replica of the first shard that got the `count`-th vote of another shard's primary,
 * according to that primary's log. */
static unsigned voted_for(struct sim *sim, unsigned count)
{
    for (unsigned voter = 1; voter < 3; voter++) {
        const char *at = sim_trace(sim, PRIMARY(voter));
        for (unsigned i = 0; i < count && at != NULL; i++) {
            at = strstr(at, "Voted for replica node ");
            if (at != NULL) at += strlen("Voted for replica node ");
        }
        if (at != NULL) return (unsigned)atoi(at);
    }
    return UINT32_MAX;
}

static bool first_has_votes(struct sim *sim)
{
    return voted_for(sim, 1) != UINT32_MAX;
}

static bool second_has_votes(struct sim *sim)
{
    return voted_for(sim, 2) != UINT32_MAX;
}

START_TEST(a_winner_whose_save_takes_long_writes_nothing_that_a_later_one_discards)
{
    struct sim *sim = healthy_world((struct sim_options){ .primaries = 3,
                                                          .replicas = 2,
                                                          .seed = (uint64_t)_i,
                                                          .node_timeout_ms = 5000,
                                                          .poll_ms = 1 });
    sim_crash(sim, PRIMARY(0));
    wait_for(sim, first_has_votes, 2000, PRIMARY(1));
    unsigned first = voted_for(sim, 1);
    sim_set_disk(sim, first, false, 500);
    /* If no second election happens, there is nothing to test: the first election's winner had
     * finished saving before its disk became slow. */
    if (!sim_run_until(sim, second_has_votes, 1000)) {
        sim_destroy(sim);
        return;
    }
    unsigned second = voted_for(sim, 2);
    ck_assert_uint_ne(first, second);
    /* Make further saves fast again at the replica that won the first election. */
    sim_set_disk(sim, first, false, 0);
    sim_set_disk(sim, second, false, 500);
    uint64_t before = sim_offset(sim, first);
    /* Two replicas have won elections in turn. Run until the first has saved its promotion, while
     * the second's save is still pending. */
    sim_run(sim, 400);
    uint64_t written = sim_offset(sim, first) - before;
    sim_set_disk(sim, second, false, 0);
    wait_for(sim, sim_is_healthy, 10000, second);
    ck_assert(written == 0 || sim_is_primary(sim, first));
    sim_destroy(sim);
}
END_TEST

/* Two replicas of a shard win elections in turn, and the second dies before any node learns of its
 * win. It may return and own the slots by its newer epoch. So until the first winner has the newer
 * epoch, it must accept no write that would then be lost. */
START_TEST(a_winner_that_a_dead_one_may_overrule_waits_for_it_or_for_an_operator)
{
    struct sim *sim = healthy_world((struct sim_options){ .primaries = 3,
                                                          .replicas = 2,
                                                          .seed = (uint64_t)_i,
                                                          .node_timeout_ms = 5000,
                                                          .poll_ms = 1 });
    sim_crash(sim, PRIMARY(0));
    wait_for(sim, first_has_votes, 2000, PRIMARY(1));
    unsigned first = voted_for(sim, 1);
    sim_set_disk(sim, first, false, 500);
    bool has_second = sim_run_until(sim, second_has_votes, 1000);
    sim_set_disk(sim, first, false, 0);
    if (has_second) sim_power_off(sim, voted_for(sim, 2));
    uint64_t before = sim_offset(sim, first);
    sim_run(sim, 2000);
    /* Two replicas were elected in turn. If the second one's claim to the slots got out before it
     * died, the first is no primary, and there is nothing to test. */
    if (!sim_is_primary(sim, first)) {
        sim_destroy(sim);
        return;
    }
    struct cluster_order bump = { .type = ORDER_BUMP_EPOCH };
    if (has_second && sim_offset(sim, first) == before) sim_order(sim, first, &bump, NULL);
    sim_run(sim, 3000);
    sim_expect_no_violation(sim);
    ck_assert_msg(sim_offset(sim, first) > before, "%s", sim_trace(sim, first));
    sim_destroy(sim);
}
END_TEST

START_TEST(a_replica_with_a_slow_disk_takes_over_all_the_same)
{
    struct sim *sim = healthy_world((struct sim_options){
        .primaries = 3, .replicas = 1, .seed = (uint64_t)_i, .node_timeout_ms = 5000 });
    sim_set_disk(sim, REPLICA(0, 0), false, 200 + 50 * _i);
    sim_crash(sim, PRIMARY(0));
    wait_for(sim, first_shard_has_a_new_primary, 3000, REPLICA(0, 0));
    sim_destroy(sim);
}
END_TEST

START_TEST(a_replica_takes_over_when_all_disks_are_slow)
{
    struct sim *sim = healthy_world((struct sim_options){
        .primaries = 3, .replicas = 1, .seed = (uint64_t)_i, .node_timeout_ms = 15000 });
    sim_set_disk(sim, REPLICA(0, 0), false, 300 * _i);
    sim_set_disk(sim, PRIMARY(1), false, 300 * _i);
    sim_set_disk(sim, PRIMARY(2), false, 300 * _i);
    sim_crash(sim, PRIMARY(0));
    wait_for(sim, first_shard_has_a_new_primary, 10000, REPLICA(0, 0));
    sim_destroy(sim);
}
END_TEST

/* --- by force --- */

START_TEST(a_forced_failover_has_no_two_owners_that_write)
{
    struct sim *sim = healthy_world((struct sim_options){
        .primaries = 3, .replicas = 1, .seed = (uint64_t)_i, .node_timeout_ms = 15000 });
    /* No assertion about two writers is needed here: the simulator's checker sees every write. */
    ck_assert(sim_failover(sim, REPLICA(0, 0), FAILOVER_FORCE));
    wait_for(sim, first_shard_has_a_new_primary, 1000, REPLICA(0, 0));
    wait_for(sim, sim_is_healthy, 10000, PRIMARY(0));
    ck_assert(!sim_is_primary(sim, PRIMARY(0)));
    sim_destroy(sim);
}
END_TEST

START_TEST(a_forced_failover_waits_until_a_primary_that_cannot_hear_of_it_has_stopped)
{
    struct sim *sim = healthy_world((struct sim_options){
        .primaries = 3, .replicas = 1, .seed = (uint64_t)_i, .node_timeout_ms = 8000 });
    sim_cut(sim, REPLICA(0, 0), PRIMARY(0));
    sim_cut(sim, PRIMARY(0), REPLICA(0, 0));
    ck_assert(sim_failover(sim, REPLICA(0, 0), FAILOVER_FORCE));
    wait_for(sim, first_shard_has_a_new_primary, 12000, REPLICA(0, 0));
    sim_run(sim, 3000);
    sim_expect_no_violation(sim);
    sim_heal(sim);
    wait_for(sim, sim_is_healthy, 30000, PRIMARY(0));
    ck_assert(!sim_is_primary(sim, PRIMARY(0)));
    sim_destroy(sim);
}
END_TEST

/* --- without any network --- */

static bool has_failures(struct sim *sim)
{
    for (unsigned i = 0; i < sim_node_count(sim); i++)
        if (cluster_count_failures(sim_core(sim, i)).nodes_fail > 0) return true;
    return false;
}

START_TEST(after_a_moment_without_network_the_cluster_serves_at_once)
{
    time_ms timeout_ms = _i % 2 ? 1000 : 2000;
    struct sim *sim = healthy_world((struct sim_options){
        .primaries = 3, .replicas = 1, .seed = (uint64_t)_i, .node_timeout_ms = timeout_ms });
    for (unsigned i = 0; i < sim_node_count(sim); i++) sim_isolate(sim, i);
    sim_run(sim, 3000 + 500 * _i);
    ck_assert(!has_failures(sim));
    sim_heal(sim);
    wait_for(sim, sim_is_healthy, 1500, PRIMARY(0));
    sim_run(sim, 10000);
    ck_assert(!has_failures(sim));
    for (unsigned shard = 0; shard < 3; shard++) ck_assert(sim_is_primary(sim, PRIMARY(shard)));
    sim_expect_no_violation(sim);
    sim_destroy(sim);
}
END_TEST

START_TEST(an_unreplaced_primary_serves_as_soon_as_it_is_reachable_again)
{
    struct sim *sim = healthy_world(
        (struct sim_options){ .primaries = 5, .seed = (uint64_t)_i, .node_timeout_ms = 3000 });
    sim_isolate(sim, PRIMARY(0));
    sim_run(sim, 6000);
    ck_assert(has_failures(sim));
    sim_heal(sim);
    wait_for(sim, sim_is_healthy, 1500, PRIMARY(1));
    sim_destroy(sim);
}
END_TEST

int main(void)
{
    TCase *tcase = tcase_create("owners");
    tcase_set_timeout(tcase, 60);
    tcase_add_loop_test(tcase, a_replica_that_missed_its_primarys_last_epoch_learns_it_and_wins, 1,
                        11);
    tcase_add_loop_test(
        tcase, a_winner_whose_save_takes_long_writes_nothing_that_a_later_one_discards, 1, 21);
    tcase_add_loop_test(
        tcase, a_winner_that_a_dead_one_may_overrule_waits_for_it_or_for_an_operator, 1, 11);
    tcase_add_loop_test(tcase, a_replica_with_a_slow_disk_takes_over_all_the_same, 1, 11);
    tcase_add_loop_test(tcase, a_replica_takes_over_when_all_disks_are_slow, 1, 4);
    tcase_add_loop_test(tcase, a_forced_failover_has_no_two_owners_that_write, 1, 11);
    tcase_add_loop_test(
        tcase, a_forced_failover_waits_until_a_primary_that_cannot_hear_of_it_has_stopped, 1, 11);
    tcase_add_loop_test(tcase, after_a_moment_without_network_the_cluster_serves_at_once, 1, 11);
    tcase_add_loop_test(tcase, an_unreplaced_primary_serves_as_soon_as_it_is_reachable_again, 1,
                        11);
    return run_stories(tcase, "owners");
}
