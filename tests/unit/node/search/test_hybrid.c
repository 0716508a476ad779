/* Hybrid queries that take many turns, and what may happen in between, in virtual time. */
#include "base/memory.h"
#include "lib/c/shell.h"
#include "lib/unit.h"
#include "node/search/search.h"

enum { ASKER, OTHER };

/* Each of the two searches takes more than the slices of one turn. */
#define KEY_COUNT 30000
#define BOTH      "FT.HYBRID i SEARCH \"~fox @g:{a}\" VSIM @v aaaa FILTER @g:{a} "
#define COUNTS    BOTH "KNN 2 K 30000 GROUPBY 1 @g REDUCE COUNT 0 AS c"

static struct memory_disk *disk;
static struct shell shell;

#define SAY(who, lines)     shell_say(&shell, who, lines "\r\n")
#define HEARS(who, reply)   ck_assert_str_eq(shell_heard(&shell, who), reply)
#define HEARS_OF(who, text) hears_of(shell_heard(&shell, who), text)

static void hears_of(const char *reply, const char *text)
{
    ck_assert_msg(strstr(reply, text) != NULL, "%.300s", reply);
}

/* The clock of measurements advances by ten microseconds whenever it is read. */
static uint64_t ticks_ns;
static uint64_t count_ticks(void)
{
    return ticks_ns += 10000;
}

static void write_keys(const char *fields, int first, int count)
{
    struct buffer lines = { 0 };
    for (int i = first; i < first + count; i++)
        buffer_printf(&lines, "HSET k:%d %s\r\n", i, fields);
    buffer_append_byte(&lines, '\0');
    shell_say(&shell, OTHER, lines.data);
    buffer_fini(&lines);
}

static void set_up(void)
{
    disk = memory_disk_create();
    struct node_options options = shell_options("save \"\"");
    options.ticks = count_ticks;
    shell_init(&shell, disk, options);
    for (int who = ASKER; who <= OTHER; who++) shell.clients[who] = shell_connect(&shell);
    while (!shell.node->has_begun) shell_pass(&shell, 1);
    search_fix_work(shell.node, 100000000);
    write_keys("g a t fox v aaaa", 0, KEY_COUNT);
    SAY(OTHER, "FT.CREATE i SCHEMA g TAG t TEXT v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 "
               "DISTANCE_METRIC L2");
    shell_pass(&shell, 2000);
    (void)shell_heard(&shell, OTHER);
}

static void tear_down(void)
{
    shell_kill(&shell);
    memory_disk_destroy(disk);
}

TEST_FIXTURE(set_up, tear_down);

/* The changed keys are either left stale, or indexed at once. */
TEST_LOOP(a_key_that_leaves_the_filter_meanwhile_is_still_found, 0, 2)
{
    search_fix_work(shell.node, _i * 100000000);
    SAY(ASKER, COUNTS);
    write_keys("g b", 0, 50);
    HEARS(ASKER, "");
    shell_pass(&shell, 5000);
    HEARS_OF(ASKER, "+results\r\n*1\r\n*4\r\n$1\r\ng\r\n$1\r\na\r\n$1\r\nc\r\n$5\r\n30000\r\n");
}

/* A new key would be first in the vector search, which runs second. */
TEST(both_searches_see_the_keys_of_the_beginning)
{
    SAY(ASKER, BOTH "LIMIT 0 1");
    SAY(OTHER, "HSET k:! g a v aaaa");
    HEARS(ASKER, "");
    shell_pass(&shell, 5000);
    HEARS_OF(ASKER,
             "+total_results\r\n:20\r\n+results\r\n*1\r\n*4\r\n$5\r\n__key\r\n$3\r\nk:0\r\n");
}

TEST(a_query_ends_at_its_timeout)
{
    SAY(ASKER, COUNTS " TIMEOUT 1");
    shell_pass(&shell, 5000);
    HEARS_OF(ASKER, "timed out");
}

TEST(a_query_that_is_ended_at_any_point_gives_its_memory_back)
{
    size_t before = memory_waiting(MEMORY_INDEXES), turn_count = 1;
    for (;; turn_count *= 2) {
        SAY(ASKER, COUNTS);
        for (size_t i = 0; i < turn_count; i++) shell_turn(&shell, NULL);
        if (shell.heard[ASKER].size > 0) break;
        ck_assert_uint_gt(memory_waiting(MEMORY_INDEXES), before);
        SAY(OTHER, "SWAPDB 0 1\r\nSWAPDB 0 1");
        shell_pass(&shell, 10);
        HEARS_OF(ASKER, "-ERR");
        ck_assert_uint_eq(memory_waiting(MEMORY_INDEXES), before);
    }
    ck_assert_uint_ge(turn_count, 32);
    HEARS_OF(ASKER, "$5\r\n30000\r\n");
    ck_assert_uint_eq(memory_waiting(MEMORY_INDEXES), before);
}
