/* Aggregations that take many turns, what may happen in between, and cursors, in virtual time. */
#include "base/memory.h"
#include "lib/c/shell.h"
#include "lib/unit.h"
#include "node/search/search.h"
#include <stdio.h>
#include <stdlib.h>

enum { ASKER, OTHER };

/* Each of these takes more than the slices of one turn. The first reads keys, and the others count
 * by postings. */
#define KEY_COUNT 30000
#define SUMS      "FT.AGGREGATE i @g:{a} GROUPBY 1 @g REDUCE SUM 1 @x AS s"
#define COUNTS    "FT.AGGREGATE i @g:{a} GROUPBY 1 @g REDUCE COUNT 0 AS s"
#define ALL       "FT.AGGREGATE i * GROUPBY 1 @g REDUCE COUNT 0 AS s"
#define SORTS     "FT.AGGREGATE i * SORTBY 1 @__key LIMIT 0 30000 WITHCURSOR COUNT 1 MAXIDLE 5000"
#define GROUP(s)  "*2\r\n:1\r\n*4\r\n$1\r\ng\r\n$1\r\na\r\n$1\r\ns\r\n$5\r\n" s "\r\n"

static struct memory_disk *disk;
static struct shell shell;

#define SAY(who, lines)        shell_say(&shell, who, lines "\r\n")
#define ASK(who, lines, reply) ck_assert_str_eq(shell_ask(&shell, who, lines "\r\n"), reply)
#define HEARS(who, reply)      ck_assert_str_eq(shell_heard(&shell, who), reply)
#define HEARS_OF(who, text)    ck_assert_ptr_nonnull(strstr(shell_heard(&shell, who), text))

/* The clock of measurements advances by ten microseconds whenever it is read. */
static uint64_t ticks_ns;
static uint64_t count_ticks(void)
{
    return ticks_ns += 10000;
}

static void set_up(void)
{
    disk = memory_disk_create();
    struct node_options options = shell_options("save \"\"\nenable-debug-command yes");
    options.ticks = count_ticks;
    shell_init(&shell, disk, options);
    for (int who = ASKER; who <= OTHER; who++) shell.clients[who] = shell_connect(&shell);
    while (!shell.node->has_begun) shell_pass(&shell, 1);
    struct buffer lines = { 0 };
    for (int i = 0; i < KEY_COUNT; i++) buffer_printf(&lines, "HSET k:%d g a x 1\r\n", i);
    buffer_append_text(&lines, "FT.CREATE i SCHEMA g TAG x TEXT\r\n");
    buffer_append_byte(&lines, '\0');
    search_fix_work(shell.node, 100000000);
    shell_say(&shell, OTHER, lines.data);
    buffer_fini(&lines);
    shell_pass(&shell, 2000);
    (void)shell_heard(&shell, OTHER);
}

static void tear_down(void)
{
    shell_kill(&shell);
    memory_disk_destroy(disk);
}

TEST_FIXTURE(set_up, tear_down);

/* Sets these fields in each of the keys; without any, deletes them. */
static void change_keys(const char *fields, int first, int count)
{
    struct buffer lines = { 0 };
    for (int i = first; i < first + count; i++) {
        buffer_append_text(&lines, fields[0] == '\0' ? "DEL" : "HSET");
        buffer_printf(&lines, " k:%d %s\r\n", i, fields);
    }
    buffer_append_byte(&lines, '\0');
    shell_say(&shell, OTHER, lines.data);
    buffer_fini(&lines);
}

/* The changed keys are either left stale, or indexed at once. */
TEST_LOOP(a_key_that_changes_meanwhile_counts_as_it_was, 0, 2)
{
    search_fix_work(shell.node, _i * 100000000);
    SAY(ASKER, SUMS);
    change_keys("g b x 1000000", 0, 50);
    change_keys("", 50, 50);
    change_keys("x 2", 100, 200);
    HEARS(ASKER, "");
    shell_pass(&shell, 2000);
    HEARS(ASKER, GROUP("30000"));
}

TEST_LOOP(counts_by_tag_are_those_of_the_beginning, 0, 2)
{
    if (_i == 0) {
        SAY(ASKER, COUNTS);
    } else {
        ASK(OTHER, "PEXPIRE k:7 1", ":1\r\n");
        ASK(OTHER, "DEBUG SET-ACTIVE-EXPIRE 0", "+OK\r\n");
        shell_pass(&shell, 5);
        SAY(ASKER, ALL);
    }
    HEARS(ASKER, "");
    change_keys("g b", 1000, 50);
    change_keys("", 2000, 50);
    change_keys("g a", KEY_COUNT, 20);
    shell_pass(&shell, 2000);
    HEARS(ASKER, _i == 0 ? GROUP("30000") : GROUP("29999"));
}

/* Reading the keys would show their change. */
TEST(a_sortable_tag_with_capitals_is_counted_by_its_postings)
{
    change_keys("h Acme", 0, KEY_COUNT);
    SAY(OTHER, "FT.CREATE j SCHEMA h TAG SORTABLE");
    shell_pass(&shell, 2000);
    SAY(ASKER, "FT.AGGREGATE j @h:{acme} GROUPBY 1 @h REDUCE COUNT 0 AS s");
    HEARS(ASKER, "");
    change_keys("h ACME", 1000, 50);
    shell_pass(&shell, 2000);
    HEARS(ASKER, "*2\r\n:1\r\n*4\r\n$1\r\nh\r\n$4\r\nAcme\r\n$1\r\ns\r\n$5\r\n30000\r\n");
    SAY(ASKER, "FT.AGGREGATE j @h:{acme} GROUPBY 1 @h REDUCE COUNT 0 AS s");
    shell_pass(&shell, 2000);
    HEARS_OF(ASKER, "ACME\r\n$1\r\ns\r\n$2\r\n50\r\n");
}

TEST(an_aggregation_that_is_ended_at_any_point_gives_its_memory_back)
{
    size_t before = memory_waiting(MEMORY_INDEXES);
    size_t turn_count = 1;
    for (;; turn_count *= 3) {
        SAY(ASKER, "FT.AGGREGATE i * LOAD 1 __key GROUPBY 1 @__key SORTBY 1 @__key MAX 20000 "
                   "GROUPBY 0");
        for (size_t i = 0; i < turn_count; i++) shell_turn(&shell, NULL);
        if (shell.heard[ASKER].size > 0) break;
        ck_assert_uint_gt(memory_waiting(MEMORY_INDEXES), before);
        SAY(OTHER, "SWAPDB 0 1\r\nSWAPDB 0 1");
        shell_pass(&shell, 10);
        HEARS_OF(ASKER, "-ERR");
        ck_assert_uint_eq(memory_waiting(MEMORY_INDEXES), before);
    }
    ck_assert_uint_ge(turn_count, 27);
    HEARS(ASKER, "*2\r\n:1\r\n*0\r\n");
}

TEST(a_cursor_expires_after_its_idle_time_and_gives_its_memory_back)
{
    size_t before = memory_waiting(MEMORY_INDEXES);
    SAY(ASKER, SORTS);
    while (shell.heard[ASKER].size == 0) shell_turn(&shell, NULL);
    char read[64];
    snprintf(read, sizeof(read), "FT.CURSOR READ i %s",
             strrchr(shell_heard(&shell, ASKER), ':') + 1);
    for (int i = 0; i < 2; i++) {
        shell_pass(&shell, 4900);
        ck_assert_ptr_nonnull(strstr(shell_ask(&shell, ASKER, read), "__key"));
    }
    ck_assert_uint_gt(memory_waiting(MEMORY_INDEXES), before + MIB);
    shell_pass(&shell, 5500);
    ck_assert_uint_eq(memory_waiting(MEMORY_INDEXES), before);
    ck_assert_str_eq(shell_ask(&shell, ASKER, read), "-Cursor not found\r\n");
}

TEST_LOOP(a_cursor_gives_its_memory_back_when_its_index_goes, 0, 2)
{
    SAY(ASKER, SORTS);
    while (shell.heard[ASKER].size == 0) shell_turn(&shell, NULL);
    ck_assert_ptr_nonnull(strstr(shell_ask(&shell, OTHER, "INFO search\r\n"), "_cursors:1\r\n"));
    ck_assert_str_eq(shell_ask(&shell, OTHER, _i == 0 ? "FT.DROPINDEX i\r\n" : "FLUSHALL\r\n"),
                     "+OK\r\n");
    shell_pass(&shell, 500);
    ck_assert_ptr_nonnull(strstr(shell_ask(&shell, OTHER, "INFO search\r\n"),
                                 "_cursors:0\r\neir_search_aggregation_bytes:0\r\n"));
}
