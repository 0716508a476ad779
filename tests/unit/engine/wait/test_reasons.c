/* Wait reasons: the table, setting and lifting, the statistics, and the fields of CLIENT LIST. */
#include "engine/wait/migration_locks.h"
#include "lib/unit.h"
#include "unit/engine/runner.h"

static struct world *world;
static struct engine *engine;
static struct permit *permit;
static struct session *operator_session;

static void answer(struct call *call)
{
    reply_ok(call);
}

/* The test's commands. All but the last two are eligible for the fast path. */
/* clang-format off */
static const struct command rows[] = {
    { .name = "write", .run = answer, .arity = 2, .flags = CMD_WRITE | CMD_FAST | CMD_DENY_OOM,
      .keys = KEY_AT(1) },
    { .name = "delete", .run = answer, .arity = 2, .flags = CMD_WRITE | CMD_FAST,
      .acl = ACL_KEYSPACE, .keys = KEY_AT(1), .key_flags = KEY_RM | KEY_DELETE },
    { .name = "read", .run = answer, .arity = 2, .flags = CMD_READ | CMD_FAST, .keys = KEY_AT(1) },
    { .name = "flush", .run = answer, .arity = 1, .flags = CMD_WRITE },
    { .name = "last", .run = answer, .arity = 1, .flags = CMD_LAST },
};
/* clang-format on */

#define SLOT_A 15495 /* the slot of the key "a" */

static const struct endpoint endpoints[] = { { .texts = { "10.0.0.1:7001" } } };

static void set_up(void)
{
    world = world_create_with(true);
    engine = world->engine;
    engine_register(engine, rows, COUNT_OF(rows));
    permit = engine_permit(engine);
    permit->endpoints = endpoints;
    permit->endpoint_count = COUNT_OF(endpoints);
    memset(permit->verdicts, SLOT_SERVED, sizeof(permit->verdicts));
    operator_session = world_session(world);
}

static void tear_down(void)
{
    world_destroy(world);
}

TEST_FIXTURE(set_up, tear_down);

static void pass(time_ms duration_ms)
{
    world->clock.now_ms += duration_ms;
    engine_turn(engine, world->clock, NULL, 0);
}

/* Returns the test client's line in CLIENT LIST from its first "eir-" field on, or "" if it has no
 * such field. */
static const char *shown(void)
{
    const char *line = world_ask_as(world, operator_session, "CLIENT LIST ID 1");
    ck_assert_ptr_nonnull(strstr(line, "id=1 "));
    const char *fields = strstr(line, " eir-");
    return fields != NULL ? fields : "";
}

#define ASK(line, expected) ck_assert_str_eq(world_ask(world, line), expected "\r\n")
#define HEARS(expected)     ck_assert_str_eq(world_heard(world, world->me), expected "\r\n")

#define SHOWS(name, ms) ck_assert_str_eq(shown(), " eir-wait=" name " eir-wait-ms=" #ms "\n\r\n")
#define WAITS(line, name)                                                                          \
    do {                                                                                           \
        ck_assert_str_eq(world_ask(world, line), "");                                              \
        SHOWS(name, 0);                                                                            \
    } while (0)

static void check_totals(enum wait_reason reason, struct wait_totals expected)
{
    struct wait_totals totals = wait_totals(engine, reason);
    ck_assert_uint_eq(totals.clients, expected.clients);
    ck_assert_uint_eq(totals.requests, expected.requests);
    ck_assert_int_eq(totals.waited_ms, expected.waited_ms);
}

TEST(every_reason_has_a_complete_row_with_a_unique_name)
{
    for (enum wait_reason reason = WAIT_NONE + 1; reason < WAIT_REASON_COUNT; reason++) {
        const struct wait_row *row = wait_row(reason);
        ck_assert_msg(row->name != NULL && row->summary != NULL, "reason %d has no row", reason);
        ck_assert_uint_eq(strspn(row->name, "abcdefghijklmnopqrstuvwxyz_"), strlen(row->name));
        ck_assert_msg(row->stops != 0 || row->decided_by != NULL, "%s stops nothing", row->name);
        ck_assert((row->timeout == TIMEOUT_FAILS) == (row->error != NULL));
        /* The name "commit" is reserved: CLIENT LIST shows it for deferred replies. */
        ck_assert_str_ne(row->name, "commit");
        for (enum wait_reason other = WAIT_NONE + 1; other < reason; other++)
            ck_assert_str_ne(row->name, wait_row(other)->name);
    }
}

/* The test loops over the table of wait reasons, so it covers a new reason automatically. */
TEST(setting_a_reason_stops_writes_and_lifting_it_wakes_them)
{
    unsigned tried = 0;
    for (enum wait_reason reason = WAIT_NONE + 1; reason < WAIT_REASON_COUNT; reason++) {
        const struct wait_row *row = wait_row(reason);
        if (row->decided_by != NULL || !(row->stops & CMD_WRITE)) continue;
        wait_set(engine, reason, TIME_NEVER);
        if (!(row->stops & CMD_READ)) ASK("read a", "+OK");
        ck_assert_str_eq(world_ask(world, "write a"), "");
        pass(70);
        check_totals(reason, (struct wait_totals){ 1, 1, 70 });
        ck_assert(engine_is_paused(engine) == (row->pauses != PAUSES_NOTHING));
        ck_assert(engine_stream_is_paused(engine) == (row->pauses == PAUSES_STREAM));
        ck_assert(!engine_is_busy(engine));
        wait_lift(engine, reason);
        ck_assert(engine_is_busy(engine));
        pass(0);
        HEARS("+OK");
        check_totals(reason, (struct wait_totals){ 0, 1, 70 });
        tried++;
    }
    ck_assert_uint_ge(tried, 4);
}

TEST(a_request_waits_for_one_reason_after_the_other_in_the_order_of_the_table)
{
    wait_set(engine, WAIT_CLIENT_PAUSE, TIME_NEVER);
    wait_set(engine, WAIT_FAILOVER, TIME_NEVER);
    wait_set(engine, WAIT_AOF_BACKLOG, TIME_NEVER);
    wait_set(engine, WAIT_QUIESCE, TIME_NEVER);
    WAITS("write a", "quiesce");
    pass(5);
    wait_lift(engine, WAIT_QUIESCE);
    SHOWS("aof_backlog", 0);
    wait_lift(engine, WAIT_AOF_BACKLOG);
    SHOWS("failover", 0);
    wait_lift(engine, WAIT_FAILOVER);
    SHOWS("client_pause", 0);
    wait_lift(engine, WAIT_CLIENT_PAUSE);
    ck_assert_str_eq(shown(), "");
    HEARS("+OK");
}

TEST(errors_and_redirects_come_before_a_pause_and_after_a_migration_lock)
{
    permit->verdicts[SLOT_A] = SLOT_ELSEWHERE;
    engine_set_misconf(engine, MISCONF_SNAPSHOT, "MISCONF snapshot", false);
    wait_set(engine, WAIT_FAILOVER, TIME_NEVER);
    ASK("write a", "-MOVED 15495 10.0.0.1:7001");
    ASK("write b", "-MISCONF snapshot");
    migration_lock_key(engine, BYTES("a"), true);
    WAITS("write a", "key_migration");
}

TEST(each_row_says_what_happens_at_its_deadline)
{
    wait_set(engine, WAIT_CLIENT_PAUSE, world->clock.now_ms + 10);
    WAITS("write a", "client_pause");
    pass(9);
    SHOWS("client_pause", 9);
    pass(1);
    HEARS("+OK");
    ck_assert(!wait_is_set(engine, WAIT_CLIENT_PAUSE));

    wait_set(engine, WAIT_FAILOVER, world->clock.now_ms + 10);
    WAITS("write a", "failover");
    pass(10);
    HEARS("+OK");
    ck_assert(engine_stream_is_paused(engine));
    wait_lift(engine, WAIT_FAILOVER);

    permit->needs_lease = true;
    wait_set(engine, WAIT_LEASE, world->clock.now_ms + 10);
    WAITS("write a", "lease");
    pass(10);
    HEARS("-CLUSTERDOWN The cluster is down");
}

TEST(an_earlier_deadline_applies_to_those_who_already_wait)
{
    wait_set(engine, WAIT_FAILOVER, TIME_NEVER);
    WAITS("write a", "failover");
    wait_set(engine, WAIT_FAILOVER, world->clock.now_ms + 10);
    pass(9);
    SHOWS("failover", 9);
    pass(1);
    HEARS("+OK");
}

TEST(reads_resume_when_client_pause_all_ends_during_a_failover)
{
    wait_set(engine, WAIT_FAILOVER, TIME_NEVER);
    ASK("CLIENT PAUSE 10 ALL", "+OK");
    ck_assert_str_eq(world_ask(world, "read a"), "");
    pass(10);
    HEARS("+OK");
    WAITS("write a", "failover");
}

TEST(locks_stop_only_their_keys_and_slots_and_name_their_reason)
{
    migration_lock_slot(engine, SLOT_A, SLOT_THROTTLED);
    ASK("write b", "+OK");
    ASK("read a", "+OK");
    ASK("flush", "+OK");
    WAITS("write a", "slot_throttle");
    migration_lock_slot(engine, SLOT_A, SLOT_LOCKED);
    SHOWS("slot_handover", 0);
    migration_lock_slot(engine, SLOT_A, SLOT_UNLOCKED);
    pass(0);
    HEARS("+OK");

    migration_lock_key(engine, BYTES("a"), true);
    migration_lock_key(engine, BYTES("b"), true);
    WAITS("write a", "key_migration");
    migration_lock_key(engine, BYTES("a"), false);
    pass(0);
    HEARS("+OK");
    WAITS("flush", "key_migration");
    migration_lock_key(engine, BYTES("b"), false);
    pass(0);
    HEARS("+OK");
}

TEST(reads_wait_for_an_undecided_slot_for_the_ask_barrier_and_for_a_failover)
{
    permit->verdicts[SLOT_A] = SLOT_WAIT;
    wait_set(engine, WAIT_SLOT_UNDECIDED, TIME_NEVER);
    WAITS("read a", "slot_undecided");
    permit->verdicts[SLOT_A] = SLOT_MIGRATING_AWAY;
    wait_set(engine, WAIT_ASK_BARRIER, TIME_NEVER);
    wait_lift(engine, WAIT_SLOT_UNDECIDED);
    SHOWS("ask_barrier", 0);
    wait_lift(engine, WAIT_ASK_BARRIER);
    pass(0);
    HEARS("-ASK 15495 10.0.0.1:7001");

    permit->reads_need_lease = true;
    wait_set(engine, WAIT_FAILOVER, TIME_NEVER);
    WAITS("read b", "failover");
}

TEST(a_command_for_the_end_of_the_turn_is_counted)
{
    WAITS("last", "end_of_turn");
    ck_assert(engine_run_last(engine));
    HEARS("+OK");
    check_totals(WAIT_END_OF_TURN, (struct wait_totals){ 0, 1, 0 });
}

TEST(a_request_counts_once_however_often_it_is_checked)
{
    permit->needs_lease = true;
    wait_set(engine, WAIT_LEASE, world->clock.now_ms + 1000);
    WAITS("write a", "lease");
    for (int i = 0; i < 5; i++) pass(10); /* each turn checks the waiting request again */
    SHOWS("lease", 50);
    check_totals(WAIT_LEASE, (struct wait_totals){ 1, 1, 50 });

    /* Renew the lease, so that the waiting write runs, on the fast path. When the lease has ended
     * again, the next write must be counted as a second waiting request. */
    permit->writes_until_ms = world->clock.now_ms + 1;
    pass(0);
    HEARS("+OK");
    pass(1);
    WAITS("write a", "lease");
    check_totals(WAIT_LEASE, (struct wait_totals){ 1, 2, 50 });

    /* Let the waiting request time out with an error. The client's next request must count as a new
     * wait, although the refused request was not counted as a command. */
    pass(949);
    HEARS("-CLUSTERDOWN The cluster is down");
    wait_set(engine, WAIT_LEASE, world->clock.now_ms + 1000);
    WAITS("write a", "lease");
    check_totals(WAIT_LEASE, (struct wait_totals){ 1, 3, 999 });
}

TEST(time_is_counted_for_each_client_until_it_is_woken_or_gone)
{
    struct session *other = world_session(world);
    wait_set(engine, WAIT_AOF_BACKLOG, TIME_NEVER);
    WAITS("write a", "aof_backlog");
    pass(10);
    ck_assert_str_eq(world_ask_as(world, other, "write a"), "");
    pass(5);
    check_totals(WAIT_AOF_BACKLOG, (struct wait_totals){ 2, 2, 20 });
    session_destroy(engine, other);
    pass(5);
    check_totals(WAIT_AOF_BACKLOG, (struct wait_totals){ 1, 2, 25 });

    engine_statistics_reset(engine);
    check_totals(WAIT_AOF_BACKLOG, (struct wait_totals){ 1, 0, 0 });
    /* Advance the clock by 30 ms without a turn of the engine. That time must still count as
     * waiting time. */
    wait_statistics_set_time(engine, world->clock.now_ms + 30);
    wait_lift(engine, WAIT_AOF_BACKLOG);
    check_totals(WAIT_AOF_BACKLOG, (struct wait_totals){ 0, 0, 30 });
}

TEST(misconf_reports_its_first_source_and_ends_with_its_last)
{
    engine_set_misconf(engine, MISCONF_SNAPSHOT, "MISCONF snapshot", false);
    ASK("delete a", "-MISCONF snapshot");
    engine_set_misconf(engine, MISCONF_AOF, "MISCONF aof", true);
    ASK("write a", "-MISCONF aof");
    ASK("delete a", "+OK");
    engine_set_misconf(engine, MISCONF_SHUTDOWN, "MISCONF shutdown", false);
    ASK("delete a", "-MISCONF aof");
    engine_set_misconf(engine, MISCONF_AOF, NULL, false);
    ASK("write a", "-MISCONF shutdown");
    engine_set_misconf(engine, MISCONF_SHUTDOWN, NULL, false);
    ASK("write a", "-MISCONF snapshot");
    engine_set_misconf(engine, MISCONF_SNAPSHOT, NULL, false);
    ASK("write a", "+OK");
}

TEST(a_refusal_reaches_requests_that_wait)
{
    wait_set(engine, WAIT_AOF_BACKLOG, TIME_NEVER);
    WAITS("write a", "aof_backlog");
    engine_set_misconf(engine, MISCONF_AOF, "MISCONF aof", false);
    pass(0);
    HEARS("-MISCONF aof");
    engine_set_misconf(engine, MISCONF_AOF, NULL, false);
    WAITS("write a", "aof_backlog");
    engine_set_loading(engine, LOADING_FILES, true);
    pass(0);
    HEARS("-LOADING Valkey is loading the dataset in memory");
}

/* Both writes are in one turn, so the engine has already computed which commands may take the fast
 * path when CLIENT PAUSE runs. */
TEST(a_reason_that_is_set_within_a_turn_stops_the_next_request)
{
    world_feed(world, world->me, BYTES("write a\r\nCLIENT PAUSE 10 WRITE\r\nwrite a\r\n"));
    HEARS("+OK\r\n+OK");
    SHOWS("client_pause", 0);
}
