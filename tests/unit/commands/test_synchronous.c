/* Tests the engine's synchronous sessions, whose replies wait until the in-sync set acknowledges a
 * barrier in the replication stream. The test acts as the node: it sets the permit, issues the
 * barriers, and reports them as acknowledged. */
#include "commands/commands.h"
#include "engine/wait/migration_locks.h"
#include "engine/wait/synchronous.h"
#include "engine/wait/uncommitted.h"
#include "engine/wait/waits.h"
#include "lib/unit.h"
#include "unit/engine/runner.h"

static struct world *world;
static struct permit *permit;

static void set_up(void)
{
    world = world_create_with(true);
    commands_register(world->engine);
    permit = engine_permit(world->engine);
    memset(permit->verdicts, SLOT_SERVED, sizeof(permit->verdicts));
    permit->sync = SYNC_SERVED;
    ck_assert_str_eq(world_ask(world, "CLIENT SYNC ON"), "+OK\r\n");
}

static void tear_down(void)
{
    world_destroy(world);
}

TEST_FIXTURE(set_up, tear_down);

static void send_text(const char *text)
{
    world_feed(world, world->me, bytes_text(text));
}

static uint64_t unconfirmed(void)
{
    return session_count_unconfirmed(world->engine, world->me);
}

static bool shows_flag(struct session *session)
{
    return strstr(world_ask_as(world, session, "CLIENT INFO"), " flags=y ") != NULL;
}

TEST(a_choice_overrides_the_default_until_reset)
{
    struct session *other = world_session(world);
    ck_assert(shows_flag(world->me) && !shows_flag(other));
    world_ask(world, "CLIENT SYNC OFF");
    ck_assert_str_eq(world_ask_as(world, other, "CLIENT SYNC maybe"), "-ERR syntax error\r\n");
    engine_set_synchronous_default(world->engine, true);
    ck_assert(!shows_flag(world->me) && shows_flag(other) && shows_flag(world_session(world)));
    world_ask(world, "RESET");
    ck_assert(shows_flag(world->me));
    engine_set_synchronous_default(world->engine, false);
    ck_assert(!shows_flag(world->me));
    world_ask(world, "MULTI");
    ck_assert_ptr_nonnull(strstr(world_ask(world, "CLIENT SYNC ON"), "not allowed inside"));
}

TEST(the_replies_of_a_turn_share_a_barrier_and_barriers_overlap)
{
    send_text("PING\r\nMULTI\r\nSET a 1\r\nDISCARD\r\n");
    ck_assert(!engine_wants_barrier(world->engine));
    send_text("SET a 1\r\nGET a\r\n");
    uint64_t first = engine_close_barrier(world->engine);
    send_text("GET b\r\n");
    uint64_t second = engine_close_barrier(world->engine);
    ck_assert_uint_eq(unconfirmed(), 3);
    engine_pass_barriers(world->engine, first);
    ck_assert_uint_eq(unconfirmed(), 1);
    engine_pass_barriers(world->engine, second);
    ck_assert_ptr_null(session_first_uncommitted(world->engine, world->me));
}

TEST(a_barrier_of_a_later_tenure_confirms_no_lost_reply)
{
    send_text("GET a\r\n");
    engine_close_barrier(world->engine);
    send_text("GET a\r\n");
    engine_lose_barriers(world->engine);
    send_text("GET a\r\n");
    engine_pass_barriers(world->engine, engine_close_barrier(world->engine));
    ck_assert_uint_eq(unconfirmed(), 2);
}

TEST(an_error_replaces_no_reply_that_waits_only_for_the_aof)
{
    engine_track_uncommitted(world->engine, UNCOMMITTED_WRITES);
    send_text("INCR a\r\nINCR a\r\nCLIENT SYNC OFF\r\nINCR a\r\n");
    session_fail_uncommitted(world->engine, world->me, DEPENDS_ON_BARRIER, "LATE x");
    const struct uncommitted_reply *rest = session_first_uncommitted(world->engine, world->me);
    ck_assert_uint_eq(rest->from, strlen("-LATE x\r\n-LATE x\r\n+OK\r\n"));
    ck_assert_uint_eq(rest->to, session_output_end(world->me));
    ck_assert(!session_depends_on(world->engine, world->me, DEPENDS_ON_BARRIER));
    ck_assert_str_eq(world_heard(world, world->me), "-LATE x\r\n-LATE x\r\n+OK\r\n:3\r\n");
}

/* Runs the requests with CLIENT SYNC ON, and confirms their writes after `delay_ms`. Returns
 * whether a withheld reply stays unconfirmed, because a TTL that its command set has run out by
 * then. */
static bool expires(const char *requests, time_ms delay_ms)
{
    struct session *session = world_session(world);
    world_ask_as(world, session, "FLUSHALL");
    world_ask_as(world, session, "HSET h f v");
    world_ask_as(world, session, "CLIENT SYNC ON");
    world_feed(world, session, bytes_text(requests));
    ck_assert_uint_gt(session_count_unconfirmed(world->engine, session), 0);
    world->clock.now_ms += delay_ms;
    engine_expire_replies(world->engine, world->clock.now_ms);
    engine_pass_barriers(world->engine, engine_close_barrier(world->engine));
    bool has_expired = session_count_unconfirmed(world->engine, session) > 0;
    session_destroy(world->engine, session);
    return has_expired;
}

TEST(a_reply_that_may_grant_a_lock_expires_with_it)
{
    static const char *const locks[] = {
        "SET k v NX PX 500\r\n",
        "SET k v GET PX 500\r\n",
        "SET k v\r\nSET k v IFEQ v PX 500\r\n",
        "SETNX k v\r\nPEXPIRE k 500\r\n",
        "SET k v\r\nGETEX k PX 500\r\n",
        "MSETEX 1 k v NX PX 500\r\n",
        "HSETEX h FNX PX 500 FIELDS 1 g v\r\n",
        "HPEXPIRE h 500 FIELDS 1 f\r\n",
        "HGETEX h PX 500 FIELDS 1 f\r\n",
        "MULTI\r\nPSETEX k 900 v\r\nPSETEX k 500 v\r\nEXEC\r\n",
    };
    for (size_t i = 0; i < COUNT_OF(locks); i++)
        ck_assert_msg(!expires(locks[i], 499) && expires(locks[i], 500), "%s", locks[i]);
    ck_assert(!expires("SET k v NX PX 1\r\n", SYNCHRONOUS_EXPIRY_MIN_MS - 1));
    ck_assert(expires("SET k v NX PX 1\r\n", SYNCHRONOUS_EXPIRY_MIN_MS));
}

TEST(a_reply_that_grants_nothing_outlasts_its_time_to_live)
{
    ck_assert(!expires("SET k v PX 500\r\n", 5000));
    ck_assert(!expires("SET k v XX PX 500\r\n", 5000));
    ck_assert(!expires("SET k v NX\r\nPEXPIRE k -1\r\n", 5000));
    ck_assert(!expires("HSETEX h PX 500 FIELDS 1 g v\r\n", 5000));
}

TEST(without_copies_a_command_waits_briefly_and_is_refused)
{
    permit->sync = SYNC_LACKS_COPIES;
    wait_set(world->engine, WAIT_COPIES, world->clock.now_ms + 1000);
    ck_assert_str_eq(world_ask(world, "INCR a"), "");
    world->clock.now_ms += 1000;
    engine_turn(world->engine, world->clock, NULL, 0);
    ck_assert_ptr_nonnull(strstr(world_heard(world, world->me), "-NOREPLICAS "));
    ck_assert_uint_eq(unconfirmed(), 0);
    ck_assert_str_eq(world_ask_as(world, world_session(world), "INCR a"), ":1\r\n");
}

static bool waits(const char *request, bool is_synchronous)
{
    struct session *session = world_session(world);
    world_ask_as(world, session, is_synchronous ? "CLIENT SYNC ON" : "CLIENT SYNC OFF");
    bool has_reply = world_ask_as(world, session, request)[0] != '\0';
    session_destroy(world->engine, session);
    return !has_reply;
}

TEST(reads_wait_while_their_slot_or_the_shard_is_handed_over)
{
    migration_lock_slot(world->engine, key_slot(BYTES("a")), SLOT_LOCKED);
    ck_assert(waits("GET a", true) && waits("KEYS *", true) && waits("SORT_RO b", true));
    ck_assert(!waits("GET b", true) && !waits("GET a", false) && !waits("PING", true));
    migration_lock_slot(world->engine, key_slot(BYTES("a")), SLOT_UNLOCKED);
    static const enum wait_reason reasons[] = { WAIT_QUIESCE, WAIT_SHUTDOWN, WAIT_FAILOVER };
    for (size_t i = 0; i < COUNT_OF(reasons); i++) {
        ck_assert(!waits("GET a", true));
        wait_set(world->engine, reasons[i], TIME_NEVER);
        ck_assert(waits("GET a", true) && !waits("GET a", false));
        wait_lift(world->engine, reasons[i]);
    }
}
