/* Queries and drops that take many turns, and what may happen in between, in virtual time. */
#include "lib/c/shell.h"
#include "lib/unit.h"
#include "node/search/search.h"
#include <stdlib.h>

enum { ASKER, OTHER, THIRD, OPERATOR };

/* A scan of so many keys takes more than the slices of one turn. */
#define KEY_COUNT 6000
#define LONG      "FT.SEARCH i *oo* SORTBY t DESC LIMIT 0 1 NOCONTENT"
#define ANSWER    "*2\r\n:6000\r\n$6\r\nk:5999\r\n"
#define TIMED_OUT "-ERR the query has timed out. See TIMEOUT and search-timeout\r\n"

static struct memory_disk *disk;
static struct shell shell;

#define SAY(who, lines)        shell_say(&shell, who, lines "\r\n")
#define ASK(who, lines, reply) ck_assert_str_eq(shell_ask(&shell, who, lines "\r\n"), reply)
#define HEARS(who, reply)      ck_assert_str_eq(shell_heard(&shell, who), reply)
#define HEARS_OF(who, text)    ck_assert_ptr_nonnull(strstr(shell_heard(&shell, who), text))
#define SHOWS(lines, text)                                                                         \
    ck_assert_ptr_nonnull(strstr(shell_ask(&shell, OPERATOR, lines "\r\n"), text))

/* The clock of measurements advances by `tick_ns` whenever it is read. */
static uint64_t ticks_ns, tick_ns;
static uint64_t count_ticks(void)
{
    return ticks_ns += tick_ns;
}

/* Takes one turn. */
static long ask_number(int who, const char *line)
{
    shell_say(&shell, who, line);
    return strtol(shell_heard(&shell, who) + 1, NULL, 10);
}

static void settle(void)
{
    shell_pass(&shell, 2000);
}

/* The index is still to be built, and gets no time for that. */
static void set_up(void)
{
    tick_ns = 1000;
    disk = memory_disk_create();
    struct node_options options = shell_options("save \"\"\nenable-debug-command yes");
    options.ticks = count_ticks;
    shell_init(&shell, disk, options);
    for (int who = 0; who < SHELL_CLIENTS; who++) shell.clients[who] = shell_connect(&shell);
    while (!shell.node->has_begun) shell_pass(&shell, 1);
    struct buffer lines = { 0 };
    for (int i = 0; i < KEY_COUNT; i++) buffer_printf(&lines, "HSET k:%d t food%04d\r\n", i, i);
    buffer_append_byte(&lines, '\0');
    shell_say(&shell, OPERATOR, lines.data);
    buffer_fini(&lines);
    settle();
    (void)shell_heard(&shell, OPERATOR);
    search_fix_work(shell.node, 0);
    ASK(OPERATOR, "FT.CREATE i PREFIX 1 k: SCHEMA t TEXT", "+OK\r\n");
}

static void tear_down(void)
{
    shell_kill(&shell);
    memory_disk_destroy(disk);
}

TEST_FIXTURE(set_up, tear_down);

static void build_index(void)
{
    search_fix_work(shell.node, 1000000);
    settle();
}

/* Begins a query that has had its first slice, and no reply. */
static void begin_query(void)
{
    build_index();
    SAY(ASKER, LONG);
    HEARS(ASKER, "");
}

TEST(a_long_query_holds_up_only_the_requests_behind_it)
{
    build_index();
    SAY(ASKER, "ECHO a\r\n" LONG "\r\nECHO b");
    HEARS(ASKER, "$1\r\na\r\n");
    SAY(OTHER, "PING");
    HEARS(OTHER, "+PONG\r\n");
    HEARS(ASKER, "");
    settle();
    HEARS(ASKER, ANSWER "$1\r\nb\r\n");
    SHOWS("INFO commandstats", "cmdstat_ft.search:calls=1,");
}

TEST(a_short_query_overtakes_long_ones_and_those_take_turns)
{
    begin_query();
    SAY(OTHER, LONG);
    SAY(THIRD, "FT.SEARCH i food0007 NOCONTENT");
    HEARS(THIRD, "*2\r\n:1\r\n$3\r\nk:7\r\n");
    while (shell.heard[ASKER].size == 0) shell_turn(&shell, NULL);
    shell_turn(&shell, NULL);
    shell_turn(&shell, NULL);
    HEARS(ASKER, ANSWER);
    HEARS(OTHER, ANSWER);
}

TEST(a_query_waits_for_a_backfill_up_to_its_timeout)
{
    ASK(OPERATOR, "CONFIG SET search-timeout 100", "+OK\r\n");
    SAY(ASKER, LONG "\r\nPING");
    SAY(OTHER, LONG " TIMEOUT 300");
    SAY(THIRD, LONG " TIMEOUT 0");
    shell_pass(&shell, 99);
    HEARS(ASKER, "");
    shell_pass(&shell, 5);
    HEARS(ASKER, TIMED_OUT "+PONG\r\n");
    HEARS(OTHER, "");
    shell_pass(&shell, 200);
    HEARS(OTHER, TIMED_OUT);
    SHOWS("FT.INFO i", "+indexing\r\n:1\r\n+percent_indexed\r\n$1\r\n0\r\n");
    build_index();
    HEARS(THIRD, ANSWER);
    SHOWS("FT.INFO i", "+indexing\r\n:0\r\n+percent_indexed\r\n$1\r\n1\r\n");
    SHOWS("INFO commandstats", "rejected_calls=0,failed_calls=2\r\n");
}

TEST(a_transaction_or_script_fails_during_a_backfill_and_later_runs_to_its_end)
{
    SAY(ASKER, "MULTI\r\n" LONG "\r\nEXEC");
    HEARS_OF(ASKER, "*1\r\n-ERR the index is still being built");
    SAY(ASKER, "EVAL \"return redis.call('FT.SEARCH', 'i', '*')\" 0");
    HEARS_OF(ASKER, "-ERR the index is still being built");
    build_index();
    SAY(ASKER, "MULTI\r\n" LONG "\r\nEXEC");
    HEARS(ASKER, "+OK\r\n+QUEUED\r\n*1\r\n" ANSWER);
}

TEST(a_query_in_a_transaction_or_script_fails_at_its_timeout_and_the_rest_runs)
{
    build_index();
    tick_ns = 1000000;
    SAY(ASKER, "MULTI\r\nINCR n\r\n" LONG " TIMEOUT 1\r\nINCR n\r\nEXEC");
    HEARS_OF(ASKER, "*3\r\n:1\r\n" TIMED_OUT ":2\r\n");
    SAY(ASKER, "EVAL \"return redis.pcall('FT.SEARCH', 'i', '*oo*', 'TIMEOUT', 1)\" 0");
    shell_pass(&shell, 1); /* reading the clock before the call has used up the script's slice */
    HEARS(ASKER, TIMED_OUT);
}

TEST(the_queries_of_a_transaction_share_the_time_that_a_script_may_take)
{
    build_index();
    ASK(OPERATOR, "CONFIG SET busy-reply-threshold 2", "+OK\r\n");
    tick_ns = 1000000;
    SAY(ASKER, "MULTI\r\n" LONG " TIMEOUT 0\r\nINCR n\r\nEXEC");
    HEARS_OF(ASKER, "busy-reply-threshold");
    ASK(OTHER, "GET n", "$1\r\n1\r\n");
}

TEST(a_query_fails_when_its_index_goes)
{
    static const char *const changes[] = { "SWAPDB 0 1\r\nSWAPDB 0 1\r\n", "FT.DROPINDEX i\r\n",
                                           "FLUSHALL\r\n" };
    for (size_t i = 0; i < COUNT_OF(changes); i++) {
        shell_say(&shell, OTHER, "FT.CREATE i PREFIX 1 k: SCHEMA t TEXT\r\n");
        begin_query();
        shell_say(&shell, OTHER, changes[i]);
        settle();
        ck_assert_msg(shell_heard(&shell, ASKER)[0] == '-', "%s", changes[i]);
        ASK(ASKER, "PING", "+PONG\r\n");
    }
}

TEST(only_a_query_on_a_new_field_waits_after_alter)
{
    ASK(OTHER, "HSET k:1 n 5 g x\r\nHEXPIRE k:1 1000 FIELDS 1 t", ":2\r\n*1\r\n:1\r\n");
    begin_query();
    search_fix_work(shell.node, 0);
    ASK(OTHER, "FT.ALTER i SCHEMA ADD n NUMERIC g TAG INDEXMISSING", "+OK\r\n");
    ASK(OTHER, "FT.SEARCH i food0007 NOCONTENT", "*2\r\n:1\r\n$3\r\nk:7\r\n");
    SAY(OTHER, "FT.SEARCH i @n:[5,5] NOCONTENT");
    SAY(THIRD, "FT.SEARCH i ismissing(@g) LIMIT 0 0 DIALECT 2");
    settle();
    HEARS(ASKER, ANSWER);
    HEARS(OTHER, "");
    HEARS(THIRD, "");
    build_index();
    HEARS(OTHER, "*2\r\n:1\r\n$3\r\nk:1\r\n");
    HEARS(THIRD, "*1\r\n:5999\r\n");
}

TEST(a_query_ends_when_its_client_is_killed)
{
    SAY(ASKER, LONG);
    ASK(OPERATOR, "CLIENT KILL FLAGS b", ":1\r\n");
    build_index();
    SAY(OTHER, LONG);
    SAY(OPERATOR, "CLIENT KILL FLAGS b");
    HEARS(OPERATOR, ":1\r\n");
    SHOWS("INFO clients", "blocked_clients:0\r\n");
    ck_assert_int_gt(node_deadline(shell.node), shell.now_ms);
}

TEST(the_requests_of_a_client_that_has_left_run_to_their_end)
{
    build_index();
    SAY(ASKER, LONG "\r\nFT.DROP i");
    shell_turn(&shell,
               &(struct node_input){ .type = NODE_CLOSED, .connection = shell.clients[ASKER] });
    settle();
    ASK(OTHER, "DBSIZE", ":0\r\n");
    SHOWS("INFO clients", "connected_clients:3\r\n");
}

/* Each query waits for the backfill. The second one begins after the end of the input. */
TEST_LOOP(the_queries_of_a_client_that_has_left_get_a_second_each, 0, 2)
{
    shell_say(&shell, ASKER,
              _i == 0 ? LONG "\r\n" LONG "\r\n" : LONG " TIMEOUT 0\r\n" LONG " TIMEOUT 0\r\n");
    shell_turn(&shell,
               &(struct node_input){ .type = NODE_CLOSED, .connection = shell.clients[ASKER] });
    shell_pass(&shell, 1900);
    SHOWS("INFO clients", "blocked_clients:1\r\n");
    shell_pass(&shell, 200);
    SHOWS("INFO clients", "connected_clients:3\r\n");
}

static void unblock_asker(const char *how)
{
    char line[64];
    (void)snprintf(line, sizeof(line), "CLIENT UNBLOCK %ld %s\r\n",
                   ask_number(ASKER, "CLIENT ID\r\n"), how);
    SAY(ASKER, LONG "\r\nPING");
    ck_assert_str_eq(shell_ask(&shell, OPERATOR, line), ":1\r\n");
}

TEST(client_unblock_ends_a_query_with_an_error)
{
    unblock_asker("TIMEOUT");
    HEARS(ASKER, TIMED_OUT "+PONG\r\n");
    unblock_asker("ERROR");
    HEARS(ASKER, "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n+PONG\r\n");
}

TEST(a_query_needs_its_rights_until_it_replies)
{
    ASK(OPERATOR, "ACL SETUSER u on nopass +@all %R~k:*", "+OK\r\n");
    ASK(ASKER, "AUTH u x", "+OK\r\n");
    begin_query();
    SAY(OTHER, "ACL SETUSER u resetkeys ~k:1*");
    settle();
    HEARS_OF(ASKER, "-NOPERM");
}

TEST(a_query_goes_on_in_a_replica_only_if_that_serves_reads)
{
    begin_query();
    SAY(OTHER, "REPLICAOF 127.0.0.1 1");
    settle();
    HEARS(ASKER, ANSWER);
    begin_query();
    SAY(OTHER, "CONFIG SET replica-serve-stale-data no");
    settle();
    HEARS_OF(ASKER, "-MASTERDOWN");
}

TEST(a_paused_query_takes_no_turns)
{
    begin_query();
    SAY(OTHER, "CLIENT PAUSE 500 ALL");
    shell_turn(&shell, NULL);
    ck_assert_int_gt(node_deadline(shell.node), shell.now_ms);
    shell_pass(&shell, 490);
    HEARS(ASKER, "");
    settle();
    HEARS(ASKER, ANSWER);
}

TEST(a_muted_query_has_no_reply)
{
    build_index();
    SAY(ASKER, "CLIENT REPLY SKIP\r\n" LONG "\r\nPING");
    settle();
    HEARS(ASKER, "+PONG\r\n");
}

/* By the clock of this test, a command or a slice takes one microsecond. */
TEST(the_slow_log_has_the_time_of_all_slices)
{
    ASK(OPERATOR, "CONFIG SET slowlog-log-slower-than 3", "+OK\r\n");
    SAY(ASKER, LONG " TIMEOUT 100");
    shell_pass(&shell, 200);
    SHOWS("SLOWLOG GET 1", "$7\r\nTIMEOUT\r\n");
    (void)shell_heard(&shell, ASKER);
    begin_query();
    settle();
    HEARS(ASKER, ANSWER);
    SHOWS("SLOWLOG GET 1", "$9\r\nNOCONTENT\r\n$11\r\n127.0.0.1:0\r\n");
}

/* A row's key must exist by the keyspace's own rules, up to the last millisecond. */
TEST(a_key_that_expires_is_a_row_exactly_while_it_exists)
{
    ASK(OPERATOR, "FT.CREATE e PREFIX 1 e: SCHEMA n NUMERIC", "+OK\r\n");
    build_index();
    SAY(OTHER, "DEBUG SET-ACTIVE-EXPIRE 0\r\nHSET e:1 t x\r\nPEXPIRE e:1 3");
    for (int passed_ms = 0; passed_ms < 6; passed_ms++, shell.now_ms++) {
        SAY(ASKER, "FT.SEARCH e * RETURN 1 n\r\nEXISTS e:1");
        HEARS(ASKER,
              passed_ms <= 3 ? "*3\r\n:1\r\n$3\r\ne:1\r\n*0\r\n:1\r\n" : "*1\r\n:0\r\n:0\r\n");
    }
}

TEST(a_drop_during_a_backfill_deletes_the_keys_in_slices)
{
    ASK(OTHER, "HSET other t food", ":1\r\n");
    SAY(ASKER, "FT.DROPINDEX i DD\r\nDBSIZE");
    while (ask_number(OTHER, "DBSIZE\r\n") > KEY_COUNT) continue;
    SAY(OPERATOR, "CLIENT PAUSE 100 WRITE");
    long left = ask_number(OTHER, "DBSIZE\r\n");
    ck_assert_int_gt(left, 1);
    shell_pass(&shell, 50);
    ck_assert_int_eq(ask_number(OTHER, "DBSIZE\r\n"), left);
    HEARS(ASKER, "");
    settle();
    HEARS(ASKER, "+OK\r\n:1\r\n");
    ASK(ASKER, "FT._LIST", "*0\r\n");
}

TEST(a_drop_during_a_backfill_deletes_a_key_whose_value_does_not_fit)
{
    SAY(OTHER, "HSET n:good n 1\r\nHSET n:bad n x\r\nSET n:text 1");
    SAY(OTHER, "FT.CREATE n PREFIX 1 n: SCHEMA n NUMERIC\r\nFT.DROPINDEX n DD");
    settle();
    ASK(ASKER, "EXISTS n:good n:bad\r\nDBSIZE", ":0\r\n:6001\r\n");
}

TEST(a_drop_ends_although_a_writer_adds_more_keys_than_a_slice_deletes)
{
    build_index();
    SAY(ASKER, "FT.DROPINDEX i DD");
    int turn = 0;
    for (; turn < KEY_COUNT / 5 && *shell_heard(&shell, ASKER) == '\0'; turn++) {
        struct buffer lines = { 0 };
        for (int i = 0; i < 400; i++) buffer_printf(&lines, "HSET k:%d:%d t a\r\n", turn, i);
        buffer_printf(&lines, "HSET k:%d t again\r\n%c", KEY_COUNT - 1 - turn, 0);
        shell_say(&shell, OTHER, lines.data);
        buffer_fini(&lines);
        (void)shell_heard(&shell, OTHER);
    }
    ck_assert_int_lt(turn, KEY_COUNT / 5);
    ASK(OPERATOR, "FT._LIST\r\nEXISTS k:0 k:3000 k:5999", "*0\r\n:0\r\n");
}

TEST(a_drop_stops_in_a_replica_and_can_be_repeated)
{
    build_index();
    SAY(ASKER, "FT.DROPINDEX i DD");
    ASK(OTHER, "REPLICAOF 127.0.0.1 1", "+OK\r\n");
    HEARS_OF(ASKER, "-READONLY");
    ASK(OTHER, "REPLICAOF NO ONE\r\nFT._LIST", "+OK\r\n*1\r\n$1\r\ni\r\n");
    SAY(ASKER, "MULTI\r\nFT.DROPINDEX i DD\r\nDBSIZE\r\nEXEC");
    HEARS_OF(ASKER, "*2\r\n+OK\r\n:0\r\n");
}
