/* Fuzzes the relay: its parsers, and then two whole nodes that are wired together in memory.
 *
 * For the nodes the input is a script. It opens connections to primary-port and to the client port,
 * sends bytes, ends and breaks connections, damages what passes on a hop, and lets time pass. It
 * knows neither the password nor a key. So no client may be logged in, a relayed session has its
 * client's real address, and nothing is left when all clients have gone. */
#include "admin/admin.h"
#include "base/log.h"
#include "base/slabs.h"
#include "lib/jobs.h"
#include "lib/memory_disk.h"
#include "node/core/state.h"
#include "node/relay/protocol.h"
#include "node/relay/relay.h"
#include <stdio.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define FIRST_PORT 7000
#define CLIENT_IP  "10.1.2.3"
#define CLIENTS    4
#define ENDS_MAX   256
#define STEPS_MAX  48
#define PASSWORD   "Tq7xk2VbN9rLw4Zs"

/* ---- the parsers --------------------------------------------------------------------------- */

static void check_parsers(struct bytes input)
{
    struct relay_answer answer;
    enum relay_read result = relay_answer_read(input, &answer);
    ensure(result != RELAY_READ_MORE || input.size < RELAY_ANSWER_MAX);
    if (result == RELAY_READ_DONE) {
        ensure(answer.size <= input.size && answer.size == answer.text.size + 3);
        ensure(bytes_index_of(answer.text, '\r') < 0 && bytes_index_of(answer.text, '\n') < 0);
        ensure(relay_answer_read(bytes_of(input.data, answer.size - 1), &answer) ==
               RELAY_READ_MORE);
    }
    connection_number number = 0;
    if (relay_question_read(input, &number) == RELAY_READ_DONE) {
        char challenge[RELAY_CHALLENGE_SIZE + 1];
        relay_challenge_print(number, challenge);
        ensure(bytes_equal(bytes_from(input, RELAY_QUESTION.size), bytes_text(challenge)));
    }
    struct introduction first, second;
    result = introduction_read(input, &first);
    ensure(result != RELAY_READ_MORE || input.size < RELAY_INTRODUCTION_MAX);
    if (result != RELAY_READ_DONE) return;
    struct buffer bytes = { 0 };
    introduction_write(&first, &(struct auth){ .kind = first.kind, .is_proved = true }, &bytes);
    ensure(introduction_read(buffer_bytes(&bytes), &second) == RELAY_READ_DONE);
    ensure(strcmp(first.names.remote_ip, second.names.remote_ip) == 0);
    ensure(first.names.remote_port == second.names.remote_port);
    ensure(first.names.has_certificate == second.names.has_certificate);
    ensure(bytes_equal(first.users, second.users));
    buffer_fini(&bytes);
}

/* ---- a shell for two nodes ----------------------------------------------------------------- */

/* A node's end of a connection. */
struct end {
    int side;                 /* 0: the primary; 1: the node that relays */
    connection_number number; /* 0: free */
    struct end *peer;         /* NULL: the script's, or closed */
    struct buffer inbox;
    bool is_hop, is_connecting, is_held, is_ending, is_closing;
};

static struct {
    struct node *nodes[2];
    struct list jobs[2];
    struct end ends[ENDS_MAX];
    struct end *clients[CLIENTS];
    struct node_clock clock;
    uint64_t served; /* relayed sessions that were seen */
} world;

static const struct endpoint_names between_nodes = { .remote_ip = "127.0.0.1",
                                                     .local_ip = "127.0.0.1" };

static struct end *end_find(int side, connection_number number)
{
    for (struct end *end = world.ends; end < world.ends + ENDS_MAX; end++)
        if (end->number == number && (number == 0 || end->side == side)) return end;
    return NULL;
}

static struct end *end_create(int side, connection_number number)
{
    struct end *end = end_find(side, 0);
    ensure(end != NULL);
    *end = (struct end){ .side = side, .number = number };
    return end;
}

static struct end *end_accept(int side, enum connection_kind kind,
                              const struct endpoint_names *names)
{
    return end_create(side, node_accept(world.nodes[side], kind, names, world.clock));
}

static void end_unlink(struct end *end)
{
    if (end->peer != NULL) {
        end->peer->is_closing = true;
        end->peer->peer = NULL;
    }
    end->peer = NULL;
}

static void end_destroy(struct end *end)
{
    end_unlink(end);
    for (int i = 0; i < CLIENTS; i++)
        if (world.clients[i] == end) world.clients[i] = NULL;
    buffer_fini(&end->inbox);
    end->number = 0;
}

static void end_send(struct end *end)
{
    const struct output *output = node_output(world.nodes[end->side], end->number);
    if (output == NULL) return;
    if (end->peer != NULL) output_copy(output, &end->peer->inbox);
    node_sent(world.nodes[end->side], end->number, output->size);
}

static void connect_nodes(int side, const struct node_effect *effect)
{
    struct end *end = end_create(side, effect->connection);
    bool is_bus = effect->kind == CONNECTION_BUS;
    end->peer =
        end_accept(effect->port % 2, is_bus ? CONNECTION_BUS : CONNECTION_CLIENT, &between_nodes);
    end->peer->peer = end;
    end->is_connecting = true;
    end->is_hop = end->peer->is_hop = effect->kind == CONNECTION_RELAY;
}

static void perform(int side, struct node_effect *effect)
{
    enum node_effect_type type = effect->type;
    if (type == NODE_FREE) effect->garbage_free(effect->garbage);
    if (type == NODE_TOUCH) slabs_touch(effect->region);
    if (type == NODE_CONNECT) connect_nodes(side, effect);
    ensure(type != NODE_EXIT && type != NODE_RESPOND);
    struct end *end = effect->connection != 0 ? end_find(side, effect->connection) : NULL;
    if (end == NULL) return;
    if (type == NODE_SEND || type == NODE_CLOSE_FLUSHED || type == NODE_END_OUTPUT) end_send(end);
    if (type == NODE_HOLD || type == NODE_UNHOLD) end->is_held = type == NODE_HOLD;
    if (type == NODE_END_OUTPUT && end->peer != NULL) end->peer->is_ending = true;
    if (type == NODE_CLOSE) end_destroy(end);
    if (type != NODE_CLOSE_FLUSHED) return;
    end_unlink(end);
    end->is_closing = true;
}

/* As in the server's loop, an end of input comes a turn after the last bytes. */
static bool take_input(struct end *end, struct node_input *input, struct buffer *lent)
{
    *input = (struct node_input){ .connection = end->number, .names = &between_nodes };
    if (end->is_connecting) {
        input->type = NODE_CONNECTED;
        end->is_connecting = false;
    } else if (end->inbox.size > 0 && !end->is_held) {
        *lent = end->inbox;
        buffer_init(&end->inbox);
        input->type = NODE_RECEIVED;
        input->bytes = buffer_bytes(lent);
    } else if (end->is_closing) {
        input->type = NODE_CLOSED;
        end_destroy(end);
    } else if (end->is_ending && !end->is_held) {
        input->type = NODE_ENDED;
        end->is_ending = false;
    } else {
        return false;
    }
    return true;
}

static void check_sessions(const struct node *node)
{
    struct session *session = NULL;
    while ((session = engine_session_next(node->engine, session)) != NULL) {
        const struct link *link = session->host;
        if (!link->wants_primary) continue;
        ensure(node == world.nodes[0] && !session->is_authenticated);
        ensure(!(session->flags & (SESSION_MEMBER | SESSION_REPLICATES)));
        ensure(strcmp(session->address, CLIENT_IP ":40000") == 0);
        world.served += session->is_relayed;
    }
}

static void turn(int side)
{
    struct node_input inputs[ENDS_MAX + 1];
    struct buffer lent[ENDS_MAX + 1] = { 0 };
    size_t count = jobs_run_next(&world.jobs[side], inputs);
    for (struct end *end = world.ends; end < world.ends + ENDS_MAX; end++)
        if (end->number != 0 && end->side == side)
            count += take_input(end, &inputs[count], &lent[count]);
    struct node_effects effects;
    node_effects_init(&effects);
    node_turn(world.nodes[side], world.clock, inputs, count, &effects);
    jobs_gather(&world.jobs[side], &effects);
    for (size_t i = 0; i < effects.count; i++) perform(side, &effects.items[i]);
    node_effects_fini(&effects);
    for (size_t i = 0; i < count; i++) buffer_fini(&lent[i]);
    check_sessions(world.nodes[side]);
}

static void pass(int turns, time_ms each_ms)
{
    for (int i = 0; i < turns; i++) {
        world.clock.now_ms += each_ms;
        world.clock.wall_ms += each_ms;
        turn(1);
        turn(0);
    }
}

static uint64_t no_ticks(void)
{
    return 0;
}

static void start_node(int side)
{
    char lines[256], why[256];
    (void)snprintf(
        lines, sizeof(lines),
        "cluster-enabled yes\ncluster-client-mode standalone\ncluster-silence-timeout 0\n"
        "cluster-node-timeout 600000\nsave \"\"\nrequirepass " PASSWORD "\nport %d",
        FIRST_PORT + side);
    static struct memory_disk *disks[2];
    disks[side] = memory_disk_create();
    struct node_options options = { .config = config_create(),
                                    .disk = memory_disk_disk(disks[side]),
                                    .rows = admin_rows,
                                    .seed = 1 + (uint64_t)side,
                                    .ticks = no_ticks,
                                    .executable = "eir-server",
                                    .config_path = "" };
    struct config_error error;
    config_error_init(&error);
    ensure(config_parse(options.config, NULL, bytes_text(lines), &error));
    config_error_fini(&error);
    list_init(&world.jobs[side]);
    ensure(node_create(&options, world.clock, &world.nodes[side], why) == ERR_NONE);
}

static void open_client(int index, int side, enum connection_kind kind)
{
    static const struct endpoint_names names = { .remote_ip = CLIENT_IP,
                                                 .local_ip = "10.0.0.1",
                                                 .remote_port = 40000 };
    if (world.clients[index] != NULL) world.clients[index]->is_closing = true;
    world.clients[index] = end_accept(side, kind, &names);
}

static void close_clients(void)
{
    for (int i = 0; i < CLIENTS; i++)
        if (world.clients[i] != NULL) world.clients[i]->is_closing = true;
    pass(6, 1);
}

static void start_world(void)
{
    log_set_level(LOG_LEVEL_NOTHING);
    world.clock = (struct node_clock){ .now_ms = 100000, .wall_ms = 1700000000000 };
    start_node(0);
    start_node(1);
    pass(10, 10);
    open_client(0, 0, CONNECTION_CLIENT);
    buffer_append_text(&world.clients[0]->inbox,
                       "AUTH " PASSWORD "\r\nCLUSTER ADDSLOTSRANGE 0 16383\r\n"
                       "CLUSTER MEET 127.0.0.1 7001\r\n");
    pass(200, 50);
    open_client(0, 1, CONNECTION_RELAYED);
    pass(20, 10);
    ensure(world.served > 0); /* or the scripts would test little */
    close_clients();
}

/* ---- the script ---------------------------------------------------------------------------- */

enum step { OPEN, SEND, SEND_HELLO, END, BREAK, INJECT, FLIP, BREAK_HOP, TURN, WAIT, STEP_COUNT };

static struct end *find_hop(unsigned skipped)
{
    for (struct end *end = world.ends; end < world.ends + ENDS_MAX; end++)
        if (end->number != 0 && end->is_hop && skipped-- == 0) return end;
    return NULL;
}

/* Returns how many of the bytes that follow the step it has used. */
static size_t run_step(enum step step, uint8_t value, struct bytes rest)
{
    struct end *client = world.clients[value % CLIENTS], *hop = find_hop(value % CLIENTS);
    unsigned number = value / CLIENTS;
    struct bytes bytes = bytes_of(rest.data, MIN(rest.size, (size_t)number * 3));
    if (step == OPEN)
        open_client(value % CLIENTS, number & 1,
                    number & 2 ? CONNECTION_CLIENT : CONNECTION_RELAYED);
    if (step == TURN) pass(1 + number % 8, 1);
    if (step == WAIT) pass(2, (time_ms)number * 100);
    if (client != NULL && !client->is_ending) {
        if (step == SEND) buffer_append(&client->inbox, bytes);
        if (step == SEND_HELLO) buffer_append(&client->inbox, RELAY_HELLO);
        if (step == END) client->is_ending = true;
    }
    if (client != NULL && step == BREAK) client->is_closing = true;
    if (hop != NULL) {
        if (step == INJECT) buffer_append(&hop->inbox, bytes);
        if (step == FLIP && hop->inbox.size > 0) hop->inbox.data[number * 3 % hop->inbox.size] ^= 1;
        if (step == BREAK_HOP) hop->is_closing = true;
    }
    return step == SEND || step == INJECT ? bytes.size : 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    check_parsers(bytes_of(data, size));
    if (world.nodes[0] == NULL) start_world();
    size_t at = 0;
    for (int i = 0; i < STEPS_MAX && at + 2 <= size; i++) {
        struct bytes rest = bytes_of(data + at + 2, size - at - 2);
        at += 2 + run_step((enum step)(data[at] % STEP_COUNT), data[at + 1], rest);
    }
    close_clients();
    for (int side = 0; side < 2; side++) {
        struct relay_view view = relay_look(world.nodes[side]);
        ensure(view.relayed_count == 0 && view.waiting_count == 0);
        ensure(world.nodes[side]->links.relay_count == 0 && world.nodes[side]->clients.count == 0);
    }
    return 0;
}
