/* Tests that a primary acknowledges a write only while it has a lease. Here the lease expires
 * during the turn that runs the write. The reply must then wait for the next lease, or never be
 * sent. */
#include "base/memory.h"
#include "lib/c/shell.h"
#include "lib/unit.h"
#include "node/core/commit.h"
#include "node/core/state.h"
#include "node/migrate/quiesce.h"
#include "node/node.h"

static struct shell shell;
static connection_number writer, reader;

static void set_up(void)
{
    shell_init(&shell, memory_disk_create(), shell_options(""));
    writer = shell_connect(&shell);
    reader = shell_connect(&shell);
    shell_turn(&shell, NULL);
    /* Give the node a write lease of 100 ms. The node has no cluster core, so only the test changes
     * the lease. */
    engine_permit(shell.node->engine)->needs_lease = true;
    engine_permit(shell.node->engine)->writes_until_ms = shell.now_ms + 100;
}

static void tear_down(void)
{
    shell_kill(&shell);
    memory_disk_destroy(shell.disk);
}

TEST_FIXTURE(set_up, tear_down);

/* Runs one turn of the node, in which connection `from` sends `words`. The clock advances by
 * `took_ms` between running the request and sending its reply. */
static void turn(connection_number from, const char *words, time_ms took_ms)
{
    struct node_input input = { .type = NODE_RECEIVED, .connection = from };
    input.bytes = bytes_text(words);
    node_effects_clear(&shell.effects);
    shell_decide(&shell, &input, from != 0 ? 1 : 0);
    shell.now_ms += took_ms;
    node_before_send(shell.node, shell_clock(&shell), &shell.effects);
}

static bool has_effect(enum node_effect_type type, connection_number connection)
{
    for (size_t i = 0; i < shell.effects.count; i++)
        if (shell.effects.items[i].type == type && shell.effects.items[i].connection == connection)
            return true;
    return false;
}

/* Returns the text that the node's last turn sends to this client, or NULL if it sends nothing. */
static const char *heard(connection_number connection)
{
    static char text[256];
    const struct output *output = node_output(shell.node, connection);
    if (output == NULL || !has_effect(NODE_SEND, connection)) return NULL;
    struct buffer bytes = { 0 };
    output_copy(output, &bytes);
    ck_assert_uint_lt(bytes.size, sizeof(text));
    memcpy(text, bytes.data, bytes.size);
    text[bytes.size] = 0;
    node_sent(shell.node, connection, bytes.size);
    buffer_fini(&bytes);
    return text;
}

static void renew(void)
{
    engine_permit(shell.node->engine)->writes_until_ms = shell.now_ms + 100;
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
    turn(writer, "GET a\r\n", 1); /* this reply is also withheld until the lease is renewed */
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
    struct session *session = node_link_find(shell.node, writer)->session;
    turn(0, "", 200);
    session_block(shell.node->engine, session, BLOCK_HOST, TIME_NEVER, NULL);
    commit_confirm(shell.node, session, 1000, true);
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
    commit_on_slots_lost(shell.node);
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
    node_effects_clear(&shell.effects);
    shell_decide(&shell, &gone, 1);
    renew();
    turn(0, "", 1);
    ck_assert(has_effect(NODE_CLOSE_FLUSHED, writer));
    ck_assert_uint_eq(node_output(shell.node, writer)->size, strlen("+OK\r\n+OK\r\n"));
}

TEST(a_planned_failover_waits_for_a_deferred_reply)
{
    turn(writer, "SET a 1\r\n", 200);
    ck_assert(quiesce_has_unfinished_writes(shell.node));
    renew();
    turn(0, "", 1);
    ck_assert_str_eq(heard(writer), "+OK\r\n");
    ck_assert(!quiesce_has_unfinished_writes(shell.node));
}
