/* Wires: two ends, bytes in order, delays, cuts and ends.
 *
 * A cut holds bytes back, as TCP would send them again; it does not lose them. A host without
 * power says nothing; a killed process's host closes its sockets. */
#include "internal.h"

#include "backup.h"
#include "client.h"
#include "look.h"
#include "listeners.h"
#include "query_client.h"
#include "sites.h"
#include "sync_client.h"
#include <stdio.h>
#include <string.h>

#define CONNECT_TIMEOUT_MS 2000
#define PACKET_SIZE        150 /* less than some transactions */

static time_ms draw_delay(struct deep *deep)
{
    return prng_chance(&deep->prng, 1, 50) ? prng_between(&deep->prng, 2, 20)
                                           : prng_between(&deep->prng, 0, 1);
}

static struct wire **wire_place(struct deep *deep, uint64_t number)
{
    ensure(number >= 1 && number < deep->next_wire);
    return (struct wire **)(void *)deep->wires_by_number.data + (number - 1);
}

struct wire *wire_find(struct deep *deep, uint64_t number)
{
    return number == 0 ? NULL : *wire_place(deep, number);
}

static uint64_t *connection_place(struct deep_node *shell, connection_number connection)
{
    size_t place = connection & CONNECTION_PLACE_MASK;
    uint64_t none = 0;
    while (shell->wires.size <= place * sizeof(none))
        buffer_append(&shell->wires, bytes_of(&none, sizeof(none)));
    return (uint64_t *)(void *)shell->wires.data + place;
}

struct wire *wire_of(struct deep *deep, unsigned who, connection_number connection, int *side)
{
    struct wire *wire = wire_find(deep, *connection_place(&deep->nodes[who], connection));
    for (*side = 0; wire != NULL && *side < 2; ++*side) {
        const struct wire_end *end = &wire->ends[*side];
        if (end->who == who && end->is_open && end->connection == connection) return wire;
    }
    return NULL;
}

static void wire_destroy(struct deep *deep, struct wire *wire)
{
    *wire_place(deep, wire->number) = NULL;
    list_remove(&wire->link);
    lease_grant_destroy(wire->ends[1].grant);
    buffer_fini(&wire->ends[0].waiting);
    buffer_fini(&wire->ends[1].waiting);
    memory_free(wire);
}

void wires_destroy(struct deep *deep)
{
    LIST_EACH(&deep->wires, struct wire, wire, link)
    {
        wire_destroy(deep, wire);
    }
    buffer_fini(&deep->wires_by_number);
}

static bool end_is_node(const struct wire_end *end)
{
    return end->who < DEEP_NODES_MAX;
}

static bool joins_sites(const struct deep *deep, const struct wire *wire)
{
    return deep->sites != NULL && end_is_node(&wire->ends[0]) && end_is_node(&wire->ends[1]) &&
           sites_which(deep->sites, wire->ends[0].who) !=
               sites_which(deep->sites, wire->ends[1].who);
}

bool wire_is_cut(const struct deep *deep, const struct wire *wire, int to_side)
{
    const struct wire_end *from = &wire->ends[1 - to_side];
    const struct wire_end *to = &wire->ends[to_side];
    if (!end_is_node(from) || !end_is_node(to)) return false;
    if (deep->cut[from->who][to->who] & (wire->is_bus ? CUT_BUS : CUT_DATA)) return true;
    return (wire->is_bus || joins_sites(deep, wire)) &&
           deep->cut[wire->ends[0].who][wire->ends[1].who] & CUT_DIALS;
}

/* An end hears of something: its event, never before what is already on its way there. */
static struct deep_event *schedule_at_end(struct deep *deep, struct wire *wire, int side,
                                          enum deep_event_type type)
{
    struct wire_end *end = &wire->ends[side];
    time_ms drawn_ms = deep->now_ms + draw_delay(deep); /* MAX would draw twice */
    time_ms at_ms = MAX(drawn_ms, end->last_ms);
    if (deep->lag_ms > 0 && end_is_node(&wire->ends[0])) {
        time_ms lag_ms = prng_between(&deep->prng, 0, deep->lag_ms);
        at_ms = MAX(at_ms, deep->now_ms + lag_ms);
    }
    if (joins_sites(deep, wire)) at_ms = MAX(at_ms, deep->now_ms + deep->sites->latency_ms);
    end->last_ms = at_ms;
    struct deep_event *event = deep_schedule(deep, at_ms - deep->now_ms, type);
    event->wire = wire->number;
    event->side = side;
    event->who = end->who;
    return event;
}

static void wire_fail(struct deep *deep, struct wire *wire, enum close_cause cause, time_ms in_ms)
{
    wire->ends[0].last_ms = deep->now_ms + in_ms;
    struct deep_event *event = schedule_at_end(deep, wire, 0, DEEP_CLOSED);
    event->cause = cause;
}

struct wire *wire_open(struct deep *deep, unsigned who, connection_number connection,
                       const char *ip, uint16_t port)
{
    struct wire *wire = memory_alloc_zero(sizeof(*wire));
    wire->number = deep->next_wire++;
    list_append(&deep->wires, &wire->link);
    buffer_append(&deep->wires_by_number, bytes_of(&wire, sizeof(wire)));
    if (who < DEEP_NODES_MAX) *connection_place(&deep->nodes[who], connection) = wire->number;
    wire->is_bus = port >= 10000;
    wire->is_proxied = port == DEEP_PROXY_PORT;
    uint32_t incarnation = who < DEEP_NODES_MAX ? deep->nodes[who].incarnation : 0;
    wire->ends[0] = (struct wire_end){
        .who = who, .incarnation = incarnation, .connection = connection, .is_open = true
    };
    unsigned target = deep->sites != NULL ? sites_route(deep->sites, ip) : node_by_ip(deep, ip);
    wire->ends[1].who = target;
    if (target == UINT32_MAX) {
        wire_fail(deep, wire, CLOSE_UNREACHABLE, CONNECT_TIMEOUT_MS);
        return wire;
    }
    const struct deep_node *shell = &deep->nodes[target];
    wire->ends[1].incarnation = shell->incarnation;
    bool is_cut = wire_is_cut(deep, wire, 0) || wire_is_cut(deep, wire, 1);
    bool is_rejected = is_cut && deep->cut[who][target] & CUT_REJECTS;
    if ((is_cut || shell->has_no_power) && !is_rejected)
        wire_fail(deep, wire, CLOSE_UNREACHABLE, CONNECT_TIMEOUT_MS);
    else if (shell->node == NULL || is_rejected)
        wire_fail(deep, wire, CLOSE_REFUSED, 0);
    else
        schedule_at_end(deep, wire, 0, DEEP_OPENED);
    return wire;
}

/* The link between two sites delivers packet by packet, so it can break within a record. */
static void send_slowly(struct deep *deep, struct wire *wire, int to, struct bytes bytes)
{
    struct wire_end *end = &wire->ends[to];
    for (size_t at = 0; at < bytes.size; at += PACKET_SIZE) {
        size_t size = MIN(bytes.size - at, PACKET_SIZE);
        time_ms sending_ms = (time_ms)(size / deep->sites->bytes_per_ms);
        end->last_ms = MAX(end->last_ms, deep->now_ms) + sending_ms;
        struct deep_event *event = schedule_at_end(deep, wire, to, DEEP_BYTES);
        buffer_append(&event->bytes, bytes_of(bytes.data + at, size));
    }
}

void wire_send(struct deep *deep, struct wire *wire, int from_side, struct bytes bytes)
{
    int to = 1 - from_side;
    if (!wire->ends[to].is_open) {
        /* Nobody is there any more: the host answers with a reset, unless it is silent. */
        unsigned who = wire->ends[to].who;
        bool is_silent = who < DEEP_NODES_MAX && deep->nodes[who].has_no_power;
        if (is_silent || wire->ends[from_side].has_ended) return;
        schedule_at_end(deep, wire, from_side, DEEP_CLOSED)->cause = CLOSE_RESET;
        return;
    }
    if (joins_sites(deep, wire)) {
        send_slowly(deep, wire, to, bytes);
        return;
    }
    struct deep_event *event = schedule_at_end(deep, wire, to, DEEP_BYTES);
    buffer_append(&event->bytes, bytes);
    if (deep->edit_bytes != NULL)
        deep->edit_bytes(wire->ends[from_side].who, wire->ends[to].who, &event->bytes);
    if (!end_is_node(&wire->ends[to])) event->author = look_author(deep, wire->ends[from_side].who);
}

void wire_end_output(struct deep *deep, struct wire *wire, int side)
{
    if (wire->ends[1 - side].is_open) schedule_at_end(deep, wire, 1 - side, DEEP_ENDED);
}

void wire_close(struct deep *deep, struct wire *wire, int side, enum close_cause cause)
{
    struct wire_end *mine = &wire->ends[side];
    struct wire_end *other = &wire->ends[1 - side];
    mine->is_open = false;
    if (other->is_open) {
        schedule_at_end(deep, wire, 1 - side, DEEP_CLOSED)->cause = cause;
        return;
    }
    /* Events that still name it find nothing. */
    wire_destroy(deep, wire);
}

void wires_of_dead(struct deep *deep, unsigned who, bool is_silent, uint64_t lost_from)
{
    LIST_EACH(&deep->wires, struct wire, wire, link)
    {
        /* A node that has taken another's address may be at both ends. */
        uint64_t number = wire->number;
        for (int side = 0; side < 2 && wire_find(deep, number) != NULL; side++) {
            if (wire->ends[side].who != who || !wire->ends[side].is_open) continue;
            wire->ends[1 - side].lost_from = lost_from;
            if (is_silent)
                wire->ends[side].is_open = false;
            else
                wire_close(deep, wire, side, CLOSE_BY_PEER);
        }
    }
}

void wires_drop_held(struct deep *deep, unsigned who)
{
    ensure(!deep_is_up(deep, who));
    LIST_EACH(&deep->wires, struct wire, wire, link)
    {
        for (int side = 0; side < 2; side++) {
            if (wire->ends[1 - side].who != who || !wire_is_cut(deep, wire, side)) continue;
            buffer_clear(&wire->ends[side].waiting);
            wire->ends[side].lost_from = 1;
        }
    }
}

/* ---- at the end --------------------------------------------------------------------------- */

static bool end_can_hear(const struct deep *deep, const struct wire *wire, int side)
{
    const struct wire_end *end = &wire->ends[side];
    if (end->is_held || wire_is_cut(deep, wire, side)) return false;
    if (!end_is_node(end)) return true;
    if (end->grant != NULL && deep->nodes[end->who].is_busy) return true;
    return node_shell_runs(&deep->nodes[end->who]);
}

/* Questions arrive whole here, so no input is left over. */
static void serve_seat(struct deep *deep, struct wire *wire, int side, struct bytes bytes)
{
    struct buffer input = { 0 }, output = { 0 };
    buffer_append(&input, bytes);
    time_ms now_ms = node_shell_clock(deep, &deep->nodes[wire->ends[side].who]).now_ms;
    if (!heartbeat_link_serve(wire->ends[side].grant, &input, now_ms, &output))
        wire_close(deep, wire, side, CLOSE_BY_PEER);
    else if (output.size > 0)
        wire_send(deep, wire, side, buffer_bytes(&output));
    buffer_fini(&input);
    buffer_fini(&output);
}

static void hear_bytes(struct deep *deep, struct wire *wire, int side, struct bytes bytes)
{
    struct wire_end *end = &wire->ends[side];
    if (end->grant != NULL) {
        serve_seat(deep, wire, side, bytes);
        return;
    }
    struct node_input input = { .type = NODE_RECEIVED,
                                .connection = end->connection,
                                .bytes = bytes };
    node_shell_turn(deep, &deep->nodes[end->who], &input, 1);
}

static void hear_end(struct deep *deep, struct wire *wire, int side, enum close_cause cause)
{
    struct wire_end *end = &wire->ends[side];
    unsigned who = end->who;
    connection_number connection = end->connection;
    end->is_open = false;
    end->has_ended = true;
    bool was_seated = end->grant != NULL;
    /* Other clients learn of a close when they send, or give up. These must be told. */
    bool tells = deep->options.has_proxy || deep->options.has_queries || deep->sites != NULL;
    if (tells && cause == CLOSE_LOCAL && wire->ends[1 - side].is_open)
        schedule_at_end(deep, wire, 1 - side, DEEP_CLOSED)->cause = CLOSE_BY_PEER;
    if (!wire->ends[1 - side].is_open) wire_destroy(deep, wire);
    if (was_seated) return;
    if (who >= DEEP_NODES_MAX) return; /* a client finds out at its next turn */
    struct node_input input = { .type = NODE_CLOSED, .connection = connection, .cause = cause };
    node_shell_turn(deep, &deep->nodes[who], &input, 1);
}

void wire_release(struct deep *deep, struct wire *wire, int side)
{
    struct wire_end *end = &wire->ends[side];
    uint64_t number = wire->number;
    if (end->waiting.size > 0 && end_can_hear(deep, wire, side)) {
        struct buffer bytes = end->waiting;
        buffer_init(&end->waiting);
        hear_bytes(deep, wire, side, buffer_bytes(&bytes));
        buffer_fini(&bytes);
        wire = wire_find(deep, number);
        if (wire == NULL) return;
        end = &wire->ends[side];
    }
    if (!end->is_open || end->waiting.size > 0 || !end_can_hear(deep, wire, side)) return;
    if (end->has_ended) {
        hear_end(deep, wire, side, end->ended);
    } else if (end->has_input_ended) {
        end->has_input_ended = false;
        struct node_input input = { .type = NODE_ENDED, .connection = end->connection };
        node_shell_turn(deep, &deep->nodes[end->who], &input, 1);
    }
}

static void accept_wire(struct deep *deep, struct wire *wire)
{
    struct wire_end *near = &wire->ends[0];
    struct wire_end *far = &wire->ends[1];
    struct deep_node *shell = &deep->nodes[far->who];
    struct endpoint_names names = { .remote_port = (uint16_t)(30000 + wire->number % 30000),
                                    .local_port = wire->is_bus ? 17000 : 7000,
                                    .fd = 10 };
    const char *remote = end_is_node(near) ? deep->nodes[near->who].ip : "10.0.1.1";
    snprintf(names.remote_ip, sizeof(names.remote_ip), "%s", remote);
    snprintf(names.local_ip, sizeof(names.local_ip), "%s", shell->ip);
    far->is_open = wire->is_established = true;
    enum connection_kind kind = wire->is_bus ? CONNECTION_BUS : CONNECTION_CLIENT;
    far->connection = node_accept(shell->node, wire->is_proxied ? CONNECTION_PROXIED : kind, &names,
                                  node_shell_clock(deep, shell));
    *connection_place(shell, far->connection) = wire->number;
    if (!end_is_node(near)) return;
    struct endpoint_names mine = names;
    snprintf(mine.remote_ip, sizeof(mine.remote_ip), "%s", shell->ip);
    snprintf(mine.local_ip, sizeof(mine.local_ip), "%s", remote);
    struct node_input input = { .type = NODE_CONNECTED,
                                .connection = near->connection,
                                .names = &mine };
    node_shell_turn(deep, &deep->nodes[near->who], &input, 1);
}

static void wire_opened(struct deep *deep, struct wire *wire)
{
    struct wire_end *near = &wire->ends[0];
    struct wire_end *far = &wire->ends[1];
    if (!near->is_open) return;
    if (end_is_node(near) && !node_shell_runs(&deep->nodes[near->who])) {
        /* A stopped process learns of it when it runs again. */
        struct deep_event *again = deep_schedule(deep, 50, DEEP_OPENED);
        again->wire = wire->number;
        return;
    }
    const struct deep_node *shell = &deep->nodes[far->who];
    if (shell->node == NULL || shell->incarnation != far->incarnation) {
        far->incarnation = shell->incarnation;
        wire_fail(deep, wire, CLOSE_REFUSED, 0);
        return;
    }
    accept_wire(deep, wire);
}

void wire_event(struct deep *deep, struct deep_event *event)
{
    struct wire *wire = wire_find(deep, event->wire);
    if (wire == NULL) return;
    if (event->type == DEEP_OPENED) {
        wire_opened(deep, wire);
        return;
    }
    struct wire_end *end = &wire->ends[event->side];
    if (!end->is_open) return;
    if (event->type == DEEP_CLOSED) {
        end->has_ended = true;
        end->ended = event->cause;
    } else if (event->type == DEEP_ENDED) {
        end->has_input_ended = true;
    } else if (end->lost_from != 0 && event->order >= end->lost_from && event->bytes.size > 0) {
        return;
    } else if (end->who == DEEP_CLIENT(DEEP_BACKUP_TOOL)) {
        backup_tool_received(deep, event);
        return;
    } else if (end->who >= DEEP_CLIENT(FIRST_QUERY_CLIENT)) {
        query_client_received(deep, end->who - DEEP_NODES_MAX, event);
        return;
    } else if (end->who >= DEEP_CLIENT(FIRST_LISTENER)) {
        listener_received(deep, end->who - DEEP_NODES_MAX, event);
        return;
    } else if (end->who >= DEEP_CLIENT(FIRST_PROXY_CLIENT)) {
        proxy_client_received(deep, end->who - DEEP_NODES_MAX, event);
        return;
    } else if (end->who >= DEEP_CLIENT(FIRST_SYNC_CLIENT)) {
        sync_client_received(deep, end->who - DEEP_NODES_MAX, event);
        return;
    } else if (!end_is_node(end) && deep->sites != NULL) {
        sites_client_received(deep->sites, end->who - DEEP_NODES_MAX, buffer_bytes(&event->bytes));
        return;
    } else if (!end_is_node(end)) {
        client_received(deep, end->who - DEEP_NODES_MAX, event);
        return;
    } else {
        buffer_append(&end->waiting, buffer_bytes(&event->bytes));
    }
    wire_release(deep, wire, event->side);
}

/* ---- faults ------------------------------------------------------------------------------- */

void deep_cut(struct deep *deep, node_set from, node_set to, unsigned what)
{
    for (unsigned one = 0; one < DEEP_NODES_MAX; one++)
        for (unsigned other = 0; other < DEEP_NODES_MAX; other++)
            if (one != other && from & NODE_BIT(one) && to & NODE_BIT(other))
                deep->cut[one][other] |= (uint8_t)what;
}

void deep_reject(struct deep *deep, node_set nodes, unsigned what)
{
    deep_cut(deep, nodes, ~nodes, what);
    deep_cut(deep, ~nodes, nodes, what | CUT_REJECTS);
    uint64_t last = deep->next_wire;
    for (uint64_t number = 1; number < last; number++)
        for (int side = 0; side < 2; side++) {
            struct wire *wire = wire_find(deep, number);
            if (wire == NULL || !wire->is_established || !wire->ends[side].is_open) continue;
            if (!wire_is_cut(deep, wire, side) || !(nodes & NODE_BIT(wire->ends[1 - side].who)))
                continue;
            if (!node_shell_runs(&deep->nodes[wire->ends[side].who])) continue;
            /* The other end hears of it when the cut is over. */
            schedule_at_end(deep, wire, 1 - side, DEEP_CLOSED)->cause = CLOSE_RESET;
            hear_end(deep, wire, side, CLOSE_RESET);
        }
}

void deep_heal(struct deep *deep)
{
    deep_mend(deep, ALL_NODES);
}

void deep_mend(struct deep *deep, node_set from)
{
    for (unsigned who = 0; who < DEEP_NODES_MAX; who++)
        if (from & NODE_BIT(who)) memset(deep->cut[who], 0, sizeof(deep->cut[who]));
    /* Releasing may end wires: by number, not by place. */
    uint64_t last = deep->next_wire;
    for (uint64_t number = 1; number < last; number++)
        for (int side = 0; side < 2; side++) {
            struct wire *wire = wire_find(deep, number);
            if (wire != NULL && wire->ends[side].is_open) wire_release(deep, wire, side);
        }
}
