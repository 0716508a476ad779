/* Scenarios of a primary that stays away: when its shard goes on without it, and when it must not.
 * Some run a second time with a deliberate bug that breaks the rule under test, to show that this
 * rule decides the outcome. */
#include "cluster/loss_view.h"
#include "sim/group/story_test.h"

#define MINUTE_MS 60000
/* The time allowed for a failover: to elect a leader of the voters, mark the primary FAIL, and wait
 * out its lease. Any wait that the recovery rules require comes on top. */
#define HEALS_MS 15000
/* How old a running replica's data may be by its own clock, at a node timeout of 2 s. */
#define AGE_MS 30000

static struct sim *world_of(unsigned primaries, unsigned replicas, enum cluster_plant plant)
{
    return world_in_consensus((struct sim_options){ .primaries = primaries,
                                                    .replicas = replicas,
                                                    .seed = 1,
                                                    .files = SIM_FILES_AOF,
                                                    .always_sync = UINT64_MAX,
                                                    .silence_timeout_ms = 1000,
                                                    .has_outage = true,
                                                    .serves_partly = true,
                                                    .plant = plant });
}

static bool is_served(struct sim *sim)
{
    return writer_of(sim, 0) != NOBODY;
}

static void stop(struct sim *sim, sim_who who)
{
    sim_stop(sim, who);
    expect_within(sim, sim_core(sim, who) == NULL, 5000);
}

/* A replica that misses a write is never promoted, which would hide the rule under test. */
static void end_writes(struct sim *sim)
{
    sim->options.no_writes = true;
    sim_run(sim, 2000);
}

static void start_all_but(struct sim *sim, sim_who absent)
{
    for (unsigned who = 0; who < sim_node_count(sim); who++)
        if (who != sim_index(sim, absent) && sim_core(sim, who) == NULL)
            sim_restart(sim, who, RESTART_WITH_DATA);
}

/* Runs until the shard serves, for two minutes at most, and checks the outcome against
 * `is_expected`. */
static void expect_service(struct sim *sim, bool is_expected)
{
    for (int left = 1200; left > 0 && !is_served(sim); left--) sim_run(sim, 100);
    sim_expect_no_violation(sim);
    ck_assert_int_eq(is_served(sim), is_expected);
}

static void expect_given_up(struct sim *sim, sim_who who)
{
    const struct cluster *winner = sim_core(sim, writer_of(sim, 0));
    struct node_id id = sim_id(sim, who);
    ck_assert_uint_eq(cluster_loss_count(winner), 1);
    ck_assert(node_id_equal(&cluster_loss_at(winner, 0)->given_up[0], &id));
}

START_TEST(replicas_serve_a_minute_after_a_power_loss_without_their_primary)
{
    struct sim *sim = world_of(1, 2, _i ? PLANT_FAILED_PRIMARY_AWAITED : PLANT_NONE);
    for (unsigned who = 0; who < 3; who++) sim_power_off(sim, who);
    start_all_but(sim, PRIMARY(0));
    expect_throughout(sim, !is_served(sim), MINUTE_MS - 100);
    sim_run(sim, HEALS_MS);
    ck_assert_int_eq(is_served(sim), !_i);
    if (!_i) expect_given_up(sim, PRIMARY(0));
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

START_TEST(a_cluster_that_accepts_no_loss_waits_for_a_failed_primary)
{
    struct sim *sim = world_of(1, 2, PLANT_NONE);
    ck_assert(sim_share_option(sim, 0, SHARED_ACCEPT_LOSS, "no"));
    sim_run(sim, 1000);
    for (unsigned who = 0; who < 3; who++) sim_power_off(sim, who);
    start_all_but(sim, PRIMARY(0));
    expect_service(sim, false);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* A replica is promoted because its primary is paused or shuts down, and then crashes at once. The
 * former primary returns. It must wait about a minute for the crashed node, and then serve
 * again. */
START_TEST(a_former_primary_serves_again_when_its_successor_dies)
{
    struct sim *sim = world_of(3, 1, PLANT_NONE);
    if (_i == 0) sim_freeze(sim, PRIMARY(0), 4000);
    if (_i == 1) sim_stop(sim, PRIMARY(0));
    expect_within(sim, sim_may_write(sim, REPLICA(0, 0)), 3500);
    sim_crash(sim, REPLICA(0, 0));
    sim_run(sim, 4000);
    start_all_but(sim, REPLICA(0, 0));
    expect_throughout(sim, !is_served(sim), MINUTE_MS - 5000);
    expect_within(sim, sim_may_write(sim, PRIMARY(0)), HEALS_MS);
    expect_given_up(sim, REPLICA(0, 0));
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* A shard must wait for a primary that was shut down cleanly, and not promote a restarted replica.
 * The voters must remember the announced shutdown even after they have restarted. */
START_TEST(a_primary_that_was_stopped_is_awaited)
{
    struct sim *sim = world_of(3, 1, _i ? PLANT_STOP_IS_FAILURE : PLANT_NONE);
    end_writes(sim);
    stop(sim, REPLICA(0, 0));
    sim_run(sim, 1000);
    stop(sim, PRIMARY(0));
    sim_run(sim, 5000);
    for (unsigned who = 0; who < sim_node_count(sim); who++)
        if (sim_core(sim, who) != NULL) sim_power_off(sim, who);
    start_all_but(sim, PRIMARY(0));
    expect_service(sim, _i);
    sim_destroy(sim);
}
END_TEST

/* A lagging replica waits for a primary that was shut down. If the primary crashes instead, the
 * replica takes over, by the recovery rule for lagging replicas. */
START_TEST(a_replica_that_is_still_catching_up_awaits_a_primary_that_was_stopped)
{
    struct sim *sim = world_of(3, 1, PLANT_NONE);
    struct sim_node *replica = sim_node(sim, REPLICA(0, 0));
    stop(sim, REPLICA(0, 0));
    sim_run(sim, 3000);
    replica->group.gets_no_writes = true;
    sim_restart(sim, REPLICA(0, 0), RESTART_WITH_DATA);
    expect_within(sim, replica->data.stream == STREAM_FLOWING, 3000);
    sim_run(sim, 3000);
    ck_assert_uint_lt(sim_offset(sim, REPLICA(0, 0)), sim_offset(sim, PRIMARY(0)));
    (_i ? sim_crash : stop)(sim, PRIMARY(0));
    expect_service(sim, _i);
    replica->group.gets_no_writes = false;
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* A replica that is also a voter is frozen while its primary keeps writing. On waking, it has all
 * data up to the last offset that it heard from the primary. That offset is outdated, so the
 * replica must not count as up to date. */
START_TEST(a_replica_that_was_paused_does_not_vouch_for_itself)
{
    struct sim *sim = world_in_consensus((struct sim_options){ .primaries = 1,
                                                               .replicas = 2,
                                                               .seed = 1,
                                                               .node_timeout_ms = 15000,
                                                               .silence_timeout_ms = 1000,
                                                               .has_outage = true });
    sim_freeze(sim, REPLICA(0, 0), 30000);
    sim_run(sim, 29000);
    sim_crash(sim, PRIMARY(0));
    sim_crash(sim, REPLICA(0, 1));
    sim_restart(sim, PRIMARY(0), RESTART_EMPTY);
    expect_throughout(sim, !is_served(sim), 10000);
    start_all_but(sim, PRIMARY(0));
    expect_within(sim, sim_may_write(sim, REPLICA(0, 1)), HEALS_MS);
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

START_TEST(a_replica_that_lags_awaits_a_sibling_that_loads)
{
    struct sim *sim = world_of(3, 2, PLANT_NONE);
    sim_node(sim, REPLICA(0, 0))->group.gets_no_writes = true;
    sim_run(sim, 5000);
    sim_crash(sim, REPLICA(0, 1));
    sim_run(sim, 200);
    sim_crash(sim, PRIMARY(0));
    sim_node(sim, REPLICA(0, 1))->loaded_us = sim->now_us + 20000 * MS;
    sim_restart(sim, REPLICA(0, 1), RESTART_WITH_DATA);
    sim_mark(sim);
    sim_run(sim, 9000);
    if (_i) { /* an operator restarts the loading replica */
        stop(sim, REPLICA(0, 1));
        sim_run(sim, 1000);
        sim_node(sim, REPLICA(0, 1))->loaded_us = sim->now_us + 11000 * MS;
        sim_restart(sim, REPLICA(0, 1), RESTART_WITH_DATA);
    }
    sim_run(sim, 10000);
    ck_assert_msg(!is_served(sim), "%s", sim_trace(sim, REPLICA(0, 0)));
    expect_within(sim, sim_may_write(sim, REPLICA(0, 1)), 4000);
    sim_destroy(sim);
}
END_TEST

/* The test runs with the failing disk on each replica in turn. So in one run it is on the replica
 * that would otherwise win the election by its node id. */
START_TEST(a_replica_with_a_failing_disk_leaves_the_shard_to_its_sibling)
{
    struct sim *sim = world_of(3, 2, PLANT_NONE);
    const sim_who failing = REPLICA(0, _i % 2), healthy = REPLICA(0, 1 - _i % 2);
    sim_node(sim, failing)->group.stalled_us = sim->now_us;
    sim_run(sim, 2000);
    ck_assert(!sim_failover(sim, failing, FAILOVER_PLAIN));
    /* Pause writes, so that both replicas have all of the primary's data. */
    sim_node(sim, PRIMARY(0))->data.paused_until_ms = TIME_NEVER;
    sim_run(sim, 500);
    (_i / 2 ? sim_crash : sim_stop)(sim, PRIMARY(0));
    /* A stopping primary may first ask the replica with the failing disk to take over, since it
     * cannot know that this replica will decline. That costs a second. */
    expect_within(sim, sim_may_write(sim, healthy), _i / 2 ? 900 : 1900);
    sim_destroy(sim);
}
END_TEST

/* CLUSTER RECOVER records the nodes whose data it gives up. The shard's last primary must come
 * first in that record, because reports of the loss name the first node. */
START_TEST(cluster_recover_records_the_last_primary_first)
{
    struct sim *sim = shape_in_classic(1, 2, 1);
    const sim_who last = REPLICA(0, _i), survivor = REPLICA(0, 1 - _i);
    ck_assert(sim_failover(sim, last, FAILOVER_PLAIN));
    expect_within(sim, sim_may_write(sim, last), 5000);
    sim_run(sim, 3000);
    struct cluster_order order = { .type = ORDER_RECOVER, .id = sim_id(sim, last) };
    sim_crash(sim, PRIMARY(0));
    sim_crash(sim, last);
    sim_run(sim, 3000);
    ck_assert(sim_order(sim, survivor, &order, NULL));
    const struct loss_record *record = cluster_loss_at(sim_core(sim, survivor), 0);
    ck_assert_uint_eq(record->given_up_count, 2);
    ck_assert(node_id_equal(&record->given_up[0], &order.id));
    sim_destroy(sim);
}
END_TEST

/* The primary takes no more writes (0), or takes some that stay in its AOF (1) or that a power cut
 * removes from it (2). */
START_TEST(a_report_ends_only_if_the_primary_returns_and_has_lost_nothing)
{
    struct sim *sim = world_in_consensus(
        (struct sim_options){ .primaries = 3, .replicas = 1, .seed = 1, .files = SIM_FILES_AOF });
    struct sim_node *primary = sim_node(sim, PRIMARY(0));
    primary->data.paused_until_ms = TIME_NEVER;
    sim_run(sim, 3000);
    stop(sim, REPLICA(0, 0));
    primary->sync.synced_us = sim->now_us;
    if (_i > 0) primary->data.paused_until_ms = 0;
    sim_run(sim, 800);
    ck_assert_int_eq(sim_offset(sim, PRIMARY(0)) > sim_offset(sim, REPLICA(0, 0)), _i > 0);
    (_i == 2 ? sim_power_off : sim_crash)(sim, PRIMARY(0));
    sim_restart(sim, REPLICA(0, 0), RESTART_WITH_DATA);
    sim_run(sim, HEALS_MS);
    ck_assert(sim_failover(sim, REPLICA(0, 0), FAILOVER_FORCE));
    expect_service(sim, true);
    expect_given_up(sim, PRIMARY(0));
    sim_restart(sim, PRIMARY(0), RESTART_WITH_DATA);
    expect_within(sim, primary->data.stream == STREAM_FLOWING, HEALS_MS);
    for (unsigned who = 0; who < sim_node_count(sim); who++)
        ck_assert_uint_eq(cluster_loss_count(sim_core(sim, who)), _i > 0);
    sim_destroy(sim);
}
END_TEST

static unsigned await_promotion(struct sim *sim)
{
    for (time_ms left_ms = MINUTE_MS + HEALS_MS; left_ms > 0; left_ms--) {
        for (unsigned who = 0; who < sim_node_count(sim); who++)
            if (sim_core(sim, who) != NULL && sim_may_write(sim, who)) return who;
        sim_run(sim, 1);
    }
    ck_abort_msg("no replica takes over");
}

/* The restart check has settled the doubt that a power loss cast on the primary's AOF. A crash of
 * the process just afterwards must not bring that doubt back. */
START_TEST(a_primary_that_crashes_just_after_its_check_awaits_no_replica)
{
    struct sim *sim = world_in_consensus((struct sim_options){ .primaries = 1,
                                                               .replicas = 2,
                                                               .seed = (uint64_t)_i,
                                                               .files = SIM_FILES_AOF,
                                                               .silence_timeout_ms = 1000,
                                                               .has_outage = true });
    ck_assert(sim_share_option(sim, 0, SHARED_ACCEPT_LOSS, "no"));
    end_writes(sim);
    sim_run(sim, 3000);
    for (unsigned who = 0; who < 3; who++) sim_power_off(sim, who);
    start_all_but(sim, PRIMARY(0));
    sim_run(sim, HEALS_MS);
    sim_restart(sim, PRIMARY(0), RESTART_WITH_DATA);
    ck_assert_uint_eq(await_promotion(sim), sim_index(sim, PRIMARY(0)));
    for (unsigned who = 0; who < 3; who++) sim_crash(sim, who);
    start_all_but(sim, REPLICA(0, 0));
    expect_within(sim, sim_may_write(sim, PRIMARY(0)), HEALS_MS);
    sim_destroy(sim);
}
END_TEST

/* The successor crashes before any replica has attached to it (0), or after three seconds of writes
 * that no replica has got (1). */
START_TEST(a_successor_that_crashes_at_once_leaves_no_report)
{
    struct sim *sim = world_of(1, 4, PLANT_NONE);
    sim_node(sim, PRIMARY(0))->data.paused_until_ms = TIME_NEVER;
    sim_run(sim, 4000);
    sim_crash(sim, PRIMARY(0));
    unsigned successor = await_promotion(sim);
    for (unsigned i = 0; i < 4; i++) sim_node(sim, REPLICA(0, i))->group.gets_no_writes = _i;
    sim_node(sim, successor)->data.paused_until_ms = _i ? 0 : TIME_NEVER;
    sim_run(sim, _i ? 3000 : 5);
    sim_crash(sim, successor);
    unsigned next = await_promotion(sim);
    sim_run(sim, 100);
    ck_assert_uint_eq(cluster_loss_count(sim_core(sim, next)), _i);
    sim_destroy(sim);
}
END_TEST

START_TEST(a_replica_whose_disk_has_only_just_failed_comes_last_too)
{
    struct sim *sim = world_of(3, 2, PLANT_NONE);
    /* Pause the writes, so that both replicas have all of them. */
    sim_node(sim, PRIMARY(0))->data.paused_until_ms = TIME_NEVER;
    sim_run(sim, 500);
    sim_node(sim, REPLICA(0, _i))->group.stalled_us = sim->now_us;
    sim_run(sim, 200);
    sim_crash(sim, PRIMARY(0));
    expect_within(sim, sim_may_write(sim, REPLICA(0, 1 - _i)), 500);
    sim_destroy(sim);
}
END_TEST

/* One replica's disk hangs, but no node has noticed, because that replica has had nothing to save.
 * When the primary crashes, the other replica must take over. */
START_TEST(a_replica_whose_disk_hangs_unnoticed_leaves_the_shard_to_its_sibling)
{
    struct sim *sim = world_of(3, 2, PLANT_NONE);
    const sim_who hanging = REPLICA(0, _i), healthy = REPLICA(0, 1 - _i);
    /* Pause the writes, so that both replicas have all of them. */
    sim_node(sim, PRIMARY(0))->data.paused_until_ms = TIME_NEVER;
    sim_run(sim, 500);
    sim_set_disk(sim, hanging, false, MINUTE_MS);
    sim_crash(sim, PRIMARY(0));
    expect_within(sim, sim_may_write(sim, healthy), 3000);
    sim_destroy(sim);
}
END_TEST

START_TEST(a_replica_with_a_failing_disk_and_all_writes_does_not_wait_for_its_sibling)
{
    struct sim *sim = world_of(3, 2, PLANT_NONE);
    sim_node(sim, REPLICA(0, 0))->group.stalled_us = sim->now_us;
    sim_node(sim, REPLICA(0, 1))->group.gets_no_writes = true;
    if (_i) sim_crash(sim, REPLICA(0, 1));
    sim_run(sim, 2000);
    sim_node(sim, PRIMARY(0))->data.paused_until_ms = TIME_NEVER;
    sim_run(sim, 500);
    sim_stop(sim, PRIMARY(0));
    expect_within(sim, sim_may_write(sim, REPLICA(0, 0)), 1900);
    sim_destroy(sim);
}
END_TEST

START_TEST(a_primary_that_was_stopped_after_all_others_is_awaited)
{
    struct sim *sim = world_of(3, 1, _i ? PLANT_STOPPED_VOTER_CRASHED : PLANT_NONE);
    end_writes(sim);
    for (unsigned who = sim_node_count(sim); who-- > 0;) stop(sim, who);
    start_all_but(sim, PRIMARY(0));
    expect_service(sim, _i);
    sim_destroy(sim);
}
END_TEST

/* One voter is cut off, so that the primary seems silent to it, and that voter is then stopped. The
 * primary keeps serving, and is stopped last. When the other nodes restart, they must not conclude
 * from the earlier silence that the primary has failed. */
START_TEST(a_lease_after_the_silence_shows_that_the_primary_has_not_failed)
{
    struct sim *sim = world_of(3, 1, PLANT_NONE);
    sim_isolate(sim, PRIMARY(1));
    sim_run(sim, 4000);
    stop(sim, PRIMARY(1));
    sim_heal(sim);
    sim_run(sim, 500);
    for (unsigned who = sim_node_count(sim); who-- > 0;)
        if (sim_core(sim, who) != NULL) stop(sim, who);
    start_all_but(sim, PRIMARY(0));
    expect_service(sim, false);
    expect_reached("primary-has-asked-since-silence");
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* A replica misses two seconds of writes, and then all nodes lose power. The restarted voters must
 * still know that, and not promote it. */
START_TEST(a_copy_that_has_missed_writes_replaces_no_failed_primary)
{
    struct sim *sim = world_of(3, 1, _i ? PLANT_AGE_NOT_COUNTED : PLANT_NONE);
    stop(sim, REPLICA(0, 0));
    sim_run(sim, 2000);
    for (unsigned who = 0; who < sim_node_count(sim); who++) sim_power_off(sim, who);
    start_all_but(sim, PRIMARY(0));
    expect_service(sim, _i);
    sim_destroy(sim);
}
END_TEST

/* A stopped replica is removed from the cluster, and later returns as the only running node with
 * data. It must not be promoted: at its removal the voters forgot how outdated its data are. */
START_TEST(a_copy_that_returns_after_its_removal_is_too_old)
{
    struct sim *sim = world_in_consensus((struct sim_options){ .primaries = 1,
                                                               .replicas = 3,
                                                               .seed = 1,
                                                               .has_outage = true,
                                                               .by_formation = true,
                                                               .removal_timeout_ms = 10000 });
    sim->members_may_change = true;
    unsigned primary = sim_owner_of(sim, 0), old = (primary + 1) % 4, other = (primary + 2) % 4;
    stop(sim, old);
    sim_run(sim, 2 * MINUTE_MS);
    ck_assert_uint_eq(metadata_of(sim, other)->member_count, 3);
    for (unsigned who = 0; who < 4; who++) sim_crash(sim, who);
    for (unsigned who = 0; who < 4; who++)
        if (who != primary) sim_restart(sim, who, who == old ? RESTART_WITH_DATA : RESTART_EMPTY);
    expect_service(sim, false);
    ck_assert_uint_eq(metadata_of(sim, other)->member_count, 4);
    sim_destroy(sim);
}
END_TEST

START_TEST(a_replica_does_not_grow_old_while_nothing_can_be_written)
{
    struct sim *sim = world_of(1, 2, _i ? PLANT_AGE_BY_OWN_CLOCK : PLANT_NONE);
    stop(sim, REPLICA(0, 1));
    sim_run(sim, 1000);
    sim_power_off(sim, PRIMARY(0));
    sim_run(sim, AGE_MS + 10000);
    start_all_but(sim, PRIMARY(0));
    sim_run(sim, HEALS_MS);
    ck_assert_int_eq(sim_may_write(sim, REPLICA(0, 0)), !_i);
    if (!_i) sim_expect_no_violation(sim);
    sim_destroy(sim);
}
END_TEST

/* Two replicas restart while their primary stays down, and each waits a minute for it. The replica
 * with less data restarts first, so its wait ends first. It must still let the other replica take
 * over. */
START_TEST(the_worse_of_two_restarted_replicas_waits_for_the_better)
{
    struct sim *sim = world_of(3, 2, PLANT_NONE);
    sim_who worse = REPLICA(0, 0), better = REPLICA(0, 1);
    sim_crash(sim, worse);
    sim_run(sim, 3000);
    sim_crash(sim, better);
    sim_crash(sim, PRIMARY(0));
    sim_restart(sim, worse, RESTART_WITH_DATA);
    sim_run(sim, 10000);
    sim_restart(sim, better, RESTART_WITH_DATA);
    expect_service(sim, true);
    ck_assert(sim_may_write(sim, better));
    expect_reached("worse-replica-ends-wait-first");
    sim_destroy(sim);
}
END_TEST

/* A paused replica resumes, and hears that its primary has failed before it has a link to the
 * shard's other replica. It must still let that replica win, which has restarted and has more
 * data. */
START_TEST(a_replica_that_was_paused_lets_a_restarted_sibling_with_more_data_win)
{
    struct sim *sim = sim_create(&(struct sim_options){ .primaries = 3,
                                                        .replicas = 2,
                                                        .seed = (uint64_t)_i / 2 + 1,
                                                        .files = SIM_FILES_AOF,
                                                        .has_outage = true,
                                                        .node_timeout_ms = 15000,
                                                        .silence_timeout_ms = 2000,
                                                        .has_consensus = _i % 2 });
    sim_run(sim, 8000);
    sim_freeze(sim, REPLICA(0, 0), 86000);
    sim_run(sim, 60000);
    sim_crash(sim, REPLICA(0, 1));
    sim_run(sim, 200);
    sim_crash(sim, PRIMARY(0));
    sim_restart(sim, REPLICA(0, 1), RESTART_WITH_DATA);
    uint64_t best = sim_offset(sim, REPLICA(0, 1));
    expect_service(sim, true);
    /* Check only the new primary's offset, not which replica won. For some seeds the paused replica
     * finds the whole replication stream in its socket, and may win the election. */
    ck_assert_uint_ge(sim_offset(sim, writer_of(sim, 0)), best);
    sim_destroy(sim);
}
END_TEST

/* A primary crashes, is marked FAIL and recovers, all while its replica is frozen. On waking, the
 * replica reads the outdated FAIL message and passes it on to the voters' leader. That must cause
 * no failover. In each run the replica wakes at another moment between two heartbeats. */
START_TEST(a_replica_that_wakes_to_an_old_fail_does_not_depose_its_primary)
{
    struct sim *sim = world_of(3, 1, PLANT_NONE);
    sim_freeze(sim, REPLICA(0, 0), 8000 + 37 * _i);
    sim_crash(sim, PRIMARY(0));
    sim_run(sim, 3500);
    sim_restart(sim, PRIMARY(0), RESTART_WITH_DATA);
    expect_within(sim, sim_may_write(sim, PRIMARY(0)), 4000);
    /* Cut the link from the replica to the restarted primary. The test needs the replica to keep
     * its outdated FAIL mark on the primary, which an answered PING would clear. */
    sim_cut(sim, REPLICA(0, 0), PRIMARY(0));
    sim_mark(sim);
    expect_throughout(sim, sim_is_primary(sim, PRIMARY(0)), 8000);
    ck_assert_ptr_nonnull(strstr(sim_trace(sim, REPLICA(0, 0)), "node 0 marked FAIL"));
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* Restarts the node and crashes it after five seconds of loading, six times or until the shard
 * serves. */
static void crash_while_loading(struct sim *sim, sim_who who)
{
    for (int left = 6; left > 0 && !is_served(sim); left--) {
        sim_restart_loading(sim, who);
        run_until(sim, is_served(sim), 5000);
        if (!is_served(sim)) sim_crash(sim, who);
    }
    sim_expect_no_violation(sim);
}

START_TEST(a_replica_replaces_the_sole_voter_whose_load_keeps_crashing)
{
    struct sim *sim = world_of(1, 1, _i ? PLANT_CRASHING_LOAD_AWAITED : PLANT_NONE);
    ck_assert(is_voter(sim, PRIMARY(0), PRIMARY(0)) && !is_voter(sim, PRIMARY(0), REPLICA(0, 0)));
    sim_crash(sim, PRIMARY(0));
    crash_while_loading(sim, PRIMARY(0));
    ck_assert_int_eq(sim_may_write(sim, REPLICA(0, 0)), !_i);
    if (!_i) {
        expect_given_up(sim, PRIMARY(0));
        /* The new primary must replace the old one as the sole voter, so that the shard keeps
         * serving when the old primary crashes again. */
        expect_within(sim, !is_voter(sim, REPLICA(0, 0), PRIMARY(0)), 3000);
        sim_crash(sim, PRIMARY(0));
        expect_throughout(sim, is_served(sim), 5000);
    }
    heal_and_finish(sim, sim_has_consensus);
}
END_TEST

/* A restarted primary must serve after waiting one node timeout in all for its replica. That
 * replica is needed for the quorum, but keeps crashing while it loads its data, each time before
 * the wait is over. */
START_TEST(a_replica_whose_load_keeps_crashing_delays_its_primary_only_once)
{
    struct sim *sim = world_in_consensus((struct sim_options){ .primaries = 1,
                                                               .replicas = 2,
                                                               .seed = 1,
                                                               .files = SIM_FILES_SNAPSHOTS,
                                                               .node_timeout_ms = MINUTE_MS,
                                                               .has_outage = true });
    for (unsigned who = 0; who < 3; who++) sim_power_off(sim, who);
    sim_restart(sim, PRIMARY(0), RESTART_WITH_DATA);
    crash_while_loading(sim, REPLICA(0, 0));
    ck_assert(!is_served(sim));
    crash_while_loading(sim, REPLICA(0, 0));
    crash_while_loading(sim, REPLICA(0, 0));
    ck_assert(sim_may_write(sim, PRIMARY(0)));
    sim_destroy(sim);
}
END_TEST

/* The primary is dead, and one replica keeps crashing while it loads, always within a node timeout
 * of its start. The other replica must still take over, although it needs the crashing replica for
 * a quorum. */
START_TEST(a_replica_whose_load_keeps_crashing_lets_its_sibling_replace_a_dead_primary)
{
    struct sim *sim = world_in_consensus((struct sim_options){ .primaries = 1,
                                                               .replicas = 2,
                                                               .seed = 1,
                                                               .files = SIM_FILES_AOF,
                                                               .node_timeout_ms = 15000,
                                                               .silence_timeout_ms = 2000,
                                                               .has_outage = true });
    sim_crash(sim, REPLICA(0, 0));
    (_i ? sim_power_off : sim_crash)(sim, PRIMARY(0));
    sim_mark(sim);
    crash_while_loading(sim, REPLICA(0, 0));
    ck_assert_msg(sim_may_write(sim, REPLICA(0, 1)), "%s", sim_trace(sim, REPLICA(0, 1)));
    sim_destroy(sim);
}
END_TEST

START_TEST(a_node_that_is_stopped_while_it_loads_is_still_awaited)
{
    struct sim *sim = world_of(1, 1, PLANT_NONE);
    sim_crash(sim, PRIMARY(0));
    sim_restart_loading(sim, PRIMARY(0));
    sim_run(sim, 2000);
    sim_stop(sim, PRIMARY(0));
    expect_within(sim, sim_core(sim, PRIMARY(0)) == NULL, 5000);
    sim_restart_loading(sim, PRIMARY(0));
    expect_service(sim, false);
    sim_destroy(sim);
}
END_TEST

int main(void)
{
    TCase *tcase = tcase_create("group recovery");
    tcase_add_loop_test(tcase, replicas_serve_a_minute_after_a_power_loss_without_their_primary, 0,
                        2);
    tcase_add_test(tcase, a_cluster_that_accepts_no_loss_waits_for_a_failed_primary);
    tcase_add_loop_test(tcase, a_former_primary_serves_again_when_its_successor_dies, 0, 2);
    tcase_add_loop_test(tcase, a_primary_that_was_stopped_is_awaited, 0, 2);
    tcase_add_loop_test(tcase, a_primary_that_was_stopped_after_all_others_is_awaited, 0, 2);
    tcase_add_loop_test(
        tcase, a_replica_that_is_still_catching_up_awaits_a_primary_that_was_stopped, 0, 2);
    tcase_add_test(tcase, a_replica_that_was_paused_does_not_vouch_for_itself);
    tcase_add_loop_test(tcase, a_replica_that_lags_awaits_a_sibling_that_loads, 0, 2);
    tcase_add_loop_test(tcase, a_replica_with_a_failing_disk_leaves_the_shard_to_its_sibling, 0, 4);
    tcase_add_loop_test(
        tcase, a_replica_with_a_failing_disk_and_all_writes_does_not_wait_for_its_sibling, 0, 2);
    tcase_add_loop_test(tcase, a_replica_whose_disk_hangs_unnoticed_leaves_the_shard_to_its_sibling,
                        0, 2);
    tcase_add_loop_test(tcase, a_replica_whose_disk_has_only_just_failed_comes_last_too, 0, 2);
    tcase_add_loop_test(tcase, cluster_recover_records_the_last_primary_first, 0, 2);
    tcase_add_loop_test(tcase, a_report_ends_only_if_the_primary_returns_and_has_lost_nothing, 0,
                        3);
    tcase_add_loop_test(tcase, a_successor_that_crashes_at_once_leaves_no_report, 0, 2);
    tcase_add_test(tcase, a_lease_after_the_silence_shows_that_the_primary_has_not_failed);
    tcase_add_loop_test(tcase, a_copy_that_has_missed_writes_replaces_no_failed_primary, 0, 2);
    tcase_add_test(tcase, a_copy_that_returns_after_its_removal_is_too_old);
    tcase_add_loop_test(tcase, a_replica_does_not_grow_old_while_nothing_can_be_written, 0, 2);
    tcase_add_test(tcase, the_worse_of_two_restarted_replicas_waits_for_the_better);
    tcase_add_loop_test(
        tcase, a_replica_that_was_paused_lets_a_restarted_sibling_with_more_data_win, 0, 6);
    tcase_add_loop_test(tcase, a_replica_replaces_the_sole_voter_whose_load_keeps_crashing, 0, 2);
    tcase_add_test(tcase, a_replica_whose_load_keeps_crashing_delays_its_primary_only_once);
    tcase_add_loop_test(
        tcase, a_replica_whose_load_keeps_crashing_lets_its_sibling_replace_a_dead_primary, 0, 2);
    tcase_add_loop_test(tcase, a_replica_that_wakes_to_an_old_fail_does_not_depose_its_primary, 0,
                        4);
    tcase_add_test(tcase, a_node_that_is_stopped_while_it_loads_is_still_awaited);
    tcase_add_loop_test(tcase, a_primary_that_crashes_just_after_its_check_awaits_no_replica, 1, 4);
    return run_stories(tcase, "group recovery");
}
