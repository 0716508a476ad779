/* Tests commit tracking (core/commit.c) and the commands that wait for it, on a whole node in
 * virtual time. Two client connections act as replicas, so the test decides what is acknowledged
 * and when. */
#include "lib/c/shell.h"
#include "lib/unit.h"
#include "node/core/commit.h"
#include "repl/backlog.h"
#include "repl/primary.h"
#include <stdio.h>

enum { FIRST, SECOND, REPLICA_A, REPLICA_B };

static struct memory_disk *disk;
static struct shell shell;

#define ASK(who, lines, reply) ck_assert_str_eq(shell_ask(&shell, who, lines "\r\n"), reply)
#define HEARS(who, reply)      ck_assert_str_eq(shell_heard(&shell, who), reply)

static int64_t stream_offset(void)
{
    return backlog_lineage(shell.node->backlog)->offset;
}

static void attach_replica(int who)
{
    char line[100];
    snprintf(line, sizeof(line), "PSYNC %.40s %lld\r\n", backlog_lineage(shell.node->backlog)->id,
             (long long)stream_offset() + 1);
    ck_assert_ptr_nonnull(strstr(shell_ask(&shell, who, line), "+CONTINUE"));
}

static void acknowledge(int who, int64_t acked, int64_t synced)
{
    char line[100];
    snprintf(line, sizeof(line), "REPLCONF ACK %lld FACK %lld\r\n", (long long)acked,
             (long long)synced);
    shell_say(&shell, who, line);
    shell_pass(&shell, 1);
}

/* Writes a key, and returns the replication offset after that write. */
static int64_t write_key(int who)
{
    ASK(who, "SET key value", "+OK\r\n");
    return stream_offset();
}

static void set_up(void)
{
    disk = memory_disk_create();
    shell_start(&shell, disk, "");
    attach_replica(REPLICA_A);
    attach_replica(REPLICA_B);
}

static void tear_down(void)
{
    shell_kill(&shell);
    memory_disk_destroy(disk);
}

TEST_FIXTURE(set_up, tear_down);

static bool is_reached(int64_t offset, int64_t replicas, bool replica_sync, bool local_sync)
{
    struct commit_goal goal = { offset, replicas, replica_sync, local_sync };
    return commit_is_reached(shell.node, &goal);
}

TEST(the_three_marks_advance_independently)
{
    shell.are_syncs_stalled = true;
    int64_t offset = write_key(FIRST);
    ck_assert(is_reached(offset, 0, false, false));
    acknowledge(REPLICA_A, offset - 1, 0);
    ck_assert(!is_reached(offset, 1, false, false));
    acknowledge(REPLICA_A, offset, offset - 1);
    ck_assert(is_reached(offset, 1, false, false));
    ck_assert(!is_reached(offset, 2, false, false));
    ck_assert(!is_reached(offset, 1, true, false));
    acknowledge(REPLICA_B, offset, offset);
    ck_assert(is_reached(offset, 2, false, false));
    ck_assert(is_reached(offset, 1, true, false));
    ck_assert(!is_reached(offset, 2, true, false));
    ck_assert(!is_reached(offset, 1, true, true));
    shell.are_syncs_stalled = false;
    shell_pass(&shell, 1000);
    ck_assert(is_reached(offset, 1, true, true));
    ck_assert_int_eq(commit_synced_offset(shell.node), offset);
}

TEST(a_replica_that_disconnects_no_longer_counts)
{
    int64_t offset = write_key(FIRST);
    acknowledge(REPLICA_A, offset, offset);
    ck_assert(is_reached(offset, 1, true, false));
    shell_turn(&shell,
               &(struct node_input){ .type = NODE_CLOSED, .connection = shell.clients[REPLICA_A] });
    shell_pass(&shell, 1);
    ck_assert(!is_reached(offset, 1, false, false));
}

TEST(only_an_online_replica_has_an_offset)
{
    struct follower_view view = { .state = FOLLOWER_ONLINE, .offset = 100 };
    ck_assert(commit_replica_has(&view, 100));
    ck_assert(!commit_replica_has(&view, 101));
    view.state = FOLLOWER_SENDING;
    ck_assert(!commit_replica_has(&view, 100));
}

TEST(the_first_replica_has_no_write_until_it_has_loaded_its_snapshot)
{
    shell_kill(&shell);
    shell_start(&shell, disk, "appendonly no\nrepl-diskless-sync-delay 0\n");
    ck_assert_int_eq(write_key(FIRST), 0);
    ASK(REPLICA_A, "REPLCONF capa eof", "+OK\r\n");
    shell_say(&shell, REPLICA_A, "PSYNC ? -1\r\n");
    shell_pass(&shell, 100);
    ck_assert_uint_eq(primary_count_online(shell.node->primary), 1);
    ASK(FIRST, "WAIT 1 0", "");
    acknowledge(REPLICA_A, 0, -1);
    HEARS(FIRST, ":1\r\n");
}

TEST(wait_asks_for_acks_and_each_client_is_released_at_its_own_goal)
{
    int64_t first = write_key(FIRST);
    int64_t second = write_key(SECOND);
    (void)shell_heard(&shell, REPLICA_A);
    ASK(SECOND, "WAIT 1 0", "");
    ASK(FIRST, "WAIT 2 0", "");
    ck_assert_ptr_nonnull(strstr(shell_heard(&shell, REPLICA_A), "GETACK"));
    acknowledge(REPLICA_A, first, 0);
    HEARS(FIRST, "");
    acknowledge(REPLICA_B, first, 0);
    HEARS(FIRST, ":2\r\n");
    HEARS(SECOND, "");
    acknowledge(REPLICA_B, second, 0);
    HEARS(SECOND, ":1\r\n");
}

TEST(clients_that_one_ack_releases_continue_in_the_order_of_their_arrival)
{
    (void)write_key(FIRST);
    int64_t offset = write_key(SECOND);
    ASK(SECOND, "WAIT 1 0\r\nINCR order", "");
    ASK(FIRST, "WAIT 1 0\r\nINCR order", "");
    acknowledge(REPLICA_A, offset, 0);
    shell_pass(&shell, 5);
    HEARS(SECOND, ":1\r\n:1\r\n");
    HEARS(FIRST, ":1\r\n:2\r\n");
}

TEST(a_timeout_and_a_transaction_get_the_counts_so_far)
{
    int64_t offset = write_key(FIRST);
    acknowledge(REPLICA_A, offset, 0);
    ASK(FIRST, "MULTI\r\nWAIT 2 0\r\nEXEC", "+OK\r\n+QUEUED\r\n*1\r\n:1\r\n");
    ASK(FIRST, "WAIT 2 100\r\nWAITAOF 1 1 100", "");
    shell_pass(&shell, 100);
    HEARS(FIRST, ":1\r\n");
    shell_pass(&shell, 100);
    HEARS(FIRST, "*2\r\n:1\r\n:0\r\n");
}

TEST_LOOP(waitaof_needs_both_the_local_sync_and_those_of_the_replicas, 0, 2)
{
    bool is_disk_first = _i == 0;
    shell.are_syncs_stalled = !is_disk_first;
    int64_t offset = write_key(FIRST);
    ASK(FIRST, "WAITAOF 1 1 0", "");
    acknowledge(REPLICA_A, offset, is_disk_first ? 0 : offset);
    HEARS(FIRST, "");
    shell.are_syncs_stalled = false;
    acknowledge(REPLICA_A, offset, offset);
    shell_pass(&shell, 5);
    HEARS(FIRST, "*2\r\n:1\r\n:1\r\n");
}

TEST(waitaof_fails_when_the_aof_is_switched_off)
{
    shell.are_syncs_stalled = true;
    (void)write_key(FIRST);
    ASK(FIRST, "WAITAOF 1 0 0", "");
    shell_say(&shell, SECOND, "CONFIG SET appendonly no\r\n");
    shell_pass(&shell, 5);
    HEARS(FIRST, "-" WAITAOF_WITHOUT_AOF_TEXT "\r\n");
    ck_assert_int_eq(commit_synced_offset(shell.node), -1);
}

TEST(an_import_waits_for_a_sync_unless_the_policy_makes_none)
{
    shell.are_syncs_stalled = true;
    int64_t offset = write_key(FIRST);
    ck_assert(!commit_is_synced_by_policy(shell.node, offset));
    commit_request_copies(shell.node);
    ck_assert(commit_is_sync_requested(shell.node));
    shell.are_syncs_stalled = false;
    shell_pass(&shell, 10);
    ck_assert(commit_is_synced_by_policy(shell.node, offset));
    ck_assert(!commit_is_sync_requested(shell.node));

    ASK(FIRST, "CONFIG SET appendfsync no", "+OK\r\n");
    offset = write_key(FIRST);
    commit_request_copies(shell.node);
    ck_assert(!commit_is_sync_requested(shell.node));
    ck_assert(!is_reached(offset, 0, true, true));
    ck_assert(commit_is_synced_by_policy(shell.node, offset));
}

TEST(replacing_the_data_voids_the_synced_offset_and_fails_deferred_replies)
{
    ASK(FIRST, "CONFIG SET appendfsync always", "+OK\r\n");
    int64_t offset = write_key(FIRST);
    ck_assert(is_reached(offset, 0, true, true));
    memory_disk_set_stalled(disk, true);
    ASK(FIRST, "SET key other", "");
    ck_assert_uint_eq(commit_deferred_count(shell.node), 1);
    commit_on_data_replaced(shell.node);
    ck_assert(!is_reached(offset, 0, true, true));
    shell_turn(&shell, NULL);
    ck_assert(bytes_starts_with(bytes_text(shell_heard(&shell, FIRST)), BYTES("-IOERR ")));
    ck_assert_uint_eq(commit_deferred_count(shell.node), 0);
}

/* Blocks the client until the replicas have its last write, as CLUSTER SETSLOT and MIGRATE do. */
static void confirm(int who, time_ms timeout_ms)
{
    struct session *session = node_link_find(shell.node, shell.clients[who])->session;
    session_block(shell.node->engine, session, BLOCK_HOST, TIME_NEVER, NULL);
    commit_confirm(shell.node, session, timeout_ms, false);
}

TEST(a_full_sync_ends_the_wait_for_writes_from_before_it)
{
    int64_t offset = write_key(FIRST);
    ASK(FIRST, "WAIT 1 0", "");
    commit_on_history_replaced(shell.node);
    acknowledge(REPLICA_A, offset, offset);
    HEARS(FIRST, ":0\r\n");
    ASK(FIRST, "WAITAOF 1 1 0", "*2\r\n:0\r\n:0\r\n");
    ASK(SECOND, "WAIT 1 0", ":2\r\n"); /* this client has written nothing */
}

TEST(a_confirmation_waits_for_every_online_replica_or_for_its_timeout)
{
    int64_t offset = write_key(FIRST);
    confirm(FIRST, 0);
    (void)write_key(SECOND);
    confirm(SECOND, 500);
    acknowledge(REPLICA_A, offset, 0);
    shell_pass(&shell, 400);
    HEARS(SECOND, "");
    shell_pass(&shell, 200);
    HEARS(SECOND, "+OK\r\n");
    HEARS(FIRST, "");
    acknowledge(REPLICA_B, offset, 0);
    HEARS(FIRST, "+OK\r\n");
}

TEST(flushall_during_a_save_is_answered_when_the_file_is_replaced)
{
    ASK(FIRST, "CONFIG SET appendonly no save \"3600 1\"", "+OK\r\n");
    (void)write_key(FIRST);
    memory_disk_set_stalled(disk, true);
    ASK(FIRST, "BGSAVE", "+Background saving started\r\n");
    ASK(FIRST, "FLUSHALL", "");
    ASK(SECOND, "DBSIZE", ":0\r\n");
    memory_disk_set_stalled(disk, false);
    shell_pass(&shell, 5);
    HEARS(FIRST, "+OK\r\n");
    ck_assert(memory_disk_exists(disk, "dump.rdb"));
}
