/* Stories of failover: who takes over, how fast, and what the old primary may still do. */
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
    sim_run(sim, 3000); /* replicas are in sync, links have carried packets */
    sim_expect_no_violation(sim);
    sim_mark(sim);
    return sim;
}

START_TEST(a_replica_takes_over_within_a_second_when_its_primary_dies)
{
    struct sim *sim = healthy_world((struct sim_options){
        .primaries = 3, .replicas = 1, .seed = (uint64_t)_i, .node_timeout_ms = 15000 });
    sim_crash(sim, PRIMARY(0));
    wait_for(sim, first_shard_has_a_new_primary, 1200, REPLICA(0, 0));
    ck_assert_uint_eq(sim_owner_of(sim, 0), sim_index(sim, REPLICA(0, 0)));
    wait_for(sim, sim_agrees, 2000, REPLICA(0, 0));
    sim_destroy(sim);
}
END_TEST

START_TEST(a_silent_machine_is_replaced_within_one_and_a_half_timeouts)
{
    struct sim *sim = healthy_world((struct sim_options){
        .primaries = 3, .replicas = 1, .seed = (uint64_t)_i, .node_timeout_ms = 4000 });
    sim_power_off(sim, PRIMARY(0));
    wait_for(sim, first_shard_has_a_new_primary, 4000 * 3 / 2 + 2000, REPLICA(0, 0));
    sim_destroy(sim);
}
END_TEST

START_TEST(of_two_replicas_the_one_with_more_data_wins)
{
    struct sim *sim = healthy_world((struct sim_options){ .primaries = 3,
                                                          .replicas = 2,
                                                          .seed = (uint64_t)_i,
                                                          .no_writes = true,
                                                          .node_timeout_ms = 5000 });
    unsigned better = _i % 2, worse = 1 - better;
    sim_crash(sim, PRIMARY(0));
    sim_set_offset(sim, REPLICA(0, better), 5000);
    sim_set_offset(sim, REPLICA(0, worse), 4000);
    wait_for(sim, first_shard_has_a_new_primary, 3000, REPLICA(0, better));
    ck_assert_uint_eq(sim_owner_of(sim, 0), sim_index(sim, REPLICA(0, better)));
    sim_destroy(sim);
}
END_TEST

/* In both modes, for each of three replicas, and also when it lacks one byte. */
START_TEST(a_priority_decides_only_among_replicas_with_the_same_data)
{
    unsigned preferred = _i % 3, second = (preferred + 1) % 3;
    bool is_behind = _i / 3 % 2, has_consensus = _i / 6;
    struct sim *sim = healthy_world((struct sim_options){ .primaries = 3,
                                                          .replicas = 3,
                                                          .seed = (uint64_t)_i,
                                                          .has_consensus = has_consensus,
                                                          .no_writes = true,
                                                          .node_timeout_ms = 5000 });
    if (has_consensus) wait_for(sim, sim_has_consensus, 30000, PRIMARY(0));
    for (unsigned i = 0; i < 3; i++) sim_set_priority(sim, REPLICA(0, (preferred + i) % 3), i);
    sim_crash(sim, PRIMARY(0));
    for (unsigned i = 0; i < 3; i++)
        sim_set_offset(sim, REPLICA(0, i), 5000 - (is_behind && i == preferred));
    sim_who winner = REPLICA(0, is_behind ? second : preferred);
    wait_for(sim, first_shard_has_a_new_primary, 1200, winner);
    ck_assert_uint_eq(sim_owner_of(sim, 0), sim_index(sim, winner));
    sim_destroy(sim);
}
END_TEST

static bool three_shards_have_new_primaries(struct sim *sim)
{
    for (unsigned shard = 0; shard < 3; shard++)
        if (!sim_is_primary(sim, REPLICA(shard, 0)) && !sim_is_primary(sim, REPLICA(shard, 1)))
            return false;
    return true;
}

START_TEST(three_shards_of_seven_that_lose_their_primaries_at_once_are_all_replaced)
{
    struct sim *sim = healthy_world((struct sim_options){
        .primaries = 7, .replicas = 2, .seed = (uint64_t)_i, .node_timeout_ms = 5000 });
    for (unsigned shard = 0; shard < 3; shard++) sim_crash(sim, PRIMARY(shard));
    wait_for(sim, three_shards_have_new_primaries, 3000, REPLICA(0, 0));
    wait_for(sim, sim_agrees, 5000, REPLICA(0, 0));
    sim_destroy(sim);
}
END_TEST

START_TEST(a_primary_that_is_cut_off_stops_writing_before_its_successor_starts)
{
    struct sim *sim = healthy_world((struct sim_options){ .primaries = 3,
                                                          .replicas = 1,
                                                          .seed = (uint64_t)_i,
                                                          .drifts = true,
                                                          .node_timeout_ms = 3000 });
    sim_isolate(sim, PRIMARY(0)); /* the checker watches every acknowledged write */
    wait_for(sim, first_shard_has_a_new_primary, 3000 * 3 / 2 + 2000, REPLICA(0, 0));
    uint64_t stale = sim_offset(sim, PRIMARY(0));
    sim_run(sim, 5000);
    ck_assert_uint_eq(sim_offset(sim, PRIMARY(0)), stale);
    sim_heal(sim);
    wait_for(sim, sim_is_healthy, 15000, PRIMARY(0));
    ck_assert(!sim_is_primary(sim, PRIMARY(0)));
    sim_destroy(sim);
}
END_TEST

START_TEST(a_primary_that_comes_back_follows_its_successor)
{
    struct sim *sim =
        healthy_world((struct sim_options){ .primaries = 3, .replicas = 1, .seed = (uint64_t)_i });
    sim_crash(sim, PRIMARY(0));
    wait_for(sim, first_shard_has_a_new_primary, 10000, REPLICA(0, 0));
    sim_restart(sim, PRIMARY(0), RESTART_WITH_DATA);
    wait_for(sim, sim_is_healthy, 15000, PRIMARY(0));
    ck_assert(!sim_is_primary(sim, PRIMARY(0)));
    sim_destroy(sim);
}
END_TEST

START_TEST(an_owner_that_restarts_empty_leaves_the_shard_to_its_replica)
{
    struct sim *sim = healthy_world((struct sim_options){
        .primaries = 3, .replicas = 1, .seed = (uint64_t)_i, .node_timeout_ms = 5000 });
    uint64_t data = sim_offset(sim, REPLICA(0, 0));
    ck_assert_uint_gt(data, 0);
    sim_crash(sim, PRIMARY(0));
    sim_restart(sim, PRIMARY(0), RESTART_EMPTY);
    wait_for(sim, first_shard_has_a_new_primary, 10000, PRIMARY(0));
    ck_assert_uint_ge(sim_offset(sim, REPLICA(0, 0)), data);
    wait_for(sim, sim_is_healthy, 15000, PRIMARY(0));
    sim_destroy(sim);
}
END_TEST

static bool first_primary_asks_its_replica(struct sim *sim)
{
    return strstr(sim_trace(sim, PRIMARY(0)), "asking replica") != NULL;
}

static bool first_primary_may_write(struct sim *sim)
{
    return sim_may_write(sim, PRIMARY(0));
}

START_TEST(a_replica_that_was_given_up_while_it_hung_ignores_the_request_to_take_over)
{
    struct sim *sim = healthy_world((struct sim_options){
        .primaries = 3, .replicas = 1, .accept_loss = LOSS_YES, .poll_ms = 1,
        .seed = (uint64_t)_i });
    sim_crash(sim, PRIMARY(0));
    sim_restart(sim, PRIMARY(0), RESTART_EMPTY);
    wait_for(sim, first_primary_asks_its_replica, 2000, PRIMARY(0));
    sim_freeze(sim, REPLICA(0, 0), 70000);
    wait_for(sim, first_primary_may_write, 69000, PRIMARY(0));
    sim_run(sim, 15000);
    expect_reached("request-to-take-over-may-be-old");
    wait_for(sim, sim_is_healthy, 15000, PRIMARY(0));
    ck_assert(sim_is_primary(sim, PRIMARY(0)));
    sim_destroy(sim);
}
END_TEST

/* The primary has failed with more than its replica, which sleeps for another second. With an odd
 * seed a long command blocks it, which its shell does not report as a pause. */
static struct sim *world_with_sleeping_replica(int seed, uint64_t offset)
{
    struct sim *sim = healthy_world((struct sim_options){
        .primaries = 3, .replicas = 1, .no_writes = true, .node_timeout_ms = 5000,
        .silence_timeout_ms = seed % 4 < 2 ? 2000 : 0, .seed = (uint64_t)seed });
    (seed % 2 == 0 ? sim_freeze : sim_keep_busy)(sim, REPLICA(0, 0), 10000);
    sim_run(sim, 100);
    sim_set_offset(sim, PRIMARY(0), offset);
    sim_crash(sim, PRIMARY(0));
    sim_run(sim, 8900);
    return sim;
}

static void expect_first_primary_to_keep(struct sim *sim, uint64_t offset)
{
    sim_run(sim, 5000);
    sim_heal(sim);
    wait_for(sim, sim_is_healthy, 15000, PRIMARY(0));
    ck_assert(sim_is_primary(sim, PRIMARY(0)));
    ck_assert_uint_ge(sim_offset(sim, PRIMARY(0)), offset);
    sim_destroy(sim);
}

START_TEST(a_replica_that_wakes_with_its_primary_leaves_it_the_shard)
{
    struct sim *sim = world_with_sleeping_replica(_i, 50000);
    sim_run(sim, 1000 + 150 * _i);
    sim_restart(sim, PRIMARY(0), RESTART_WITH_DATA);
    expect_first_primary_to_keep(sim, 50000);
}
END_TEST

START_TEST(voters_do_not_elect_a_replica_that_lags_during_the_restart_check)
{
    struct sim *sim = world_with_sleeping_replica(_i, 50000);
    sim_cut(sim, PRIMARY(0), REPLICA(0, 0)); /* it keeps the FAIL, and the check waits for it */
    sim_run(sim, 1500);
    sim_restart(sim, PRIMARY(0), RESTART_WITH_DATA);
    expect_first_primary_to_keep(sim, 50000);
    expect_reached("paused-primary-has-more");
    expect_reached("fail-read-after-pause");
}
END_TEST

START_TEST(a_replica_that_is_paused_again_and_again_takes_over)
{
    struct sim *sim = world_with_sleeping_replica(_i, 50000);
    sim_run(sim, 1000);
    for (int i = 0; i < 5; i++) {
        sim_run(sim, 800);
        sim_freeze(sim, REPLICA(0, 0), 3000);
        sim_run(sim, 3000);
    }
    ck_assert(first_shard_has_a_new_primary(sim));
    sim_destroy(sim);
}
END_TEST

/* It reads its primary's last words and the FAIL at once, as one that has slept for long does. */
START_TEST(a_busy_replica_that_is_up_to_date_takes_over_at_once_and_reports_no_loss)
{
    struct sim *sim = healthy_world((struct sim_options){
        .primaries = 3, .replicas = 1, .no_writes = true, .node_timeout_ms = 15000,
        .silence_timeout_ms = 2000, .has_consensus = true, .seed = (uint64_t)_i });
    wait_for(sim, sim_has_consensus, 10000, PRIMARY(1));
    sim_run(sim, 3000);
    sim_keep_busy(sim, REPLICA(0, 0), 5000);
    sim_run(sim, 500);
    sim_power_off(sim, PRIMARY(0));
    sim_run(sim, 4500);
    wait_for(sim, first_shard_has_a_new_primary, 800, REPLICA(0, 0));
    sim_run(sim, 1000);
    ck_assert_ptr_null(strstr(sim_trace(sim, REPLICA(0, 0)), "are lost"));
    sim_destroy(sim);
}
END_TEST

START_TEST(a_manual_failover_under_load_loses_nothing)
{
    struct sim *sim =
        healthy_world((struct sim_options){ .primaries = 3, .replicas = 1, .seed = (uint64_t)_i });
    ck_assert(sim_failover(sim, REPLICA(0, 0), FAILOVER_PLAIN));
    wait_for(sim, first_shard_has_a_new_primary, 5000, REPLICA(0, 0));
    ck_assert_uint_ge(sim_offset(sim, REPLICA(0, 0)), sim_offset(sim, PRIMARY(0)));
    wait_for(sim, sim_is_healthy, 10000, PRIMARY(0));
    ck_assert(!sim_is_primary(sim, PRIMARY(0)));
    sim_destroy(sim);
}
END_TEST

/* SENTINEL FAILOVER: asked at the primary, or at the other replica. */
START_TEST(a_failover_that_another_node_requests_loses_nothing)
{
    struct sim *sim = healthy_world((struct sim_options){
        .primaries = 1, .replicas = 2, .has_consensus = true, .seed = (uint64_t)_i });
    wait_for(sim, sim_has_consensus, 20000, PRIMARY(0));
    struct cluster_order order = { .type = ORDER_FAILOVER, .id = sim_id(sim, REPLICA(0, 0)) };
    ck_assert(sim_order(sim, _i % 2 ? PRIMARY(0) : REPLICA(0, 1), &order, NULL));
    wait_for(sim, first_shard_has_a_new_primary, 5000, REPLICA(0, 0));
    ck_assert(sim_is_primary(sim, REPLICA(0, 0)));
    ck_assert_uint_ge(sim_offset(sim, REPLICA(0, 0)), sim_offset(sim, PRIMARY(0)));
    wait_for(sim, sim_is_healthy, 10000, PRIMARY(0));
    ck_assert(!sim_order(sim, REPLICA(0, 1), &order, NULL)); /* it is no replica any more */
    sim_expect_no_violation(sim);
    sim_destroy(sim);
}
END_TEST

START_TEST(a_stopping_primary_hands_over_to_its_replica)
{
    struct sim *sim =
        healthy_world((struct sim_options){ .primaries = 3, .replicas = 1, .seed = (uint64_t)_i });
    sim_stop(sim, PRIMARY(0));
    wait_for(sim, first_shard_has_a_new_primary, 1500, PRIMARY(0));
    ck_assert_uint_ge(sim_offset(sim, REPLICA(0, 0)), sim_offset(sim, PRIMARY(0)));
    sim_destroy(sim);
}
END_TEST

int main(void)
{
    TCase *tcase = tcase_create("failover");
    tcase_set_timeout(tcase, 60);
    tcase_add_loop_test(tcase, a_replica_takes_over_within_a_second_when_its_primary_dies, 1, 11);
    tcase_add_loop_test(tcase, a_silent_machine_is_replaced_within_one_and_a_half_timeouts, 1, 11);
    tcase_add_loop_test(tcase, of_two_replicas_the_one_with_more_data_wins, 1, 11);
    tcase_add_loop_test(tcase, a_priority_decides_only_among_replicas_with_the_same_data, 0, 12);
    tcase_add_loop_test(
        tcase, three_shards_of_seven_that_lose_their_primaries_at_once_are_all_replaced, 1, 6);
    tcase_add_loop_test(tcase, a_primary_that_is_cut_off_stops_writing_before_its_successor_starts,
                        1, 11);
    tcase_add_loop_test(tcase, a_primary_that_comes_back_follows_its_successor, 1, 6);
    tcase_add_loop_test(tcase, an_owner_that_restarts_empty_leaves_the_shard_to_its_replica, 1, 6);
    tcase_add_loop_test(
        tcase, a_replica_that_was_given_up_while_it_hung_ignores_the_request_to_take_over, 1, 5);
    tcase_add_loop_test(tcase, a_replica_that_wakes_with_its_primary_leaves_it_the_shard, 1, 6);
    tcase_add_loop_test(tcase, voters_do_not_elect_a_replica_that_lags_during_the_restart_check, 1,
                        6);
    tcase_add_loop_test(tcase, a_replica_that_is_paused_again_and_again_takes_over, 1, 5);
    tcase_add_loop_test(
        tcase, a_busy_replica_that_is_up_to_date_takes_over_at_once_and_reports_no_loss, 1, 5);
    tcase_add_loop_test(tcase, a_failover_that_another_node_requests_loses_nothing, 1, 11);
    tcase_add_loop_test(tcase, a_manual_failover_under_load_loses_nothing, 1, 11);
    tcase_add_loop_test(tcase, a_stopping_primary_hands_over_to_its_replica, 1, 6);
    return run_stories(tcase, "failover");
}
