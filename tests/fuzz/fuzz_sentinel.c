/* Fuzzes the requests of a sentinel-port client, while the node's view of the shard changes.
 * Whatever the client sends, the replies are valid RESP, its limits hold, it gets only errors
 * without the password, and it starts no failover while the node doubts its view.
 *
 * The input's first byte chooses the password and the size of the pieces in which the rest is sent.
 * A piece that begins with a byte above 127 also changes the view, by that byte's other bits. */
#include "base/ensure.h"
#include "base/memory.h"
#include "node/sentinel/client.h"
#include "resp/read.h"
#include <stdio.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define NODE_COUNT 3
#define PASSWORD   "secret"
/* The largest allowed reply. It exceeds the input limit, because PING echoes its argument. */
#define REPLY_MAX (SENTINEL_INPUT_MAX + KIB)

static void update(struct sentinel *sentinel, unsigned bits)
{
    struct sentinel_view view = {
        .nodes = memory_alloc_zero(NODE_COUNT * sizeof(*view.nodes)),
        .count = NODE_COUNT - (bits >> 6 & 1),
        .primary = bits & 1,
        .doubt = bits & 2 ? "a test" : NULL,
        .is_doubt_shared = bits % 3 == 0,
        .epoch = bits,
        .failover_timeout_ms = 5000,
    };
    for (unsigned i = 0; i < view.count; i++) {
        struct sentinel_node *node = &view.nodes[i];
        memset(node->id.hex, 'a' + (int)i, NODE_ID_SIZE);
        memset(node->run_id.hex, bits & 4 ? '1' : '2', NODE_ID_SIZE);
        snprintf(node->hosts[0], sizeof(node->hosts[0]), "host-%u", i);
        node->ports[0] = 6379;
        node->sentinel_port = 26379;
        node->is_myself = i == 0;
        node->is_replica = node->can_take_over = (ptrdiff_t)i != view.primary;
        node->is_down = node->is_failed = (bits >> 3 & 1u << i) != 0;
    }
    sentinel->now_ms += 200;
    monitor_update(&sentinel->monitor, view, sentinel->now_ms);
}

/* Runs the client's requests and checks its limits. Returns false if the client is to be closed. */
static bool run(struct sentinel *sentinel, struct sentinel_client *client)
{
    enum client_state state;
    while ((state = sentinel_client_run(sentinel, client)) == CLIENT_WANTS_FAILOVER) {
        ensure(sentinel->password.size > 0 && client->has_given_password);
        ensure(!sentinel->monitor.is_in_doubt);
        sentinel_failover_reply(sentinel, client, NULL);
    }
    ensure(client->input.size <= SENTINEL_INPUT_MAX);
    ensure(client->subscription_count <= SENTINEL_SUBSCRIPTIONS_MAX);
    ensure(client->writer.output->size <= SENTINEL_OUTPUT_MAX + REPLY_MAX);
    ensure(state != CLIENT_WAITS || sentinel->now_ms < sentinel_wait_ends_ms(sentinel));
    return state == CLIENT_IDLE || state == CLIENT_WAITS;
}

static void expect_replies(const struct output *output, bool are_errors)
{
    struct buffer all = { 0 };
    output_copy(output, &all);
    for (struct bytes rest = buffer_bytes(&all); rest.size > 0;) {
        ensure(!are_errors || rest.data[0] == '-');
        size_t consumed;
        ensure(resp_skip(rest, &consumed) == RESP_READY);
        rest = bytes_from(rest, consumed);
    }
    buffer_fini(&all);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0) return 0;
    struct sentinel sentinel = { .name = "mymaster" };
    if (data[0] & 1) sentinel.password = BYTES(PASSWORD);
    size_t piece_max = data[0] & 2 ? size : (size_t)(data[0] >> 2) + 1;
    struct output output;
    output_init(&output);
    struct sentinel_client client;
    sentinel_client_init(&sentinel, &client, &(struct sentinel_reader){ 0 }, &output);
    update(&sentinel, 0);

    bool is_open = true;
    for (size_t at = 1; at < size && is_open;) {
        const struct monitor *monitor = &sentinel.monitor;
        size_t end = at;
        while (end < size && end - at < piece_max && data[end] < 128) end++;
        if (end == at) {
            update(&sentinel, data[end++]);
            is_open =
                sentinel_client_publish(&sentinel, &client, monitor->events, monitor->event_count);
        } else {
            is_open = sentinel_client_feed(&sentinel, &client, bytes_of(data + at, end - at));
        }
        is_open = is_open && run(&sentinel, &client);
        at = end;
    }

    expect_replies(&output, !client.is_authenticated);
    sentinel_client_fini(&client);
    output_fini(&output);
    monitor_fini(&sentinel.monitor);
    return 0;
}
