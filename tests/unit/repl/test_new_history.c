/* Tests the feeding half between a restart of the backlog and its next step. A node that has loaded
 * a snapshot runs the commands of its own replicas in that time. */
#include "lib/unit.h"
#include "repl/primary.h"

#define ID     "90dcbde8195e166355fb6628c85475a0c58b0011"
#define NOW_MS 1000

struct player {
    struct output output;
    struct follower *follower;
};

static struct backlog *backlog;
static struct primary *primary;
static struct repl_effects effects;
static struct player old, fresh;

#define SAY(function, player, ...)                                                                 \
    function(primary, (player).follower, COUNT_OF(((struct bytes[]){ __VA_ARGS__ })),              \
             (struct bytes[]){ __VA_ARGS__ }, NOW_MS, &effects)

/* The id and the offset stay, so only the backlog's generation tells the histories apart. */
static void replace_history(void)
{
    backlog_restart(backlog, ID, 500, 0);
}

static void join(struct player *player, uint64_t link)
{
    output_init(&player->output);
    player->follower = primary_follower_create(primary, link, &player->output, "127.0.0.1");
    SAY(primary_replconf, *player, BYTES("REPLCONF"), BYTES("capa"), BYTES("eof"), BYTES("capa"),
        BYTES(PAIR_HEARTBEAT_WORD));
    output_consume(&player->output, player->output.size);
}

static void leave(struct player *player)
{
    primary_follower_destroy(primary, player->follower, NOW_MS, &effects);
    output_fini(&player->output);
}

static void step(enum primary_event_type type, uint64_t job)
{
    primary_step(primary, &(struct primary_event){ .type = type, .now_ms = NOW_MS, .job = job },
                 &effects);
}

static bool is_dropped(const struct player *player)
{
    struct follower_view view;
    follower_look(player->follower, NOW_MS, &view);
    return view.state == FOLLOWER_LEAVING;
}

static void acknowledge(void)
{
    SAY(primary_replconf, old, BYTES("REPLCONF"), BYTES("ACK"), BYTES("500"));
}

/* `old` has got its whole snapshot, and has not acknowledged it yet. */
static void set_up(void)
{
    backlog = backlog_create(BACKLOG_SIZE_MIN, 1);
    replace_history();
    primary = primary_create(&(struct primary_options){ .is_diskless = true }, backlog, 2, NOW_MS);
    repl_effects_init(&effects);
    join(&old, 1);
    join(&fresh, 2);
    SAY(primary_psync, old, BYTES("PSYNC"), BYTES("?"), BYTES("-1"));
    step(PRIMARY_SNAPSHOT_STARTED, 1);
    step(PRIMARY_SNAPSHOT_DONE, 1);
    ck_assert_uint_eq(primary_count_online(primary), 1);
    output_consume(&old.output, old.output.size);
}

static void tear_down(void)
{
    leave(&old);
    leave(&fresh);
    primary_destroy(primary);
    backlog_destroy(backlog);
    repl_effects_fini(&effects);
}

TEST_FIXTURE(set_up, tear_down);

TEST(the_first_ack_of_an_old_snapshot_gets_no_stream)
{
    replace_history();
    backlog_append_record(backlog, 0, BYTES("INCR a\r\n"));
    acknowledge();
    ck_assert(is_dropped(&old));
    ck_assert_uint_eq(old.output.size, 0);
}

TEST_LOOP(a_new_replica_stays_and_the_old_one_goes, 0, 3)
{
    acknowledge();
    replace_history();
    if (_i == 0) SAY(primary_psync, fresh, BYTES("PSYNC"), BYTES("?"), BYTES("-1"));
    if (_i == 1) SAY(primary_psync, fresh, BYTES("PSYNC"), BYTES(ID), BYTES("501"));
    if (_i == 2) primary_sync(primary, fresh.follower, NOW_MS, &effects);
    backlog_append_record(backlog, 0, BYTES("INCR a\r\n"));
    step(PRIMARY_FLUSH, 0);
    ck_assert(is_dropped(&old));
    ck_assert_uint_eq(old.output.size, 0);
    ck_assert(follower_is_replica(fresh.follower) && !is_dropped(&fresh));
}

TEST(an_ack_of_the_old_history_does_not_count)
{
    acknowledge();
    ck_assert_uint_eq(primary_count_acked(primary, 500), 1);
    replace_history();
    ck_assert_uint_eq(primary_count_acked(primary, 500), 0);
}

TEST(a_replica_of_the_old_history_gets_no_heartbeat)
{
    struct pair_heartbeat heartbeat = { 0 };
    acknowledge();
    primary_send_heartbeat(primary, &heartbeat, true, &effects);
    size_t size = old.output.size;
    ck_assert_uint_gt(size, 0);
    replace_history();
    primary_send_heartbeat(primary, &heartbeat, true, &effects);
    ck_assert_uint_eq(old.output.size, size);
}
