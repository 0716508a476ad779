/* Freezes two nodes together, at each step of an exchange of messages between them, for longer than
 * any timeout except cluster-node-timeout. The exchange must end as it does without the freeze.
 * This finds any timeout that wrongly counts frozen time, without needing a list of all
 * timeouts. */
#include "fuzz/two_nodes.h"
#include "lib/unit.h"
#include "node/migrate/migrate.h"

#define FROZEN_MS 120000
/* The time that passes in each step of a test: long enough that each node's cron also runs while
 * the nodes exchange messages. */
#define STEP_MS 40
#define STEPS   24

#define SECRET   "cluster-secret 0123456789abcdef0123456789abcdef\nprotected-mode no\n"
#define MEET     "CLUSTER MEET 127.0.0.1 7001\r\n"
#define ALL      "CLUSTER ADDSLOTSRANGE 0 16383\r\n"
#define PASSWORD "requirepass word\n"
#define AUTH     "AUTH word\r\n"

static void check_node(const struct node *node)
{
    (void)node;
}

/* Requests that make the two nodes talk to each other. Node 0 has all slots. A request on the
 * client port gets the other node's id appended. */
static const struct exchange {
    const char *name, *options, *setup;
    int side;
    enum connection_kind kind;
    const char *request;
    int holder; /* the index of the node that must have the test's key after the request */
} exchanges[] = {
    { "proxy", SECRET "cluster-consensus yes\nproxy-port 6379", ALL MEET, 1, CONNECTION_PROXIED,
      "SET a 1", 0 },
    { "relay", SECRET "cluster-client-mode standalone", ALL MEET, 1, CONNECTION_RELAYED, "SET a 1",
      0 },
    { "slot migration", SECRET PASSWORD, AUTH ALL MEET "SET a 1\r\n", 0, CONNECTION_CLIENT,
      AUTH "CLUSTER MIGRATESLOTS SLOTSRANGE 15495 15495 NODE ", 1 },
    { "full sync", SECRET PASSWORD "repl-diskless-sync-delay 0", AUTH ALL MEET "SET a 1\r\n", 1,
      CONNECTION_CLIENT, AUTH "CLUSTER REPLICATE ", 1 },
};

static void start(const struct exchange *exchange)
{
    memset(&world, 0, sizeof(world));
    log_set_level(LOG_LEVEL_NOTHING);
    start_node(0, exchange->options);
    start_node(1, exchange->options);
    pass(10, 10);
    open_client(0, 0, CONNECTION_CLIENT);
    buffer_append_text(&world.clients[0]->inbox, exchange->setup);
    pass(300, 100);
}

static void stop(void)
{
    for (struct end *end = world.ends; end < world.ends + ENDS_MAX; end++)
        if (end->number != 0) end_destroy(end);
    stop_nodes();
}

static unsigned count_open(void)
{
    unsigned count = 0;
    for (const struct end *end = world.ends; end < world.ends + ENDS_MAX; end++)
        count += end->number != 0 && !end->is_closing;
    return count;
}

/* Simulates a freeze of both nodes by advancing their clocks. Each then runs one turn without
 * input, as when a signal has interrupted the event loop's wait. Returns how many connections they
 * close in that turn. */
static unsigned freeze(void)
{
    unsigned open_count = count_open();
    for (int side = 0; side < 2; side++) world.shells[side].now_ms += FROZEN_MS;
    for (int side = 0; side < 2; side++) shell_turn(&world.shells[side], NULL);
    return open_count - MIN(open_count, count_open());
}

/* Whether a slot migration has reached its handover. Writers are blocked during a handover, so its
 * timeout keeps running even while the process is frozen. */
static bool is_handing_over(void)
{
    LIST_EACH(&world.shells[0].node->migrations->jobs.exports, struct slot_job, job, running_link)
    {
        if (job->state >= EXPORT_PAUSED) return true;
    }
    return false;
}

TEST_LOOP(an_exchange_between_nodes_outlasts_a_pause_at_any_step, 0, (int)COUNT_OF(exchanges))
{
    const struct exchange *exchange = &exchanges[_i];
    for (int frozen_at = 0; frozen_at < STEPS; frozen_at++) {
        start(exchange);
        open_client(1, exchange->side, exchange->kind);
        struct buffer *inbox = &world.clients[1]->inbox;
        buffer_append_text(inbox, exchange->request);
        if (exchange->kind == CONNECTION_CLIENT)
            buffer_append_text(inbox, world.shells[!exchange->side].node->node_id);
        buffer_append_text(inbox, "\r\n");
        pass(frozen_at, STEP_MS);
        while (is_handing_over()) pass(1, STEP_MS);
        unsigned closed_count = freeze();
        pass(STEPS, STEP_MS);
        ck_assert_msg(keyspace_count(world.shells[exchange->holder].node->keyspace, 0) == 1,
                      "%s fails after a pause at step %d", exchange->name, frozen_at);
        ck_assert_msg(closed_count == 0, "%s: a pause at step %d closes a connection",
                      exchange->name, frozen_at);
        stop();
    }
}
