/* What is propagated: the effect of each command, once, in order. Compared with the stream of a
 * running Valkey when it was written. */
#include "base/digest.h"
#include "commands/commands.h"
#include "unit/engine/runner.h"

static struct world *world;

static void set_up(void)
{
    world = world_create();
    commands_register(world->engine);
}

static void tear_down(void)
{
    world_destroy(world);
}

/* Asks and compares what goes into the stream; WORLD_WALL_MS is 1700000000000. */
static void expect(const char *line, const char *expected)
{
    world_ask(world, line);
    const char *propagated = world_propagated(world);
    ck_assert_msg(strcmp(propagated, expected) == 0, "%s\npropagated: %s\nexpected: %s", line,
                  propagated, expected);
}

START_TEST(a_write_goes_as_it_was_sent)
{
    expect("set k v", "0: set k v\n");
    expect("APPEND k x", "0: APPEND k x\n");
    expect("MSET a 1 b 2", "0: MSET a 1 b 2\n");
    expect("incr a", "0: incr a\n");
    expect("RENAME a c", "0: RENAME a c\n");
    expect("COPY c d", "0: COPY c d\n");
    expect("DEL k nokey", "0: DEL k nokey\n");
    expect("FLUSHALL ASYNC", "0: FLUSHALL ASYNC\n");
    expect("FLUSHDB", "0: FLUSHDB\n");
    expect("SWAPDB 0 1", "0: SWAPDB 0 1\n");
}
END_TEST

START_TEST(what_changes_nothing_goes_nowhere)
{
    expect("GET k", "");
    expect("SET k v XX", "");
    expect("DEL k", "");
    expect("SETRANGE k 0 \"\"", "");
    expect("SET k v", "0: SET k v\n");
    expect("SET k w IFEQ x", "");
    expect("SETNX k v", "");
    expect("MSETNX k v l w", "");
    expect("INCR k", "");
    expect("PERSIST k", "");
    expect("EXPIRE k 10 XX", "");
    expect("RENAME k k", "");
    expect("TOUCH k", "");
    expect("GETEX k", "");
    expect("CLIENT SETNAME x", "");
}
END_TEST

START_TEST(relative_times_become_absolute)
{
    expect("SETEX k 10 v", "0: SET k v PXAT 1700000010000\n");
    expect("SET k v EX 10 XX", "0: SET k v PXAT 1700000010000\n");
    expect("SET k v PX 5 GET", "0: SET k v PXAT 1700000000005\n");
    expect("EXPIRE k 20 GT", "0: PEXPIREAT k 1700000020000 GT\n");
    expect("EXPIREAT k 1800000000", "0: PEXPIREAT k 1800000000000\n");
    expect("GETEX k EX 1", "0: PEXPIREAT k 1700000001000\n");
    expect("GETEX k PERSIST", "0: PERSIST k\n");
    expect("MSETEX 1 k v EX 1 XX", "0: MSETEX 1 k v PXAT 1700000001000 XX\n");
    expect("MSETEX 1 ex v EX 9 EX 1", "0: MSETEX 1 ex v PXAT 1700000001000 PXAT 1700000001000\n");
}
END_TEST

START_TEST(a_time_in_the_past_is_a_removal)
{
    world_ask(world, "MSET a 1 b 1 c 1 d 1");
    world_propagated(world);
    expect("EXPIRE a 0", "0: UNLINK a\n");
    expect("GETEX b EXAT 1", "0: UNLINK b\n");
    expect("SET c v EXAT 1", "0: UNLINK c\n");
    expect("SET c v EXAT 1", "");
    engine_settings(world->engine)->lazy_expire = false;
    expect("PEXPIREAT d 5", "0: DEL d\n");
}
END_TEST

START_TEST(reading_writes_go_as_plain_writes)
{
    expect("set k v get", "0: set k v\n");
    expect("SET k w IFEQ v GET", "0: SET k w IFEQ v\n");
    expect("SET k get IFEQ w GET", "0: SET k get IFEQ w\n");
    expect("SET k GET IFEQ get GET", "0: SET k GET IFEQ get\n");
    expect("GETSET k x", "0: SET k x\n");
    expect("DELIFEQ k x", "0: DEL k\n");
    expect("SET k 1", "0: SET k 1\n");
    expect("INCRBYFLOAT k 0.5", "0: SET k 1.5 KEEPTTL\n");
    expect("GETDEL k", "0: DEL k\n");
}
END_TEST

START_TEST(a_transaction_of_two_effects_is_wrapped_and_one_effect_is_bare)
{
    world_ask(world, "MULTI");
    world_ask(world, "SET a 1");
    world_ask(world, "GET a");
    expect("EXEC", "0: SET a 1\n");
    world_ask(world, "MULTI");
    world_ask(world, "SET a 1");
    world_ask(world, "SELECT 3");
    world_ask(world, "SET b 1");
    expect("EXEC", "-1: MULTI\n0: SET a 1\n3: SET b 1\n-1: EXEC\n");
    world_ask(world, "MULTI");
    expect("EXEC", "");
}
END_TEST

START_TEST(a_key_that_is_found_expired_goes_first)
{
    expect("SET k v PX 5", "0: SET k v PXAT 1700000000005\n");
    world->clock.wall_ms += 10;
    expect("GET k", "0: UNLINK k\n");
    world->clock.wall_ms -= 10;
    world_ask(world, "SET k 1 PX 5");
    world_propagated(world);
    world->clock.wall_ms += 10;
    expect("INCR k", "-1: MULTI\n0: UNLINK k\n0: INCR k\n-1: EXEC\n");
}
END_TEST

START_TEST(the_expiry_cycle_propagates_what_it_removes)
{
    world_ask(world, "SET a v PX 5");
    world_ask(world, "SET b v PX 5000");
    world_propagated(world);
    world->clock.wall_ms += 10;
    ck_assert_uint_eq(engine_expire_due(world->engine, world->clock, 100), 1);
    ck_assert_str_eq(world_propagated(world), "0: UNLINK a\n");
}
END_TEST

START_TEST(messages_follow_the_stream_outside_of_a_cluster_only)
{
    expect("PUBLISH c m", "0: PUBLISH c m\n");
    ck_assert_uint_eq(engine_publication_count(world->engine), 0);
    engine_permit(world->engine)->is_cluster = true;
    memset(engine_permit(world->engine)->verdicts, SLOT_SERVED, SLOT_COUNT);
    expect("PUBLISH c m", "");
    expect("SPUBLISH s m2", "");
    ck_assert_uint_eq(engine_publication_count(world->engine), 2);
    struct publication publication = engine_publication_at(world->engine, 1);
    ck_assert(publication.is_sharded);
    ck_assert(bytes_equal(publication.channel, BYTES("s")));
    ck_assert(bytes_equal(publication.payload, BYTES("m2")));
}
END_TEST

START_TEST(a_switched_off_list_stays_empty)
{
    engine_propagation_switch(world->engine, false);
    expect("SET k v", "");
    world_ask(world, "MULTI");
    world_ask(world, "SET k v");
    world_ask(world, "SET k v");
    expect("EXEC", "");
}
END_TEST

START_TEST(a_session_that_left_is_not_named_any_more)
{
    struct session *other = world_session(world);
    world_ask_as(world, other, "SET k v");
    ck_assert_ptr_eq(engine_propagation_at(world->engine, 0).session, other);
    session_destroy(world->engine, other);
    ck_assert_ptr_null(engine_propagation_at(world->engine, 0).session);
}
END_TEST

START_TEST(a_payload_of_a_newer_server_goes_as_replicas_know_it)
{
    char payload[13] = "\0\1v\x51"; /* version 81, which replicas of today refuse */
    uint64_t crc = crc64(0, bytes_of(payload, 5));
    for (int i = 0; i < 8; i++) payload[5 + i] = (char)(crc >> 8 * i);
    struct bytes argv[] = { BYTES("RESTORE"), BYTES("r"), BYTES("0"),
                            bytes_of(payload, sizeof(payload)) };
    struct buffer line = { 0 };
    resp_write_command(&line, COUNT_OF(argv), argv);
    world_propagated(world);
    world_feed(world, world->me, buffer_bytes(&line));
    ck_assert_str_eq(world_heard(world, world->me), "+OK\r\n");
    struct propagation propagation = engine_propagation_at(world->engine, 0);
    ck_assert_uint_eq(propagation.argc, 4);
    ck_assert(bytes_starts_with(propagation.command, BYTES("*4\r\n$7\r\nRESTORE\r\n$1\r\nr\r\n$1"
                                                           "\r\n0\r\n$13\r\n\0\1v\x0b\0")));
    buffer_fini(&line);
}
END_TEST

START_TEST(a_restore_goes_with_an_absolute_time)
{
    world_ask(world, "SET k v");
    world_ask(world, "DUMP k");
    struct buffer line = { 0 };
    /* "$<size>\r\n<payload>\r\n" becomes an argument as it is. */
    size_t start = (size_t)(strchr(world->text.data, '\n') + 1 - world->text.data);
    struct bytes payload = bytes_of(world->text.data + start, world->text.size - start - 3);
    struct bytes argv[] = { BYTES("RESTORE"), BYTES("r"), BYTES("1000"), payload };
    resp_write_command(&line, COUNT_OF(argv), argv);
    world_propagated(world);
    world_feed(world, world->me, buffer_bytes(&line));
    ck_assert_str_eq(world_heard(world, world->me), "+OK\r\n");
    struct propagation propagation = engine_propagation_at(world->engine, 0);
    ck_assert_uint_eq(propagation.argc, 5);
    ck_assert(bytes_starts_with(propagation.command,
                                BYTES("*5\r\n$7\r\nRESTORE\r\n$1\r\nr\r\n$13\r\n1700000001000")));
    buffer_fini(&line);
}
END_TEST

START_TEST(members_that_leave_by_chance_go_by_name)
{
    expect("SADD s a", "0: SADD s a\n");
    expect("SADD s a a", "");
    expect("SREM s b", "");
    expect("SPOP s", "0: SREM s a\n");
    expect("SPOP s", "");
    expect("SADD s 7", "0: SADD s 7\n");
    expect("SPOP s 5", "0: DEL s\n");
    expect("SADD s 7 7 7", "0: SADD s 7 7 7\n");
    expect("SPOP s 0", "");
    expect("SRANDMEMBER s 5", "");
    expect("SMOVE s t 8", "");
    expect("SMOVE s s 7", "");
    expect("SMOVE s t 7", "0: SMOVE s t 7\n");
}
END_TEST

/* Elsewhere a field that has ended here may not have ended yet. */
START_TEST(beside_fields_with_times_what_came_of_a_command_goes)
{
    expect("HINCRBY h n 5", "0: HINCRBY h n 5\n");
    expect("HSETNX h new 1", "0: HSETNX h new 1\n");
    expect("HPEXPIREAT h 1700000100000 FIELDS 1 new",
           "0: HPEXPIREAT h 1700000100000 FIELDS 1 new\n");
    expect("HINCRBY h n 5", "0: HSET h n 10\n");
    expect("HSETNX h other 1", "0: HSET h other 1\n");
    expect("HINCRBY h new 1", "-1: MULTI\n0: HSET h new 2\n"
                              "0: HPEXPIREAT h 1700000100000 FIELDS 1 new\n-1: EXEC\n");
    expect("HPERSIST h FIELDS 1 new", "0: HPERSIST h FIELDS 1 new\n");
    expect("HINCRBY h n 5", "0: HINCRBY h n 5\n");
}
END_TEST

/* A replica removes them all: the hash must not stay here for the sake of one that has ended. */
START_TEST(a_removal_takes_what_has_ended_as_well)
{
    world_ask(world, "HSET h a 1 b 2");
    world_ask(world, "HPEXPIRE h 5 FIELDS 1 b");
    world_propagated(world);
    world->clock.wall_ms += 10;
    expect("HDEL h b", "");
    ck_assert_str_eq(world_ask(world, "HLEN h"), ":2\r\n");
    expect("HDEL h a b", "0: HDEL h a b\n");
    ck_assert_str_eq(world_ask(world, "EXISTS h"), ":0\r\n");
}
END_TEST

START_TEST(fields_are_set_by_the_word_that_came)
{
    expect("hsetex h fnx pxat 1700000100000 fields 1 a 1",
           "0: hsetex h pxat 1700000100000 fields 1 a 1\n");
    expect("HSETEX h EX 100 FXX FIELDS 1 a 1", "0: HSETEX h PXAT 1700000100000 FIELDS 1 a 1\n");
    expect("hsetex h keepttl fields 1 a 1", "0: hsetex h keepttl fields 1 a 1\n");
    expect("hpexpireat h 1700000100001 gt fields 1 a",
           "0: hpexpireat h 1700000100001 gt fields 1 a\n");
    expect("hexpireat h 1700000200 gt fields 1 a", "0: HPEXPIREAT h 1700000200000 gt fields 1 a\n");
}
END_TEST

/* A replica may cut its nodes elsewhere, so it is told where to cut. */
START_TEST(a_trim_of_whole_nodes_goes_as_an_exact_one)
{
    world_ask(world, "XADD s 1-1 a b");
    world_propagated(world);
    expect("XADD s MAXLEN ~ 5 2-* a b", "0: XADD s MAXLEN = 2 2-0 a b\n");
    expect("XTRIM s MINID ~ 1-1", "");
    expect("XADD s MINID ~ 1-1 3-1 a b", "0: XADD s MINID = 1-1 3-1 a b\n");
    expect("XTRIM s MINID ~ 9", "0: XTRIM s MINID = 18446744073709551615-18446744073709551615\n");
    expect("XADD s MINID ~ 9 4-1 a b",
           "0: XADD s MINID = 18446744073709551615-18446744073709551615 4-1 a b\n");
    expect("XADD s MAXLEN ~ 0 5-1 a b", "0: XADD s MAXLEN = 0 5-1 a b\n");
}
END_TEST

START_TEST(what_is_stored_goes_as_it_was_sent)
{
    expect("SUNIONSTORE d s", "");
    expect("SADD s b a", "0: SADD s b a\n");
    expect("SUNIONSTORE d s t", "0: SUNIONSTORE d s t\n");
    expect("SINTERSTORE d s t", "0: SINTERSTORE d s t\n");
    expect("SDIFFSTORE d t s", "");
    expect("SORT s BY nosort STORE d", "0: SORT s BY nosort STORE d\n");
    expect("SORT t STORE d", "0: SORT t STORE d\n");
    expect("SORT t STORE d", "");
    expect("SORT s STORE d", "");
}
END_TEST

START_TEST(fields_that_have_ended_are_not_named_to_replicas)
{
    world_ask(world, "HSET h dead 1 live 2 other 3");
    world_ask(world, "HPEXPIRE h 5 FIELDS 1 dead");
    world->clock.wall_ms += 10;
    world_propagated(world);
    expect("HPEXPIRE h 90 FIELDS 3 dead live none",
           "0: HPEXPIREAT h 1700000000100 FIELDS 1 live\n");
    expect("HPEXPIREAT h 1700000000200 XX FIELDS 3 live dead other",
           "0: HPEXPIREAT h 1700000000200 XX FIELDS 1 live\n");
    expect("HPERSIST h FIELDS 2 dead live", "0: HPERSIST h FIELDS 1 live\n");
}
END_TEST

START_TEST(new_consumers_and_repeated_deliveries_go_to_replicas)
{
    world_ask(world, "XADD s 1 f v");
    world_ask(world, "XGROUP CREATE s g 0");
    world_ask(world, "XREADGROUP GROUP g a STREAMS s >");
    world_propagated(world);
    world->clock.wall_ms += 10;
    expect("XREADGROUP GROUP g a STREAMS s 0",
           "0: XCLAIM s g a 0 1-0 TIME 1700000000010 RETRYCOUNT 2 FORCE JUSTID LASTID 1-0\n");
    expect("XREADGROUP GROUP g b STREAMS s >", "0: XGROUP CREATECONSUMER s g b\n");
    expect("XREADGROUP GROUP g c STREAMS s 0", "0: XGROUP CREATECONSUMER s g c\n");
    expect("XCLAIM s g d 99 1", "0: XGROUP CREATECONSUMER s g d\n");
    expect("XAUTOCLAIM s g e 99 0", "0: XGROUP CREATECONSUMER s g e\n");
    expect("XREADGROUP GROUP g b STREAMS s >", "");
    expect("XREADGROUP GROUP g b STREAMS s 0", "");
    expect("XREADGROUP GROUP g f BLOCK 0 STREAMS s >", "0: XGROUP CREATECONSUMER s g f\n");
}
END_TEST

START_TEST(a_sort_that_a_replica_could_not_repeat_goes_as_its_result)
{
    world_ask(world, "SADD s a");
    world_ask(world, "HSET h_a dead 1 live 2");
    world_ask(world, "HPEXPIRE h_a 5 FIELDS 1 dead");
    world->clock.wall_ms += 10;
    world_propagated(world);
    expect("SORT s BY none_* ALPHA STORE d", "-1: MULTI\n0: DEL d\n0: RPUSH d a\n-1: EXEC\n");
    expect("SORT s ALPHA GET h_*->dead GET # STORE d",
           "-1: MULTI\n0: DEL d\n0: RPUSH d  a\n-1: EXEC\n");
    expect("SORT s ALPHA GET h_*->live STORE d", "0: SORT s ALPHA GET h_*->live STORE d\n");
}
END_TEST

START_TEST(keys_that_nobody_named_go_one_by_one)
{
    world_ask(world, "SET a 1 PX 5");
    world_ask(world, "SET b 1 PX 5");
    world->clock.wall_ms += 10;
    world_propagated(world);
    expect("SCAN 0 MATCH b COUNT 100", "0: UNLINK b\n");
    world_ask(world, "SET b 1 PXAT 1700000000011");
    world->clock.wall_ms += 10;
    world_propagated(world);
    world_ask(world, "RANDOMKEY");
    ck_assert_ptr_null(strstr(world_propagated(world), "MULTI"));
    ck_assert_str_eq(world_ask(world, "DBSIZE"), ":0\r\n");
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {
        a_write_goes_as_it_was_sent,
        what_changes_nothing_goes_nowhere,
        relative_times_become_absolute,
        a_time_in_the_past_is_a_removal,
        reading_writes_go_as_plain_writes,
        a_transaction_of_two_effects_is_wrapped_and_one_effect_is_bare,
        a_key_that_is_found_expired_goes_first,
        the_expiry_cycle_propagates_what_it_removes,
        messages_follow_the_stream_outside_of_a_cluster_only,
        a_switched_off_list_stays_empty,
        a_session_that_left_is_not_named_any_more,
        a_payload_of_a_newer_server_goes_as_replicas_know_it,
        a_restore_goes_with_an_absolute_time,
        members_that_leave_by_chance_go_by_name,
        beside_fields_with_times_what_came_of_a_command_goes,
        a_removal_takes_what_has_ended_as_well,
        fields_are_set_by_the_word_that_came,
        keys_that_nobody_named_go_one_by_one,
        fields_that_have_ended_are_not_named_to_replicas,
        a_trim_of_whole_nodes_goes_as_an_exact_one,
        what_is_stored_goes_as_it_was_sent,
        new_consumers_and_repeated_deliveries_go_to_replicas,
        a_sort_that_a_replica_could_not_repeat_goes_as_its_result,
    };
    return run_tests("propagation", tests, COUNT_OF(tests), set_up, tear_down);
}
