/* Tests commands that supply their reply later, both outside a transaction and at any position
 * within one. */
#include "engine/wait/deferred.h"
#include "lib/unit.h"
#include "unit/engine/runner.h"

static struct world *world;

/* The test command `LATER ticket` defers its reply under this ticket. */
static void later(struct call *call)
{
    int64_t ticket;
    if (call_integer(call, 1, &ticket)) call_defer_part(call, (uint64_t)ticket);
}

/* The test command `SETTLE ticket` supplies the deferred reply with this ticket, in the caller's
 * own session. */
static void settle(struct call *call)
{
    int64_t ticket;
    if (!call_integer(call, 1, &ticket)) return;
    engine_answer_part(call->engine, call->session, (uint64_t)ticket, "+settled");
    reply_ok(call);
}

static void last(struct call *call)
{
    if (!call_defer_reply(call)) reply_simple(call, "at once");
}

static const struct command rows[] = {
    { .name = "later", .run = later, .arity = 2 },
    { .name = "settle", .run = settle, .arity = 2 },
    { .name = "last", .run = last, .arity = 1 },
};

static void set_up(void)
{
    world = world_create();
    engine_register(world->engine, rows, COUNT_OF(rows));
}

static void tear_down(void)
{
    world_destroy(world);
}

TEST_FIXTURE(set_up, tear_down);

static const char *say(const char *lines)
{
    world_feed(world, world->me, bytes_text(lines));
    return world_heard(world, world->me);
}

static const char *answer(uint64_t ticket, const char *line)
{
    engine_answer_part(world->engine, world->me, ticket, line);
    engine_turn(world->engine, world->clock, NULL, 0);
    return world_heard(world, world->me);
}

TEST(later_commands_of_a_pipeline_wait_for_the_answer)
{
    ck_assert_str_eq(say("ECHO a\r\nLATER 7\r\nECHO b\r\n"), "$1\r\na\r\n");
    const char *listed = world_ask_as(world, world_session(world), "CLIENT LIST ID 1");
    ck_assert_ptr_nonnull(strstr(listed, " eir-wait=deferred_reply "));
    ck_assert_str_eq(answer(7, "+done"), "+done\r\n$1\r\nb\r\n");
}

TEST(a_transaction_has_each_answer_in_its_place_whatever_their_order)
{
    say("MULTI\r\nLATER 1\r\nECHO a\r\nLATER 2\r\nLATER 3\r\nECHO b\r\n");
    ck_assert_str_eq(say("PING\r\nEXEC\r\nECHO c\r\n"), "+QUEUED\r\n");
    ck_assert_str_eq(answer(2, "-NOQUORUM two"), "");
    ck_assert_str_eq(answer(1, "+one"), "");
    ck_assert_str_eq(answer(3, "+three"), "*6\r\n+one\r\n$1\r\na\r\n-NOQUORUM two\r\n+three\r\n"
                                          "$1\r\nb\r\n+PONG\r\n$1\r\nc\r\n");
    ck_assert_uint_eq(world->me->held_bytes, 0);
}

TEST(a_push_does_not_land_inside_the_withheld_reply)
{
    say("HELLO 3\r\nSUBSCRIBE news\r\nMULTI\r\nLATER 1\r\nPING\r\n");
    ck_assert_str_eq(say("EXEC\r\n"), "");
    world_ask_as(world, world_session(world), "PUBLISH news x");
    ck_assert_str_eq(answer(1, "+OK"), ">3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$1\r\nx\r\n"
                                       "*2\r\n+OK\r\n+PONG\r\n");
}

TEST(a_transaction_whose_parts_are_answered_while_it_runs_does_not_wait)
{
    say("MULTI\r\nLATER 1\r\nSETTLE 1\r\n");
    ck_assert_str_eq(say("EXEC\r\nPING\r\n"), "*2\r\n+settled\r\n+OK\r\n+PONG\r\n");
}

TEST(the_last_command_cannot_wait_behind_a_part)
{
    say("MULTI\r\nLATER 1\r\nLAST\r\n");
    ck_assert_str_eq(say("EXEC\r\n"), "");
    ck_assert_str_eq(answer(1, "+OK"), "*2\r\n+OK\r\n+at once\r\n");
}

TEST(a_muted_client_waits_and_hears_nothing)
{
    ck_assert_str_eq(say("CLIENT REPLY SKIP\r\nLATER 1\r\nPING\r\n"), "");
    ck_assert_str_eq(answer(1, "-ERR unheard"), "+PONG\r\n");
}

TEST(a_client_may_be_killed_or_go_while_it_waits)
{
    ck_assert_str_eq(say("LATER 1\r\nECHO a\r\n"), "");
    struct session *other = world_session(world);
    ck_assert_str_eq(world_ask_as(world, other, "CLIENT KILL ID 1"), ":1\r\n");
    ck_assert_ptr_null(strstr(answer(1, "+OK"), "a"));

    size_t before = memory_used();
    struct session *gone = world_session(world);
    world_feed(world, gone, BYTES("MULTI\r\nLATER 2\r\nLATER 3\r\nEXEC\r\n"));
    engine_answer_part(world->engine, gone, 2, "+OK");
    session_destroy(world->engine, gone);
    ck_assert_uint_eq(memory_used(), before);
}
