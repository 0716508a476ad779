/* Tests which replica takes over when the replicas' offsets belong to different replication
 * histories. Nodes 0 to 2 are primaries; 3 and 6 are the replicas of node 0. */
#include "unit/cluster/toy_story.h"

#include "lib/unit.h"

enum { FIRST = 3, SECOND = 6, OF_ANOTHER_SHARD = 4 };

static void hold(struct toy *toy, int index, struct data_epoch epoch, char history, uint64_t offset)
{
    struct cluster_facts *facts = &toy->nodes[index].facts;
    facts->epoch = epoch;
    memcpy(facts->epoch.shard_id, toy_self(toy, index).shard_id.hex, NODE_ID_SIZE);
    memset(facts->history_id, history, sizeof(facts->history_id));
    toy_set_offset(toy, index, offset);
}

static void begin_full_sync(struct toy *toy, int index)
{
    toy->nodes[index].facts.link_is_up = false;
    toy->nodes[index].facts.is_in_full_sync = true;
    toy_facts(toy, index);
}

static void move_to_first_shard(struct toy *toy, int index)
{
    hold(toy, index, (struct data_epoch){ .config_epoch = 99 }, 'x', 900000);
    struct cluster_order order = { .type = ORDER_REPLICATE, .id = toy_id(toy, 0) };
    ck_assert_str_eq(toy_do(toy, index, order), "OK");
    begin_full_sync(toy, index);
    toy_run(toy, 1000);
}

enum ending { CRASH, STOP, EMPTY_RESTART, ENDING_COUNT };

static void end_primary(struct toy *toy, enum ending ending)
{
    if (ending == STOP) {
        toy->nodes[0].facts.is_stopping = true;
        toy_facts(toy, 0);
        return;
    }
    toy_crash(toy, 0);
    if (ending == CRASH) return;
    toy->nodes[0].facts = (struct cluster_facts){ 0 };
    toy_restart(toy, 0);
}

TEST_LOOP(a_replica_from_another_shard_is_no_successor, 0, 6)
{
    struct toy *toy = toy_settled(6, 3, (uint64_t)_i);
    move_to_first_shard(toy, OF_ANOTHER_SHARD);
    ck_assert_uint_eq(toy_self(toy, OF_ANOTHER_SHARD).offset, 0);
    end_primary(toy, (enum ending)(_i % ENDING_COUNT));
    ck_assert_int_ge(toy_await(toy, FIRST, 0, 1000), 0);
    toy_destroy(toy);
}

TEST(a_replica_from_another_shard_takes_over_only_by_force)
{
    struct toy *toy = toy_settled(6, 3, 1);
    toy_keep_files(toy, OF_ANOTHER_SHARD);
    move_to_first_shard(toy, OF_ANOTHER_SHARD);
    struct cluster_order order = { .type = ORDER_FAILOVER, .failover = FAILOVER_PLAIN };
    ck_assert_str_eq(toy_do(toy, OF_ANOTHER_SHARD, order),
                     "ERR Failover is not possible: this replica has not completed a sync in this "
                     "shard");
    toy_crash(toy, FIRST);
    toy_crash(toy, 0);
    ck_assert_int_eq(toy_await(toy, OF_ANOTHER_SHARD, 0, 10000), -1);
    order.failover = FAILOVER_FORCE;
    ck_assert_str_eq(toy_do(toy, OF_ANOTHER_SHARD, order), "OK");
    ck_assert_int_ge(toy_await(toy, OF_ANOTHER_SHARD, 0, 1000), 0);
    toy_destroy(toy);
}

TEST(a_forced_failover_without_a_quorum_is_refused)
{
    struct toy *toy = toy_settled(6, 3, 1);
    toy_crash(toy, 0);
    toy_crash(toy, 1);
    toy_run(toy, 500);
    struct cluster_order order = { .type = ORDER_FAILOVER, .failover = FAILOVER_FORCE };
    ck_assert_str_eq(toy_do(toy, FIRST, order),
                     "ERR Failover is not possible: no majority of the voters is reachable. As a "
                     "last resort, CLUSTER FAILOVER TAKEOVER skips the election, but can lose "
                     "writes");
    toy_run(toy, 20000);
    ck_assert(toy_trace_has(toy, FIRST, "Cannot start an election to replace primary"));
    toy_destroy(toy);
}

/* The replica whose data are from the newer epoch must win the failover, although its offset is
 * lower. The newer epoch began with an election in odd runs, and with a restart of the primary in
 * even runs. */
TEST_LOOP(a_higher_offset_of_an_older_history_loses, 0, 6)
{
    struct toy *toy = toy_settled(9, 3, (uint64_t)_i);
    struct data_epoch older = { .config_epoch = 1 };
    struct data_epoch later = { .config_epoch = 1 + _i % 2, .restart_ms = 1 - _i % 2 };
    hold(toy, 0, later, 'b', 1000);
    hold(toy, FIRST, older, 'a', 900000);
    begin_full_sync(toy, FIRST);
    hold(toy, SECOND, later, 'b', 1000);
    toy_run(toy, 1000);
    end_primary(toy, (enum ending)(_i % ENDING_COUNT));
    ck_assert_int_ge(toy_await(toy, SECOND, 0, 1000), 0);
    toy_destroy(toy);
}

TEST_LOOP(of_two_replicas_in_a_full_sync_the_later_position_wins, 0, 6)
{
    struct toy *toy = toy_settled(9, 3, (uint64_t)_i);
    hold(toy, FIRST, (struct data_epoch){ .config_epoch = 1 }, 'a', 900000);
    hold(toy, SECOND, (struct data_epoch){ .config_epoch = 2 }, 'b', 1000);
    begin_full_sync(toy, FIRST);
    begin_full_sync(toy, SECOND);
    end_primary(toy, _i % 2 ? CRASH : EMPTY_RESTART);
    ck_assert_int_ge(toy_await(toy, SECOND, 0, 1000), 0);
    toy_destroy(toy);
}

TEST(a_restarted_primary_keeps_its_data_against_an_older_history)
{
    struct toy *toy = toy_settled(6, 3, 1);
    hold(toy, 0, (struct data_epoch){ .config_epoch = 2 }, 'b', 1000);
    hold(toy, FIRST, (struct data_epoch){ .config_epoch = 1 }, 'a', 900000);
    toy_crash(toy, 0);
    toy_restart(toy, 0);
    ck_assert_int_ge(toy_await(toy, 0, 0, 1000), 0);
    struct data_epoch epoch = { 0 };
    ck_assert(cluster_data_epoch(toy->nodes[0].core, &epoch));
    ck_assert_uint_gt(epoch.restart_ms, 0);
    toy_destroy(toy);
}

TEST(a_restored_backup_is_not_given_up_for_an_empty_replica)
{
    struct toy *toy = toy_settled(6, 3, 1);
    toy->nodes[FIRST].facts.has_keys = false;
    hold(toy, FIRST, (struct data_epoch){ .config_epoch = 1 }, 'a', 900000);
    toy_crash(toy, 0);
    toy->nodes[0].facts = (struct cluster_facts){ .has_keys = true };
    toy_restart(toy, 0);
    ck_assert_int_ge(toy_await(toy, 0, 0, 1000), 0);
    toy_destroy(toy);
}

TEST(a_restart_from_a_snapshot_that_writes_have_passed_waits_for_the_replica)
{
    struct toy *toy = toy_settled(6, 3, 1);
    memset(toy->nodes[0].facts.replication_id, 'a', 40);
    toy_facts(toy, 0);
    toy_run(toy, 2000);
    struct cluster_facts snapshot = toy->nodes[0].facts;
    toy->nodes[0].facts.unsaved_since = 1;
    toy_set_offset(toy, 0, 1100);
    toy_set_offset(toy, FIRST, 1100);
    toy_run(toy, 200);
    toy_crash(toy, FIRST);
    toy_crash(toy, 0);
    toy->nodes[0].facts = snapshot;
    toy_restart(toy, 0);
    ck_assert_int_eq(toy_await(toy, 0, 0, 2000), -1); /* the node timeout */
    toy_restart(toy, FIRST);
    ck_assert_int_ge(toy_await(toy, FIRST, 0, 3000), 0);
    toy_destroy(toy);
}

TEST(keys_that_follow_a_flush_are_recorded_at_once)
{
    struct toy *toy = toy_settled(6, 3, 1);
    struct cluster_facts *facts = &toy->nodes[0].facts;
    memset(facts->replication_id, 'a', 40);
    toy_facts(toy, 0);
    toy_run(toy, 2000);
    facts->unsaved_since = 1; /* the first write is a FLUSHALL */
    facts->has_keys = false;
    toy_set_offset(toy, 0, 1100);
    toy_run(toy, 100);
    facts->has_keys = true;
    toy_set_offset(toy, 0, 1200);
    toy_set_offset(toy, FIRST, 1200);
    toy_run(toy, 100);
    toy_crash(toy, FIRST);
    toy_crash(toy, 0);
    *facts = (struct cluster_facts){ 0 };
    toy_restart(toy, 0);
    ck_assert_int_eq(toy_await(toy, 0, 0, 2000), -1); /* the node timeout */
    toy_restart(toy, FIRST);
    ck_assert_int_ge(toy_await(toy, FIRST, 0, 3000), 0);
    toy_destroy(toy);
}

TEST_LOOP(a_diverged_replica_ranks_last_and_waits_for_the_node_timeout, 0, 4)
{
    struct toy *toy = toy_settled(9, 3, (uint64_t)_i);
    toy->nodes[FIRST].facts.has_diverged = true;
    toy_set_offset(toy, FIRST, 2000);
    toy_run(toy, 1000);
    if (_i % 2 == 0) {
        toy_crash(toy, 0);
        ck_assert_int_ge(toy_await(toy, SECOND, 0, 1000), 0);
    } else {
        toy_crash(toy, SECOND);
        toy_crash(toy, 0);
        time_ms timeout_ms = toy->nodes[FIRST].options.node_timeout_ms;
        ck_assert_int_ge(toy_await(toy, FIRST, 0, 3 * timeout_ms), timeout_ms);
    }
    toy_destroy(toy);
}

TEST(a_connection_counts_only_once_the_primary_has_answered_behind_it)
{
    struct toy *toy = toy_settled(6, 3, 1);
    struct toy_node *replica = &toy->nodes[FIRST];
    replica->facts.unchecked_connection = 1;
    toy_facts(toy, FIRST);
    ck_assert(!cluster_primary_is_checked(replica->core, 1));
    toy_run(toy, 20);
    ck_assert(cluster_primary_is_checked(replica->core, 1));

    /* Restart the primary without its nodes.conf, so that a node with another id runs at its
     * address. The replica must not accept a connection to that node as one to its primary. */
    toy_forbid_failover(toy, FIRST);
    toy_crash(toy, 0);
    buffer_clear(&toy->nodes[0].disk);
    toy_restart(toy, 0);
    replica->facts.unchecked_connection = 2;
    toy_facts(toy, FIRST);
    toy_run(toy, 5000);
    ck_assert(!cluster_primary_is_checked(replica->core, 2));
    toy_destroy(toy);
}

TEST_LOOP(the_only_replica_with_data_does_not_move_to_an_orphan, 0, 6)
{
    struct toy *toy = toy_settled(6, 3, (uint64_t)_i);
    move_to_first_shard(toy, OF_ANOTHER_SHARD);
    toy_run(toy, 20000);
    struct cluster_peer_view complete = toy_self(toy, FIRST);
    struct node_id primary = toy_id(toy, 0);
    ck_assert(node_id_equal(&complete.primary_id, &primary));
    toy_destroy(toy);
}

enum { IMPORTER = 6, ITS_REPLICA = 7 };

static void open_slot(struct toy *toy, int index, int action, int partner)
{
    struct cluster_order order = { .type = ORDER_SET_SLOT,
                                   .set_slot = action,
                                   .id = toy_id(toy, partner),
                                   .is_replicated = index == ITS_REPLICA };
    ck_assert_str_eq(toy_do(toy, index, order), "OK");
}

static struct toy *importing_first_slot(uint64_t seed)
{
    struct toy *toy = toy_settled(8, 3, seed);
    ck_assert_str_eq(toy_do(toy, IMPORTER, (struct cluster_order){ .type = ORDER_REPLICATE }),
                     "OK");
    toy->nodes[IMPORTER].facts = toy->nodes[0].facts;
    toy_facts(toy, IMPORTER);
    toy_run(toy, 1000);
    struct cluster_order order = { .type = ORDER_REPLICATE, .id = toy_id(toy, IMPORTER) };
    ck_assert_str_eq(toy_do(toy, ITS_REPLICA, order), "OK");
    toy_set_offset(toy, ITS_REPLICA, 1000);
    open_slot(toy, IMPORTER, SET_SLOT_IMPORTING, 0);
    open_slot(toy, ITS_REPLICA, SET_SLOT_IMPORTING, 0);
    open_slot(toy, 0, SET_SLOT_MIGRATING, IMPORTER);
    toy_run(toy, 500);
    return toy;
}

TEST_LOOP(a_primary_that_imports_its_first_slot_is_replaced, 0, 6)
{
    struct toy *toy = importing_first_slot((uint64_t)_i);
    struct toy_node *importer = &toy->nodes[IMPORTER];
    enum ending ending = (enum ending)(_i % ENDING_COUNT);
    importer->facts.is_stopping = ending == STOP;
    toy_facts(toy, IMPORTER);
    if (ending != STOP) toy_crash(toy, IMPORTER);
    if (ending != STOP) importer->facts = (struct cluster_facts){ 0 };
    if (ending == EMPTY_RESTART) toy_restart(toy, IMPORTER);
    toy_run(toy, 900);
    ck_assert(toy_self(toy, ITS_REPLICA).flags & NODE_PRIMARY);

    struct node_id successor = toy_id(toy, ITS_REPLICA);
    struct slot_view slot;
    cluster_slot_view(toy->nodes[0].core, 0, &slot);
    ck_assert(node_id_equal(&slot.partner, &successor));
    if (ending == CRASH) toy_restart(toy, IMPORTER);
    toy_run(toy, 900);
    struct cluster_peer_view former = toy_self(toy, IMPORTER);
    ck_assert(node_id_equal(&former.primary_id, &successor));
    toy_destroy(toy);
}

TEST_LOOP(a_replica_that_has_not_heard_of_the_first_slot_is_elected_with_it, 0, 3)
{
    struct toy *toy = importing_first_slot((uint64_t)_i);
    /* The replica knows that slots are being imported, as it does during CLUSTER MIGRATESLOTS. */
    toy->nodes[ITS_REPLICA].facts.imports_slots = true;
    open_slot(toy, ITS_REPLICA, SET_SLOT_STABLE, 0);
    /* Raises another node's epoch, so that the importer needs a new epoch to claim the slot. */
    toy_do(toy, 1, (struct cluster_order){ .type = ORDER_BUMP_EPOCH });
    toy_run(toy, 500);
    toy_crash(toy, ITS_REPLICA);
    open_slot(toy, IMPORTER, SET_SLOT_NODE, IMPORTER);
    toy_run(toy, 500);
    toy_crash(toy, IMPORTER);
    toy_restart(toy, ITS_REPLICA);
    ck_assert_int_ge(toy_await(toy, ITS_REPLICA, 0, 30000), 0);
    toy_destroy(toy);
}

TEST_LOOP(a_claim_that_went_unheard_does_not_beat_the_successor, 0, 6)
{
    struct toy *toy = importing_first_slot((uint64_t)_i);
    toy->nodes[IMPORTER].is_cut = true;
    open_slot(toy, IMPORTER, SET_SLOT_NODE, IMPORTER);
    toy_run(toy, 30000);
    ck_assert(toy_self(toy, ITS_REPLICA).flags & NODE_PRIMARY);
    toy->nodes[IMPORTER].is_cut = false;
    toy_run(toy, 10000);
    struct node_id successor = toy_id(toy, ITS_REPLICA);
    struct cluster_peer_view former = toy_self(toy, IMPORTER);
    ck_assert(node_id_equal(&former.primary_id, &successor));
    ck_assert(toy_executes(toy, 0, 0));
    toy_destroy(toy);
}
