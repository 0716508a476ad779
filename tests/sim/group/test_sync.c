/* Scenarios of in-sync sets: who is promoted, what heals by itself, and what is refused. */
#include "sim/group/story_test.h"

#include "cluster/group/group.h"
#include "cluster/group/state.h"
#include "cluster/loss_view.h"

#define ALL_NODES UINT64_MAX

static bool is_in_sync(struct sim *sim, sim_who who)
{
    unsigned leader = sim_leader(sim);
    return leader != NOBODY && copies_has_process(metadata_of(sim, leader), sim_node(sim, who));
}

static bool has_all_copies(struct sim *sim)
{
    return sim_has_consensus(sim) && sim_serves_synchronously(sim);
}

static struct sim *world_with_copies(struct sim_options options)
{
    options.seed += 1;
    options.serves_partly = true;
    struct sim *sim = world_in_consensus(options);
    ck_assert(sim_set_copies(sim, 0, options.sync_copies));
    expect_done(sim, 0);
    wait_for(sim, has_all_copies, 5000, 0);
    sim_run(sim, 2000);
    sim_mark(sim);
    return sim;
}

static struct sim *one_shard(unsigned replicas, unsigned witnesses, uint64_t always_sync)
{
    return world_with_copies((struct sim_options){ .primaries = 1,
                                                   .replicas = replicas,
                                                   .witnesses = witnesses,
                                                   .sync_copies = 2,
                                                   .always_sync = always_sync });
}

/* Whether the node serves synchronous commands: its in-sync replicas have acknowledged a barrier in
 * its replication stream within the last half second. */
static bool serves(struct sim *sim, sim_who who)
{
    const struct sim_node *node = sim_node(sim, who);
    return node->core != NULL && sim->now_us - node->sync.served_us < 500 * MS;
}

static bool asks_for_consent(struct sim *sim, sim_who who)
{
    struct cluster_status status;
    sim_status(sim, who, &status);
    return status.needs_operator && strstr(status.why_not, "all synchronous writes") != NULL &&
           !sim_core(sim, who)->group->recovery.is_behind;
}

static void expect_refusal(struct sim *sim, sim_who who, struct cluster_order order,
                           const char *words)
{
    sim_order(sim, who, &order, NULL);
    expect_within(sim, sim_node(sim, who)->group.orders_pending == 0, 2 * ORDER_TIMEOUT_MS);
    const struct cluster_answer *answer = sim_answer(sim, who);
    ck_assert_msg(answer->is_error && strstr(answer->text, words) != NULL, "%s", answer->text);
}

/* Cuts the replica off from the primary only, and waits until it has left the in-sync set. */
static void leave_out(struct sim *sim, unsigned replica)
{
    cut_both_ways(sim, 0, replica);
    expect_within(sim, !is_in_sync(sim, replica), 3000);
    sim_run(sim, 500);
}

/* --- failover --- */

START_TEST(a_member_is_not_held_up_by_an_outsider_that_has_more)
{
    struct sim *sim = one_shard(2, 0, 0);
    leave_out(sim, 2);
    sim_crash(sim, 0);
    sim_set_offset(sim, 2, sim_offset(sim, 1) + 1000);
    expect_within(sim, sim_may_write(sim, 1), 3500);
    sim_expect_trace(sim, 1, "rank 0");
    expect_within(sim, serves(sim, 1), 3000);
    heal_and_finish(sim, has_all_copies);
}
END_TEST

START_TEST(only_takeover_promotes_an_outsider)
{
    struct sim *sim = one_shard(2, 2, 0);
    leave_out(sim, 2);
    sim_crash(sim, 0);
    sim_crash(sim, 1);
    expect_throughout(sim, writer_of(sim, 0) == NOBODY, 10000);
    expect_refusal(sim, 2,
                   (struct cluster_order){ .type = ORDER_FAILOVER, .failover = FAILOVER_FORCE },
                   "not in the in-sync set");
    sim_failover(sim, 2, FAILOVER_TAKEOVER);
    expect_done(sim, 2);
    struct node_id id = sim_id(sim, 2);
    ck_assert(sim_is_primary(sim, 2) && is_in_sync(sim, 2));
    ck_assert_uint_eq(cluster_in_sync_count(sim_core(sim, 2), &id), 1);
    expect_throughout(sim, !serves(sim, 2), 2000);
    heal_and_finish(sim, has_all_copies);
}
END_TEST

START_TEST(an_outsider_that_takes_over_before_any_fail_records_the_loss)
{
    struct sim *sim = one_shard(2, 0, 0);
    leave_out(sim, 2);
    sim_failover(sim, 2, FAILOVER_TAKEOVER);
    expect_done(sim, 2);
    sim_run(sim, 200);
    struct node_id former = sim_id(sim, 0);
    ck_assert_uint_eq(cluster_loss_count(sim_core(sim, 2)), 1);
    ck_assert(node_id_equal(&cluster_loss_at(sim_core(sim, 2), 0)->given_up[0], &former));
    sim_destroy(sim);
}
END_TEST

START_TEST(takeover_without_a_quorum_is_refused)
{
    struct sim *sim = one_shard(2, 0, 0);
    sim_isolate(sim, 1);
    sim_run(sim, 3000);
    expect_refusal(sim, 1,
                   (struct cluster_order){ .type = ORDER_FAILOVER, .failover = FAILOVER_TAKEOVER },
                   "NOQUORUM");
    ck_assert_uint_eq(view_of(sim, 1).mode, MODE_CONSENSUS);
    heal_and_finish(sim, has_all_copies);
}
END_TEST

/* Node 1 becomes the primary and accepts writes that its replica, node 2, never receives. Node 2
 * then replaces it: after a crash, or after a shutdown, on an operator's command and before node 1
 * is marked FAIL. Either way, node 2 must record a loss of data. */
START_TEST(a_member_that_replaces_a_primary_without_having_had_its_stream_records_the_loss)
{
    struct sim *sim = world_with_copies((struct sim_options){ .primaries = 1,
                                                              .replicas = 2,
                                                              .witnesses = 2,
                                                              .sync_copies = 2,
                                                              .files = SIM_FILES_AOF,
                                                              .has_outage = true,
                                                              .node_timeout_ms = 15000,
                                                              .silence_timeout_ms = 2000 });
    sim_node(sim, 2)->group.gets_no_writes = true;
    sim_failover(sim, 1, FAILOVER_PLAIN);
    expect_within(sim, sim_may_write(sim, 1), 400);
    sim_run(sim, 50);
    sim_crash(sim, 0);
    (_i ? sim_crash : sim_stop)(sim, 1);
    if (_i == 0) {
        expect_within(sim, sim_core(sim, 1) == NULL, 12000);
        expect_throughout(sim, writer_of(sim, 0) == NOBODY, 1000);
        ck_assert_int_eq(sim_core(sim, 2)->group->recovery.wait.reason, RECOVERY_AWAITS_NODE);
        sim_failover(sim, 2, FAILOVER_TAKEOVER);
    }
    expect_within(sim, sim_may_write(sim, 2), 20000);
    ck_assert_uint_eq(cluster_loss_count(sim_core(sim, 2)), 1);
    sim_destroy(sim);
}
END_TEST

/* A lagging replica must wait a node timeout before it replaces a paused primary, whose
 * asynchronous writes would be lost. The replica stays in the in-sync set, which would be too small
 * without it. */
START_TEST(a_member_that_is_far_behind_does_not_win_by_a_short_pause)
{
    struct sim *sim = world_with_copies((struct sim_options){ .primaries = 1,
                                                              .replicas = 1,
                                                              .witnesses = 1,
                                                              .sync_copies = 2,
                                                              .node_timeout_ms = 8000,
                                                              .silence_timeout_ms = 600 });
    struct sim_data *data = &sim_node(sim, 1)->data;
    data->stream = STREAM_SYNCING;
    data->is_full_sync = true;
    data->syncs_us = sim->now_us + 15000 * MS;
    node_tell_facts(sim, sim_node(sim, 1));
    sim_run(sim, 6000);
    ck_assert(is_in_sync(sim, 1) && !serves(sim, 0));
    sim_freeze(sim, 0, 2000);
    expect_throughout(sim, !sim_is_primary(sim, 1), 5000);
    heal_and_finish(sim, has_all_copies);
}
END_TEST

START_TEST(a_running_member_replaces_a_primary_that_has_restarted)
{
    struct sim *sim = one_shard(2, 0, 0);
    sim_restart(sim, 0, _i == 0 ? RESTART_WITH_DATA : RESTART_EMPTY);
    expect_within(sim, serves(sim, 1) || serves(sim, 2), 1500);
    heal_and_finish(sim, has_all_copies);
}
END_TEST

START_TEST(no_member_syncs_from_a_primary_that_was_downgraded)
{
    struct sim *sim = one_shard(1, 3, 0);
    all_say(sim, CONSENSUS_AUTO);
    sim_crash(sim, 0);
    data_flush(sim, sim_node(sim, 0));
    sim_restart_as(sim, 0, true);
    expect_within(sim, sim_may_write(sim, 1), 10000);
    ck_assert_uint_eq(view_of(sim, 1).mode, MODE_CONSENSUS);
    expect_reached("leader-was-downgraded");
    sim_restart_as(sim, 0, false);
    heal_and_finish(sim, has_all_copies);
}
END_TEST

/* --- recovery --- */

static void cut_power(struct sim *sim)
{
    for (unsigned i = 0; i < sim_node_count(sim); i++) sim_power_off(sim, i);
    sim_run(sim, 1000);
}

static void start_all(struct sim *sim)
{
    for (unsigned i = 0; i < sim_node_count(sim); i++) sim_restart(sim, i, RESTART_WITH_DATA);
}

START_TEST(a_power_cut_of_all_heals_by_itself_if_every_write_is_synced)
{
    struct sim *sim = world_with_copies((struct sim_options){ .primaries = 1 + 2 * (unsigned)_i,
                                                              .replicas = 2,
                                                              .sync_copies = 2,
                                                              .always_sync = ALL_NODES });
    for (int cuts = 0; cuts < 3; cuts++) {
        cut_power(sim);
        start_all(sim);
        /* Run only briefly after the first power cut, so that the second one interrupts the
         * recovery. */
        sim_run(sim, cuts == 0 ? 30 : 8000);
    }
    ck_assert_uint_ge(sim->sync.recovery_count, 2 * sim->options.primaries);
    heal_and_finish(sim, has_all_copies);
}
END_TEST

/* A machine may boot with an old time. Two starts within a millisecond look the same to the node.
 */
START_TEST(a_power_cut_of_all_heals_by_itself_although_the_clocks_go_back)
{
    struct sim *sim = one_shard(2, 0, ALL_NODES);
    for (int cuts = 0; cuts < 3; cuts++) {
        cut_power(sim);
        for (unsigned i = 0; i < 3; i++) sim_node(sim, i)->wall_offset_ms -= 3600000;
        start_all(sim);
        /* The second cut interrupts the recovery, so one record must cover two processes. */
        if (cuts == 0)
            sim_run(sim, 30);
        else
            wait_for(sim, has_all_copies, 10000, 0);
    }
    heal_and_finish(sim, has_all_copies);
}
END_TEST

START_TEST(a_clean_stop_of_all_heals_by_itself)
{
    struct sim *sim = one_shard(2, 0, 0);
    for (unsigned i = 0; i < 3; i++) sim_stop(sim, i);
    sim_run(sim, 5000);
    start_all(sim);
    heal_and_finish(sim, has_all_copies);
}
END_TEST

/* Stops the writes before the power cut, so that all nodes have equal data. A node accepts an
 * operator's consent to lose writes only if no other node has more data. */
static void cut_power_of_equal_copies(struct sim *sim)
{
    sim->options.no_writes = true;
    sim_run(sim, 3000);
    cut_power(sim);
    sim->options.no_writes = false;
}

START_TEST(a_power_cut_that_may_have_taken_writes_waits_for_consent)
{
    struct sim *sim = one_shard(2, 0, 0);
    cut_power_of_equal_copies(sim);
    start_all(sim);
    expect_throughout(sim, writer_of(sim, 0) == NOBODY, 10000);
    for (unsigned i = 0; i < 3; i++) ck_assert(asks_for_consent(sim, i));
    sim_expect_trace(sim, 0, "Synchronous writes to");
    if (_i == 3)
        ck_assert(sim_share_option(sim, 0, SHARED_ACCEPT_LOSS, "yes"));
    else
        ck_assert(sim_order(sim, _i, &(struct cluster_order){ .type = ORDER_SERVE_EMPTY }, NULL));
    expect_within(sim, writer_of(sim, 0) != NOBODY, 3000);
    ck_assert(_i == 3 || writer_of(sim, 0) == (unsigned)_i);
    heal_and_finish(sim, has_all_copies);
}
END_TEST

START_TEST(consent_at_every_node_promotes_only_one)
{
    struct sim *sim = one_shard(2, 0, 0);
    cut_power_of_equal_copies(sim);
    start_all(sim);
    sim_run(sim, 10000);
    for (unsigned i = 0; i < 3; i++)
        ck_assert(sim_order(sim, i, &(struct cluster_order){ .type = ORDER_SERVE_EMPTY }, NULL));
    expect_within(sim, writer_of(sim, 0) != NOBODY, 3000);
    unsigned winner = writer_of(sim, 0);
    expect_throughout(sim, writer_of(sim, 0) == winner, 12000);
    heal_and_finish(sim, has_all_copies);
}
END_TEST

/* After a power cut, the nodes restart and now sync every write to disk. But the in-sync set lists
 * their earlier processes, which did not, so writes may be lost. The shard must not serve until the
 * operator consents. */
START_TEST(a_later_process_does_not_vouch_for_an_earlier_one)
{
    struct sim *sim = one_shard(2, 0, 0);
    for (int cuts = 0; cuts < 2; cuts++) {
        cut_power(sim);
        for (unsigned i = 0; i < 3; i++) sim_node(sim, i)->options.syncs_every_write = true;
        start_all(sim);
        expect_throughout(sim, writer_of(sim, 0) == NOBODY, 8000);
        ck_assert(asks_for_consent(sim, 0));
    }
    sim_destroy(sim);
}
END_TEST

START_TEST(a_recovery_waits_for_every_node_of_the_set_until_it_is_forgotten)
{
    struct sim *sim = one_shard(2, 2, ALL_NODES);
    cut_power(sim);
    for (unsigned i = 0; i < 5; i++)
        if (i != 2) sim_restart(sim, i, RESTART_WITH_DATA);
    expect_throughout(sim, writer_of(sim, 0) == NOBODY, 10000);
    sim_expect_trace(sim, 0, "The shard waits for node");
    order_about(sim, 0, ORDER_FORGET, 2);
    expect_within(sim, serves(sim, 0) || serves(sim, 1), 5000);
    sim_destroy(sim);
}
END_TEST

START_TEST(a_replica_forgets_the_primary_that_a_recovery_waits_for)
{
    struct sim *sim = world_with_copies((struct sim_options){ .primaries = 1,
                                                              .replicas = 2,
                                                              .sync_copies = 2,
                                                              .always_sync = ALL_NODES,
                                                              .node_timeout_ms = 8000,
                                                              .silence_timeout_ms = 600 });
    struct cluster_order forget = { .type = ORDER_FORGET, .id = sim_id(sim, 0) };
    expect_refusal(sim, 1, forget, "my master");
    cut_power(sim);
    for (unsigned i = 1; i < 3; i++) sim_restart(sim, i, RESTART_WITH_DATA);
    sim_run(sim, 3000);
    expect_refusal(sim, 1, forget, "before it is flagged fail");
    expect_throughout(sim, writer_of(sim, 0) == NOBODY, 10000);
    sim_order(sim, 1, &forget, NULL);
    expect_done(sim, 1);
    expect_within(sim, serves(sim, 1) || serves(sim, 2), 8000);
    sim_expect_no_violation(sim);
    sim_destroy(sim);
}
END_TEST

/* A shard whose in-sync set is empty must not be treated as a shard without an in-sync set. */
START_TEST(an_outsider_is_not_elected_when_the_set_runs_empty)
{
    struct sim *sim = one_shard(2, 2, 0);
    leave_out(sim, 2);
    sim_crash(sim, 0);
    sim_crash(sim, 1);
    sim_run(sim, 10000);
    order_about(sim, 3, ORDER_FORGET, 1);
    order_about(sim, 3, ORDER_FORGET, 0);
    expect_throughout(sim, writer_of(sim, 0) == NOBODY, 10000);
    ck_assert(asks_for_consent(sim, 2));
    ck_assert(sim_order(sim, 2, &(struct cluster_order){ .type = ORDER_SERVE_EMPTY }, NULL));
    expect_within(sim, sim_may_write(sim, 2), 3000);
    sim_destroy(sim);
}
END_TEST

/* A node outside the in-sync set has asynchronous writes that the set's members lack. Recovery must
 * promote that node, because WAIT may have confirmed those writes. */
START_TEST(a_recovery_promotes_an_outsider_that_has_more)
{
    struct sim *sim = one_shard(2, 0, ALL_NODES);
    leave_out(sim, 2);
    sim_power_off(sim, 0);
    sim_power_off(sim, 1);
    struct sim_data *data = &sim_node(sim, 2)->data;
    data->keys = data->received_keys = sim_node(sim, 0)->data.keys;
    sim_set_offset(sim, 2, sim_node(sim, 0)->data.offset + 1000);
    sim_heal(sim);
    if (_i == 1) sim_restart(sim, 2, RESTART_WITH_DATA);
    sim_restart(sim, 0, RESTART_WITH_DATA);
    sim_restart(sim, 1, RESTART_WITH_DATA);
    expect_within(sim, serves(sim, 2), 10000);
    heal_and_finish(sim, has_all_copies);
}
END_TEST

/* The only node that has not restarted has cluster-replica-no-failover, so no election can be held.
 * The restarted primary must recover the shard itself. */
START_TEST(a_recovery_needs_no_member_that_may_stand)
{
    struct sim *sim = one_shard(1, 1, ALL_NODES);
    sim_node(sim, 1)->options.replica_no_failover = true;
    sim_set_consensus(sim, 1, CONSENSUS_YES);
    sim_restart(sim, 0, RESTART_WITH_DATA);
    expect_within(sim, serves(sim, 0), 5000);
    ck_assert_uint_eq(view_of(sim, 0).recoveries, 1);
    heal_and_finish(sim, has_all_copies);
}
END_TEST

START_TEST(the_only_complete_copy_replaces_a_restarted_primary_despite_no_failover)
{
    struct sim *sim = one_shard(2, 0, 0);
    sim_node(sim, 1)->options.replica_no_failover = true;
    sim_set_consensus(sim, 1, CONSENSUS_YES);
    sim_crash(sim, 0);
    sim_crash(sim, 2);
    sim_restart(sim, 2, RESTART_EMPTY);
    expect_throughout(sim, writer_of(sim, 0) == NOBODY, 3000);
    sim_restart(sim, 0, RESTART_EMPTY);
    expect_within(sim, serves(sim, 1), 10000);
    heal_and_finish(sim, has_all_copies);
}
END_TEST

START_TEST(a_member_stands_however_old_its_data_are)
{
    struct sim *sim = one_shard(1, 3, 0);
    sim_isolate(sim, 1);
    sim_run(sim, 45000);
    sim_crash(sim, 0);
    sim_heal(sim);
    expect_within(sim, sim_may_write(sim, 1), 15000);
    heal_and_finish(sim, has_all_copies);
}
END_TEST

START_TEST(after_a_rescue_a_shard_that_has_lost_nodes_waits_for_consent)
{
    struct sim *sim = world_with_copies((struct sim_options){
        .primaries = 1, .replicas = 2, .sync_copies = 2, .by_formation = true, .has_names = true });
    unsigned primary = sim_owner_of(sim, 0);
    for (unsigned i = 0; i < 3; i++)
        if (i != primary) sim_restart(sim, i, RESTART_WIPED);
    expect_within(sim, asks_for_consent(sim, primary), 20000);
    expect_throughout(sim, writer_of(sim, 0) == NOBODY, 5000);
    ck_assert(sim_order(sim, primary, &(struct cluster_order){ .type = ORDER_SERVE_EMPTY }, NULL));
    heal_and_finish(sim, has_all_copies);
}
END_TEST

/* Two of a shard's three nodes lose their disks. The remaining replica needs the operator's consent
 * to serve: the two may have removed it from the in-sync set, and acknowledged writes without it.
 * The emptied nodes must refuse that consent. */
START_TEST(after_a_rescue_only_the_replica_that_remains_takes_consent)
{
    struct sim *sim = world_with_copies((struct sim_options){
        .primaries = 1, .replicas = 2, .sync_copies = 2, .by_formation = true, .has_names = true });
    unsigned survivor = (sim_owner_of(sim, 0) + 1) % 3;
    struct cluster_order consent = { .type = ORDER_SERVE_EMPTY };
    sim_node(sim, survivor)->options.replica_no_failover = _i == 1;
    sim_set_consensus(sim, survivor, CONSENSUS_YES);
    for (unsigned i = 0; i < 3; i++)
        if (i != survivor) sim_restart(sim, i, RESTART_WIPED);
    for (unsigned ms = 0; ms < 15000; ms++) {
        sim_run(sim, 1);
        for (unsigned i = 0; i < 3; i++) ck_assert(i == survivor || !asks_for_consent(sim, i));
    }
    ck_assert(asks_for_consent(sim, survivor));
    expect_refusal(sim, (survivor + 1) % 3, consent, "newer data");
    expect_refusal(sim, (survivor + 2) % 3, consent, "newer data");
    ck_assert(sim_order(sim, survivor, &consent, NULL));
    expect_within(sim, serves(sim, survivor), 10000);
    heal_and_finish(sim, has_all_copies);
}
END_TEST

/* --- leaving, and what is refused --- */

START_TEST(a_replica_leaves_the_set_before_it_stops_or_is_reset)
{
    struct sim *sim = one_shard(2, 2, 0);
    struct process process = cluster_process(sim_core(sim, 2));
    if (_i == 0) {
        sim_stop(sim, 2);
        expect_within(sim, sim_core(sim, 2) == NULL, 3000);
    } else {
        check_forgiven(sim, sim_node(sim, 2));
        sim_order(sim, 2, &(struct cluster_order){ .type = ORDER_RESET }, NULL);
        expect_done(sim, 2);
    }
    ck_assert(!in_sync_set_has(metadata_of(sim, sim_leader(sim)), &process));
    sim_destroy(sim);
}
END_TEST

START_TEST(what_would_leave_too_few_copies_is_refused)
{
    struct sim *sim = world_with_copies((struct sim_options){
        .primaries = 2, .replicas = 1, .spare_members = 1, .sync_copies = 2 });
    const char *few = "fewer in-sync copies";
    expect_refusal(sim, 2, (struct cluster_order){ .type = ORDER_REPLICATE, .id = sim_id(sim, 1) },
                   few);
    expect_refusal(sim, 2, (struct cluster_order){ .type = ORDER_REPLICATE }, few);
    expect_refusal(sim, 2, (struct cluster_order){ .type = ORDER_RESET }, few);
    expect_refusal(sim, 1, (struct cluster_order){ .type = ORDER_FORGET, .id = sim_id(sim, 2) },
                   few);
    struct cluster_order order = { .type = ORDER_SET_SLOT, .slot = 1, .id = sim_id(sim, 4) };
    order.set_slot = SET_SLOT_NODE;
    expect_refusal(sim, 0, order, few);
    order.set_slot = SET_SLOT_MIGRATING;
    expect_refusal(sim, 0, order, "one by one");
    order.set_slot = SET_SLOT_IMPORTING;
    expect_refusal(sim, 1, order, "one by one");
    expect_refusal(sim, 0, (struct cluster_order){ .type = ORDER_SCALE, .shards = 2 },
                   "needs 1 replica");
    ck_assert(is_in_sync(sim, 2));
    sim_destroy(sim);
}
END_TEST

START_TEST(copies_are_not_set_while_a_slot_is_open)
{
    struct sim *sim =
        world_in_consensus((struct sim_options){ .primaries = 2, .replicas = 1, .sync_copies = 2 });
    ck_assert(sim_set_slot(sim, 1, 1, SET_SLOT_IMPORTING, 0));
    sim_set_copies(sim, 2, 2);
    expect_within(sim, sim_node(sim, 2)->group.orders_pending == 0, 3000);
    ck_assert_ptr_nonnull(strstr(sim_answer(sim, 2)->text, "migrating or importing"));
    ck_assert_uint_eq(sim_copies(sim), 0);
    ck_assert(sim_set_slot(sim, 1, 1, SET_SLOT_STABLE, 0));
    sim_set_copies(sim, 2, 2);
    expect_done(sim, 2);
    heal_and_finish(sim, has_all_copies);
}
END_TEST

START_TEST(consensus_stays_on_until_no_copies_are_wanted)
{
    struct sim *sim = one_shard(2, 0, 0);
    switch_off_at(sim, 1);
    expect_throughout(sim, view_of(sim, 0).mode == MODE_CONSENSUS, 5000);
    sim_expect_trace(sim, sim_leader(sim), "cluster-sync-copies is set");
    sim_set_copies(sim, 0, 0);
    heal_and_finish(sim, sim_is_classic);
}
END_TEST

START_TEST(the_planner_scales_with_all_copies)
{
    struct sim *sim = world_with_copies((struct sim_options){
        .primaries = 1, .replicas = 2, .spare_members = 3, .sync_copies = 3 });
    for (unsigned shards = 2; shards > 0; shards--) {
        sim_scale(sim, 0, shards, -1);
        expect_done(sim, 0);
        wait_for(sim, sim_is_in_shape, 120000, 0);
    }
    heal_and_finish(sim, has_all_copies);
}
END_TEST

/* --- planted bugs --- */

static void the_members_die_and_an_outsider_remains(struct sim *sim)
{
    leave_out(sim, 2);
    sim_crash(sim, 0);
    sim_crash(sim, 1);
}

static void the_only_other_member_returns_with_less(struct sim *sim)
{
    leave_out(sim, 2);
    sim_power_off(sim, 0);
    sim_power_off(sim, 1);
    /* Simulate truncated data files: node 1 restarts without the writes that it had. */
    sim_node(sim, 1)->data.keys = (struct sim_keys){ 0 };
    sim_restart(sim, 1, RESTART_WITH_DATA);
}

static void stall_voters(struct sim *sim)
{
    for (unsigned i = 3; i < 5; i++) sim_set_disk(sim, i, false, 500);
    for (unsigned i = 1; i < 3; i++) sim_set_disk(sim, i, false, 500);
}

static void a_removal_takes_long(struct sim *sim)
{
    stall_voters(sim);
    cut_both_ways(sim, 0, 2);
}

static void a_replica_is_cut_off_while_it_is_added(struct sim *sim)
{
    leave_out(sim, 2);
    sim_run(sim, 3000);
    stall_voters(sim);
    sim_heal(sim);
    struct in_sync_view view = { 0 };
    run_until(sim, (cluster_in_sync_view(sim_core(sim, 0), &view), view.is_changing), 10000);
    cut_both_ways(sim, 0, 2);
}

/* Scenario: after a failover, the former primary and its successor both lose power and restart. The
 * former primary is still in the in-sync set and has the higher offset, but only through writes
 * that its successor never had. */
static void a_former_primary_returns_with_a_high_offset(struct sim *sim)
{
    struct sim_data old = sim_node(sim, 0)->data;
    leave_out(sim, 2);
    sim_isolate(sim, 2);
    sim_failover(sim, 1, FAILOVER_PLAIN);
    expect_within(sim, serves(sim, 1), 5000);
    sim_run(sim, 1000);
    sim_power_off(sim, 0);
    sim_power_off(sim, 1);
    old.offset += 1000000;
    sim_node(sim, 0)->data = old;
    sim_restart(sim, 0, RESTART_WITH_DATA);
    sim_restart(sim, 1, RESTART_WITH_DATA);
}

static const struct {
    void (*story)(struct sim *sim);
    enum cluster_plant plant;
    const char *invariant;
    uint64_t always_sync;
} plants[] = {
    { the_members_die_and_an_outsider_remains, PLANT_OUTSIDER_ELECTED, "only-members-promoted" },
    { the_only_other_member_returns_with_less, PLANT_MEMBER_BY_NODE_ID, "in-sync-has-writes" },
    { a_removal_takes_long, PLANT_REMOVAL_BEFORE_COMMIT, "in-sync-has-writes" },
    { a_replica_is_cut_off_while_it_is_added, PLANT_ADDITION_AFTER_COMMIT, "in-sync-has-writes" },
    { a_former_primary_returns_with_a_high_offset, PLANT_RECOVERY_BY_OFFSET, "in-sync-has-writes",
      1u << 1 },
};

static struct sim *play(int row, enum cluster_plant plant)
{
    struct sim *sim =
        world_with_copies((struct sim_options){ .primaries = 1,
                                                .replicas = 2,
                                                .witnesses = 2,
                                                .sync_copies = 2,
                                                .always_sync = plants[row].always_sync,
                                                .plant = plant });
    plants[row].story(sim);
    sim_run(sim, 10000);
    return sim;
}

START_TEST(with_the_rule_no_write_is_lost)
{
    struct sim *sim = play(_i, PLANT_NONE);
    sim_expect_no_violation(sim);
    sim_destroy(sim);
}
END_TEST

START_TEST(without_it_the_invariant_is_violated)
{
    struct sim *sim = play(_i, plants[_i].plant);
    ck_assert_pstr_eq(sim->invariant, plants[_i].invariant);
    sim_destroy(sim);
}
END_TEST

int main(void)
{
    TCase *tcase = tcase_create("in-sync sets");
    tcase_add_test(tcase, a_member_is_not_held_up_by_an_outsider_that_has_more);
    tcase_add_test(tcase, only_takeover_promotes_an_outsider);
    tcase_add_test(tcase, takeover_without_a_quorum_is_refused);
    tcase_add_test(tcase, a_member_that_is_far_behind_does_not_win_by_a_short_pause);
    tcase_add_loop_test(tcase, a_running_member_replaces_a_primary_that_has_restarted, 0, 2);
    tcase_add_test(tcase, no_member_syncs_from_a_primary_that_was_downgraded);
    tcase_add_loop_test(tcase, a_power_cut_of_all_heals_by_itself_if_every_write_is_synced, 0, 2);
    tcase_add_test(tcase, a_power_cut_of_all_heals_by_itself_although_the_clocks_go_back);
    tcase_add_test(tcase, a_clean_stop_of_all_heals_by_itself);
    tcase_add_loop_test(tcase, a_power_cut_that_may_have_taken_writes_waits_for_consent, 0, 4);
    tcase_add_test(tcase, consent_at_every_node_promotes_only_one);
    tcase_add_test(tcase, a_later_process_does_not_vouch_for_an_earlier_one);
    tcase_add_test(tcase, a_recovery_waits_for_every_node_of_the_set_until_it_is_forgotten);
    tcase_add_test(tcase, an_outsider_is_not_elected_when_the_set_runs_empty);
    tcase_add_loop_test(tcase, a_recovery_promotes_an_outsider_that_has_more, 0, 2);
    tcase_add_test(tcase, a_recovery_needs_no_member_that_may_stand);
    tcase_add_test(tcase, a_replica_forgets_the_primary_that_a_recovery_waits_for);
    tcase_add_test(tcase, the_only_complete_copy_replaces_a_restarted_primary_despite_no_failover);
    tcase_add_loop_test(
        tcase, a_member_that_replaces_a_primary_without_having_had_its_stream_records_the_loss, 0,
        2);
    tcase_add_test(tcase, an_outsider_that_takes_over_before_any_fail_records_the_loss);
    tcase_add_test(tcase, a_member_stands_however_old_its_data_are);
    tcase_add_test(tcase, after_a_rescue_a_shard_that_has_lost_nodes_waits_for_consent);
    tcase_add_loop_test(tcase, after_a_rescue_only_the_replica_that_remains_takes_consent, 0, 2);
    tcase_add_loop_test(tcase, a_replica_leaves_the_set_before_it_stops_or_is_reset, 0, 2);
    tcase_add_test(tcase, what_would_leave_too_few_copies_is_refused);
    tcase_add_test(tcase, copies_are_not_set_while_a_slot_is_open);
    tcase_add_test(tcase, consensus_stays_on_until_no_copies_are_wanted);
    tcase_add_test(tcase, the_planner_scales_with_all_copies);
    tcase_add_loop_test(tcase, with_the_rule_no_write_is_lost, 0, COUNT_OF(plants));
    tcase_add_loop_test(tcase, without_it_the_invariant_is_violated, 0, COUNT_OF(plants));
    return run_stories(tcase, "in-sync sets");
}
