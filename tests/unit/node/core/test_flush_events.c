/* Tests the events of FLUSHDB and FLUSHALL in virtual time, above all when they are many. */
#include "lib/c/shell.h"
#include "lib/unit.h"
#include "node/core/events.h"

static struct memory_disk *disk;
static struct shell shell;

static void set_up(void)
{
    log_set_level(LOG_LEVEL_NOTHING);
    disk = memory_disk_create();
    shell_start(&shell, disk, "");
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

static const struct event_record *last(void)
{
    return events_at(shell.node->events, events_count(shell.node->events) - 1);
}

static void flush_one_key(int times)
{
    for (int i = 0; i < times; i++) shell_ask(&shell, 0, "SET a 1\r\nFLUSHDB\r\n");
}

TEST(a_suite_that_flushes_all_the_time_makes_one_event_a_minute)
{
    for (int second = 0; second < 600; second++) {
        flush_one_key(1);
        shell_pass(&shell, 995);
    }
    ck_assert_uint_eq(count_of("flushdb"), 3);
    ck_assert_uint_eq(count_of("flushes-repeated"), 9);
    shell_pass(&shell, 61000);
    ck_assert_uint_eq(count_of("flushes-repeated"), 10);
    flush_one_key(1);
    ck_assert_uint_eq(count_of("flushdb"), 4);
}

TEST(the_sum_has_every_flush_that_had_no_event)
{
    flush_one_key(10);
    shell_pass(&shell, 61000);
    ck_assert_ptr_nonnull(
        strstr(last()->message, "Flushed database 0 7 more times, which deleted 7 keys; last 6"));
    ck_assert_str_eq(last()->user, "default");
}

TEST(a_flood_hides_no_flush_of_another_database_user_or_size)
{
    flush_one_key(10);
    shell_ask(&shell, 1, "SELECT 1\r\nFLUSHDB\r\n");
    shell_ask(&shell, 2, "ACL SETUSER bob on nopass +@all\r\nAUTH bob x\r\nFLUSHDB\r\n");
    ck_assert_str_eq(last()->user, "bob");
    shell_ask(&shell, 0, "MSET a 1 b 2 c 3\r\nFLUSHDB\r\n");
    ck_assert_ptr_nonnull(strstr(last()->message, "FLUSHDB deleted 3 keys of database 0"));
    ck_assert_uint_eq(count_of("flushdb"), 6);
}

TEST(a_flush_that_is_refused_or_replayed_is_no_event)
{
    shell_ask(&shell, 0, "FLUSHALL NOW\r\n");
    ck_assert_uint_eq(count_of("flushall"), 0);
    shell_ask(&shell, 0, "SET a 1\r\nFLUSHALL\r\nSET b 1\r\n");
    ck_assert_uint_eq(count_of("flushall"), 1);
    shell_pass(&shell, 2000);
    shell_kill(&shell);
    shell_start(&shell, disk, "");
    ck_assert_str_eq(shell_ask(&shell, 0, "DBSIZE\r\n"), ":1\r\n");
    ck_assert_uint_eq(count_of("flushall"), 0);
}

TEST(a_long_name_is_cut_and_stays_text)
{
    char name[301] = { 0 }, lines[800];
    memset(name, '\x01', sizeof(name) - 1);
    (void)snprintf(lines, sizeof(lines),
                   "ACL SETUSER %s on nopass +@all\r\nAUTH %s x\r\nFLUSHALL\r\n", name, name);
    ck_assert_str_eq(shell_ask(&shell, 0, lines), "+OK\r\n+OK\r\n+OK\r\n");
    ck_assert_uint_eq(strlen(last()->user), EVENT_USER_MAX);
    ck_assert(event_text_is_plain(bytes_text(last()->user)));
}
