/* Tests CLUSTER BACKUP-HOLD and the reading of the backup's snapshot, on a single primary in
 * virtual time. */
#include "lib/unit.h"
#include "node/backup/cut.h"

#include "lib/c/shell.h"
#include "node/snapshot/snapshots.h"
#include "resp/read.h"

enum { TOOL, WRITER, READER, OTHER };

#define HOLD    "CLUSTER BACKUP-HOLD\r\n"
#define RELEASE "CLUSTER BACKUP-RELEASE\r\n"
#define READ    "CLUSTER BACKUP-READ\r\n"

static struct memory_disk *disk;
static struct shell shell;

static void expect(int who, const char *lines, const char *part)
{
    const char *reply = shell_ask(&shell, who, lines);
    ck_assert_msg(*part == '\0' ? *reply == '\0' : strstr(reply, part) != NULL,
                  "%s\nanswered: %s\nwithout: %s", lines, reply, part);
}

static void start(void)
{
    shell_start(&shell, disk, "cluster-enabled yes\nappendonly no\nenable-debug-command yes");
}

static void set_up(void)
{
    log_set_level(LOG_LEVEL_WARNING);
    disk = memory_disk_create();
    start();
    expect(TOOL, "CLUSTER ADDSLOTSRANGE 0 16383\r\n", "+OK");
    shell_pass(&shell, 3000);
    expect(WRITER, "SET a before\r\n", "+OK");
}

static void tear_down(void)
{
    shell_kill(&shell);
    memory_disk_destroy(disk);
}

TEST_FIXTURE(set_up, tear_down);

static size_t open_snapshots(void)
{
    return snapshot_iterators_count(shell.node->keyspace);
}

static void disconnect(int who)
{
    shell_turn(&shell,
               &(struct node_input){ .type = NODE_CLOSED, .connection = shell.clients[who] });
    shell_pass(&shell, 5);
}

static bool has(const struct buffer *bytes, const char *part)
{
    for (size_t at = 0; at < bytes->size; at++)
        if (bytes_starts_with(bytes_from(buffer_bytes(bytes), at), bytes_text(part))) return true;
    return false;
}

TEST(writes_wait_for_the_release_and_are_not_in_the_snapshot)
{
    expect(TOOL, HOLD, "slots\r\n*2\r\n:0\r\n:16383\r\n$4\r\nkeys\r\n*1\r\n:1\r\n");
    expect(WRITER, "SET a afterwards\r\n", "");
    expect(OTHER, "EVAL \"return redis.call('set', 'b', 'afterwards')\" 0\r\n", "");
    expect(READER, "GET a\r\n", "before");
    expect(READER, "CLIENT LIST\r\n", "backup_cut");
    expect(TOOL, READ, "-ERR");
    expect(TOOL, RELEASE, "+OK");
    ck_assert_str_eq(shell_heard(&shell, WRITER), "+OK\r\n");
    shell_say(&shell, TOOL, READ READ READ);
    shell_pass(&shell, 50);
    const struct buffer *heard = &shell.heard[TOOL];
    ck_assert(has(heard, "VALKEY080") && has(heard, "before") && !has(heard, "afterwards"));
    ck_assert(has(heard, "*2\r\n:1\r\n$0\r\n\r\n-ERR"));
}

TEST(a_hold_ends_by_itself_and_then_does_not_count)
{
    shell_say(&shell, TOOL, HOLD);
    shell_say(&shell, WRITER, "SET a afterwards\r\n");
    shell_pass(&shell, BACKUP_HOLD_MS - 1);
    ck_assert_str_eq(shell_heard(&shell, WRITER), "");
    shell_pass(&shell, 2);
    ck_assert_str_eq(shell_heard(&shell, WRITER), "+OK\r\n");
    ck_assert_uint_eq(open_snapshots(), 0);
    expect(TOOL, RELEASE, "-TRYAGAIN");
    expect(TOOL, READ, "-ERR");
}

TEST(a_release_that_wakes_a_stopped_process_does_not_count)
{
    expect(TOOL, HOLD, "slots");
    shell.now_ms += BACKUP_HOLD_MS;
    expect(TOOL, RELEASE, "-TRYAGAIN");
}

TEST(a_hold_belongs_to_its_connection)
{
    expect(TOOL, HOLD, "slots");
    expect(OTHER, HOLD, "-TRYAGAIN");
    expect(OTHER, RELEASE, "-TRYAGAIN");
    expect(OTHER, "CLIENT UNPAUSE\r\n", "+OK");
    expect(WRITER, "SET a afterwards\r\n", "");
    disconnect(TOOL);
    ck_assert_str_eq(shell_heard(&shell, WRITER), "+OK\r\n");
    ck_assert_uint_eq(open_snapshots(), 0);
}

TEST(keys_do_not_expire_and_blocked_clients_are_not_served_during_a_hold)
{
    expect(OTHER, "BLPOP list 0\r\n", "");
    expect(WRITER, "SET b soon PX 20\r\n", "+OK");
    expect(TOOL, HOLD, "slots");
    expect(WRITER, "RPUSH list element\r\n", "");
    shell_pass(&shell, 50);
    expect(READER, "GET b\r\n", "$-1");
    ck_assert_uint_eq(keyspace_count(shell.node->keyspace, 0), 2);
    ck_assert_str_eq(shell_heard(&shell, OTHER), "");
    expect(TOOL, RELEASE, "+OK");
    ck_assert_ptr_nonnull(strstr(shell_heard(&shell, OTHER), "element"));
}

TEST_LOOP(a_change_that_is_no_write_voids_the_hold, 0, 2)
{
    static const char *const changes[] = { "CLUSTER DELSLOTS 7\r\n", "CLUSTER BUMPEPOCH\r\n" };
    expect(TOOL, HOLD, "slots");
    expect(OTHER, changes[_i], "+");
    expect(TOOL, RELEASE, "-TRYAGAIN");
    ck_assert_uint_eq(open_snapshots(), 0);
}

TEST(a_snapshot_that_is_not_read_is_dropped)
{
    expect(WRITER, "CONFIG SET rdbcompression no\r\nDEBUG POPULATE 5000 key 2000\r\n",
           "+OK\r\n+OK");
    expect(TOOL, HOLD, "slots");
    expect(TOOL, RELEASE, "+OK");
    shell_pass(&shell, 59000);
    ck_assert_uint_eq(open_snapshots(), 1);
    ck_assert_uint_lt(snapshot_jobs_look(shell.node).progress.keys_done, 2500);
    shell_pass(&shell, 2000);
    ck_assert_uint_eq(open_snapshots(), 0);
    expect(TOOL, READ, "-ERR");
}

TEST(scripts_transactions_and_ordinary_users_cannot_hold)
{
    expect(TOOL, "EVAL \"return redis.call('cluster', 'backup-hold')\" 0\r\n", "not allowed");
    expect(TOOL, "MULTI\r\n" HOLD "DISCARD\r\n", "not allowed");
    expect(TOOL, "ACL SETUSER default -@dangerous\r\n", "+OK");
    expect(TOOL, HOLD, "-NOPERM");
    expect(TOOL, "CLUSTER BACKUP-DONE\r\n", "-NOPERM");
}

TEST(the_time_of_the_last_backup_survives_a_restart)
{
    expect(TOOL, "INFO persistence\r\n", "eir_last_backup_time:0\r\n");
    expect(TOOL, "CLUSTER BACKUP-DONE\r\n", "+OK");
    shell_kill(&shell);
    start();
    expect(TOOL, "INFO persistence\r\n", "eir_last_backup_time:1700000103\r\n");
}
