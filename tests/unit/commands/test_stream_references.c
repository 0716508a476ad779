/* Tests how deleting and trimming stream entries treats consumer groups (KEEPREF, DELREF, ACKED),
 * and the stream writes that only a Redis primary sends to its replicas. */
#include "commands/commands.h"
#include "lib/unit.h"
#include "unit/engine/runner.h"
#include <stdio.h>

#define NOW "1700000000000" /* the tests' wall-clock time, WORLD_WALL_MS, as text */

static struct world *world;
static struct session *primary;
static struct buffer shown;

/* Creates a stream with entries 1 to 6, two in each stream node. Consumer group g has entries 1 to
 * 4 pending, and group h has 2 and 3. Both have read up to entry 5. */
static void set_up(void)
{
    static const char *const lines[] = {
        "XADD s 1 f v",
        "XADD s 2 f v",
        "XADD s 3 f v",
        "XADD s 4 f v",
        "XADD s 5 f v",
        "XADD s 6 f v",
        "XGROUP CREATE s g 5",
        "XGROUP CREATE s h 5",
        "XCLAIM s g a 0 1 2 3 4 FORCE JUSTID",
        "XCLAIM s h b 0 2 3 FORCE JUSTID",
    };
    world = world_create();
    commands_register(world->engine);
    struct value_rules rules = value_rules_preset;
    rules.stream_node_max_entries = 2;
    keyspace_set_value_rules(world->keyspace, &rules);
    primary = world_session_of(world, SESSION_PRIMARY);
    for (size_t i = 0; i < COUNT_OF(lines); i++) world_ask(world, lines[i]);
    world_propagated(world);
}

static void tear_down(void)
{
    buffer_fini(&shown);
    world_destroy(world);
}

TEST_FIXTURE(set_up, tear_down);

/* Runs a command, and returns the values in its reply separated by spaces, without the RESP
 * framing. */
static const char *ask(const char *line)
{
    buffer_clear(&shown);
    for (const char *at = world_ask(world, line); *at != '\0'; at = strchr(at, '\n') + 1) {
        if (*at == '*' || *at == '$') continue;
        if (shown.size > 0) buffer_append_byte(&shown, ' ');
        at += *at == ':';
        buffer_append(&shown, bytes_of(at, strcspn(at, "\r")));
    }
    buffer_append_byte(&shown, '\0');
    return shown.data;
}

#define EXPECT(line, answer)     ck_assert_str_eq(ask(line), answer)
#define EXPECT_EFFECTS(text)     ck_assert_str_eq(world_propagated(world), text)
#define EXPECT_TRANSACTION(text) EXPECT_EFFECTS("-1: MULTI\n" text "-1: EXEC\n")

static void replay(const char *line)
{
    world_ask_as(world, primary, line);
}

static void expect_entries(const char *digits)
{
    char found[16] = "";
    const char *at = ask("XRANGE s - +");
    for (size_t i = 0; (at = strstr(at, "-0")) != NULL; at++) found[i++] = at[-1];
    ck_assert_str_eq(found, digits);
}

TEST(keepref_deletes_and_leaves_entries_pending)
{
    EXPECT("XDELEX s IDS 4 3 9 1 3", "1 -1 1 -1");
    EXPECT_EFFECTS("0: XDEL s 1 3\n");
    EXPECT("XPENDING s g", "4 1-0 4-0 a 4");
    EXPECT("XACKDEL s g keepref IDS 4 3 6 2 2", "1 -1 1 -1");
    EXPECT_TRANSACTION("0: XACK s g 3 2\n0: XDEL s 2\n");
    EXPECT("XPENDING s h", "2 2-0 3-0 b 2");
    expect_entries("456");
}

TEST(delref_acknowledges_in_every_group_even_what_is_gone)
{
    EXPECT("XDEL s 3", "1");
    world_propagated(world);
    EXPECT("XDELEX s DELREF IDS 1 3", "-1");
    EXPECT_TRANSACTION("0: XACK s g 3\n0: XACK s h 3\n");
    EXPECT("XACKDEL s h DELREF IDS 2 1 2", "-1 1");
    EXPECT_TRANSACTION("0: XACK s h 2\n0: XDEL s 2\n0: XACK s g 2\n");
    EXPECT("XDELEX s DELREF IDS 3 4 6 1", "1 1 1");
    EXPECT_TRANSACTION("0: XDEL s 1 4 6\n0: XACK s g 4 1\n");
    EXPECT("XPENDING s g", "0");
}

TEST(acked_spares_what_is_pending_or_unread)
{
    EXPECT("XDELEX s ACKED IDS 5 6 5 1 9 0-1", "2 1 2 2 -1");
    EXPECT_EFFECTS("0: XDEL s 5\n");
    EXPECT("XACKDEL s g ACKED IDS 2 2 1", "2 1");
    EXPECT_TRANSACTION("0: XACK s g 2 1\n0: XDEL s 1\n");
    EXPECT("XACKDEL s g ACKED IDS 1 3", "2");
    EXPECT_EFFECTS("0: XACK s g 3\n");
    expect_entries("2346");
}

TEST(a_request_that_is_wrong_or_finds_nothing_changes_nothing)
{
    EXPECT("XDELEX none IDS 2 1 2", "-1 -1");
    EXPECT("XACKDEL s none IDS 1 1", "-1");
    EXPECT("XDELEX s IDS 1 9", "-1");
    EXPECT("XDELEX s IDS 2 1 x", "-ERR Invalid stream ID specified as stream command argument");
    EXPECT("XDELEX s IDS 0 1", "-ERR Number of IDs must be a positive integer");
    EXPECT("XDELEX s IDS 2 1", "-ERR The `numids` parameter must match the number of arguments");
    EXPECT("XDELEX s IDS 1 1 2", "-ERR syntax error");
    EXPECT("XDELEX s ACKED DELREF IDS 1 1", "-ERR syntax error");
    EXPECT("XDELEX s ACKED 1 IDS", "-ERR syntax error");
    EXPECT_EFFECTS("");
    expect_entries("123456");
}

TEST(only_a_deletion_is_published_and_concerns_watchers)
{
    struct session *listener = world_session(world), *watcher = world_session(world);
    engine_notify(world->engine, NOTIFY_KEYSPACE | NOTIFY_STREAM);
    world_ask_as(world, listener, "SUBSCRIBE __keyspace@0__:s");
    for (int id = 2; id >= 1; id--) {
        world_ask_as(world, watcher, "WATCH s");
        ask(id == 2 ? "XACKDEL s g ACKED IDS 1 2" : "XACKDEL s g ACKED IDS 1 1");
        ck_assert_int_eq(strstr(world_heard(world, listener), "\nxdel\r") != NULL, id == 1);
        world_ask_as(world, watcher, "MULTI");
        ck_assert_str_eq(world_ask_as(world, watcher, "EXEC"), id == 1 ? "*-1\r\n" : "*0\r\n");
    }
}

TEST(clients_do_not_get_what_only_redis_has)
{
    const char *no_id = "-ERR Invalid stream ID specified as stream command argument";
    EXPECT("XTRIM s MAXLEN 0 KEEPREF", "-ERR syntax error");
    EXPECT("XADD s ACKED * f v", no_id);
    EXPECT("XADD s IDMP p i * f v", no_id);
    EXPECT("XDELEX s IDS 1 1 DELREF", "-ERR syntax error");
    ck_assert_ptr_nonnull(strstr(ask("XNACK s g FAIL IDS 1 1"), "unknown command"));
    ck_assert_ptr_nonnull(strstr(ask("XCFGSET s IDMP-MAXSIZE 1"), "unknown command"));
    EXPECT("XDELEX s IDS 1 1", "1");
    ck_assert_uint_eq(engine_counters(world->engine)->redis_writes, 0);
}

TEST(each_write_of_redis_is_counted)
{
    static const char *const lines[] = {
        "XDELEX s IDS 1 1 KEEPREF", "XACKDEL s g IDS 1 2",       "XTRIM s KEEPREF MINID 0",
        "XADD s DELREF 7 f v",      "XCFGSET s IDMP-DURATION 5", "XNACK s g FAIL IDS 1 3",
        "XIDMPRECORD s p i 7",      "XADD s IDMPAUTO p 8 f v",
    };
    const struct engine_counters *counters = engine_counters(world->engine);
    replay("XTRIM s MAXLEN = 9 LIMIT 5");
    for (size_t i = 0; i < COUNT_OF(lines); i++) {
        ck_assert_uint_eq(counters->redis_writes, i);
        replay(lines[i]);
        ck_assert_int_eq(counters->has_dropped_idempotency, i >= 6);
    }
    ck_assert_uint_eq(counters->redis_writes, COUNT_OF(lines));
    expect_entries("345678");
}

TEST(a_duplicate_adds_and_trims_nothing)
{
    replay("XADD s IDMP p i MAXLEN ~ 1 DELREF * f v");
    replay("XADD new IDMPAUTO p * f v");
    expect_entries("123456");
    EXPECT("EXISTS new", "0");
}

TEST(a_trim_with_delref_acknowledges_what_it_removes)
{
    replay("XDEL s 2");
    replay("XADD s DELREF MINID 4 7 f v");
    expect_entries("4567");
    EXPECT("XPENDING s g", "2 2-0 4-0 a 2");
    EXPECT("XPENDING s h", "1 2-0 2-0 b 1");
}

TEST(a_trim_with_acked_ends_with_the_first_node_that_could_not_go)
{
    replay("XTRIM s MAXLEN = 5 ACKED");
    expect_entries("123456");
    replay("XTRIM s MAXLEN = 5 LIMIT 1 ACKED");
    expect_entries("12346");
    replay("XACK s g 1 4");
    replay("XTRIM s ACKED MINID 9");
    expect_entries("236");
}

TEST(a_rewritten_trim_reaches_its_threshold_whatever_the_nodes)
{
    replay("XTRIM s MAXLEN = 1 LIMIT 1");
    expect_entries("6");
}

TEST(released_entries_stay_pending_with_their_counts)
{
    replay("XNACK s g SILENT IDS 3 1 1 5");
    replay("XNACK s g FAIL FORCE IDS 3 2 6 9");
    replay("XNACK s g FATAL IDS 1 3");
    replay("XNACK s g FATAL IDS 1 4 RETRYCOUNT 7");
    EXPECT("XPENDING s g - + 9", "1-0  " NOW " 0 2-0  " NOW " 1 3-0  " NOW " 9223372036854775807 "
                                 "4-0  " NOW " 7 6-0  " NOW " 0");
    EXPECT("XCLAIM s g a 999999 3", "3-0 f v");
    EXPECT("XPENDING s g - + 9 a", "3-0 a 0 9223372036854775807");
}

TEST(the_consumer_of_released_entries_goes_with_the_last_one)
{
    static const char *const lines[] = {
        "XACK s h 6",
        "XCLAIM s h b 0 6",
        "XAUTOCLAIM s h b 0 6",
        "XREADGROUP GROUP h b STREAMS s >",
        "XACKDEL s h ACKED IDS 1 6",
        "XDELEX s DELREF IDS 1 6",
    };
    for (size_t i = 0; i < COUNT_OF(lines); i++) {
        replay("XNACK s h FAIL IDS 1 6 FORCE");
        ck_assert_ptr_nonnull(strstr(ask("XINFO CONSUMERS s h"), "name  pending 1"));
        ask(lines[i]);
        const char *effects = world_propagated(world);
        const char *deletion = strstr(effects, "0: XGROUP DELCONSUMER s h \n");
        ck_assert_msg(deletion != NULL && deletion > effects, "%s: %s", lines[i], effects);
        ck_assert_ptr_null(strstr(ask("XINFO CONSUMERS s h"), "name  "));
    }
}

TEST(a_claim_drops_a_released_entry_that_is_gone_by_xack)
{
    replay("XNACK s h FAIL IDS 2 2 3");
    replay("XDEL s 2");
    EXPECT("XCLAIM s h b 0 2", "");
    EXPECT_EFFECTS("0: XACK s h 2-0\n");
    replay("XDEL s 3");
    EXPECT("XCLAIM s h b 0 3 LASTID 6", "");
    EXPECT_TRANSACTION("0: XACK s h 3-0\n0: XGROUP DELCONSUMER s h \n"
                       "0: XGROUP SETID s h 6-0 ENTRIESREAD -1\n");
}

TEST(replicas_learn_that_a_client_has_used_the_empty_name)
{
    replay("XNACK s h FAIL IDS 1 2");
    EXPECT("XCLAIM s h \"\" 0 6", "");
    EXPECT_EFFECTS("0: XCLAIM s h  0 0-0\n");
    EXPECT("XCLAIM s h \"\" 0 6", "");
    EXPECT_EFFECTS("");
}

TEST(only_a_client_deletes_released_entries_with_their_consumer)
{
    replay("XNACK s h FAIL IDS 1 2");
    replay("XCLAIM s h \"\" 0 3");
    replay("XGROUP DELCONSUMER s h \"\"");
    EXPECT("XPENDING s h", "1 2-0 2-0  1");
    EXPECT("XGROUP DELCONSUMER s h \"\"", "1");
    EXPECT_TRANSACTION("0: XACK s h 2-0\n0: XGROUP DELCONSUMER s h \n");
    EXPECT("XPENDING s h", "0");
}

/* Each consumer group has two pending entries. The order of their ids differs from the order of the
 * groups' names. */
TEST(many_groups_each_hold_their_own_entries)
{
    enum { GROUP_COUNT = 101 };
    char line[64];
    struct buffer ids = { 0 };
    buffer_printf(&ids, "XDELEX many ACKED IDS %d", 3 * GROUP_COUNT);
    for (int id = 1; id <= 3 * GROUP_COUNT; id++) {
        snprintf(line, sizeof(line), "XADD many %d f v", id);
        ask(line);
        buffer_printf(&ids, " %d", id * 7 % (3 * GROUP_COUNT) + 1);
    }
    for (int group = 0; group < GROUP_COUNT; group++) {
        snprintf(line, sizeof(line), "XGROUP CREATE many %d $", group);
        ask(line);
        snprintf(line, sizeof(line), "XCLAIM many %d c 0 %d %d FORCE", group,
                 group * 37 % GROUP_COUNT * 3 + 1, group * 59 % GROUP_COUNT * 3 + 2);
        ask(line);
    }
    buffer_append_byte(&ids, '\0');
    ask(ids.data);
    EXPECT("XLEN many", "202");
    EXPECT("XRANGE many 299 +", "299-0 f v 301-0 f v 302-0 f v");
    replay("XTRIM many MAXLEN 0 DELREF");
    ck_assert_ptr_null(strstr(ask("XINFO GROUPS many"), "pending 1"));
    ck_assert_ptr_null(strstr(ask("XINFO GROUPS many"), "pending 2"));
    buffer_fini(&ids);
}
