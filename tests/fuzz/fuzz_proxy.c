/* Fuzzes both ends of the connections on which the proxy forwards requests (hops). The input goes
 * first to the proxy's parsers and reply merging, and then to two primaries.
 *
 * For the primaries, the input is a list of actions. Clients of proxy-port send requests. Both ends
 * of their hops and subscription links get messages, frames, replies and raw bytes in any order, in
 * addition to the real traffic or in its place. Once all clients have gone, none of their state may
 * remain. */
#include "node/proxy/merge.h"
#include "node/proxy/protocol.h"
#include "node/proxy/proxy.h"
#include "node/proxy/split.h"
#include "resp/read.h"
#include "two_nodes.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define STEPS_MAX  64
#define VALUES_MAX 12

/* ---- the pure parts ------------------------------------------------------------------------ */

/* Splits the input at spaces, and parses the words as a proxy's message to a member. */
static void check_message(struct bytes input)
{
    struct bytes argv[VALUES_MAX] = { BYTES("\xfe") };
    uint32_t argc = 1;
    while (argc < VALUES_MAX && bytes_next_part(&input, ' ', &argv[argc])) argc++;
    struct hop_message message;
    if (!hop_message_read(argv, argc, &message)) return;
    ensure(message.type < HOP_MESSAGE_TYPE_COUNT && message.kind < PUBSUB_KIND_COUNT);
    ensure(message.state.slot < SLOT_COUNT && message.state.waited_ms >= 0);
}

/* Splits a request over two slots: a single MGET, or a transaction that uses each way to merge
 * replies. */
static void draft_plan(struct request_draft *draft, enum merge merge)
{
    static const struct command_route by_key = { .key_step = 1, .merge = MERGE_BY_KEY },
                                      sum = { .key_step = 1, .merge = MERGE_SUM }, whole = { 0 };
    const struct bytes argv[] = { BYTES("command"), BYTES("a"), BYTES("b"), BYTES("a") };
    const struct split_command commands[] = { { &by_key, argv, 4, 0 },
                                              { &sum, argv, 3, 0 },
                                              { &whole, argv, 2, 15495 } };
    split_commands(draft, commands, merge == MERGE_PLAN ? 1 : 3, BYTES_EMPTY, BYTES_EMPTY);
}

static void check_merge(enum merge merge, const struct bytes *values, size_t count, size_t variant)
{
    struct request_draft draft = { 0 };
    if (merge >= MERGE_PLAN) draft_plan(&draft, merge);
    buffer_append_text(&draft.text, "request");
    for (size_t i = 0; merge < MERGE_PLAN && i < count; i++)
        draft_add_part(&draft, (struct draft_part){ 0 });
    struct proxy_request *request = proxy_request_create(&draft);
    request->merge = (uint8_t)merge;
    request->reach = variant & 1 ? REACH_MEMBERS : REACH_PRIMARIES;
    for (size_t i = 0; i < MIN(count, request->part_count); i++)
        buffer_append(&request->parts[i].reply, values[i]);
    struct output output;
    output_init(&output);
    merge_replies(request,
                  &(struct resp_writer){ .output = &output, .protocol = variant & 2 ? 3 : 2 },
                  variant);
    struct buffer merged = { 0 };
    size_t size;
    output_copy(&output, &merged);
    ensure(resp_skip(buffer_bytes(&merged), &size) == RESP_READY && size == merged.size);
    buffer_fini(&merged);
    output_fini(&output);
    proxy_request_destroy(request);
    draft_fini(&draft);
}

static void check_replies(struct bytes input)
{
    struct bytes values[VALUES_MAX];
    size_t count = 0, variant = input.size, size;
    for (; count < VALUES_MAX && resp_skip(input, &size) == RESP_READY; count++) {
        struct hop_frame frame;
        struct published_message message;
        values[count] = bytes_of(input.data, size);
        input = bytes_from(input, size);
        if (frame_read(values[count], &frame))
            ensure(frame_is(values[count]) && frame.text.size + frame.request.size < size);
        if (published_message_read(values[count], &message))
            ensure(message.channel.size + message.payload.size < size);
    }
    for (enum merge merge = MERGE_NONE; count > 0 && merge <= MERGE_TRANSACTION; merge++)
        if (merge != MERGE_BY_KEY) check_merge(merge, values, count, variant);
}

/* ---- the nodes ----------------------------------------------------------------------------- */

/* The requests that the fuzzer chooses from. Key a is on the second node and b on the first.
 * Database 1 is in proxy-split-databases, and database 2 is pinned. */
static const char *const requests[] = {
    "GET a",
    "SET a 1",
    "GET b",
    "INCR b",
    "MGET a b",
    "MSET a 1 b 2",
    "DEL a b",
    "SELECT 0",
    "SELECT 1",
    "SELECT 2",
    "HELLO 3",
    "RESET",
    "CLIENT REPLY SKIP",
    "CLIENT SYNC ON",
    "MULTI",
    "EXEC",
    "DISCARD",
    "WATCH a",
    "WATCH b",
    "UNWATCH",
    "BLPOP list 0",
    "BLPOP list 1",
    "RPUSH list 1",
    "XREAD BLOCK 0 STREAMS stream $",
    "WAIT 1 100",
    "WAIT 0 0",
    "WAITAOF 0 0 0",
    "EVAL \"return 1\" 1 a",
    "EVAL \"return 1\" 0",
    "SCRIPT LOAD \"return 1\"",
    "SCRIPT FLUSH",
    "EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 1 b",
    "SCAN 0",
    "KEYS *",
    "DBSIZE",
    "RANDOMKEY",
    "FLUSHDB",
    "FLUSHALL",
    "INFO keyspace",
    "INFO cluster keyspace",
    "CLIENT LIST",
    "FUNCTION LIST",
    "PING",
    "PUBSUB CHANNELS",
    "PUBSUB NUMSUB a b",
    "PSUBSCRIBE *",
    "SSUBSCRIBE a",
    "SPUBLISH a text",
    "PUBLISH a text",
    "PUNSUBSCRIBE",
    "SUNSUBSCRIBE",
    "QUIT",
    "GET",
    "UNKNOWN",
};

/* Further requests for the fuzzer, selected by input bytes of 216 and above; lower bytes cover the
 * table `requests` four times. Only the second of the two nodes has proxy-announce, so transactions
 * and scripts are forwarded between a node with that option and one without. */
static const char *const cluster_requests[] = {
    "CLUSTER SLOTS",
    "CLUSTER SHARDS",
    "CLUSTER NODES",
    "CLUSTER INFO",
    "CLUSTER MYID",
    "CLUSTER RESET",
    "ASKING",
    "CLUSTER KEYSLOT a",
    "EVAL \"return redis.call('cluster', 'shards')\" 1 a",
    "CLIENT TRACKING ON",
    "CLIENT TRACKING ON BCAST",
    "CLIENT TRACKING ON OPTIN",
    "CLIENT TRACKING OFF",
    "CLIENT CACHING YES",
    "INFO",
};

#define BULK(size, text) "$" #size "\r\n" text "\r\n"
static const char *const replies[] = {
    "+OK\r\n",
    ":1\r\n",
    ":-1\r\n",
    "-ERR no\r\n",
    "-MOVED 1 a:1\r\n",
    "$-1\r\n",
    "*-1\r\n",
    "_\r\n",
    "*0\r\n",
    "*1\r\n:1\r\n",
    "*2\r\n:0\r\n:1\r\n",
    "*2\r\n",
    BULK(1, "a"),
    "$9\r\n",
    "=4\r\ntxt:\r\n",
    "*3\r\n" BULK(8, "smessage") BULK(1, "a") BULK(1, "x"),
    "*3\r\n" BULK(7, "message") BULK(1, "a") BULK(1, "x"),
    "*4\r\n" BULK(8, "pmessage") BULK(1, "*") BULK(1, "a") BULK(0, ""),
};

static const char *const texts[] = {
    "default",
    "",
    "a",
    "*",
    "1",
    "return 1",
    "e0e1f9fabfc9d4800c877a703b823ac0578ff8db",
    "*1\r\n$4\r\nPING\r\n",
};

static void check_node(const struct node *node)
{
    struct proxy_view view = proxy_look(node);
    ensure(view.waiting_count <= view.client_count);
    ensure(view.hop_count - view.parked_count - view.probe_count <= 2 * (view.client_count + 1));
    ensure(view.probe_count <= 1);
}

static void start_world(void)
{
    start_nodes("cluster-consensus yes\nproxy-port 6379\nproxy-split-databases 1\n"
                "cluster-databases 2\ncluster-pinned-databases 2\nprotected-mode no\n"
                "notify-keyspace-events KA\nproxy-timeout 1000");
    open_client(0, 0, CONNECTION_CLIENT);
    open_client(1, 1, CONNECTION_CLIENT);
    buffer_append_text(&world.clients[0]->inbox,
                       "CLUSTER ADDSLOTSRANGE 0 8191\r\nCLUSTER MEET 127.0.0.1 7001\r\n");
    buffer_append_text(&world.clients[1]->inbox, "CLUSTER ADDSLOTSRANGE 8192 16383\r\n"
                                                 "CONFIG SET proxy-announce cache:6380\r\n");
    pass(600, 50);
    open_client(0, 0, CONNECTION_PROXIED);
    buffer_append_text(&world.clients[0]->inbox, "SET a 1\r\nSET b 1\r\n");
    pass(40, 10);
    /* Check the set-up: the proxy must have delivered one of the two SETs to each node. Without a
     * working proxy the fuzzer would test little. */
    for (int side = 0; side < 2; side++)
        ensure(keyspace_count(world.shells[side].node->keyspace, 0) == 1);
    ensure(world.shells[1].node->config->standalone.proxy_announce.port != 0);
    close_clients();
}

/* ---- the script ---------------------------------------------------------------------------- */

/* The kinds of step in the fuzzer's input. Each step is three bytes: its kind, the connection that
 * it acts on, and an argument. The connection is a client's, or one end of a link from the proxy to
 * a primary. */
enum step {
    OPEN,
    REQUEST,
    REQUEST_AND_TURNS,
    END,
    BREAK,
    TURN,
    WAIT,
    /* The steps below act at one end of a hop, the proxy's connection to a primary. */
    HOP_REQUEST,
    HOP_MESSAGE,
    HOP_REPLY,
    HOP_FRAME,
    HOP_BYTES,
    HOP_SWALLOW,
    HOP_HOLD,
    HOP_BREAK,
    STEP_COUNT
};

static void send_request(struct end *end, uint8_t value)
{
    const char *request = value < 4 * COUNT_OF(requests)
                              ? requests[value % COUNT_OF(requests)]
                              : cluster_requests[value % COUNT_OF(cluster_requests)];
    buffer_printf(&end->inbox, "%s\r\n", request);
}

static void send_message(struct end *end, uint8_t bits, uint8_t value)
{
    struct bytes text = bytes_text(texts[value / HOP_MESSAGE_TYPE_COUNT % COUNT_OF(texts)]);
    struct hop_message message = {
        .type = value % HOP_MESSAGE_TYPE_COUNT,
        .state = { .user = text,
                   .db = bits % 4,
                   .is_pinned = bits % 4 == 2,
                   .is_resp3 = bits & 4,
                   .has_slot = bits & 8,
                   .tenure = bits & 16,
                   .sync = value >> 7,
                   .waited_ms = (time_ms)(value & 64) * 100 },
        .kind = bits % PUBSUB_KIND_COUNT,
        .text = text,
        .number = bits,
    };
    hop_message_write(&message, &end->inbox);
}

static void send_frame(struct end *end, uint8_t bits, uint8_t value)
{
    struct hop_frame frame = { value % FRAME_TYPE_COUNT,
                               bytes_text(texts[value / 8 % COUNT_OF(texts)]),
                               bytes_text(texts[bits % COUNT_OF(texts)]) };
    struct output output;
    output_init(&output);
    frame_write(&frame, &output);
    output_copy(&output, &end->inbox);
    output_fini(&output);
}

static void run_hop_step(enum step step, uint8_t which, uint8_t value, struct bytes bytes)
{
    struct end *end = find_hop(which % 8);
    if (end == NULL) return;
    if (step == HOP_REQUEST) send_request(end, value);
    if (step == HOP_MESSAGE) send_message(end, which / 8, value);
    if (step == HOP_REPLY) buffer_append_text(&end->inbox, replies[value % COUNT_OF(replies)]);
    if (step == HOP_FRAME) send_frame(end, which / 8, value);
    if (step == HOP_BYTES) buffer_append(&end->inbox, bytes);
    if (step == HOP_SWALLOW) buffer_clear(&end->inbox);
    if (step == HOP_HOLD) end->is_held = !end->is_held;
    if (step == HOP_BREAK) end->is_closing = true;
}

static void run_step(enum step step, uint8_t which, uint8_t value)
{
    struct end *client = world.clients[which % CLIENTS];
    if (step == OPEN || (step <= REQUEST_AND_TURNS && client == NULL))
        open_client(which % CLIENTS, which / CLIENTS % 2, CONNECTION_PROXIED);
    client = world.clients[which % CLIENTS];
    if ((step == REQUEST || step == REQUEST_AND_TURNS) && !client->is_ending)
        send_request(client, value);
    if (step == END && client != NULL) client->is_ending = true;
    if (step == BREAK && client != NULL) client->is_closing = true;
    if (step == REQUEST_AND_TURNS) pass(1 + which / 32, 1);
    if (step == TURN) pass(1 + value % 8, 1);
    if (step == WAIT) pass(2, (time_ms)value * 4);
}

static bool is_anything_left(void)
{
    struct proxy_view first = proxy_look(world.shells[0].node),
                      second = proxy_look(world.shells[1].node);
    return first.client_count + first.hop_count + first.served_count + second.client_count +
               second.hop_count + second.served_count >
           0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    check_message(bytes_of(data, size));
    check_replies(bytes_of(data, size));
    if (world.shells[0].node == NULL) start_world();
    size_t at = 0;
    bool has_damaged = false;
    for (int i = 0; i < STEPS_MAX && at + 3 <= size; i++) {
        enum step step = data[at] % STEP_COUNT;
        uint8_t which = data[at + 1], value = data[at + 2];
        at += 3;
        struct bytes bytes = bytes_of(data + at, step == HOP_BYTES ? MIN(size - at, value) : 0);
        at += bytes.size;
        has_damaged |= step >= HOP_REQUEST;
        if (step >= HOP_REQUEST)
            run_hop_step(step, which, value, bytes);
        else
            run_step(step, which, value);
    }
    pass(4, 1);
    close_clients();
    /* Give the proxy time to release everything. Its Pub/Sub links to other nodes stay open for a
     * second or two after their subscribers have left. */
    for (int left = 100; left > 0 && is_anything_left(); left--) {
        /* If the fuzzer has corrupted any traffic, close the connections between the nodes. The
         * proxy keeps a disconnected client until its replies arrive, and a corrupted connection
         * may never bring them. */
        for (struct end *end = world.ends; end < world.ends + ENDS_MAX; end++)
            end->is_closing |= end->is_hop && has_damaged;
        pass(1, 200);
    }
    ensure(!is_anything_left());
    return 0;
}
