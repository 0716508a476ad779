/* Two whole nodes that are wired together in memory, and a few clients. */
#ifndef EIR_TESTS_FUZZ_TWO_NODES_H
#define EIR_TESTS_FUZZ_TWO_NODES_H

#include "base/log.h"
#include "lib/c/shell.h"
#include "node/bus/heartbeat_links.h"
#include "node/core/state.h"
#include <stdio.h>
#include <stdlib.h>

#define FIRST_PORT 7000
#define CLIENT_IP  "10.1.2.3"
#define CLIENTS    4
#define ENDS_MAX   256

/* The file that includes this header defines check_node, which is called after each turn. */
static void check_node(const struct node *node);

/* A node's end of a connection. */
struct end {
    int side;                 /* the node that has this end of the connection: 0 or 1 */
    connection_number number; /* the connection's number; 0: this entry is unused */
    struct end *peer; /* the connection's other end; NULL if closed or played by the fuzzer */
    struct buffer inbox;
    /* Owned; the lease grant with which the heartbeat thread serves this end of the connection.
     * NULL if the event loop serves it. */
    struct lease_grant *grant;
    bool is_hop, is_connecting, is_held, is_ending, is_closing;
};

static struct {
    struct shell shells[2];
    struct end ends[ENDS_MAX];
    struct end *clients[CLIENTS];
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
    const struct shell *shell = &world.shells[side];
    return end_create(side, node_accept(shell->node, kind, names, shell_clock(shell)));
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
    lease_grant_destroy(end->grant);
    end->number = 0;
}

static void end_send(struct end *end)
{
    const struct output *output = node_output(world.shells[end->side].node, end->number);
    if (output == NULL) return;
    if (end->peer != NULL) output_copy(output, &end->peer->inbox);
    node_sent(world.shells[end->side].node, end->number, output->size);
}

static void connect_nodes(int side, const struct node_effect *effect)
{
    struct end *end = end_create(side, effect->connection);
    bool is_bus = effect->kind == CONNECTION_BUS;
    end->peer =
        end_accept(effect->port % 2, is_bus ? CONNECTION_BUS : CONNECTION_CLIENT, &between_nodes);
    end->peer->peer = end;
    end->is_connecting = true;
    end->is_hop = end->peer->is_hop =
        effect->kind == CONNECTION_RELAY || effect->kind == CONNECTION_HOP;
}

static void end_seat(struct end *end, struct node_effect *effect)
{
    end->grant = effect->grant;
    if (end->peer != NULL) buffer_append(&end->peer->inbox, buffer_bytes(&effect->first));
    buffer_fini(&effect->first);
}

static void end_serve_seat(struct end *end)
{
    if (end->peer == NULL ||
        !heartbeat_link_serve(end->grant, &end->inbox, world.shells[end->side].now_ms,
                              &end->peer->inbox))
        end_destroy(end);
}

static void perform_on_network(int side, struct node_effect *effect)
{
    enum node_effect_type type = effect->type;
    if (type == NODE_CONNECT) connect_nodes(side, effect);
    ensure(type != NODE_EXIT);
    struct end *end = effect->connection != 0 ? end_find(side, effect->connection) : NULL;
    if (end == NULL) return;
    if (type == NODE_SEND || type == NODE_CLOSE_FLUSHED || type == NODE_END_OUTPUT) end_send(end);
    if (type == NODE_HOLD || type == NODE_UNHOLD) end->is_held = type == NODE_HOLD;
    if (type == NODE_END_OUTPUT && end->peer != NULL) end->peer->is_ending = true;
    if (type == NODE_RESPOND) end_seat(end, effect);
    if (type == NODE_CLOSE) end_destroy(end);
    if (type != NODE_CLOSE_FLUSHED) return;
    end_unlink(end);
    end->is_closing = true;
}

static bool intercept(struct shell *shell, struct node_effect *effect)
{
    if (effect->type == NODE_FREE || effect->type == NODE_TOUCH) return false;
    perform_on_network((int)(shell - world.shells), effect);
    return true;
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

static void turn(int side)
{
    struct node_input inputs[ENDS_MAX + 1];
    struct buffer lent[ENDS_MAX + 1] = { 0 };
    size_t count = jobs_run_next(&world.shells[side].jobs, inputs);
    for (struct end *end = world.ends; end < world.ends + ENDS_MAX; end++) {
        if (end->number == 0 || end->side != side) continue;
        if (end->grant != NULL)
            end_serve_seat(end);
        else
            count += take_input(end, &inputs[count], &lent[count]);
    }
    shell_turn_of(&world.shells[side], inputs, count);
    for (size_t i = 0; i < count; i++) buffer_fini(&lent[i]);
    check_node(world.shells[side].node);
}

static void pass(int turns, time_ms each_ms)
{
    for (int i = 0; i < turns; i++) {
        for (int side = 0; side < 2; side++) world.shells[side].now_ms += each_ms;
        turn(1);
        turn(0);
    }
}

static void start_node(int side, const char *own_lines)
{
    char lines[512];
    (void)snprintf(lines, sizeof(lines),
                   "cluster-enabled yes\ncluster-silence-timeout 0\ncluster-node-timeout 600000\n"
                   "save \"\"\nport %d\n%s",
                   FIRST_PORT + side, own_lines);
    struct node_options options = shell_options(lines);
    options.seed = 1 + (uint64_t)side;
    shell_init(&world.shells[side], memory_disk_create(), options);
    world.shells[side].intercept = intercept;
}

static void open_client(int index, int side, enum connection_kind kind)
{
    static const struct endpoint_names names = { .remote_ip = CLIENT_IP,
                                                 .local_ip = "10.0.0.1",
                                                 .remote_port = 40000 };
    if (world.clients[index] != NULL) world.clients[index]->is_closing = true;
    world.clients[index] = end_accept(side, kind, &names);
}

static inline void close_clients(void)
{
    for (int i = 0; i < CLIENTS; i++)
        if (world.clients[i] != NULL) world.clients[i]->is_closing = true;
    pass(6, 1);
}

static inline struct end *find_hop(unsigned skipped)
{
    for (struct end *end = world.ends; end < world.ends + ENDS_MAX; end++)
        if (end->number != 0 && end->is_hop && skipped-- == 0) return end;
    return NULL;
}

/* Frees the nodes at exit, because a leak checker cannot follow the keyspace's tagged pointers. */
static void stop_nodes(void)
{
    for (int side = 0; side < 2; side++) {
        shell_kill(&world.shells[side]);
        memory_disk_destroy(world.shells[side].disk);
    }
}

static inline void start_nodes(const char *own_lines)
{
    log_set_level(LOG_LEVEL_NOTHING);
    start_node(0, own_lines);
    start_node(1, own_lines);
    ensure(atexit(stop_nodes) == 0);
    pass(10, 10);
}

#endif
