/* Commands and options from Redis: those that clients get, and those that only a primary's stream
 * may use. tests/interop/test_redis_writes.py compares them with the real program. */
#include "commands/commands.h"
#include "lib/unit.h"
#include "unit/engine/runner.h"

#include <stdio.h>

#define SYNTAX     "-ERR syntax error\r\n"
#define WRONG_TYPE "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n"

static struct world *world;
static struct session *primary;

static void set_up(void)
{
    world = world_create();
    commands_register(world->engine);
    primary = world_session_of(world, SESSION_PRIMARY);
}

static void tear_down(void)
{
    world_destroy(world);
}

TEST_FIXTURE(set_up, tear_down);

static void expect(const char *line, const char *answer)
{
    check_exchanges(world, &(struct exchange){ line, answer }, 1);
}

static void expect_write(const char *line, const char *answer, const char *propagated)
{
    expect(line, answer);
    ck_assert_str_eq(world_propagated(world), propagated);
}

static bool replay_fails(const char *line)
{
    uint64_t before = engine_counters(world->engine)->error_replies;
    world_ask_as(world, primary, line);
    return engine_counters(world->engine)->error_replies > before;
}

static void replay(const char *line)
{
    ck_assert_msg(!replay_fails(line), "%s", line);
}

/* Replays a write, and checks that it is counted as a write that older replicas could not run. */
static void replay_new(const char *line)
{
    uint64_t before = engine_counters(world->engine)->redis_writes;
    replay(line);
    ck_assert_msg(engine_counters(world->engine)->redis_writes > before, "%s", line);
}

static void skip_unsupported(void)
{
    engine_settings(world->engine)->skips_unsupported = true;
}

TEST(set_ifne_is_propagated_without_its_condition)
{
    expect_write("SET k a IFNE a", "+OK\r\n", "0: SET k a\n");
    expect_write("SET k b IFNE a", "$-1\r\n", "");
    expect_write("SET k b IFNE a GET", "$1\r\na\r\n", "");
    expect_write("SET k b IFNE z PX 5", "+OK\r\n", "0: SET k b PXAT 1700000000005\n");
    expect_write("SET k c KEEPTTL IFNE get GET", "$1\r\nb\r\n", "0: SET k c KEEPTTL\n");
    expect("PTTL k", ":5\r\n");
    expect("SET k v IFNE a NX", SYNTAX);
    expect("SET k v XX IFNE a", SYNTAX);
    expect("SET k v IFEQ a IFNE a", SYNTAX);
    expect("SET k v IFNE", SYNTAX);
    expect("MSETEX 1 k v IFNE a", SYNTAX);
    expect("RPUSH l a", ":1\r\n");
    expect("SET l v IFNE a", WRONG_TYPE);
    ck_assert_uint_eq(engine_counters(world->engine)->redis_writes, 0);
}

TEST(delex_is_propagated_as_del)
{
    expect_write("DELEX k IFNE a", ":0\r\n", "");
    expect_write("MSET k a j 12", "+OK\r\n", "0: MSET k a j 12\n");
    expect_write("DELEX k IFEQ b", ":0\r\n", "");
    expect_write("DELEX j IFNE 12", ":0\r\n", "");
    expect_write("DELEX k IFNE b", ":1\r\n", "0: DEL k\n");
    expect_write("DELEX j IFEQ 12", ":1\r\n", "0: DEL j\n");
    expect("RPUSH l a", ":1\r\n");
    expect("DELEX l IFNE a", "-ERR Key should be of string type if conditions are specified\r\n");
}

TEST(increx_is_propagated_as_its_result)
{
    expect_write("INCREX k XX", "*2\r\n:0\r\n:0\r\n", "");
    expect_write("INCREX k NX PX 5 ENX", "*2\r\n:1\r\n:1\r\n", "0: SET k 1 PXAT 1700000000005\n");
    expect_write("INCREX k NX", "*2\r\n:1\r\n:0\r\n", "");
    expect_write("INCREX k XX PX 9 ENX", "*2\r\n:2\r\n:1\r\n", "0: SET k 2 KEEPTTL\n");
    expect_write("INCREX k BYINT 9 UBOUND 5 PERSIST", "*2\r\n:2\r\n:0\r\n", "");
    expect("PTTL k", ":5\r\n");
    expect_write("INCREX k BYINT 9 UBOUND 5 SATURATE PERSIST", "*2\r\n:5\r\n:3\r\n",
                 "0: SET k 5\n");
    expect("PTTL k", ":-1\r\n");
    expect_write("INCREX k BYFLOAT -9 LBOUND 0.5 SATURATE", "*2\r\n$3\r\n0.5\r\n$4\r\n-4.5\r\n",
                 "0: SET k 0.5 KEEPTTL\n");
    expect_write("INCREX k BYFLOAT 1 PXAT 1", "*2\r\n$3\r\n1.5\r\n$1\r\n1\r\n", "0: UNLINK k\n");
    expect("INCREX k NX XX", SYNTAX);
    expect("INCREX k ENX", "-ERR ENX flag requires an expiration\r\n");
}

TEST(increx_does_not_overflow)
{
    expect("SET k 9223372036854775806", "+OK\r\n");
    expect("INCREX k BYINT 2", "*2\r\n:9223372036854775806\r\n:0\r\n");
    expect("INCREX k BYINT 2 SATURATE", "*2\r\n:9223372036854775807\r\n:1\r\n");
    expect("INCREX k BYINT -1 UBOUND -5 SATURATE", "-ERR applied increment would overflow\r\n");
    expect("GET k", "$19\r\n9223372036854775807\r\n");
}

TEST(the_new_commands_notify)
{
    struct session *listener = world_session(world);
    engine_notify(world->engine, NOTIFY_KEYSPACE | NOTIFY_STRING | NOTIFY_GENERIC);
    world_ask_as(world, listener, "SUBSCRIBE __keyspace@0__:k");
    static const char *const steps[][3] = {
        { "INCREX k EX 9", "incrby\r\n", "expire\r\n" },
        { "INCREX k BYFLOAT 1 PERSIST", "incrbyfloat\r\n", "persist\r\n" },
        { "SET k a IFNE a EX 9", "set\r\n", "expire\r\n" },
        { "DELEX k IFEQ a", "message", "del\r\n" },
    };
    for (size_t i = 0; i < COUNT_OF(steps); i++) {
        world_ask(world, steps[i][0]);
        const char *first = strstr(world_heard(world, listener), steps[i][1]);
        ck_assert_msg(first != NULL && strstr(first, steps[i][2]) != NULL, "%s", steps[i][0]);
    }
}

TEST(the_only_modules_are_the_built_in_ones)
{
    expect("MODULE LIST", "*3\r\n*8\r\n$4\r\nname\r\n$4\r\njson\r\n$3\r\nver\r\n:10002\r\n"
                          "$4\r\npath\r\n$4\r\njson\r\n$4\r\nargs\r\n*0\r\n"
                          "*8\r\n$4\r\nname\r\n$2\r\nbf\r\n$3\r\nver\r\n:80800\r\n"
                          "$4\r\npath\r\n$2\r\nbf\r\n$4\r\nargs\r\n*0\r\n"
                          "*8\r\n$4\r\nname\r\n$6\r\nsearch\r\n$3\r\nver\r\n:21032\r\n"
                          "$4\r\npath\r\n$6\r\nsearch\r\n$4\r\nargs\r\n*0\r\n");
    expect("MODULE LOAD x",
           "-ERR MODULE command not allowed. This server does not support modules\r\n");
}

/* Command forms that only Redis has are accepted from a primary, but must be refused for clients.
 * The client sends each one right after the primary has, when the engine may still have that
 * command's lookup cached. */
TEST(clients_do_not_get_what_only_redis_has)
{
    static const struct exchange exchanges[] = {
        { "DELEX k", "-ERR wrong number of arguments for 'delex' command\r\n" },
        { "SET k v IFDNE 0000000000000000", SYNTAX },
        { "SET k v IFNE a IFNE b", SYNTAX },
        { "BITOP ONE d k", SYNTAX },
        { "ZUNIONSTORE d 1 z AGGREGATE COUNT", SYNTAX },
        { "HSETEX h FIELDS 1 f v KEEPTTL",
          "-ERR numfields should be greater than 0 and match the provided number of fields\r\n" },
        { "VREM v e", "-ERR unknown command 'VREM', with args beginning with: 'v' 'e' \r\n" },
        { "CF.ADD v", "-ERR unknown command 'CF.ADD', with args beginning with: 'v' \r\n" },
    };
    skip_unsupported();
    for (size_t i = 0; i < COUNT_OF(exchanges); i++) {
        replay_new(exchanges[i].question);
        check_exchanges(world, &exchanges[i], 1);
    }
    expect("DELEX k IFDEQ 0000000000000000", "-ERR Invalid condition. Use IFEQ or IFNE\r\n");
    replay_new("DELEX h");
    expect("EXISTS h", ":0\r\n");
}

TEST(bitop_selects_bits)
{
    /* The operands consist of the characters 7, 1 and 3, so BITOP combines the bytes 0x37, 0x31 and
     * 0x33. */
    replay("MSET x 77777777777 y 1111111111 z 333333333");
    replay_new("BITOP DIFF d x y z");
    expect("GET d", "$11\r\n\4\4\4\4\4\4\4\4\4\0067\r\n");
    replay_new("BITOP DIFF1 d y z x");
    expect("GET d", "$11\r\n\6\6\6\6\6\6\6\6\6\0067\r\n");
    replay_new("BITOP ANDOR d x y z");
    expect("GETRANGE d 7 9", "$3\r\n331\r\n");
    replay_new("BITOP ONE x y z x");
    expect("GET x", "$11\r\n\4\4\4\4\4\4\4\4\4\0067\r\n");
    ck_assert(replay_fails("BITOP DIFF d x"));
}

TEST(aggregate_count_adds_the_weights)
{
    replay("ZADD a 5 x inf y");
    replay("SADD b y z");
    replay_new("ZUNIONSTORE d 2 a b AGGREGATE COUNT");
    expect("ZMSCORE d x y z", "*3\r\n$1\r\n1\r\n$1\r\n2\r\n$1\r\n1\r\n");
    replay_new("ZINTERSTORE d 2 b a WEIGHTS 3 4 AGGREGATE COUNT");
    expect("ZRANGE d 0 -1 WITHSCORES", "*2\r\n$1\r\ny\r\n$1\r\n7\r\n");
}

TEST(hash_options_may_follow_the_fields)
{
    replay_new("HSETEX h FNX FIELDS 2 a 1 nx 2 PXAT 1700000000009");
    replay_new("HSETEX h FIELDS 1 a 3 KEEPTTL FXX");
    replay_new("HPEXPIREAT h 1700000000005 FIELDS 1 nx LT");
    replay_new("HPEXPIREAT h 1700000000001 FIELDS 2 a nx NX");
    expect("HPTTL h FIELDS 2 a nx", "*2\r\n:9\r\n:5\r\n");
    expect("HGET h a", "$1\r\n3\r\n");
    replay_new("HSETEX fields FIELDS 1 fields 4");
    expect("HGET fields fields", "$1\r\n4\r\n");
    ck_assert(replay_fails("HSETEX h FIELDS 1 a 1 b 2"));
    ck_assert(replay_fails("HSETEX h FIELDS 9223372036854775807 a 1 KEEPTTL"));
}

TEST(unsupported_types_fail_without_the_option)
{
    replay("SET k v");
    engine_counters(world->engine)->replays_redis = true;
    ck_assert(replay_fails("JSON.SET j $ 1"));
    ck_assert(!replay_fails("jSoN.set j $ 1"));
    ck_assert(replay_fails("ARSET a 0 v"));
    ck_assert(replay_fails("FT.SUGADD s word 1"));
    ck_assert(replay_fails("RENAME a k"));
    replay_new("FT.CREATE k SCHEMA f TEXT");
    expect("GET k", "$1\r\nv\r\n");
}

TEST(a_skipped_value_leaves_none_of_ours_behind)
{
    static const char *const lines[] = { "RENAME skipped k", "COPY skipped k REPLACE",
                                         "JSON.MSET j $ 1 k $ 2", "VADD k VALUES 1 1 e" };
    engine_counters(world->engine)->replays_redis = true;
    skip_unsupported();
    for (size_t i = 0; i < COUNT_OF(lines); i++) {
        replay("SET k v");
        replay_new(lines[i]);
        expect("EXISTS k", ":0\r\n");
    }
    replay("RENAMENX skipped k");
    replay_new("SET skipped v XX");
    replay_new("MSETEX 2 skipped w other w XX");
    expect("MGET skipped other", "*2\r\n$1\r\nw\r\n$1\r\nw\r\n");
    expect("RENAME absent other", "-ERR no such key\r\n");
    expect("SET absent v XX", "$-1\r\n");
}

TEST(what_may_change_our_keys_is_never_skipped)
{
    static const char *const lines[] = { "NEWCOMMAND j",      "unsupported j", "OTHER.SET k v",
                                         "FT.DROPINDEX i DD", "FT.DEL i k",    "OTHER.FLUSH",
                                         "\"not a name.\" j", ".SET j" };
    skip_unsupported();
    replay("SET k v");
    for (size_t i = 0; i < COUNT_OF(lines); i++) ck_assert_msg(replay_fails(lines[i]), "%zu", i);
    replay_new("OTHER.SET j v");
    replay_new("FT.DROPINDEX k");
    expect("GET k", "$1\r\nv\r\n");
}

/* Checks a list whose elements are the single letters of `letters`. */
static void expect_letters(const char *key, const char *letters)
{
    struct buffer line = { 0 }, answer = { 0 };
    buffer_printf(&line, "LRANGE %s 0 -1%c", key, '\0');
    buffer_printf(&answer, "*%zu\r\n", strlen(letters));
    for (const char *at = letters; *at != '\0'; at++) buffer_printf(&answer, "$1\r\n%c\r\n", *at);
    buffer_append_byte(&answer, '\0');
    expect(line.data, answer.data);
    buffer_fini(&line);
    buffer_fini(&answer);
}

TEST(lmovem_takes_all_elements_first_and_then_inserts_them)
{
    /* The source is "abcd", and the destination "x" or the source itself. */
    static const struct {
        const char *options, *source, *destination, *same;
    } cases[] = {
        { "LEFT LEFT COUNT 3 OBO", "d", "cbax", "cbad" },
        { "LEFT RIGHT COUNT 3 OBO", "d", "xabc", "dabc" },
        { "RIGHT LEFT COUNT 3 OBO", "a", "bcdx", "bcda" },
        { "RIGHT RIGHT COUNT 3 OBO", "a", "xdcb", "adcb" },
        { "LEFT LEFT EXACTLY 3 BULK", "d", "abcx", "abcd" },
        { "LEFT RIGHT EXACTLY 3 BULK", "d", "xabc", "dabc" },
        { "RIGHT LEFT EXACTLY 3 BULK", "a", "bcdx", "bcda" },
        { "RIGHT RIGHT EXACTLY 3 BULK", "a", "xbcd", "abcd" },
        { "right left", "abc", "dx", "dabc" },
        { "LEFT LEFT count 9223372036854775807 obo", "", "dcbax", "dcba" },
        { "RIGHT RIGHT EXACTLY 4 OBO", "", "xdcba", "dcba" },
        { "LEFT LEFT EXACTLY 5 OBO", "abcd", "x", "abcd" },
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        char line[96];
        replay("DEL from to same");
        replay("RPUSH from a b c d");
        replay("RPUSH same a b c d");
        replay("RPUSH to x");
        replay("PEXPIRE same 5");
        snprintf(line, sizeof(line), "LMOVEM from to %s", cases[i].options);
        replay_new(line);
        snprintf(line, sizeof(line), "LMOVEM same same %s", cases[i].options);
        replay_new(line);
        expect_letters("from", cases[i].source);
        expect("EXISTS from", cases[i].source[0] != '\0' ? ":1\r\n" : ":0\r\n");
        expect_letters("to", cases[i].destination);
        expect_letters("same", cases[i].same);
        expect("PTTL same", ":5\r\n");
    }
}

TEST(lmovem_that_fails_changes_nothing)
{
    static const char *const lines[] = {
        "LMOVEM from text LEFT LEFT",
        "LMOVEM text to LEFT LEFT",
        "LMOVEM from to UP LEFT",
        "LMOVEM from to LEFT LEFT COUNT",
        "LMOVEM from to LEFT LEFT COUNT 1",
        "LMOVEM from to LEFT LEFT COUNT 0 OBO",
        "LMOVEM from to LEFT LEFT SOME 1 OBO",
        "LMOVEM from to LEFT LEFT COUNT 1 ALL",
        "LMOVEM from to LEFT LEFT COUNT 1 OBO BULK",
    };
    replay("RPUSH from a 1");
    replay("SET text v");
    for (size_t i = 0; i < COUNT_OF(lines); i++) ck_assert_msg(replay_fails(lines[i]), "%zu", i);
    replay("LMOVEM absent text LEFT LEFT");
    replay("LMOVEM from text LEFT LEFT EXACTLY 3 OBO");
    expect_letters("from", "a1");
    expect("EXISTS to", ":0\r\n");
    replay_new("LMOVEM from to LEFT LEFT COUNT 2 BULK");
    expect_letters("to", "a1");
}
