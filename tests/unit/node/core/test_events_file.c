/* Tests nodes.conf.events, the file in which a node saves its events: what a restart loads after a
 * kill, a flood of events, damage to the file, or a disk fault. */
#include "lib/unit.h"
#include "node/core/events_file.h"

#include "lib/c/shell.h"
#include "node/core/events.h"

#define NAME "nodes.conf.events"

static struct memory_disk *disk;
static struct shell shell;

static void start(void)
{
    shell_start_with(&shell, disk, "cluster-enabled yes\nappendonly no", true);
    shell_pass(&shell, 10);
}

static void restart(void)
{
    shell_kill(&shell);
    start();
}

static void set_up(void)
{
    log_set_level(LOG_LEVEL_NOTHING);
    disk = memory_disk_create();
    start();
}

static void tear_down(void)
{
    shell_kill(&shell);
    memory_disk_destroy(disk);
}

TEST_FIXTURE(set_up, tear_down);

static size_t count_of(const char *kind)
{
    size_t count = 0;
    for (size_t i = 0; i < events_count(shell.node->events); i++)
        count += strcmp(events_at(shell.node->events, i)->kind, kind) == 0;
    return count;
}

static const struct event_record *last_of(const char *kind)
{
    for (size_t i = events_count(shell.node->events); i-- > 0;)
        if (strcmp(events_at(shell.node->events, i)->kind, kind) == 0)
            return events_at(shell.node->events, i);
    ck_abort_msg("no event of kind %s", kind);
    return NULL;
}

static void settle(void)
{
    shell_turn(&shell, NULL);
    shell_pass(&shell, 1);
}

static void emit_pauses(int count)
{
    for (int i = 0; i < count; i++) {
        node_emit(shell.node, EVENT_PAUSED, .duration_ms = i);
        settle();
    }
}

static void emit_failover(void)
{
    node_emit(shell.node, EVENT_FAILOVER, .epoch = 7, .cause = "a test", .duration_ms = 30,
              .silence_ms = 500);
    settle();
}

static void own_all_slots(void)
{
    ck_assert_str_eq(shell_ask(&shell, 0, "CLUSTER ADDSLOTSRANGE 0 16383\r\n"), "+OK\r\n");
    shell_pass(&shell, 3000);
    ck_assert_str_eq(shell_ask(&shell, 0, "SET a 0\r\n"), "+OK\r\n");
    /* The first write changes nodes.conf; let that be saved before the test begins. */
    shell_pass(&shell, 30000);
}

TEST(a_timeline_ends_with_the_first_write_of_a_client_and_outlives_the_process)
{
    own_all_slots();
    ck_assert_str_eq(shell_ask(&shell, 0, "SET expires 1 PX 20\r\n"), "+OK\r\n");
    time_ms elected_ms = shell.node->clock.wall_ms;
    emit_failover();
    shell_pass(&shell, 400);
    ck_assert_str_eq(shell_ask(&shell, 0, "GET expires\r\nDEL absent\r\n"), "$-1\r\n:0\r\n");
    ck_assert_int_eq(last_of("failover")->timeline.first_write_ms, 0);

    time_ms written_ms = shell_clock(&shell).wall_ms;
    shell_ask(&shell, 0, "SET a 1\r\n");
    shell_ask(&shell, 0, "SET a 2\r\n");
    struct event_timeline expected = { elected_ms - 530, elected_ms - 30, elected_ms, written_ms };
    ck_assert_mem_eq(&last_of("failover")->timeline, &expected, sizeof(expected));
    restart();
    ck_assert_mem_eq(&last_of("failover")->timeline, &expected, sizeof(expected));
    ck_assert_uint_eq(count_of("first-write"), 1);
}

TEST(a_flood_neither_grows_the_file_nor_displaces_a_failover)
{
    emit_failover();
    size_t largest = 0;
    for (int i = 0; i < 8 * EVENTS_KEPT; i++) {
        emit_pauses(1);
        largest = MAX(largest, memory_disk_content(disk, NAME).size);
    }
    ck_assert_uint_lt(largest, (size_t)2 * EVENTS_KEPT * 120);
    uint64_t last_id = last_of("paused")->id;
    restart(); /* the node's clock begins anew, so time has gone backwards */
    ck_assert_uint_eq(count_of("failover"), 1);
    ck_assert_uint_eq(events_count(shell.node->events), EVENTS_KEPT);
    ck_assert_uint_eq(last_of("paused")->id, last_id);
    ck_assert_uint_gt(last_of("started")->id, last_id);
}

TEST(damage_anywhere_costs_only_the_events_from_there_on)
{
    emit_pauses(2);
    struct buffer whole = { 0 };
    buffer_append(&whole, memory_disk_content(disk, NAME));
    size_t total = events_count(shell.node->events), before = 0;
    for (size_t at = 0; at < whole.size; at++) {
        struct events *flipped = events_create(), *cut = events_create();
        size_t count;
        whole.data[at] ^= 0x10;
        ck_assert(!events_file_read(flipped, buffer_bytes(&whole), &count));
        whole.data[at] ^= 0x10;
        (void)events_file_read(cut, bytes_of(whole.data, at), &count);
        ck_assert_uint_eq(events_count(flipped), events_count(cut));
        ck_assert_uint_ge(count, before);
        before = count;
        events_destroy(flipped);
        events_destroy(cut);
    }
    ck_assert_uint_eq(before, total - 1);

    memory_disk_put(disk, NAME, bytes_of(whole.data, whole.size - 1));
    buffer_fini(&whole);
    restart();
    ck_assert_uint_eq(count_of("paused"), 1);
    restart(); /* the last start repaired the events file, so this one reports no new loss */
    ck_assert_uint_eq(count_of("events-lost"), 1);
    ck_assert_uint_eq(count_of("started"), 3);
}

TEST_LOOP(a_failing_disk_is_reported_once_and_gets_all_events_later, 0, 2)
{
    static const enum memory_disk_operation operations[] = { MEMORY_DISK_APPEND, MEMORY_DISK_OPEN };
    own_all_slots();
    memory_disk_fail_always(disk, operations[_i], _i == 0 ? ERR_NO_SPACE : ERR_READ_ONLY);
    uint64_t opens = memory_disk_operations(disk, MEMORY_DISK_OPEN);
    emit_pauses(50);
    shell_pass(&shell, 25000);
    ck_assert_uint_le(memory_disk_operations(disk, MEMORY_DISK_OPEN) - opens, 8);
    ck_assert(!memory_disk_exists(disk, NAME ".tmp"));
    ck_assert_str_eq(shell_ask(&shell, 0, "SET a 1\r\n"), "+OK\r\n");

    memory_disk_fail_always(disk, operations[_i], ERR_NONE);
    shell_pass(&shell, 11000);
    restart();
    ck_assert_uint_eq(count_of("paused"), 50);
    ck_assert_uint_eq(count_of("events-unsaved"), 1);
    ck_assert_uint_eq(count_of("file-saved-again"), 1);
}

TEST(a_stalled_disk_holds_one_job_and_no_client)
{
    own_all_slots();
    memory_disk_set_stalled(disk, true);
    uint64_t opens = memory_disk_operations(disk, MEMORY_DISK_OPEN);
    emit_pauses(50);
    ck_assert_str_eq(shell_ask(&shell, 0, "SET a 1\r\n"), "+OK\r\n");
    ck_assert_uint_eq(memory_disk_operations(disk, MEMORY_DISK_OPEN), opens);
    size_t jobs = 0;
    LIST_EACH(&shell.jobs, struct node_job, job, link) jobs += job->queue == QUEUE_EVENTS;
    ck_assert_uint_eq(jobs, 1);
    memory_disk_set_stalled(disk, false);
    settle();
    restart();
    ck_assert_uint_eq(count_of("paused"), 50);
}

TEST(a_file_that_was_deleted_is_written_again)
{
    emit_pauses(1);
    ck_assert(!disk_remove(memory_disk_disk(disk), NAME));
    emit_pauses(1);
    restart();
    ck_assert_uint_eq(count_of("paused"), 2);
    ck_assert_uint_eq(count_of("events-lost"), 0);
}

TEST(a_limit_that_stays_reached_is_one_event_in_ten_minutes)
{
    own_all_slots();
    ck_assert_str_eq(shell_ask(&shell, 0, "CONFIG SET maxmemory 1\r\n"), "+OK\r\n");
    for (int i = 0; i < 5; i++) {
        ck_assert_ptr_nonnull(strstr(shell_ask(&shell, 0, "SET a 1\r\n"), "-OOM"));
        shell_pass(&shell, 1000);
    }
    ck_assert_uint_eq(count_of("maxmemory-refuses"), 1);
    shell_pass(&shell, 600000);
    ck_assert_ptr_nonnull(strstr(last_of("maxmemory-refuses")->message, "refused 4 commands"));
}

TEST(writes_that_wait_for_the_aof_are_an_event)
{
    own_all_slots();
    memory_disk_set_stalled(disk, true);
    shell_ask(&shell, 0, "CONFIG SET appendonly yes aof-queue-limit 64kb\r\n");
    memory_disk_set_stalled(disk, false);
    shell_pass(&shell, 1000);
    memory_disk_set_stalled(disk, true);
    shell_say(&shell, 0, "EVAL \"redis.call('set','a',string.rep('x',70000))\" 1 a\r\n");
    for (int i = 0; i < 400 && count_of("aof-stalls-writes") == 0; i++) {
        shell_say(&shell, 1, "SETRANGE a 0 x\r\n");
        shell_pass(&shell, 100);
    }
    ck_assert_uint_eq(count_of("aof-stalls-writes"), 1);
}
