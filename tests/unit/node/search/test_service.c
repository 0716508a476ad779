/* The service of search in one node: backfills, readiness, the wait of writers, memory, slots and
 * metrics. test_model.c checks the results of queries. */
#include "admin/info.h"
#include "admin/visitor.h"
#include "base/error_text.h"
#include "keyspace/hidden.h"
#include "lib/c/shell.h"
#include "node/core/data.h"
#include "node/core/switches.h"
#include "node/search/search.h"
#include "search/run.h"

#define CREATE "FT.CREATE i SCHEMA t TAG n NUMERIC w TEXT\r\n"
#define COUNT  "FT.SEARCH i * LIMIT 0 0\r\n"

static struct memory_disk *disk;
static struct shell shell;

static void start(const char *lines)
{
    log_set_level(LOG_LEVEL_NOTHING);
    disk = memory_disk_create();
    shell_start(&shell, disk, lines);
}

static void stop(void)
{
    shell_kill(&shell);
    memory_disk_destroy(disk);
    ck_assert_uint_eq(memory_waiting(MEMORY_INDEXES), 0);
}

TEST_FIXTURE(NULL, stop);

static const char *ask(const char *lines)
{
    return shell_ask(&shell, 0, lines);
}

static struct search_catalog *catalog(void)
{
    return search_catalog_of(shell.node);
}

static struct catalog_stats stats_of(size_t index)
{
    struct catalog_stats stats;
    catalog_stats_read(catalog_at(catalog(), index), &stats);
    return stats;
}

/* One script writes the hashes k1 and so on. Each has words of its own. */
static void fill(int count)
{
    char line[256];
    (void)snprintf(line, sizeof(line),
                   "EVAL \"for i = 1, %d do local w = '' for j = 1, 8 do w = w .. ' w' .. i .. 'x' "
                   ".. j end redis.call('hset', 'k' .. i, 't', 'x', 'n', i, 'w', w) end\" 0\r\n",
                   count);
    ck_assert_str_eq(ask(line), "$-1\r\n");
}

static void finish_work(void)
{
    search_fix_work(shell.node, -1);
    for (int i = 0; catalog_has_work(catalog(), shell.node->clock.wall_ms); i++) {
        ck_assert_int_lt(i, 10000);
        shell_pass(&shell, 1);
    }
}

TEST(a_backfill_shows_its_progress_and_a_query_waits_for_it)
{
    start("");
    fill(2000);
    search_fix_work(shell.node, 0);
    ask(CREATE);
    ck_assert_str_eq(ask(COUNT), "");
    ck_assert_ptr_null(node_why_not_ready(shell.node));
    ck_assert_ptr_nonnull(strstr(shell_ask(&shell, 1, "INFO search\r\n"), "_backfills:1\r\n"));
    search_fix_work(shell.node, 20000);
    int rises = 0;
    for (double share = 0; stats_of(0).is_backfilling; share = stats_of(0).backfill_share) {
        shell_turn(&shell, NULL);
        ck_assert(stats_of(0).backfill_share >= share);
        rises += stats_of(0).backfill_share > share;
    }
    ck_assert_int_gt(rises, 3);
    shell_pass(&shell, 20);
    ck_assert_str_eq(shell_heard(&shell, 0), "*1\r\n:2000\r\n");
}

TEST(a_long_backfill_does_not_hold_up_another_index)
{
    start("");
    fill(2000);
    search_fix_work(shell.node, 0);
    ask(CREATE "FT.CREATE j PREFIX 1 other SKIPINITIALSCAN SCHEMA t TAG\r\nHSET other t x\r\n");
    int64_t work = 5000;
    catalog_work(catalog(), shell.node->clock.wall_ms, &work);
    ck_assert(stats_of(0).is_backfilling);
    ck_assert_uint_eq(stats_of(1).index.document_count, 1);
}

TEST(skipping_the_initial_scan_holds_until_a_restart)
{
    start("enable-debug-command yes\nappendonly no");
    fill(3);
    ask("FT.CREATE i SKIPINITIALSCAN SCHEMA t TAG\r\nHSET k2 t y\r\nHSET new t y\r\n");
    ck_assert_str_eq(ask(COUNT), "*1\r\n:2\r\n");
    ck_assert_str_eq(ask("DEBUG RELOAD\r\n"), "+OK\r\n");
    ck_assert_str_eq(ask(COUNT), "*1\r\n:4\r\n");
}

/* A full sync also replaces the definitions, which would hide a fault here. */
TEST(an_index_follows_the_adoption_of_other_keys)
{
    start("appendonly no");
    ask(CREATE);
    fill(3);
    ck_assert_str_eq(ask(COUNT), "*1\r\n:3\r\n");
    data_adopt(shell.node, data_create_keyspace(shell.node));
    ck_assert_str_eq(ask(COUNT), "*1\r\n:0\r\n");
}

static void restart_without_indexing(void)
{
    shell_kill(&shell);
    shell_init(&shell, disk, shell_options("save \"\""));
    search_fix_work(shell.node, 0);
    while (!shell.node->has_begun) shell_pass(&shell, 1);
    shell.clients[0] = shell_connect(&shell);
}

TEST_LOOP(a_restarted_node_is_ready_when_it_has_indexed_or_after_ten_minutes, 0, 2)
{
    start("appendonly no");
    fill(1000);
    ck_assert_str_eq(ask(CREATE "SAVE\r\n"), "+OK\r\n+OK\r\n");
    restart_without_indexing();
    ck_assert_str_eq(node_why_not_ready(shell.node), "the search indexes are being built");
    ck_assert_str_eq(ask("HGET k7 n\r\n"), "$1\r\n7\r\n");
    if (_i == 0)
        finish_work();
    else
        shell_pass(&shell, 601000);
    ck_assert_ptr_null(node_why_not_ready(shell.node));
}

TEST(a_promoted_replica_is_ready_before_it_has_indexed)
{
    start("appendonly no");
    fill(1000);
    ask(CREATE "SAVE\r\n");
    restart_without_indexing();
    ask("REPLICAOF 127.0.0.1 1\r\n");
    ck_assert(search_is_warming(shell.node));
    ask("REPLICAOF NO ONE\r\n");
    ck_assert(stats_of(0).is_backfilling);
    ck_assert_ptr_null(node_why_not_ready(shell.node));
}

/* So many keys of `fill` are more than the backlog may hold. */
#define TOO_MANY 2000

TEST(only_the_writers_of_an_index_that_is_behind_wait)
{
    start("");
    ask("FT.CREATE i PREFIX 1 k SCHEMA t TAG n NUMERIC w TEXT\r\n"
        "FT.CREATE j PREFIX 1 j SCHEMA t TAG\r\n");
    finish_work();
    search_fix_work(shell.node, 0);
    fill(TOO_MANY);
    ck_assert_str_eq(ask("HSET k1 t y\r\n"), "");
    ck_assert_ptr_nonnull(strstr(shell_ask(&shell, 1, "CLIENT LIST\r\n"), "indexing"));
    ck_assert_str_eq(
        shell_ask(&shell, 1,
                  "HGET k7 n\r\nSET k0 1\r\nHSET j1 t x\r\nHSET other t x\r\nDEL k9\r\n"
                  "SELECT 1\r\nHSET k1 t x\r\nSELECT 0\r\n"),
        "$1\r\n7\r\n+OK\r\n:1\r\n:1\r\n:1\r\n+OK\r\n:1\r\n+OK\r\n");
    ck_assert_str_eq(shell_ask(&shell, 1, "MULTI\r\nSET s 1\r\nHSET k2 t y\r\nEXEC\r\n"),
                     "+OK\r\n+QUEUED\r\n+QUEUED\r\n");
    finish_work();
    shell_pass(&shell, 3);
    ck_assert_str_eq(shell_heard(&shell, 0), ":0\r\n");
    ck_assert_str_eq(shell_heard(&shell, 1), "*2\r\n+OK\r\n:0\r\n");
    ck_assert(!wait_is_set(shell.node->engine, WAIT_INDEXING));
}

TEST(a_script_without_keys_waits_for_the_index_that_its_client_has_last_written)
{
    start("");
    ask(CREATE);
    search_fix_work(shell.node, 0);
    fill(TOO_MANY);
    ck_assert_str_eq(shell_ask(&shell, 1, "EVAL 'return 1' 0\r\n"), ":1\r\n");
    ck_assert_str_eq(ask("EVAL 'return 1' 0\r\n"), "");
    finish_work();
    shell_pass(&shell, 3);
    ck_assert_str_eq(shell_heard(&shell, 0), ":1\r\n");
}

TEST(a_writer_that_goes_from_index_to_index_waits_too_and_a_light_one_does_not)
{
    start("appendonly no\nmaxmemory 100mb");
    char line[1200];
    for (int i = 0; i < 300; i++) {
        (void)snprintf(line, sizeof(line), "FT.CREATE i%d PREFIX 1 t%d: SCHEMA w TEXT\r\n", i, i);
        ask(line);
    }
    search_fix_work(shell.node, 0);
    int count = 0;
    do {
        ck_assert_int_lt(++count, 120);
        (void)snprintf(line, sizeof(line), "HSET t%d:k w %01000d\r\n", count, 0);
    } while (ask(line)[0] != '\0');
    ck_assert_int_gt(count, 50);
    ck_assert_str_eq(shell_ask(&shell, 1, "HSET t299:k w x\r\nHSET other w x\r\n"), ":1\r\n:1\r\n");
    finish_work();
    shell_pass(&shell, 3);
    ck_assert_str_eq(shell_heard(&shell, 0), ":1\r\n");
}

TEST(dropping_an_index_releases_its_writers)
{
    start("");
    ask(CREATE);
    search_fix_work(shell.node, 0);
    fill(TOO_MANY);
    ck_assert_str_eq(ask("HSET k1 t y\r\n"), "");
    shell_ask(&shell, 1, "FT.DROPINDEX i\r\n");
    shell_pass(&shell, 3);
    ck_assert_str_eq(shell_heard(&shell, 0), ":0\r\n");
}

TEST(a_shutdown_does_not_wait_for_indexing)
{
    start("");
    search_fix_work(shell.node, 0);
    ask(CREATE);
    fill(TOO_MANY);
    ask("SHUTDOWN NOSAVE\r\n");
    shell_pass(&shell, 10);
    ck_assert(shell.has_exited);
}

TEST(deletions_hold_no_writer_and_their_memory_comes_back)
{
    start("appendonly no");
    ask(CREATE);
    fill(20000);
    finish_work();
    size_t full = stats_of(0).index.bytes;
    search_fix_work(shell.node, 0);
    ask("EVAL \"for i = 1, 20000 do redis.call('del', 'k' .. i) end\" 0\r\n");
    ck_assert_uint_eq(stats_of(0).index.document_count, 0);
    ck_assert_uint_gt(memory_waiting(MEMORY_INDEXES), full / 2);
    ck_assert_str_eq(ask("HSET k1 t x\r\n"), ":1\r\n");
    finish_work();
    ck_assert_uint_lt(stats_of(0).index.bytes, full / 20);
}

/* The index is several times as large as its keys, and is not tidied at all. */
TEST(eviction_does_not_empty_a_database_whose_index_is_yet_to_shrink)
{
    start("appendonly no\nmaxmemory-policy allkeys-random\nmaxmemory-eviction-tenacity 100");
    ask(CREATE);
    size_t empty = memory_lasting();
    fill(5000);
    finish_work();
    search_fix_work(shell.node, 0);
    char line[64];
    (void)snprintf(line, sizeof(line), "CONFIG SET maxmemory %zu\r\nSET s 1\r\n",
                   (empty + memory_lasting()) / 2);
    ask(line);
    ck_assert_uint_gt(keyspace_count(shell.node->keyspace, 0), 1750);
    ck_assert_uint_lt(keyspace_count(shell.node->keyspace, 0), 3250);
}

TEST(a_dropped_index_stops_counting_at_once)
{
    start("appendonly no");
    fill(2000);
    size_t before = memory_lasting();
    ask(CREATE);
    finish_work();
    size_t size = memory_lasting() - before;
    ck_assert_ptr_nonnull(strstr(ask("MEMORY STATS\r\n"), "search.indexes"));
    catalog_drop(catalog(), catalog_at(catalog(), 0));
    ck_assert_uint_lt(memory_lasting(), before + size / 4);
    ck_assert_ptr_null(strstr(ask("MEMORY STATS\r\n"), "search.indexes"));
    ck_assert_uint_eq(memory_waiting(MEMORY_INDEXES), 0);
}

TEST(a_transaction_sees_its_own_writes)
{
    start("");
    search_fix_work(shell.node, 0);
    ask(CREATE "MULTI\r\nHSET a t x\r\n" COUNT "DEL a\r\n" COUNT);
    ck_assert_str_eq(ask("EXEC\r\n"), "*4\r\n:1\r\n*1\r\n:1\r\n:1\r\n*1\r\n:0\r\n");
}

/* The query reads one stale key, and has more to wait for. */
static struct search_run *begin_query(const char *query)
{
    struct catalog_entry *entry = catalog_at(catalog(), 0);
    struct search_error error;
    struct bytes text = bytes_text(query);
    struct search_request *request =
        search_request_create(catalog_definition(entry), &text, 1, false, &error);
    struct search_run *run = search_run_create(catalog(), entry, request, NULL);
    int64_t work = 1;
    ck_assert_int_eq(search_run_step(run, shell.node->clock.wall_ms, &work, &error), RUN_MORE);
    return run;
}

static const struct search_scan *finish_query(struct search_run *run)
{
    struct search_error error;
    int64_t work = SEARCH_ANY_WORK;
    ck_assert_int_eq(search_run_step(run, shell.node->clock.wall_ms, &work, &error), RUN_DONE);
    return search_run_scan(run);
}

TEST(a_waiting_query_finds_a_key_that_a_transaction_replaces)
{
    start("");
    search_fix_work(shell.node, 0);
    ask(CREATE "HSET a t x\r\nHSET b t x\r\nHSET c t x\r\n");
    struct search_run *run = begin_query("*");
    ask("MULTI\r\nDEL a c\r\nHSET a t y\r\nHSET c t y\r\nEXEC\r\n");
    ck_assert_uint_eq(search_scan_row_count(finish_query(run)), 3);
    search_run_destroy(run);
}

TEST(a_waiting_query_ignores_an_expired_field_of_a_key_that_is_written_again)
{
    start("enable-debug-command yes");
    ask(CREATE "DEBUG SET-ACTIVE-EXPIRE 0\r\nHSET a t x n 1\r\nHPEXPIRE a 50 FIELDS 1 t\r\n");
    search_fix_work(shell.node, 0);
    shell_pass(&shell, 100);
    ask("HSET b t y\r\n");
    struct search_run *run = begin_query("@t:{x}");
    ask("HSET a n 2\r\n");
    ck_assert_uint_eq(search_scan_total(finish_query(run)), 0);
    search_run_destroy(run);
}

TEST(hidden_slots_are_indexed_but_give_no_answer_and_dropped_slots_are_gone)
{
    start("cluster-enabled yes\nappendonly no");
    ask("CLUSTER ADDSLOTSRANGE 0 16383\r\n");
    shell_pass(&shell, 10000);
    ask("HSET {a}1 t x\r\nHSET {a}2 t x\r\nHSET b t x\r\n");
    unsigned slot = keyspace_slot_of(shell.node->keyspace, 0, BYTES("a"));
    keyspace_hide_slot(shell.node->keyspace, slot, true);
    ck_assert_ptr_nonnull(strstr(ask(CREATE "MULTI\r\n" COUNT "EXEC\r\n"), error_index_not_here));
    shell_pass(&shell, 100);
    ck_assert_ptr_nonnull(strstr(ask("FT.INFO i LOCAL\r\n"), "+num_docs\r\n:3\r\n"));
    keyspace_hide_slot(shell.node->keyspace, slot, false);
    ck_assert_str_eq(ask(COUNT), "*1\r\n:3\r\n");

    search_fix_work(shell.node, 0);
    char line[64];
    (void)snprintf(line, sizeof(line), "HSET {a}3 t x\r\nCLUSTER FLUSHSLOT %u\r\n", slot);
    ck_assert_str_eq(ask(line), ":1\r\n+OK\r\n");
    ck_assert_str_eq(ask(COUNT), "*1\r\n:1\r\n");
    ck_assert_str_eq(ask("HSET {a}1 t x\r\n" COUNT), ":1\r\n*1\r\n:2\r\n");
}

/* Returns the reply to a query, between whose smallest steps another client repeats `writes`. */
static const char *ask_amid(const char *query, const char *writes)
{
    shell.node->debug->queries_crawl = true;
    const char *reply = ask(query);
    int write_count = 0;
    for (; reply[0] == '\0'; reply = shell_heard(&shell, 0)) {
        ck_assert_int_lt(++write_count, 100000);
        shell_ask(&shell, 1, writes);
    }
    ck_assert_int_gt(write_count, 3);
    return reply;
}

#define MOVE_ONE_UNIT                                                                              \
    "EVAL \"local i = redis.call('incr', 'turn') redis.call('hincrby', 'k' .. 1 + i * 7 % 300, "   \
    "'n', 1) redis.call('hincrby', 'k' .. 1 + i * 13 % 300, 'n', -1)\" 0\r\n"

TEST_LOOP(a_sum_is_that_of_one_moment_whether_it_comes_from_the_index_or_the_keys, 0, 2)
{
    start("");
    ask(_i == 0 ? CREATE : "FT.CREATE i SCHEMA t TAG\r\n");
    fill(300);
    finish_work();
    const char *reply =
        ask_amid("FT.AGGREGATE i * LOAD 1 @n GROUPBY 0 REDUCE SUM 1 @n AS sum\r\n", MOVE_ONE_UNIT);
    ck_assert_ptr_nonnull(strstr(reply, "\r\n45150\r\n"));
}

TEST(a_query_begins_anew_if_it_needs_a_large_value_that_has_changed)
{
    start("");
    ask(CREATE "EVAL \"for i = 1, 2000 do redis.call('hset', 'large', 'f' .. i, 0) end\" 0\r\n");
    fill(300);
    ask("HSET large t x n 0 first 0 second 0\r\n");
    finish_work();
    const char *reply =
        ask_amid("FT.AGGREGATE i * LOAD 2 @first @second FILTER 'exists(@first)' APPLY "
                 "'@first + @second' AS sum GROUPBY 1 @sum\r\n",
                 "MULTI\r\nHINCRBY large first 1\r\nHINCRBY large second -1\r\nEXEC\r\n");
    ck_assert_ptr_nonnull(strstr(reply, "sum\r\n$1\r\n0\r\n"));
}

TEST(a_page_is_answered_although_more_changes_than_can_be_kept)
{
    start("appendonly no");
    ask(CREATE "EVAL \"for i = 1, 300 do redis.call('hset', 'k' .. i, 't', 'x', 'n', i, 'body', "
               "string.rep('x', 30000)) end\" 0\r\n");
    /* These come last in the order, and make the scan take many steps. */
    ask("EVAL \"for i = 1, 9000 do redis.call('hset', 'other' .. i, 't', 'x') end\" 0\r\n");
    finish_work();
    ask("CONFIG SET maxmemory 16mb\r\n");
    const char *reply = ask_amid(
        "FT.SEARCH i @t:{x} SORTBY n LIMIT 0 2 RETURN 1 views\r\n",
        "EVAL \"for i = 1, 300 do redis.call('hincrby', 'k' .. i, 'views', 1) end\" 0\r\n");
    int first, second;
    const char *format = "*5 :9300 $2 k1 *2 $5 views $%*d %d $2 k2 *2 $5 views $%*d %d";
    ck_assert_msg(sscanf(reply, format, &first, &second) == 2, "%s", reply);
    ck_assert_int_eq(first, second);
}

TEST(an_index_without_keys_has_no_memory_beyond_its_definition)
{
    start("appendonly no");
    ask(CREATE);
    finish_work();
    ck_assert_uint_eq(stats_of(0).index.bytes, 0);
    ck_assert_str_eq(ask("HSET a t x\r\n" COUNT), ":1\r\n*1\r\n:1\r\n");
    ck_assert_uint_gt(stats_of(0).index.bytes, 0);
    ck_assert_str_eq(ask("DEL a\r\n" COUNT), ":1\r\n*1\r\n:0\r\n");
    finish_work();
    ck_assert_uint_eq(stats_of(0).index.bytes, 0);
}

/* Returns the work that it takes to index 3,000 keys of so many tenants, after a load. */
static int64_t work_of_tenants(int count)
{
    start("appendonly no\nenable-debug-command yes");
    char line[128];
    for (int i = 0; i < count; i++) {
        (void)snprintf(line, sizeof(line), "FT.CREATE i%d PREFIX 1 t%d: SCHEMA n NUMERIC\r\n", i,
                       i);
        ck_assert_str_eq(ask(line), "+OK\r\n");
    }
    (void)snprintf(
        line, sizeof(line),
        "EVAL \"for i = 1, 3000 do redis.call('hset', 't' .. i %% %d .. ':' .. i, 'n', i) "
        "end\" 0\r\n",
        count);
    ask(line);
    finish_work();
    search_fix_work(shell.node, 0);
    ck_assert_str_eq(ask("DEBUG RELOAD\r\n"), "+OK\r\n");
    int64_t work = SEARCH_ANY_WORK;
    catalog_work(catalog(), shell.node->clock.wall_ms, &work);
    for (int i = 0; i < count; i++)
        ck_assert_uint_eq(stats_of((size_t)i).index.document_count, 3000 / (unsigned)count);
    return SEARCH_ANY_WORK - work;
}

TEST(one_walk_of_the_keys_fills_all_indexes)
{
    int64_t of_one = work_of_tenants(1);
    stop();
    ck_assert_int_lt(work_of_tenants(300), of_one * 3 / 2);
}

TEST(an_index_of_one_slot_walks_only_that_slot)
{
    start("cluster-enabled yes\nappendonly no");
    ask("CLUSTER ADDSLOTSRANGE 0 16383\r\n");
    shell_pass(&shell, 10000);
    char line[96];
    for (int i = 0; i < 1000; i++) {
        (void)snprintf(line, sizeof(line), "HSET {t%d}:%d n 1\r\n", i % 100, i);
        shell_say(&shell, 0, line);
    }
    search_fix_work(shell.node, 0);
    ask("FT.CREATE none PREFIX 1 {none}: SCHEMA n NUMERIC\r\n"
        "FT.CREATE one PREFIX 2 {t0}: {t0}x SCHEMA n NUMERIC\r\n");
    ck_assert(!stats_of(0).is_backfilling);
    int64_t work = SEARCH_ANY_WORK;
    catalog_work(catalog(), shell.node->clock.wall_ms, &work);
    ck_assert_int_lt(SEARCH_ANY_WORK - work, 5000);
    ck_assert_uint_eq(stats_of(1).index.document_count, 10);

    /* These are more walks than may wait, and the last indexes have two slots. */
    for (int i = 0; i < 100; i++) {
        (void)snprintf(line, sizeof(line),
                       "FT.CREATE i%d PREFIX 2 {t%d}: {t%d}: SCHEMA n NUMERIC\r\n", i, i,
                       i < 90 ? i : 0);
        ask(line);
    }
    finish_work();
    for (size_t i = 0; i < 100; i++)
        ck_assert_uint_eq(stats_of(2 + i).index.document_count, i < 90 ? 10 : 20);
}

TEST(a_name_stays_text_in_the_metrics)
{
    start("");
    ask("FT.CREATE \"a\\\"} 1\\nb\\xff\" SCHEMA n NUMERIC\r\nHSET a n 1\r\nHSET b n bad\r\n");
    struct info_sink sink = { .page = metric_page_create(),
                              .visitor = &(struct visitor){ .may_name_all = true } };
    info_search(shell.node, &sink);
    struct buffer text = { 0 };
    metric_page_print(sink.page, &text);
    buffer_append_byte(&text, '\0');
    ck_assert_ptr_nonnull(strstr(
        text.data, "\neir_search_index_documents{db=\"db0\",index=\"a\\\"} 1\\nb\\\\xff\"} 2\n"));
    ck_assert_ptr_nonnull(strstr(text.data, "\neir_search_failures_total 1\n"));
    buffer_fini(&text);
    metric_page_destroy(sink.page);
    ask("CONFIG RESETSTAT\r\n");
    ck_assert_ptr_nonnull(strstr(ask("INFO search\r\n"), "eir_search_failures:0\r\n"));
}

static bool is_named_to_a_stranger(void)
{
    struct visitor visitor = visitor_of(shell.node, false, BYTES_EMPTY);
    return visitor_may_name(&visitor, catalog_at(shell.node->catalog, 0));
}

TEST(a_server_that_is_open_to_all_names_what_its_default_user_may_read)
{
    start("");
    ask("FT.CREATE i PREFIX 1 a: SCHEMA n NUMERIC\r\nCONFIG SET protected-mode yes\r\n");
    ck_assert(!is_named_to_a_stranger());
    ask("CONFIG SET protected-mode no\r\n");
    ck_assert(is_named_to_a_stranger());
    ask("ACL SETUSER default resetkeys ~a:*\r\n");
    ck_assert(is_named_to_a_stranger());
    ask("ACL SETUSER default resetkeys ~b:*\r\n");
    ck_assert(!is_named_to_a_stranger());
}
