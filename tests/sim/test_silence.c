/* Scenarios of the heartbeat timeout (cluster-silence-timeout) with default options. An unreachable
 * primary is replaced; a busy one, or one behind a short network outage, is not. */
#include "sim/story_test.h"
#include "sim/world.h"

static struct sim *world_of(int seed, unsigned primaries, unsigned classic)
{
    struct sim *sim = sim_create(&(struct sim_options){ .primaries = primaries,
                                                        .replicas = 1,
                                                        .classic = classic,
                                                        .seed = (uint64_t)seed,
                                                        .node_timeout_ms = 15000,
                                                        .silence_timeout_ms = 2000 });
    wait_for(sim, sim_is_healthy, 10000, PRIMARY(0));
    /* Wait a node timeout, so that no long lease can still run. The simulated nodes start from
     * files of an earlier version, which granted leases of that length. */
    sim_run(sim, 15000 + 37 * seed);
    sim_mark(sim);
    return sim;
}

static struct sim *world(int seed)
{
    return world_of(seed, 3 + (unsigned)seed % 3, 0);
}

static struct lease_view lease_of(struct sim *sim, sim_who who)
{
    struct lease_view view;
    cluster_lease_view(sim_core(sim, who), &view);
    return view;
}

static void expect_successor(struct sim *sim, unsigned shard, time_ms within_ms)
{
    sim_run(sim, within_ms);
    sim_who successor = REPLICA(shard, 0);
    ck_assert_msg(sim_is_primary(sim, successor), "%.3000s", sim_trace(sim, successor));
    struct lease_view view = lease_of(sim, successor);
    ck_assert_uint_ge(view.by_heartbeat + view.by_ping, view.needed);
}

static void end(struct sim *sim)
{
    sim_expect_no_violation(sim);
    sim_destroy(sim);
}

static void end_without_failure(struct sim *sim)
{
    sim_run(sim, 5000);
    for (unsigned who = 0; who < sim_node_count(sim); who++)
        ck_assert_msg(sim_trace_lacks(sim, who, " marked FAIL"), "%.3000s", sim_trace(sim, who));
    end(sim);
}

START_TEST(unreachable_hosts_are_replaced_one_right_after_the_other)
{
    struct sim *sim = world(_i);
    sim_power_off(sim, PRIMARY(0));
    /* The model's stream can be so late that a replica lacks the last heartbeat's writes. */
    sim->options.is_idle = true;
    expect_successor(sim, 0, 2300);
    sim_isolate(sim, PRIMARY(1));
    expect_successor(sim, 1, 2500);
    sim_freeze(sim, PRIMARY(2), 10000);
    expect_successor(sim, 2, 2500);
    end(sim);
}
END_TEST

START_TEST(a_restarted_voter_abstains_no_longer_than_its_lease_grants_last)
{
    struct sim *sim = world_of(_i, 3, 0);
    sim_crash(sim, PRIMARY(1));
    sim_restart(sim, PRIMARY(1), RESTART_WITH_DATA);
    sim_run(sim, 500);
    sim_power_off(sim, PRIMARY(0));
    expect_successor(sim, 0, 2500);
    end(sim);
}
END_TEST

START_TEST(a_primary_that_can_only_send_or_only_receive_is_replaced)
{
    struct sim *sim = world(_i);
    for (unsigned other = 1; other < sim_node_count(sim); other++)
        sim_cut(sim, _i % 2 ? other : 0, _i % 2 ? 0 : other);
    expect_successor(sim, 0, 4000);
    end(sim);
}
END_TEST

START_TEST(busy_voters_are_not_replaced_and_stop_nobody)
{
    struct sim *sim = world_of(_i, 3, 0);
    sim_keep_busy(sim, PRIMARY(1), 29000);
    sim_keep_busy(sim, PRIMARY(2), 29000);
    for (int second = 0; second < 28; second++) {
        uint64_t before = sim_offset(sim, PRIMARY(0));
        sim_run(sim, 1000);
        ck_assert_uint_gt(sim_offset(sim, PRIMARY(0)), before);
    }
    ck_assert_uint_eq(lease_of(sim, PRIMARY(0)).busy, 2);
    end_without_failure(sim);
}
END_TEST

START_TEST(a_loop_that_hangs_is_replaced_after_thirty_seconds)
{
    struct sim *sim = world(_i);
    sim_keep_busy(sim, PRIMARY(0), 60000);
    sim_run(sim, 30000);
    ck_assert(!sim_is_primary(sim, REPLICA(0, 0)));
    expect_successor(sim, 0, 3000);
    end(sim);
}
END_TEST

START_TEST(a_network_that_comes_back_node_by_node_costs_no_failover)
{
    struct sim *sim = world(_i);
    for (unsigned who = 0; who < sim_node_count(sim); who++) sim_isolate(sim, who);
    sim_run(sim, 1500 + 300 * _i);
    sim_heal(sim);
    sim_isolate(sim, PRIMARY(0));
    sim_run(sim, 1000);
    sim_heal(sim);
    wait_for(sim, sim_is_healthy, 500, PRIMARY(0));
    ck_assert_int_gt(lease_of(sim, PRIMARY(1)).longest_wait_ms, 2000);
    sim_expect_trace(sim, PRIMARY(1), "more than a quarter of cluster-silence-timeout");
    end_without_failure(sim);
}
END_TEST

START_TEST(a_failure_by_timeout_is_cleared_everywhere_when_the_node_returns)
{
    struct sim *sim = world(_i);
    /* Make the replica's disk fail. The replica is up to date, but cannot save a new epoch, and so
     * cannot ask for votes. */
    sim_set_disk(sim, REPLICA(0, 0), true, 0);
    sim_isolate(sim, PRIMARY(0));
    sim_run(sim, 3000);
    sim_crash(sim, REPLICA(0, 0));
    sim_run(sim, 1000 * _i);
    sim_expect_trace(sim, REPLICA(1, 0), "Primary node 0 marked FAIL");
    sim_heal(sim);
    wait_for(sim, sim_is_healthy, 1200, REPLICA(1, 0));
    end(sim);
}
END_TEST

static void expect_writes_for(struct sim *sim, sim_who who, int seconds)
{
    for (int second = 0; second < seconds; second++) {
        uint64_t before = sim_offset(sim, who);
        sim_run(sim, 1000);
        ck_assert_uint_gt(sim_offset(sim, who), before);
    }
}

START_TEST(a_primary_without_a_successor_has_the_node_timeout_for_failure_and_lease)
{
    struct sim *sim = world(_i);
    sim_crash(sim, REPLICA(0, 0));
    sim_run(sim, 1000);
    sim_isolate(sim, PRIMARY(0));
    expect_writes_for(sim, PRIMARY(0), 5);
    expect_writes_for(sim, PRIMARY(1), 5);
    sim_heal(sim);
    sim_restart(sim, REPLICA(0, 0), RESTART_WITH_DATA);
    sim_run(sim, 3000);
    ck_assert_ptr_nonnull(sim_trace_lacks(sim, PRIMARY(1), "Primary node 0 marked FAIL"));
    /* The replica is back, so a failover is possible. The longer leases that the primary was
     * granted while it had no replica must not delay that failover. */
    sim_power_off(sim, PRIMARY(0));
    expect_successor(sim, 0, 2500);
    end(sim);
}
END_TEST

START_TEST(a_primary_that_is_paused_with_its_replica_does_not_take_the_cluster_down)
{
    struct sim *sim = world(_i);
    sim_freeze(sim, PRIMARY(0), 8000);
    sim_freeze(sim, REPLICA(0, 0), 8000);
    expect_writes_for(sim, PRIMARY(1), 8);
    end_without_failure(sim);
}
END_TEST

START_TEST(a_replica_that_is_behind_takes_over_only_after_the_node_timeout)
{
    struct sim *sim = world(_i);
    sim_cut(sim, PRIMARY(0), REPLICA(0, 0));
    sim_run(sim, 4000);
    sim_isolate(sim, PRIMARY(0));
    expect_writes_for(sim, PRIMARY(0), 10);
    ck_assert(!sim_is_primary(sim, REPLICA(0, 0)));
    expect_successor(sim, 0, 8000);
    end(sim);
}
END_TEST

/* A primary without an up-to-date replica has a lease as long as the node timeout. The simulator's
 * checker of writes fails this test if the successor starts before that lease ends. */
START_TEST(a_forced_failover_waits_for_a_long_lease_also_at_voters_that_restarted)
{
    struct sim *sim = world_of(_i, 3, 0);
    sim_cut(sim, PRIMARY(0), REPLICA(0, 0));
    sim_run(sim, 4000);
    sim_isolate(sim, PRIMARY(0));
    for (unsigned shard = 1; _i % 2 == 1 && shard < 3; shard++) {
        sim_power_off(sim, PRIMARY(shard));
        sim_restart(sim, PRIMARY(shard), RESTART_WITH_DATA);
    }
    sim_run(sim, 3000);
    ck_assert(sim_failover(sim, REPLICA(0, 0), FAILOVER_FORCE));
    expect_successor(sim, 0, 18000);
    end(sim);
}
END_TEST

START_TEST(the_timeout_is_changed_node_by_node_and_writes_go_on)
{
    static const time_ms values_ms[] = { 10000, 300, 0, 2000 };
    struct sim *sim = world(_i);
    for (size_t value = 0; value < COUNT_OF(values_ms); value++)
        for (unsigned who = 0; who < sim_node_count(sim); who++) {
            sim_set_silence(sim, who, values_ms[value]);
            for (int look = 0; look < 20; look++) {
                sim_run(sim, 100);
                wait_for(sim, sim_is_healthy, 100, who);
            }
        }
    end_without_failure(sim);
}
END_TEST

START_TEST(where_elections_need_valkey_voters_leases_stay_long)
{
    struct sim *sim = world_of(_i, 3, 4);
    ck_assert_int_eq(lease_of(sim, PRIMARY(0)).silence_ms, 0);
    sim_freeze(sim, PRIMARY(1), 6000);
    sim_run(sim, 5000);
    ck_assert_uint_eq(lease_of(sim, PRIMARY(0)).by_ping, 1);
    end_without_failure(sim);
}
END_TEST

/* A delayed message in which the former primary still calls itself a primary must not raise its
 * successor's epoch. Old messages can arrive after new ones, because the two bus links between two
 * nodes reconnect at different times after a network cut. */
START_TEST(a_late_message_of_the_former_primary_raises_no_epoch)
{
    struct sim *sim = world(_i);
    sim_isolate(sim, PRIMARY(0));
    expect_successor(sim, 0, 2500);
    sim_heal(sim);
    sim_run(sim, 10000);
    struct cluster_status before, after;
    sim_status(sim, REPLICA(0, 0), &before);

    struct sim_node *successor = sim_node(sim, REPLICA(0, 0));
    struct cluster_message *late = message_create(MESSAGE_PONG);
    late->sender = sim_id(sim, PRIMARY(0));
    late->flags = NODE_PRIMARY;
    late->current_epoch = late->config_epoch = 1;
    struct sim_input input = { .type = CLUSTER_RECEIVED, .message = late };
    LIST_EACH(&successor->links_list, struct link_place, place, in_list)
    {
        const struct link_end *ends = place->link->ends;
        if (ends[0].node == 0 && ends[1].is_known && ends[1].grant == NULL)
            input.number = ends[1].number;
    }
    ck_assert_uint_ne(input.number, 0);
    node_input(sim, successor, input);
    sim_status(sim, REPLICA(0, 0), &after);
    ck_assert_uint_eq(after.config_epoch, before.config_epoch);
    end(sim);
}
END_TEST

int main(void)
{
    TCase *tcase = tcase_create("silence");
    tcase_add_loop_test(tcase, unreachable_hosts_are_replaced_one_right_after_the_other, 0, 9);
    tcase_add_loop_test(tcase, a_restarted_voter_abstains_no_longer_than_its_lease_grants_last, 0,
                        4);
    tcase_add_loop_test(tcase, a_primary_that_can_only_send_or_only_receive_is_replaced, 0, 6);
    tcase_add_loop_test(tcase, busy_voters_are_not_replaced_and_stop_nobody, 0, 4);
    tcase_add_loop_test(tcase, a_loop_that_hangs_is_replaced_after_thirty_seconds, 0, 3);
    tcase_add_loop_test(tcase, a_network_that_comes_back_node_by_node_costs_no_failover, 0, 9);
    tcase_add_loop_test(tcase, a_failure_by_timeout_is_cleared_everywhere_when_the_node_returns, 0,
                        9);
    tcase_add_loop_test(
        tcase, a_primary_without_a_successor_has_the_node_timeout_for_failure_and_lease, 0, 3);
    tcase_add_loop_test(
        tcase, a_primary_that_is_paused_with_its_replica_does_not_take_the_cluster_down, 0, 3);
    tcase_add_loop_test(tcase, a_replica_that_is_behind_takes_over_only_after_the_node_timeout, 0,
                        3);
    tcase_add_loop_test(
        tcase, a_forced_failover_waits_for_a_long_lease_also_at_voters_that_restarted, 0, 4);
    tcase_add_loop_test(tcase, the_timeout_is_changed_node_by_node_and_writes_go_on, 0, 3);
    tcase_add_loop_test(tcase, where_elections_need_valkey_voters_leases_stay_long, 0, 2);
    tcase_add_loop_test(tcase, a_late_message_of_the_former_primary_raises_no_epoch, 0, 6);
    return run_stories(tcase, "silence");
}
