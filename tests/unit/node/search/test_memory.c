/* What queries and backfills may take of a node's memory, in virtual time. */
#include "lib/c/shell.h"
#include "lib/unit.h"
#include "node/search/search.h"
#include "search/run.h"

/* This page keeps a text of 1 KB for each key, which is 4 MB in all. */
#define KEY_COUNT 4000
#define DEEP      "FT.SEARCH i * SORTBY t LIMIT 3999 1 NOCONTENT\r\n"
#define COUNT     "FT.SEARCH i * LIMIT 0 0\r\n"
#define COUNTED   "*1\r\n:4000\r\n"

#define ASK(lines, reply)  ck_assert_str_eq(shell_ask(&shell, 0, lines), reply)
#define SHOWS(lines, text) ck_assert_ptr_nonnull(strstr(shell_ask(&shell, 0, lines), text))

static struct memory_disk *disk;
static struct shell shell;
static int warning_count;

static void count_warning(void *context, enum log_level level, const char *message)
{
    (void)context;
    warning_count += level == LOG_LEVEL_WARNING && strstr(message, "search indexes") != NULL;
}

static void set_up(void)
{
    warning_count = 0;
    log_set_sink(count_warning, NULL);
    disk = memory_disk_create();
    shell_start(&shell, disk, "appendonly no");
    search_fix_work(shell.node, 20000);
    ASK("EVAL \"for i = 1, 4000 do local w = '' for j = 1, 20 do w = w .. ' w' .. i .. 'x' .. j "
        "end redis.call('hset', 'k' .. i, 't', string.rep('x', 1000), 'w', w) end\" 0\r\n",
        "$-1\r\n");
}

static void tear_down(void)
{
    shell_kill(&shell);
    memory_disk_destroy(disk);
    log_set_sink(NULL, NULL);
    ck_assert_uint_eq(memory_waiting(MEMORY_INDEXES), 0);
    ck_assert_uint_eq(memory_waiting(MEMORY_QUERIES), 0);
}

TEST_FIXTURE(set_up, tear_down);

static void limit_memory(size_t bytes)
{
    char line[64];
    (void)snprintf(line, sizeof(line), "CONFIG SET maxmemory %zu\r\n", bytes);
    ASK(line, "+OK\r\n");
}

/* ---- Queries ---- */

static void build_index(void)
{
    ASK("FT.CREATE i SCHEMA t TAG\r\n", "+OK\r\n");
    shell_pass(&shell, 1000);
    ASK(COUNT, COUNTED);
}

static void send_from_many(int count, const char *line)
{
    for (int i = 0; i < count; i++)
        shell_turn(&shell, &(struct node_input){ .type = NODE_RECEIVED,
                                                 .connection = shell_connect(&shell),
                                                 .bytes = bytes_text(line) });
}

TEST(deep_pages_evict_nothing_and_their_memory_is_bounded)
{
    build_index();
    ASK("CONFIG SET maxmemory-policy allkeys-random\r\n", "+OK\r\n");
    limit_memory(memory_lasting() + 2 * MIB);
    size_t before = memory_used();
    memory_peak_reset();
    send_from_many(30, DEEP);
    shell_pass(&shell, 20000);
    ASK("DBSIZE\r\n", ":4000\r\n");
    SHOWS("INFO clients\r\n", "blocked_clients:0\r\n");
    SHOWS("INFO commandstats\r\n", "cmdstat_ft.search:calls=31,");
    ck_assert_ptr_null(strstr(shell_ask(&shell, 0, "INFO errorstats\r\n"), "errorstat_"));
    ck_assert_uint_lt(memory_peak() - before, 42 * MIB);
}

static struct search_run *create_deep_run(void)
{
    struct search_catalog *catalog = search_catalog_of(shell.node);
    struct catalog_entry *entry = catalog_at(catalog, 0);
    struct bytes argv[] = { BYTES("*"),     BYTES("SORTBY"), BYTES("t"),
                            BYTES("LIMIT"), BYTES("3999"),   BYTES("1") };
    struct search_error error;
    struct search_request *request =
        search_request_create(catalog_definition(entry), argv, COUNT_OF(argv), false, &error);
    return search_run_create(catalog, entry, request, NULL);
}

static enum run_state step(struct search_run *run)
{
    struct search_error error;
    int64_t work = 10000;
    return search_run_step(run, shell.node->clock.wall_ms, &work, &error);
}

/* The runs are stepped in turn until the last one has to wait, and then no more. */
TEST(queries_that_hold_all_memory_and_stand_still_hold_up_no_other)
{
    build_index();
    struct search_run *runs[40];
    size_t before = memory_used();
    for (size_t i = 0; i < COUNT_OF(runs); i++) runs[i] = create_deep_run();
    for (enum run_state state = RUN_MORE; state == RUN_MORE;)
        for (size_t i = 0; i < COUNT_OF(runs); i++) state = step(runs[i]);
    ck_assert_uint_lt(memory_used() - before, 42 * MIB);

    /* A late arrival takes nothing while it waits. */
    struct search_run *late = create_deep_run();
    before = memory_used();
    (void)step(late);
    ck_assert_uint_le(memory_used(), before);
    search_run_destroy(late);

    shell_say(&shell, 0, "FT.SEARCH i @t:{y}\r\nMULTI\r\n" DEEP "EXEC\r\n");
    ck_assert_str_eq(shell_heard(&shell, 0),
                     "*1\r\n:0\r\n+OK\r\n+QUEUED\r\n*1\r\n*2\r\n:4000\r\n$4\r\nk999\r\n");
    shell_say(&shell, 0, DEEP);
    shell_pass(&shell, 2000);
    ck_assert_str_eq(shell_heard(&shell, 0), "*2\r\n:4000\r\n$4\r\nk999\r\n");

    for (size_t i = 0; i < COUNT_OF(runs); i++) {
        enum run_state state;
        while ((state = step(runs[i])) != RUN_DONE) ck_assert_int_ne(state, RUN_FAILED);
        ck_assert_uint_eq(search_scan_total(search_run_scan(runs[i])), KEY_COUNT);
        search_run_destroy(runs[i]);
    }
}

TEST(long_requests_that_wait_do_not_count_and_too_many_are_refused)
{
    search_fix_work(shell.node, 0);
    ASK("FT.CREATE i SCHEMA w TEXT NOSTEM\r\n", "+OK\r\n");
    struct buffer line = { 0 };
    buffer_printf(&line, "*3\r\n$9\r\nFT.SEARCH\r\n$1\r\ni\r\n$%d\r\n", 30000 * 8);
    for (int i = 0; i < 30000; i++) buffer_printf(&line, "-w%05d ", i);
    buffer_append(&line, bytes_of("\r\n", 3));
    size_t lasting = memory_lasting(), used = memory_used();
    send_from_many(30, line.data);
    ck_assert_uint_lt(memory_lasting(), lasting + 2 * MIB);
    ck_assert_uint_lt(memory_used(), used + 150 * MIB);
    SHOWS(line.data, "-ERR too many long queries");
    ASK(COUNT, "");
    buffer_fini(&line);
}

/* ---- Backfills ---- */

/* The whole index would take more than 5 MB. Returns the limit. */
static size_t pause_backfill(void)
{
    size_t limit = memory_lasting() + 256 * KIB;
    limit_memory(limit);
    ASK("FT.CREATE i SCHEMA w TEXT\r\n", "+OK\r\n");
    shell_say(&shell, 1, COUNT);
    shell_pass(&shell, 1000);
    ck_assert_uint_lt(memory_lasting(), limit + 2 * MIB);
    ck_assert_ptr_nonnull(strstr(shell_heard(&shell, 1), "-OOM the index"));
    return limit;
}

TEST(a_backfill_pauses_above_maxmemory_and_goes_on_when_there_is_room)
{
    size_t limit = pause_backfill();
    SHOWS(COUNT, "-OOM the index");
    SHOWS("FT.INFO i\r\n", "background indexing status\r\n+paused: out of memory\r\n");
    ck_assert_int_gt(node_deadline(shell.node), shell.now_ms + 1);
    ASK("CLIENT PAUSE 500 WRITE\r\n", "+OK\r\n");
    shell_pass(&shell, 1000);
    ck_assert_uint_lt(memory_lasting(), limit + 2 * MIB);
    limit_memory(limit + MIB);
    shell_pass(&shell, 1000);
    SHOWS(COUNT, "-OOM the index");
    ck_assert_int_eq(warning_count, 1);
    limit_memory(0);
    shell_pass(&shell, 1000);
    ASK(COUNT, COUNTED);
    SHOWS("FT.INFO i\r\n", "background indexing status\r\n+OK\r\n");
}

TEST(a_replica_that_ignores_maxmemory_finishes_its_backfill)
{
    pause_backfill();
    ASK("REPLICAOF 127.0.0.1 1\r\n", "+OK\r\n");
    shell_pass(&shell, 1000);
    ASK(COUNT, COUNTED);
}

TEST(a_paused_index_is_dropped_with_its_keys_without_being_built)
{
    ASK("SET other 1\r\n", "+OK\r\n");
    pause_backfill();
    size_t before = memory_used();
    memory_peak_reset();
    shell_say(&shell, 0, "FT.DROPINDEX i DD\r\nDBSIZE\r\n");
    shell_pass(&shell, 2000);
    ck_assert_str_eq(shell_heard(&shell, 0), "+OK\r\n:1\r\n");
    ck_assert_uint_lt(memory_peak(), before + MIB);
}

/* In the first case the node is a little above its limit, and in the second far. */
TEST_LOOP(a_full_node_that_restarts_gets_ready, 0, 2)
{
    ASK("FT.CREATE i SCHEMA w TEXT\r\nSAVE\r\n", "+OK\r\n+OK\r\n");
    shell_pass(&shell, 1000);
    char lines[64];
    (void)snprintf(lines, sizeof(lines), "appendonly no\nmaxmemory %zu",
                   memory_lasting() - (_i == 0 ? 256 * KIB : 4 * MIB));
    shell_kill(&shell);
    shell_start(&shell, disk, lines);
    search_fix_work(shell.node, 20000);
    shell_pass(&shell, 2000);
    ck_assert_ptr_null(node_why_not_ready(shell.node));
    SHOWS(COUNT, _i == 0 ? COUNTED : "-OOM the index");
}

/* ---- Writers ---- */

TEST(writers_that_have_waited_long_do_not_keep_a_large_backlog_up)
{
    enum { WRITER_COUNT = 400 };
    struct buffer line = { 0 };
    for (int i = 0; i < WRITER_COUNT; i++)
        buffer_printf(&line, "FT.CREATE %d PREFIX 1 %d: SCHEMA t TEXT\r\n", i, i);
    buffer_append_byte(&line, '\0');
    ASK("FLUSHALL\r\n", "+OK\r\n");
    shell_ask(&shell, 0, line.data);
    shell_pass(&shell, 100);
    size_t limit = memory_lasting() + 12 * MIB;
    limit_memory(limit);
    search_fix_work(shell.node, 0);
    for (int i = 0; i < WRITER_COUNT; i++) {
        buffer_clear(&line);
        buffer_printf(&line, "HSET %d: t ", i);
        /* Each of these characters, and each pair, is a new term. */
        for (int j = 0; j < 300; j++)
            buffer_printf(&line, "\xe5%c%c", 0x80 + j / 64, 0x80 + j % 64);
        buffer_printf(&line, "\r\n%c", '\0');
        send_from_many(1, line.data);
    }
    buffer_fini(&line);
    shell_pass(&shell, 1100);
    search_fix_work(shell.node, 20000);
    shell_pass(&shell, 5000);
    ck_assert_uint_gt(memory_lasting(), limit - MIB);
    ck_assert_uint_lt(memory_lasting(), limit + 2 * MIB);
}
