/* Tests command options from Valkey 9.2: conditions on EXEC, REPLACE on MOVE, and XX on read
 * commands. */
#include "commands/commands.h"
#include "engine/wait/synchronous.h"
#include "engine/wait/uncommitted.h"
#include "lib/unit.h"
#include "unit/engine/runner.h"

#define RAN     "*1\r\n+PONG\r\n"
#define NOT_RUN "*-1\r\n"
#define ABORTED "-EXECABORT Transaction discarded because of: "

static struct world *world;

static void begin(bool is_clustered)
{
    world = world_create_with(is_clustered);
    commands_register(world->engine);
    struct permit *permit = engine_permit(world->engine);
    static const struct endpoint endpoint = { .texts = { "h:1", "h:1", "h:1", "h:1" } };
    memset(permit->verdicts, SLOT_SERVED, sizeof(permit->verdicts));
    permit->endpoints = &endpoint;
    permit->endpoint_count = 1;
    world_ask(world, "SET a 1");
    world_ask(world, "SADD set m");
    world_propagated(world);
}

static void tear_down(void)
{
    world_destroy(world);
}

TEST_FIXTURE(NULL, tear_down);

static void expect(const char *line, const char *answer)
{
    check_exchanges(world, &(struct exchange){ line, answer }, 1);
}

/* Whatever EXEC answers, the transaction is over. */
static void expect_exec(const char *queued, const char *exec, const char *answer)
{
    expect("MULTI", "+OK\r\n");
    expect(queued, "+QUEUED\r\n");
    expect(exec, answer);
    expect("DISCARD", "-ERR DISCARD without MULTI\r\n");
}

TEST(a_transaction_runs_only_if_all_conditions_hold)
{
    static const struct exchange cases[] = {
        { "EXEC IFEQ a 1", RAN },
        { "EXEC ifeq a 2", NOT_RUN },
        { "EXEC IFEQ none \"\"", NOT_RUN },
        { "EXEC IFNE a 2", RAN },
        { "EXEC IFNE a 1", NOT_RUN },
        { "EXEC IFNE none 1", RAN },
        { "EXEC NX none XX set", RAN },
        { "EXEC NX set", NOT_RUN },
        { "EXEC XX a IFEQ a 1 XX none", NOT_RUN },
        { "EXEC IFNE set 1",
          ABORTED "WRONGTYPE Operation against a key holding the wrong kind of value\r\n" },
        { "EXEC IFEQ a", ABORTED "syntax error\r\n" },
        { "EXEC XX none XX", ABORTED "syntax error\r\n" },
        { "EXEC a", ABORTED "wrong number of arguments for 'exec' command\r\n" },
    };
    begin(false);
    for (size_t i = 0; i < COUNT_OF(cases); i++)
        expect_exec("PING", cases[i].question, cases[i].answer);
    expect("EXEC XX a", "-ERR EXEC without MULTI\r\n");
    expect("COMMAND GETKEYS EXEC IFEQ k nx NX l", "*2\r\n$1\r\nk\r\n$1\r\nl\r\n");
    expect("COMMAND GETKEYS EXEC", "-ERR The command has no key arguments\r\n");
}

TEST(replicas_get_the_writes_without_the_conditions)
{
    begin(false);
    expect_exec("SET b 1", "EXEC NX a", NOT_RUN);
    ck_assert_str_eq(world_propagated(world), "");
    expect_exec("SET b 1", "EXEC XX a", "*1\r\n+OK\r\n");
    ck_assert_str_eq(world_propagated(world), "0: SET b 1\n");
}

TEST(the_keys_of_conditions_are_routed)
{
    begin(true);
    struct permit *permit = engine_permit(world->engine);
    expect_exec("GET b", "EXEC XX a", "-CROSSSLOT Keys in request don't hash to the same slot\r\n");
    permit->verdicts[key_slot(BYTES("a"))] = SLOT_MIGRATING_AWAY;
    expect_exec("GET a", "EXEC NX {a}gone",
                "-TRYAGAIN Multiple keys request during rehashing of slot\r\n");
    expect_exec("PING", "EXEC NX {a}gone", "-ASK 15495 h:1\r\n");
    permit->verdicts[key_slot(BYTES("a"))] = SLOT_SHARD;
    expect_exec("SPUBLISH a m", "EXEC XX a", "-MOVED 15495 h:1\r\n");
    permit->is_loading = true;
    expect_exec("SELECT 0", "EXEC NX b", "-LOADING Valkey is loading the dataset in memory\r\n");
}

TEST(a_synchronous_condition_waits_for_a_barrier)
{
    begin(true);
    engine_permit(world->engine)->sync = SYNC_SERVED;
    world_feed(world, world->me, BYTES("CLIENT SYNC ON\r\nMULTI\r\nEXEC\r\n"));
    ck_assert(!engine_wants_barrier(world->engine));
    world_feed(world, world->me, BYTES("MULTI\r\nEXEC NX a\r\n"));
    ck_assert(engine_wants_barrier(world->engine));
}

TEST(move_replaces_and_is_passed_on_as_older_commands)
{
    begin(false);
    expect("MOVE a 1 REPLACE", ":1\r\n");
    expect("SET a 2 PX 100", "+OK\r\n");
    expect("MOVE a 1", ":0\r\n");
    world_propagated(world);
    expect("MOVE a 1 replace", ":1\r\n");
    ck_assert_str_eq(world_propagated(world), "-1: MULTI\n1: DEL a\n0: MOVE a 1\n-1: EXEC\n");
    expect("MOVE a 1 REPLACE", ":0\r\n");
    expect("MOVE a 1 x", "-ERR wrong number of arguments for 'move' command\r\n");
    expect("SELECT 1", "+OK\r\n");
    expect("GET a", "$1\r\n2\r\n");
    expect("PTTL a", ":100\r\n");
    expect("DBSIZE", ":1\r\n");
}

TEST(xx_tells_an_absent_key_from_an_empty_answer)
{
    static const struct exchange exchanges[] = {
        { "SISMEMBER set m XX", ":1\r\n" },
        { "SISMEMBER set n XX", ":0\r\n" },
        { "SISMEMBER none m XX", ":-1\r\n" },
        { "SISMEMBER none m", ":0\r\n" },
        { "SISMEMBER set m n", "-ERR wrong number of arguments for 'sismember' command\r\n" },
        { "ZADD z 1 m", ":1\r\n" },
        { "ZRANGE z 5 6 XX", "*0\r\n" },
        { "ZRANGE none 0 1", "*0\r\n" },
        { "ZRANGE none 0 1 XX WITHSCORES", "*-1\r\n" },
        { "ZREVRANGEBYLEX none + - XX", "*-1\r\n" },
        { "ZRANGESTORE d z 0 1 XX", "-ERR syntax error\r\n" },
    };
    begin(false);
    CHECK_EXCHANGES(world, exchanges);
}
