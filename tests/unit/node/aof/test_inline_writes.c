/* Tests when the event loop appends to the AOF itself (aof-inline-writes), and when it leaves the
 * append to a worker thread. */
#include "lib/c/shell.h"
#include "lib/unit.h"
#include <stdio.h>

enum { WRITER, OPERATOR };

static struct memory_disk *disk;
static struct shell shell;
static uint64_t now_ns, append_ns;
static unsigned inline_appends;

static uint64_t ticks(void)
{
    return now_ns;
}

static void before_operation(enum memory_disk_operation kind)
{
    if (shell.is_in_turn) ck_assert_int_eq(kind, MEMORY_DISK_APPEND);
    inline_appends += shell.is_in_turn;
    if (kind == MEMORY_DISK_APPEND) now_ns += append_ns;
}

/* Runs a write, and returns whether the main thread appended it to the AOF. Such an inline write is
 * answered in its own turn. Any other write is answered when the worker has run. */
static bool is_inline(const char *command)
{
    unsigned before = inline_appends;
    shell_say(&shell, WRITER, command);
    bool is_answered = shell.heard[WRITER].size > 0;
    ck_assert(is_answered == (inline_appends > before));
    shell_pass(&shell, 5);
    ck_assert_str_eq(shell_heard(&shell, WRITER), "+OK\r\n");
    return is_answered;
}

static bool writes_inline(void)
{
    return is_inline("SET key value\r\n");
}

static void configure(const char *line)
{
    ck_assert_str_eq(shell_ask(&shell, OPERATOR, line), "+OK\r\n");
}

static void set_up(void)
{
    disk = memory_disk_create();
    shell_start(&shell, disk, "aof-inline-writes yes");
    shell.node->options.ticks = ticks;
    append_ns = 10000;
    memory_disk_watch(disk, before_operation);
    /* The first write goes to the worker thread, because the disk is not yet known to be fast. */
    ck_assert(!writes_inline());
    ck_assert(writes_inline());
}

static void tear_down(void)
{
    shell_kill(&shell);
    memory_disk_destroy(disk);
}

TEST_FIXTURE(set_up, tear_down);

TEST(a_write_that_was_answered_in_its_turn_outlives_the_process)
{
    shell_say(&shell, WRITER, "SET key last\r\n");
    ck_assert_str_eq(shell_heard(&shell, WRITER), "+OK\r\n");
    memory_disk_watch(disk, NULL);
    shell_kill(&shell);
    shell_start(&shell, disk, "");
    ck_assert_str_eq(shell_ask(&shell, WRITER, "GET key\r\n"), "$4\r\nlast\r\n");
}

TEST(the_option_and_the_policy_always_keep_the_loop_off_the_disk)
{
    configure("CONFIG SET aof-inline-writes no\r\n");
    ck_assert(!writes_inline());
    configure("CONFIG SET aof-inline-writes yes\r\n");
    ck_assert(writes_inline());
    configure("CONFIG SET appendfsync always\r\n");
    ck_assert(!writes_inline());
}

TEST(the_worker_appends_while_a_sync_runs)
{
    shell.are_syncs_stalled = true;
    shell_pass(&shell, 1000);
    for (int i = 0; i < 3; i++) ck_assert(!writes_inline());
    shell.are_syncs_stalled = false;
    shell_pass(&shell, 5);
    /* Do not check which thread appends this write to the AOF: it is the worker thread if the next
     * sync is already due. */
    (void)writes_inline();
    ck_assert(writes_inline());
}

TEST_LOOP(the_first_write_after_a_rest_goes_to_the_worker, 0, 2)
{
    if (_i == 1) configure("CONFIG SET appendfsync no\r\n");
    shell_pass(&shell, 5000);
    ck_assert(!writes_inline());
    ck_assert(writes_inline());
}

TEST(a_slow_disk_holds_up_the_loop_once)
{
    append_ns = 20 * 1000000;
    ck_assert(writes_inline());
    for (int i = 0; i < 1000; i++) ck_assert(!writes_inline());
    append_ns = 10000;
    /* After the slow append, the event loop leaves AOF writes to the worker for 2 s. The following
     * 390 writes take 1.95 s, so all must go to the worker. */
    for (int i = 0; i < 390; i++) ck_assert(!writes_inline());
    shell_pass(&shell, 100);
    (void)writes_inline();
    ck_assert(writes_inline());
}

/* An AOF append blocks the event loop for eleven seconds and fails, and the worker thread's retry
 * hangs too. Writes must be refused at once: the retry does not restart the ten-second limit for a
 * stalled disk. */
TEST(an_append_that_hangs_on_the_loop_counts_against_the_disk)
{
    append_ns = (uint64_t)11000 * 1000000;
    memory_disk_fail(disk, MEMORY_DISK_APPEND, 1, ERR_IO);
    shell_say(&shell, WRITER, "SET key value\r\n");
    memory_disk_set_stalled(disk, true);
    shell.now_ms += 11000;
    ck_assert_ptr_nonnull(strstr(shell_ask(&shell, OPERATOR, "SET key value\r\n"), "MISCONF"));
}

TEST(a_large_batch_goes_to_the_worker)
{
    static char command[100000];
    int head = snprintf(command, sizeof(command), "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$70000\r\n");
    memset(command + head, 'x', 70000);
    memcpy(command + head + 70000, "\r\n", 3);
    ck_assert(!is_inline(command));
    ck_assert(writes_inline());
}

TEST(the_worker_appends_while_a_snapshot_is_written)
{
    shell_say(&shell, OPERATOR, "BGSAVE\r\n");
    ck_assert(!writes_inline());
}

TEST(a_failed_inline_write_is_answered_when_the_worker_has_repeated_it)
{
    memory_disk_fail(disk, MEMORY_DISK_APPEND, 1, ERR_IO);
    shell_say(&shell, WRITER, "INCR count\r\n");
    ck_assert_str_eq(shell_heard(&shell, WRITER), "");
    shell_pass(&shell, 5);
    ck_assert_str_eq(shell_heard(&shell, WRITER), ":1\r\n");
    memory_disk_watch(disk, NULL);
    shell_kill(&shell);
    shell_start(&shell, disk, "");
    ck_assert_str_eq(shell_ask(&shell, WRITER, "GET count\r\n"), "$1\r\n1\r\n");
}
