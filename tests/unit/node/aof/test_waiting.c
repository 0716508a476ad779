/* Replies and writes that wait for the AOF, and their errors when the disk fails, in virtual
 * time. */
#include "lib/c/shell.h"
#include "lib/unit.h"
#include "node/aof/aof.h"
#include <stdio.h>

enum { WRITER, READER, OTHER, OPERATOR };

#define INCREMENT(n) "appendonlydir/appendonly.aof." #n ".incr.aof"

static struct memory_disk *disk;
static struct shell shell;

#define ASK(who, lines, reply) ck_assert_str_eq(shell_ask(&shell, who, lines "\r\n"), reply)
#define HEARS(who, reply)      ck_assert_str_eq(shell_heard(&shell, who), reply)
#define SHOWS(field)                                                                               \
    ck_assert_ptr_nonnull(strstr(shell_ask(&shell, OPERATOR, "INFO persistence\r\n"), field "\r"   \
                                                                                            "\n"))

#define UNCOMMITTED                                                                                \
    "-IOERR The command was executed, but the write may not be on disk: the append only file "     \
    "could not be synced in time\r\n"
#define MISCONF(why) "-MISCONF Errors writing to the AOF file: " why "\r\n"

static void set_up(void)
{
    disk = memory_disk_create();
}

static void tear_down(void)
{
    shell_kill(&shell);
    memory_disk_destroy(disk);
}

TEST_FIXTURE(set_up, tear_down);

static void stall(bool is_stalled)
{
    memory_disk_set_stalled(disk, is_stalled);
    shell_pass(&shell, 5);
}

static void stall_syncs(bool are_stalled)
{
    shell.are_syncs_stalled = are_stalled;
    shell_pass(&shell, 5);
}

static void kill_and_start(void)
{
    shell_kill(&shell);
    shell_start(&shell, disk, "");
}

static bool holds(const char *name, const char *text)
{
    struct bytes content = memory_disk_content(disk, name);
    return content.size > 0 && memmem(content.data, content.size, text, strlen(text)) != NULL;
}

/* Sets a key to 10 KB of random text that does not compress, and returns the reply. */
static const char *set_large(unsigned key)
{
    static char line[10100];
    struct prng prng;
    prng_init(&prng, key);
    int at = snprintf(line, sizeof(line), "SET k%u ", key);
    for (int i = 0; i < 10000; i++) line[at++] = (char)('0' + prng_below(&prng, 43));
    memcpy(line + at, "\r\n", 3);
    return shell_ask(&shell, WRITER, line);
}

TEST_LOOP(under_always_only_replies_that_reveal_an_uncommitted_write_wait, 0, 5)
{
    static const char *const looks[][2] = {
        { "GET a\r\n", "$1\r\n1\r\n" },
        { "EXISTS old a\r\n", ":2\r\n" },
        { "DBSIZE\r\n", ":2\r\n" },
        { "SETNX a 2\r\n", ":0\r\n" },
        { "EVAL \"return server.call('strlen', 'a')\" 0\r\n", ":1\r\n" },
    };
    shell_start(&shell, disk, "appendfsync always");
    ASK(WRITER, "SET old 0", "+OK\r\n");
    stall(true);
    ASK(WRITER, "PING\r\nSET a 1\r\nPING", "+PONG\r\n");
    ck_assert_str_eq(shell_ask(&shell, READER, looks[_i][0]), "");
    ASK(OTHER, "GET old\r\nGET none\r\nPUBLISH a b", "$1\r\n0\r\n$-1\r\n:0\r\n");
    stall(false);
    HEARS(WRITER, "+OK\r\n+PONG\r\n");
    HEARS(READER, looks[_i][1]);
}

TEST(a_pipeline_and_a_woken_client_are_answered_sync_by_sync)
{
    shell_start(&shell, disk, "appendfsync always");
    ASK(READER, "BLPOP list 0", "");
    stall(true);
    ASK(WRITER, "INCR a", "");
    ASK(WRITER, "RPUSH list x\r\nQUIT", "");
    ck_assert(shell_step(&shell));
    HEARS(WRITER, ":1\r\n");
    HEARS(READER, "");
    ck_assert(shell_step(&shell));
    HEARS(WRITER, ":1\r\n+OK\r\n");
    HEARS(READER, "*2\r\n$4\r\nlist\r\n$1\r\nx\r\n");
}

TEST(a_flush_makes_every_key_uncommitted)
{
    shell_start(&shell, disk, "appendfsync always");
    ASK(WRITER, "SET a 1", "+OK\r\n");
    stall(true);
    ASK(WRITER, "FLUSHALL", "");
    ASK(READER, "GET a", "");
    stall(false);
    HEARS(READER, "$-1\r\n");
}

TEST(deferred_replies_fail_after_ten_seconds_each_in_its_place)
{
    shell_start(&shell, disk, "appendfsync always");
    stall(true);
    ASK(WRITER, "SET a 1\r\nECHO x\r\nGET a\r\nGET b", "");
    shell_pass(&shell, 9900);
    HEARS(WRITER, "");
    shell_pass(&shell, 200);
    HEARS(WRITER, UNCOMMITTED "$1\r\nx\r\n" UNCOMMITTED "$-1\r\n");
    ASK(WRITER, "SET b 1", MISCONF("The disk does not answer"));
    shell_say(&shell, READER, "GET a\r\nGET b\r\n");
    shell_pass(&shell, 100);
    HEARS(READER, UNCOMMITTED "$-1\r\n");
    stall(false);
    ASK(WRITER, "INCR a", ":2\r\n");
}

TEST(client_list_tells_a_reply_that_waits_for_the_disk_from_a_write_that_does)
{
    shell_start(&shell, disk, "appendfsync always");
    stall(true);
    ASK(WRITER, "INCR a", "");
    ck_assert_ptr_nonnull(
        strstr(shell_ask(&shell, OPERATOR, "CLIENT LIST\r\n"), " eir-wait=commit eir-wait-ms="));
    stall(false);
    HEARS(WRITER, ":1\r\n");
    ck_assert_ptr_null(strstr(shell_ask(&shell, OPERATOR, "CLIENT LIST\r\n"), "eir-wait"));

    ASK(OPERATOR, "CONFIG SET appendfsync everysec aof-queue-limit 64kb", "+OK\r\n");
    stall(true);
    for (unsigned key = 0; key < 7; key++) ck_assert_str_eq(set_large(key), "");
    ASK(OTHER, "INCR a", "");
    ck_assert_ptr_nonnull(
        strstr(shell_ask(&shell, OPERATOR, "CLIENT LIST\r\n"), " eir-wait=aof_backlog "));
    ck_assert_ptr_nonnull(strstr(shell_ask(&shell, OPERATOR, "INFO clients\r\n"),
                                 "\r\neir_wait_aof_backlog:clients=1,requests=1,ms="));
}

TEST_LOOP(a_writer_is_answered_when_the_kernel_has_the_record_and_a_reader_at_once, 0, 8)
{
    static const char *const writes[][2] = {
        { "SET a 1\r\n", "+OK\r\n" },
        { "MSET a 1 b 2\r\n", "+OK\r\n" },
        { "EVAL \"return server.call('incr', 'a')\" 0\r\n", ":1\r\n" },
        { "INCR a\r\nPING\r\nQUIT\r\n", ":1\r\n+PONG\r\n+OK\r\n" },
    };
    shell_start(&shell, disk, _i % 2 ? "appendfsync no" : "");
    stall_syncs(true);
    ASK(OTHER, "SET first 1", "+OK\r\n");
    shell_pass(&shell, 1100);
    stall(true);
    ck_assert_str_eq(shell_ask(&shell, WRITER, writes[_i / 2][0]), "");
    ASK(READER, "GET a", "$1\r\n1\r\n");
    ASK(OTHER, "MULTI\r\nSETNX a 2\r\nEXEC", "+OK\r\n+QUEUED\r\n");
    stall(false);
    HEARS(WRITER, writes[_i / 2][1]);
    HEARS(OTHER, "*1\r\n:0\r\n");
    kill_and_start();
    ASK(READER, "GET a", "$1\r\n1\r\n");
}

TEST(replies_to_writes_that_the_kernel_does_not_take_end_after_ten_seconds)
{
    shell_start(&shell, disk, "");
    stall(true);
    ASK(WRITER, "SET a 1\r\nINCR a\r\nGET a\r\nDEL a", "");
    shell_pass(&shell, 9900);
    HEARS(WRITER, "");
    shell_pass(&shell, 200);
    HEARS(WRITER, UNCOMMITTED UNCOMMITTED "$1\r\n2\r\n" UNCOMMITTED);
}

/* Increments the key "a" twice a second, and expects each reply at once. */
static void count_for(time_ms duration_ms, unsigned *count)
{
    for (time_ms end_ms = shell.now_ms + duration_ms; shell.now_ms < end_ms;) {
        char reply[32];
        snprintf(reply, sizeof(reply), ":%u\r\n", ++*count);
        ASK(WRITER, "INCR a", reply);
        shell_pass(&shell, 495);
    }
}

TEST_LOOP(under_everysec_a_stalled_sync_holds_up_no_writer_and_a_kill_loses_nothing, 0, 2)
{
    shell_start(&shell, disk, _i ? "aof-inline-writes yes" : "");
    stall_syncs(true);
    unsigned count = 0;
    count_for(30000, &count);
    SHOWS("eir_aof_oldest_unsynced_ms:30000");
    SHOWS("aof_delayed_fsync:1");
    SHOWS("eir_aof_writers_wait:0");
    SHOWS("aof_last_write_status:ok");
    kill_and_start();
    ASK(READER, "GET a", "$2\r\n60\r\n");
}

TEST(a_sync_that_hangs_raises_the_alarm_for_a_hand_over_and_keeps_moved_keys_away)
{
    shell_start(&shell, disk, "");
    stall_syncs(true);
    unsigned count = 0;
    count_for(9500, &count);
    ck_assert_uint_eq(aof_alarms(shell.node), 0);
    count_for(2000, &count);
    ck_assert_uint_eq(aof_alarms(shell.node), 1);
    ASK(OTHER, "RESTORE-ASKING b 0 x", MISCONF("The disk does not answer"));
    stall_syncs(false);
    ck_assert_uint_eq(aof_alarms(shell.node), 0);
}

TEST(waitaof_and_always_wait_for_a_stalled_sync_that_other_writers_pass)
{
    shell_start(&shell, disk, "");
    stall_syncs(true);
    ASK(READER, "SET b 1\r\nWAITAOF 1 0 0", "+OK\r\n");
    unsigned count = 0;
    count_for(5000, &count);
    ASK(OPERATOR, "CONFIG SET appendfsync always", "+OK\r\n");
    ASK(WRITER, "INCR a", "");
    shell_pass(&shell, 6000);
    ASK(OTHER, "INCR a", MISCONF("The disk does not answer"));
    HEARS(READER, "");
    HEARS(WRITER, "");
    stall_syncs(false);
    HEARS(READER, "*2\r\n:1\r\n:0\r\n");
    HEARS(WRITER, ":11\r\n");
}

static void cut_power_and_start(void)
{
    shell_kill(&shell);
    struct prng prng;
    prng_init(&prng, 1);
    memory_disk_crash(disk, &prng);
    shell_start(&shell, disk, "");
    ck_assert(!shell.has_exited);
}

/* The stall ends with a kill, a good sync, or a failed one. Only the last needs a rewrite. */
TEST_LOOP(a_stalled_sync_keeps_no_more_in_memory_than_the_queue_limit, 0, 3)
{
    shell_start(&shell, disk, "aof-queue-limit 64kb");
    stall_syncs(true);
    for (unsigned key = 0; key < 100; key++) {
        ck_assert_str_eq(set_large(key), "+OK\r\n");
        ck_assert_uint_le(aof_queued(shell.node), 64 * KIB);
    }
    if (_i == 0) {
        kill_and_start();
    } else {
        if (_i == 2) memory_disk_fail(disk, MEMORY_DISK_SYNC, 1, ERR_IO);
        shell_say(&shell, WRITER, "WAITAOF 1 0 0\r\n");
        stall_syncs(false);
        shell_pass(&shell, 1000);
        HEARS(WRITER, "*2\r\n:1\r\n:0\r\n");
        ck_assert_uint_eq(shell.node->aof->rewrite.count, _i == 2);
        cut_power_and_start();
    }
    ASK(READER, "DBSIZE", ":100\r\n");
}

TEST(a_kill_after_the_failed_sync_of_records_that_have_left_memory_loses_nothing)
{
    shell_start(&shell, disk, "aof-queue-limit 64kb");
    stall_syncs(true);
    for (unsigned key = 0; key < 20; key++) ck_assert_str_eq(set_large(key), "+OK\r\n");
    memory_disk_fail(disk, MEMORY_DISK_SYNC, 1, ERR_IO);
    shell.are_syncs_stalled = false;
    while (shell.node->aof->state == AOF_ON) ck_assert(shell_step(&shell));
    kill_and_start();
    ASK(WRITER, "SET a 1\r\nWAITAOF 1 0 0", "+OK\r\n*2\r\n:1\r\n:0\r\n");
    cut_power_and_start();
    ASK(READER, "DBSIZE", ":21\r\n");
}

TEST(the_age_of_the_aof_counts_records_that_have_left_memory)
{
    shell_start(&shell, disk, "aof-queue-limit 64kb");
    stall_syncs(true);
    ASK(WRITER, "SET a 1\r\nWAITAOF 1 0 1", "+OK\r\n*2\r\n:0\r\n:0\r\n");
    time_ms since_ms = shell.now_ms;
    for (unsigned key = 0; key < 20; key++) ck_assert_str_eq(set_large(key), "+OK\r\n");
    shell_pass(&shell, 3000);
    /* Let one sync end, and the next one stall. */
    shell.are_syncs_stalled = false;
    ck_assert(shell_step(&shell));
    stall_syncs(true);
    ck_assert(shell.node->aof->is_syncing);
    ck_assert_int_eq(aof_oldest_age_ms(shell.node), shell.node->clock.now_ms - since_ms);
    stall_syncs(false);
    SHOWS("eir_aof_oldest_unsynced_ms:0");
}

/* The disk stalls just before the rewrite is asked for, or while one of its jobs runs. */
TEST_LOOP(a_stalled_sync_delays_a_rewrite_at_any_stage_and_no_writer, 0, 2 * 20)
{
    shell_start(&shell, disk, "");
    ASK(WRITER, "INCR a\r\nWAITAOF 1 0 0", ":1\r\n*2\r\n:1\r\n:0\r\n");
    uint64_t syncs = memory_disk_operations(disk, MEMORY_DISK_SYNC);
    shell_say(&shell, OPERATOR, "BGREWRITEAOF\r\n");
    for (int jobs = 0; jobs < _i / 2; jobs++) (void)shell_step(&shell);
    stall_syncs(true);
    unsigned count = 1;
    count_for(12000, &count);
    /* The shell stalls only background syncs. Any other would have held up the appends. */
    if (_i / 2 == 0) ck_assert_uint_eq(memory_disk_operations(disk, MEMORY_DISK_SYNC), syncs);
    if (_i % 2 == 0) {
        kill_and_start();
    } else {
        stall_syncs(false);
        shell_pass(&shell, 1000);
        ck_assert(!memory_disk_exists(disk, INCREMENT(1)));
        SHOWS("aof_rewrite_in_progress:0");
        cut_power_and_start();
    }
    ASK(READER, "GET a", "$2\r\n25\r\n");
}

TEST(writes_go_on_after_a_shutdown_has_failed_for_a_stalled_sync)
{
    shell_start(&shell, disk, "");
    stall_syncs(true);
    unsigned count = 0;
    count_for(2000, &count);
    ASK(OPERATOR, "SHUTDOWN", "");
    shell_pass(&shell, 11000);
    HEARS(OPERATOR, "-ERR Errors trying to SHUTDOWN. Check logs.\r\n");
    count_for(2000, &count);
}

TEST_LOOP(what_was_written_during_a_sync_that_fails_is_written_again_too, 0, 2)
{
    shell_start(&shell, disk, "");
    stall_syncs(true);
    ASK(WRITER, "INCR a", ":1\r\n");
    shell_pass(&shell, 1100);
    ASK(WRITER, "INCR a", ":2\r\n");
    if (_i == 1) shell_say(&shell, OPERATOR, "BGREWRITEAOF\r\n");
    memory_disk_fail(disk, MEMORY_DISK_SYNC, 1, ERR_IO);
    stall_syncs(false);
    ASK(WRITER, "INCR a\r\nWAITAOF 1 0 0", ":3\r\n*2\r\n:1\r\n:0\r\n");
    kill_and_start();
    ASK(READER, "GET a", "$1\r\n3\r\n");
}

TEST(a_write_under_always_waits_for_the_sync_whatever_the_policy_becomes)
{
    shell_start(&shell, disk, "appendfsync always");
    stall(true);
    ASK(WRITER, "INCR a", "");
    ASK(OTHER, "INCR a", "");
    ASK(OPERATOR, "CONFIG SET appendfsync no", "+OK\r\n");
    shell.are_syncs_stalled = true;
    stall(false);
    HEARS(WRITER, ":1\r\n");
    HEARS(OTHER, "");
    stall_syncs(false);
    HEARS(OTHER, ":2\r\n");
}

TEST_LOOP(writers_wait_when_the_queue_is_at_its_limit, 0, 2)
{
    shell_start(&shell, disk, _i ? "aof-queue-limit 64kb\nappendfsync no" : "aof-queue-limit 64kb");
    for (unsigned key = 0; key < 30; key++) ck_assert_str_eq(set_large(key), "+OK\r\n");
    shell_pass(&shell, 1000);
    stall(true);
    for (unsigned key = 0; key < 7; key++) ck_assert_str_eq(set_large(key), "");
    ASK(OTHER, "INCR a", "");
    ASK(READER, "GET a", "$-1\r\n");
    stall(false);
    HEARS(WRITER, "+OK\r\n+OK\r\n+OK\r\n+OK\r\n+OK\r\n+OK\r\n+OK\r\n");
    HEARS(OTHER, ":1\r\n");
}

TEST(after_a_failed_sync_the_records_are_safe_only_in_a_new_file)
{
    shell_start(&shell, disk, "appendfsync always");
    ASK(WRITER, "SET first 1", "+OK\r\n");
    memory_disk_fail_always(disk, MEMORY_DISK_SYNC, ERR_IO);
    ASK(WRITER, "SET second 2", "");
    ASK(OTHER, "DEL first", MISCONF("Input/output error"));
    SHOWS("aof_last_write_status:err");
    shell_pass(&shell, 5000);
    memory_disk_fail_always(disk, MEMORY_DISK_SYNC, ERR_NONE);
    shell_pass(&shell, 300);
    HEARS(WRITER, "+OK\r\n");
    ck_assert(holds(INCREMENT(1), "first") && !holds(INCREMENT(1), "second"));
    ck_assert(holds(INCREMENT(2), "second") && !memory_disk_exists(disk, INCREMENT(3)));
    SHOWS("aof_last_write_status:ok");
}

/* Starts a node, makes its AOF syncs fail until it refuses writes, and kills it. Then restarts it
 * with a working disk. */
static void kill_while_syncs_fail(void)
{
    shell_start(&shell, disk, "");
    ASK(WRITER, "INCR a\r\nWAITAOF 1 0 0", ":1\r\n*2\r\n:1\r\n:0\r\n");
    memory_disk_fail_always(disk, MEMORY_DISK_SYNC, ERR_IO);
    ASK(WRITER, "INCR a\r\nWAITAOF 1 0 1", ":2\r\n*2\r\n:0\r\n:0\r\n");
    shell_pass(&shell, 3000);
    ASK(WRITER, "INCR a", MISCONF("Input/output error"));
    memory_disk_fail_always(disk, MEMORY_DISK_SYNC, ERR_NONE);
    kill_and_start();
}

TEST(a_kill_after_a_failed_sync_loses_no_acknowledged_write)
{
    kill_while_syncs_fail();
    ASK(READER, "GET a", "$1\r\n2\r\n");
}

/* The restarted node may append to the same incremental AOF file. The file's records were written
 * again after the last failed fsync, so the kernel cannot have dropped them. */
TEST(a_start_on_the_repaired_disk_continues_the_increment)
{
    kill_while_syncs_fail();
    ck_assert(memory_disk_exists(disk, INCREMENT(1)) && !memory_disk_exists(disk, INCREMENT(2)));
}

TEST_LOOP(the_next_process_does_not_append_to_records_that_a_failed_sync_has_lost, 0, 2)
{
    memory_disk_fail_always(disk, MEMORY_DISK_TRUNCATE, ERR_IO);
    kill_while_syncs_fail();
    memory_disk_fail_always(disk, MEMORY_DISK_TRUNCATE, ERR_NONE);
    ck_assert(!memory_disk_exists(disk, INCREMENT(1)));
    if (_i == 1) kill_and_start();
    ASK(WRITER, "INCR a\r\nWAITAOF 1 0 0", ":3\r\n*2\r\n:1\r\n:0\r\n");
    cut_power_and_start();
    ASK(READER, "GET a", "$1\r\n3\r\n");
}

TEST(a_start_outlives_the_error_that_a_killed_process_has_left_to_the_next_sync)
{
    shell_start(&shell, disk, "appendfsync no");
    ASK(WRITER, "INCR a", ":1\r\n");
    memory_disk_fail(disk, MEMORY_DISK_SYNC, 1, ERR_IO);
    kill_and_start();
    ck_assert(!shell.has_exited);
    ASK(WRITER, "INCR a", ":2\r\n");
    ck_assert(!memory_disk_exists(disk, INCREMENT(1)) && holds(INCREMENT(2), "INCR"));
}

/* One failed sync must not cause an AOF rewrite, which would need disk space for all data, and
 * would stop writes for as long as it takes. */
TEST(one_failed_sync_causes_no_rewrite_and_no_error)
{
    shell_start(&shell, disk, "");
    memory_disk_fail(disk, MEMORY_DISK_SYNC, 1, ERR_IO);
    ASK(WRITER, "INCR a\r\nWAITAOF 1 0 0\r\nINCR a", ":1\r\n*2\r\n:1\r\n:0\r\n:2\r\n");
    shell_pass(&shell, 1000);
    SHOWS("eir_aof_failed_syncs:1");
    SHOWS("aof_rewrites:0");
    ck_assert(!memory_disk_exists(disk, "appendonlydir/temp-appendonly.aof.redo"));
}

static void fail_appends_after_truncation(enum memory_disk_operation kind)
{
    if (kind == MEMORY_DISK_TRUNCATE) memory_disk_fail_always(disk, MEMORY_DISK_APPEND, ERR_IO);
}

TEST(a_start_appends_the_records_that_a_killed_process_had_truncated)
{
    shell_start(&shell, disk, "");
    memory_disk_fail(disk, MEMORY_DISK_SYNC, 1, ERR_IO);
    memory_disk_watch(disk, fail_appends_after_truncation);
    ASK(WRITER, "INCR count", ":1\r\n");
    shell_pass(&shell, 3000);
    ck_assert(!holds(INCREMENT(1), "count"));
    memory_disk_watch(disk, NULL);
    memory_disk_fail_always(disk, MEMORY_DISK_APPEND, ERR_NONE);
    kill_and_start();
    ASK(WRITER, "INCR count", ":2\r\n");
}

TEST(switching_the_aof_on_again_ends_the_back_off_of_a_dead_disk)
{
    shell_start(&shell, disk, "appendfsync no");
    ASK(WRITER, "SET a 1", "+OK\r\n");
    memory_disk_fail_always(disk, MEMORY_DISK_SYNC, ERR_IO);
    ASK(OPERATOR, "CONFIG SET appendfsync everysec", "+OK\r\n");
    shell_pass(&shell, 15000);
    ASK(OPERATOR, "CONFIG SET appendonly no", "+OK\r\n");
    ASK(OPERATOR, "CONFIG SET appendonly yes", "+OK\r\n");
    memory_disk_fail_always(disk, MEMORY_DISK_SYNC, ERR_NONE);
    shell_pass(&shell, 3000);
    SHOWS("aof_last_bgrewrite_status:ok");
}

TEST(a_kill_on_a_sound_disk_causes_no_rewrite)
{
    shell_start(&shell, disk, "appendfsync no");
    ASK(WRITER, "INCR a", ":1\r\n");
    kill_and_start();
    ASK(WRITER, "INCR a", ":2\r\n");
    ck_assert(!memory_disk_exists(disk, INCREMENT(2)));
}

TEST(a_full_disk_takes_deletions_and_then_a_rewrite_frees_it)
{
    memory_disk_set_capacity(disk, 2 * MIB);
    shell_start(&shell, disk, "appendfsync always");
    for (unsigned key = 0; set_large(key)[0] == '+';) key++;
    ASK(WRITER, "SET a 1", MISCONF("No space left on device"));
    ck_assert_int_eq(shell_ask(&shell, OPERATOR, "BGREWRITEAOF\r\n")[0], '-');
    shell_pass(&shell, 5000);
    SHOWS("aof_rewrites:0");
    ck_assert(!memory_disk_exists(disk, INCREMENT(2)));
    ASK(WRITER, "DEL k1\r\nFLUSHALL", ":1\r\n+OK\r\n");
    shell_pass(&shell, 1500);
    SHOWS("aof_rewrites:1");
    ASK(WRITER, "SET a 1", "+OK\r\n");
}

/* With a full disk, pops from a job queue are refused, because the application's worker could not
 * record the result of its job, or put the job back. */
TEST(a_full_disk_hands_out_no_job)
{
    memory_disk_set_capacity(disk, 2 * MIB);
    shell_start(&shell, disk, "appendfsync always");
    ASK(WRITER, "RPUSH jobs a\r\nZADD later 1 a\r\nSET token a", ":1\r\n:1\r\n+OK\r\n");
    ASK(OPERATOR, "MULTI\r\nLPOP jobs", "+OK\r\n+QUEUED\r\n");
    for (unsigned key = 0; set_large(key)[0] == '+';) key++;
    ASK(WRITER, "LPOP jobs", MISCONF("No space left on device"));
    ASK(WRITER, "BRPOP jobs 1", MISCONF("No space left on device"));
    ASK(WRITER, "ZREM later a", MISCONF("No space left on device"));
    ASK(WRITER, "GETDEL token", MISCONF("No space left on device"));
    const char *said =
        shell_ask(&shell, WRITER, "MULTI\r\nLRANGE jobs 0 -1\r\nDEL jobs\r\nEXEC\r\n");
    ck_assert_ptr_nonnull(strstr(said, "-EXECABORT"));
    ck_assert_ptr_nonnull(strstr(shell_ask(&shell, OPERATOR, "EXEC\r\n"), "-EXECABORT"));
    /* On a full disk, the AOF's reserved space is meant for deletions. So EXPIRE is refused:
     * applications that keep renewing expiries would use that space up. */
    ASK(WRITER, "EXPIRE later 100", MISCONF("No space left on device"));
    ASK(WRITER, "EXISTS jobs later token", ":3\r\n");
    ASK(WRITER, "UNLINK jobs\r\nFLUSHDB", ":1\r\n+OK\r\n");
}

TEST_LOOP(a_rewrite_that_can_create_no_file_stops_no_writes, 0, 2)
{
    shell_start(&shell, disk, "");
    ASK(WRITER, "SET a 1", "+OK\r\n");
    memory_disk_fail_always(disk, MEMORY_DISK_OPEN, _i == 0 ? ERR_NO_FILES : ERR_NO_SPACE);
    (void)shell_ask(&shell, OPERATOR, "BGREWRITEAOF\r\n");
    shell_pass(&shell, 1500);
    SHOWS("aof_last_bgrewrite_status:err");
    ASK(WRITER, "INCR a", ":2\r\n");
    memory_disk_fail_always(disk, MEMORY_DISK_OPEN, ERR_NONE);
    kill_and_start();
    ASK(WRITER, "INCR a", ":3\r\n");
}

static void fail_bases(enum memory_disk_operation kind)
{
    if (kind == MEMORY_DISK_RENAME &&
        memory_disk_exists(disk, "appendonlydir/temp-appendonly.aof.base") &&
        !memory_disk_exists(disk, "appendonlydir/temp-appendonly.aof.manifest"))
        memory_disk_fail(disk, kind, 1, ERR_IO);
}

TEST(rewrites_that_fail_leave_nothing_and_back_off)
{
    shell_start(&shell, disk, "auto-aof-rewrite-min-size 1kb");
    memory_disk_watch(disk, fail_bases);
    ck_assert_str_eq(set_large(1), "+OK\r\n");
    shell_pass(&shell, 59000);
    SHOWS("aof_rewrites_consecutive_failures:3");
    shell_pass(&shell, 120000);
    SHOWS("aof_rewrites_consecutive_failures:4");
    ck_assert(!memory_disk_exists(disk, "appendonlydir/temp-appendonly.aof.base"));
    ck_assert(!memory_disk_exists(disk, "appendonlydir/appendonly.aof.2.base.rdb"));
    memory_disk_watch(disk, NULL);
    shell_pass(&shell, 10000);
    SHOWS("aof_last_bgrewrite_status:ok");
    ck_assert(!memory_disk_exists(disk, INCREMENT(1)));
}

TEST_LOOP(waitaof_waits_for_the_sync, 0, 2)
{
    shell_start(&shell, disk, "");
    ASK(WRITER, "SET a 1\r\nWAITAOF 1 0 0", "+OK\r\n*2\r\n:1\r\n:0\r\n");
    stall_syncs(true);
    if (_i == 0)
        ASK(WRITER, "INCR a", ":2\r\n");
    else
        ASK(WRITER, "EVAL \"server.set_repl(server.REPL_AOF) return server.call('incr', 'a')\" 0",
            ":2\r\n");
    ASK(WRITER, "WAITAOF 1 0 1\r\nWAITAOF 1 0 0", "*2\r\n:0\r\n:0\r\n");
    stall_syncs(false);
    HEARS(WRITER, "*2\r\n:1\r\n:0\r\n");
}

TEST(shutdown_does_not_give_up_what_only_the_memory_has)
{
    shell_start(&shell, disk, "");
    memory_disk_fail_always(disk, MEMORY_DISK_APPEND, ERR_IO);
    ASK(WRITER, "SET a 1", "");
    ASK(OPERATOR, "SHUTDOWN", "");
    shell_pass(&shell, 1100); /* SHUTDOWN first waits for the deferred reply to the SET */
    HEARS(OPERATOR, "-ERR Errors trying to SHUTDOWN. Check logs.\r\n");
    ASK(OPERATOR, "SHUTDOWN FORCE", "");
    shell_pass(&shell, 1100);
    ck_assert(shell.has_exited);
}

TEST_LOOP(disabling_the_aof_recovers_from_a_dead_disk, 0, 2)
{
    shell_start(&shell, disk, "appendfsync always");
    memory_disk_fail_always(disk, MEMORY_DISK_SYNC, ERR_IO);
    stall(_i == 1);
    ASK(WRITER, "SET a 1", "");
    shell_pass(&shell, 11000);
    ASK(OPERATOR, "CONFIG SET appendonly no", "+OK\r\n");
    ASK(OTHER, "INCR a", ":2\r\n");
}
