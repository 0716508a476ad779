/* The lease as a condition on replies. The reply to a write that outlasts the lease waits for the
 * next lease, or is never sent. The lease ends between the start and the end of a turn. */
#include "base/memory.h"
#include "lib/memory_disk.h"
#include "lib/unit.h"
#include "node/core/commit.h"
#include "node/core/state.h"
#include "node/migrate/quiesce.h"
#include "node/node.h"

static struct memory_disk *memory_disk;
static struct node *node;
static struct node_effects effects;
static connection_number writer, reader;
static time_ms now_ms;

static uint64_t no_ticks(void)
{
    return 0;
}

static connection_number connect_client(void)
{
    struct endpoint_names names = { .remote_ip = "127.0.0.1", .local_ip = "127.0.0.1" };
    return node_accept(node, CONNECTION_CLIENT, &names, (struct node_clock){ .now_ms = now_ms });
}

static void set_up(void)
{
    memory_disk = memory_disk_create();
    node_effects_init(&effects);
    now_ms = 1000;
    struct node_options options = { .config = config_create(),
                                    .disk = memory_disk_disk(memory_disk),
                                    .seed = 1,
                                    .ticks = no_ticks,
                                    .executable = "eir-server",
                                    .config_path = "" };
    struct node_clock clock = { .now_ms = now_ms, .wall_ms = 5000000 };
    char why[256];
    ck_assert_int_eq(node_create(&options, clock, &node, why), ERR_NONE);
    writer = connect_client();
    reader = connect_client();
    node_turn(node, clock, NULL, 0, &effects);
    node_effects_clear(&effects);
    /* A node without a cluster core, so that the lease is what the test says. */
    engine_permit(node->engine)->needs_lease = true;
    engine_permit(node->engine)->writes_until_ms = now_ms + 100;
}

static void tear_down(void)
{
    node_destroy(node);
    node_effects_fini(&effects);
    memory_disk_destroy(memory_disk);
}

TEST_FIXTURE(set_up, tear_down);

/* Acts as the shell: the turn takes `took_ms`, and then its effects are sent. */
static void turn(connection_number from, const char *words, time_ms took_ms)
{
    struct node_input input = { .type = NODE_RECEIVED, .connection = from };
    input.bytes = bytes_text(words);
    node_effects_clear(&effects);
    struct node_clock clock = { .now_ms = now_ms, .wall_ms = 5000000 + now_ms };
    node_turn(node, clock, &input, from != 0 ? 1 : 0, &effects);
    now_ms += took_ms;
    clock.now_ms = now_ms;
    node_before_send(node, clock, &effects);
}

static bool has_effect(enum node_effect_type type, connection_number connection)
{
    for (size_t i = 0; i < effects.count; i++)
        if (effects.items[i].type == type && effects.items[i].connection == connection) return true;
    return false;
}

/* What this client receives from the last turn; NULL: nothing. */
static const char *heard(connection_number connection)
{
    static char text[256];
    const struct output *output = node_output(node, connection);
    if (output == NULL || !has_effect(NODE_SEND, connection)) return NULL;
    struct buffer bytes = { 0 };
    output_copy(output, &bytes);
    ck_assert_uint_lt(bytes.size, sizeof(text));
    memcpy(text, bytes.data, bytes.size);
    text[bytes.size] = 0;
    node_sent(node, connection, bytes.size);
    buffer_fini(&bytes);
    return text;
}

static void renew(void)
{
    engine_permit(node->engine)->writes_until_ms = now_ms + 100;
}

TEST(within_the_lease_a_reply_goes_at_once)
{
    turn(writer, "SET a 1\r\n", 50);
    ck_assert_str_eq(heard(writer), "+OK\r\n");
}

TEST(a_reply_that_outlasts_the_lease_waits_for_the_next_one)
{
    turn(writer, "INCR a\r\n", 200);
    ck_assert_ptr_null(heard(writer));
    ck_assert(!has_effect(NODE_CLOSE, writer));
    turn(writer, "GET a\r\n", 1); /* later replies wait too */
    ck_assert_ptr_null(heard(writer));
    turn(reader, "GET a\r\n", 1);
    ck_assert_str_eq(heard(reader), "$1\r\n1\r\n");
    renew();
    turn(0, "", 1);
    ck_assert_str_eq(heard(writer), ":1\r\n$1\r\n1\r\n");
    turn(writer, "INCR a\r\n", 1);
    ck_assert_str_eq(heard(writer), ":2\r\n");
}

TEST(a_lease_that_ends_again_before_the_reply_is_sent_keeps_it)
{
    turn(writer, "SET a 1\r\n", 200);
    renew();
    turn(0, "", 200);
    ck_assert_ptr_null(heard(writer));
    renew();
    turn(0, "", 1);
    ck_assert_str_eq(heard(writer), "+OK\r\n");
}

TEST(a_confirmed_migration_is_not_answered_after_the_lease_has_ended)
{
    struct session *session = node_link_find(node, writer)->session;
    turn(0, "", 200);
    session_block(node->engine, session, BLOCK_HOST, TIME_NEVER, NULL);
    commit_confirm(node, session, 1000, true);
    turn(0, "", 1);
    ck_assert_ptr_null(heard(writer));
    renew();
    turn(0, "", 1);
    ck_assert_str_eq(heard(writer), "+OK\r\n");
}

TEST(a_transaction_that_writes_nothing_is_answered_without_a_lease)
{
    turn(0, "", 200);
    turn(writer, "MULTI\r\nPING\r\nEXEC\r\n", 1);
    ck_assert_str_eq(heard(writer), "+OK\r\n+QUEUED\r\n*1\r\n+PONG\r\n");
    renew();
    turn(writer, "MULTI\r\nINCR a\r\n", 1);
    ck_assert_str_eq(heard(writer), "+OK\r\n+QUEUED\r\n");
    turn(writer, "EXEC\r\n", 200);
    ck_assert_ptr_null(heard(writer));
}

TEST(when_the_slots_have_another_owner_the_connection_closes_unanswered)
{
    turn(writer, "SET a 1\r\n", 200);
    commit_on_slots_lost(node);
    turn(0, "", 1);
    ck_assert_ptr_null(heard(writer));
    ck_assert(has_effect(NODE_CLOSE, writer));
    renew();
    turn(reader, "PING\r\n", 1);
    ck_assert_str_eq(heard(reader), "+PONG\r\n");
    ck_assert(!has_effect(NODE_CLOSE, reader));
}

TEST(a_client_that_quits_or_leaves_meanwhile_is_no_trouble)
{
    turn(writer, "SET a 1\r\nQUIT\r\n", 200);
    ck_assert(!has_effect(NODE_CLOSE_FLUSHED, writer));
    turn(reader, "SET b 1\r\n", 1);
    struct node_input gone = { .type = NODE_CLOSED, .connection = reader };
    node_effects_clear(&effects);
    node_turn(node, (struct node_clock){ .now_ms = now_ms, .wall_ms = 6000000 }, &gone, 1,
              &effects);
    renew();
    turn(0, "", 1);
    ck_assert(has_effect(NODE_CLOSE_FLUSHED, writer));
    ck_assert_uint_eq(node_output(node, writer)->size, strlen("+OK\r\n+OK\r\n"));
}

TEST(a_planned_failover_waits_for_a_deferred_reply)
{
    turn(writer, "SET a 1\r\n", 200);
    ck_assert(quiesce_has_unfinished_writes(node));
    renew();
    turn(0, "", 1);
    ck_assert_str_eq(heard(writer), "+OK\r\n");
    ck_assert(!quiesce_has_unfinished_writes(node));
}
