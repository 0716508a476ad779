/* Connections: numbers of the node on one side, places of the loop on the other. */
#include "server/internal.h"

#include "base/ensure.h"
#include "base/log.h"
#include "base/memory.h"
#include "node/bus/heartbeat_links.h"
#include "os/socket.h"
#include "server/heartbeat_responder.h"

/* The relay tells a slow client from a stalled one by what the socket takes. Without a limit, a
 * full socket takes nothing until the client has read a third of its buffer, which is megabytes. */
#define RELAYED_UNSENT_MAX (32 * KIB)

struct connection *connection_put(struct server *server, connection_number number,
                                  loop_handle handle)
{
    size_t place = number & CONNECTION_PLACE_MASK;
    if (place >= server->connection_capacity) {
        size_t capacity = MAX(place + 1, MAX(server->connection_capacity * 2, 64));
        server->connections =
            memory_realloc(server->connections, capacity * sizeof(struct connection));
        memset(server->connections + server->connection_capacity, 0,
               (capacity - server->connection_capacity) * sizeof(struct connection));
        server->connection_capacity = capacity;
    }
    struct connection *connection = &server->connections[place];
    /* For the node its place was free already. Its peer calls again. */
    if (connection->handoff != NULL) connection_forget(server, connection);
    *connection = (struct connection){ .number = number, .handle = handle };
    return connection;
}

void connection_end_secure(struct server *server, connection_number number)
{
    const struct connection *connection = connection_find(server, number);
    if (connection == NULL) return;
    if (connection_is_of_client(connection) && connection->is_up && connection->has_said_goodbye)
        server_add_input(server, NODE_ENDED)->connection = number;
    else
        connection_end(server, number);
}

/* True when all is gone. */
static bool send_plain(struct server *server, struct connection *connection)
{
    connection_number number = connection->number;
    if (!connection->is_up) return false;
    for (;;) {
        const struct output *output = node_output(server->node, number);
        if (output == NULL || output->size == 0) return true;
        struct iovec slices[SLICES_A_SEND];
        size_t count = output_slices(output, slices, SLICES_A_SEND);
        size_t total = 0;
        size_t most = node_sendable(server->node, number);
        for (size_t i = 0; i < count; i++) {
            slices[i].iov_len = MIN(slices[i].iov_len, most - total);
            total += slices[i].iov_len;
            if (total == most) count = i + 1;
        }
        size_t sent = loop_send(server->loop, connection->handle, slices, count);
        if (sent > 0) node_sent(server->node, number, sent);
        if (sent == total) continue;
        connection->is_sending = true;
        return false;
    }
}

/* Clients that a failover closes may be in the middle of a pipeline. */
static void end_flushed(struct server *server, struct connection *connection)
{
    if (connection->kind == CONNECTION_PROXIED ||
        (config_hides_cluster(node_config(server->node)) &&
         (connection_is_of_client(connection) || connection->kind == CONNECTION_RELAY))) {
        if (connection->secure != NULL) secure_shutdown(server, connection);
        lingering_adopt(server, connection->handle);
        connection->handle = LOOP_HANDLE_NONE;
    }
    connection_end(server, connection->number);
}

void connection_send(struct server *server, connection_number number)
{
    struct connection *connection = connection_find(server, number);
    if (connection == NULL) return;
    if (connection->handle == LOOP_HANDLE_NONE) {
        if (connection->thread != 0) io_order_send(server, connection);
        return;
    }
    if (connection->is_sending) return;
    if (connection->closes_when_sent) server->is_ending = true;
    bool is_gone = connection->secure != NULL ? secure_send(server, connection)
                                              : send_plain(server, connection);
    if (!is_gone) return;
    if (connection->closes_when_sent) {
        end_flushed(server, connection);
    } else if (connection->ends_when_sent) {
        connection->ends_when_sent = false;
        (void)loop_end_output(server->loop, connection->handle);
    }
}

/* It never came up: the node hears it with the coming turn. */
static void connection_fail(struct server *server, connection_number number, enum err err)
{
    struct node_input *input = server_add_input(server, NODE_CLOSED);
    input->connection = number;
    input->cause = err == ERR_REFUSED ? CLOSE_REFUSED : CLOSE_UNREACHABLE;
}

static bool wants_tls(struct server *server, const struct connection *connection,
                      const struct node_effect *effect)
{
    const struct config *config = node_config(server->node);
    if (connection->kind == CONNECTION_SOURCE) return config->tls_replication;
    if (connection->kind == CONNECTION_TARGET) return config->tls_cluster;
    if (connection->kind != CONNECTION_BUS) return effect->is_tls;
    return config->tls_cluster || bus_gate_requires_tls(server, connection->peer);
}

static bool has_room_to_dial(struct server *server, const struct connection *connection)
{
    bool is_hop = connection_kind_is_hop(connection->kind);
    return descriptors_make_room(server, is_hop ? BUDGET_CLIENT : BUDGET_LINK);
}

void connection_open(struct server *server, const struct node_effect *effect)
{
    struct socket_address address = { .port = effect->port };
    bytes_to_text(bytes_text(effect->host), address.ip, sizeof(address.ip));
    bool is_name = !socket_is_numeric(&address);
    struct connection *connection = connection_put(server, effect->connection, LOOP_HANDLE_NONE);
    connection->kind = (uint8_t)effect->kind;
    connection->is_ours = true;
    connection->port = effect->port;
    connection->peer = bus_gate_peer(effect->host, effect->port);

    const struct tls_setup *setup = server->encryption.keyring.setup;
    enum err err = ERR_NONE;
    if (config_is_unreachable(node_config(server->node), effect->port))
        err = ERR_UNREACHABLE;
    else if (!wants_tls(server, connection, effect))
        connection->is_unjudged = effect->kind == CONNECTION_BUS;
    else if (setup != NULL)
        secure_attach(server, connection, tls_connect(setup, is_name ? effect->host : NULL));
    else
        err = ERR_UNSUPPORTED; /* a CONFIG SET is half done: never in the clear instead */

    if (!err && is_name) dialing_begin(server, connection, effect->host, effect->port);
    if (!err && !is_name && !has_room_to_dial(server, connection)) err = ERR_NO_FILES;
    if (!err && !is_name) err = dial(server, &address, effect->connection, &connection->handle);
    if (!err) return;
    connection_forget(server, connection);
    connection_fail(server, effect->connection, err);
}

void connection_resolved(struct server *server, struct resolved *resolved)
{
    struct connection *connection = connection_find(server, resolved->token);
    if (connection == NULL) { /* the node gave it up meanwhile */
        resolved_fini(resolved);
        return;
    }
    enum err cause = ERR_NO_FILES;
    if (!has_room_to_dial(server, connection))
        resolved_fini(resolved);
    else if (dialing_resolved(server, connection, resolved, &cause))
        return;
    connection_number number = connection->number;
    connection_forget(server, connection);
    connection_fail(server, number, cause);
}

void connection_close(struct server *server, connection_number number)
{
    struct connection *connection = connection_find(server, number);
    if (connection != NULL) connection_forget(server, connection);
}

void connection_close_flushed(struct server *server, connection_number number)
{
    struct connection *connection = connection_find(server, number);
    if (connection == NULL) return;
    connection->closes_when_sent = connection->stays_on_main = true;
    /* A client that is refused must not keep its socket by saying nothing. */
    if (connection->is_unjudged && connection_is_of_client(connection)) {
        connection->is_unjudged = false;
        connection->is_up = true;
    }
    if (connection_is_of_client(connection) && secure_is_in_handshake(connection))
        descriptors_add_surplus(server, connection);
    connection_send(server, number);
}

void connection_end_output(struct server *server, connection_number number)
{
    struct connection *connection = connection_find(server, number);
    if (connection == NULL) return;
    connection->ends_when_sent = connection->stays_on_main = true;
    connection_send(server, number);
}

void connection_hold(struct server *server, connection_number number, bool is_held)
{
    struct connection *connection = connection_find(server, number);
    if (connection == NULL || !connection->is_up) return;
    connection->is_held = is_held;
    if (connection->thread != 0)
        io_order_hold(server, connection);
    else if (connection->handle != LOOP_HANDLE_NONE)
        loop_hold(server->loop, connection->handle, is_held);
}

void connection_prefer(struct server *server, connection_number number)
{
    struct connection *connection = connection_find(server, number);
    if (connection == NULL || !connection->is_up) return;
    connection->is_preferred = connection->stays_on_main = true;
    connection->must_return = connection->thread != 0;
    if (connection->must_return)
        io_order_send(server, connection);
    else if (connection->handle != LOOP_HANDLE_NONE)
        loop_prefer(server->loop, connection->handle);
}

/* Without the thread the link is closed. Its peer calls again, and that is the next attempt. */
static bool start_responder(struct server *server)
{
    if (server->responder == NULL) server->responder = heartbeat_responder_create();
    if (server->responder == NULL && !server->lacks_responder)
        log_warning("Failed to start the thread that answers heartbeats; trying again. Check the "
                    "limits on threads, memory and open files");
    server->lacks_responder = server->responder == NULL;
    return server->responder != NULL;
}

static void hand_over_if_idle(struct server *server, struct connection *connection)
{
    const struct handoff *handoff = connection->handoff;
    if (handoff == NULL || connection->is_sending) return;
    bool can_move = connection->is_up && start_responder(server);
    int fd = can_move ? loop_take_socket(server->loop, connection->handle) : -1;
    if (fd >= 0) {
        connection->handle = LOOP_HANDLE_NONE;
        struct tls_link *tls = connection->secure ? secure_take_link(connection->secure) : NULL;
        heartbeat_responder_adopt(server->responder, fd, tls, lease_grant_share(handoff->grant),
                                  buffer_bytes(&handoff->first));
    }
    connection_forget(server, connection);
}

void connection_to_responder(struct server *server, const struct node_effect *effect)
{
    struct handoff *handoff = memory_alloc(sizeof(*handoff));
    *handoff = (struct handoff){ .grant = effect->grant, .first = effect->first };
    struct connection *connection = connection_find(server, effect->connection);
    if (connection == NULL) {
        handoff_destroy(handoff);
        return;
    }
    connection->handoff = handoff;
    /* What is being sent plain was the node's, and is gone: the peer calls again. */
    if (connection->is_sending && connection->secure == NULL)
        connection_forget(server, connection);
    else
        hand_over_if_idle(server, connection);
}

static struct endpoint_names *names_of(struct server *server, const struct loop_event *event)
{
    ensure(server->names_used < EVENTS_A_TURN);
    struct endpoint_names *names = &server->names[server->names_used++];
    memset(names, 0, sizeof(*names));
    struct socket_address remote;
    struct socket_address local;
    names->fd = loop_names(server->loop, event->handle, &remote, &local);
    names->is_unix = remote.is_unix;
    if (names->is_unix) return names;
    bytes_to_text(bytes_text(remote.ip), names->remote_ip, sizeof(names->remote_ip));
    bytes_to_text(bytes_text(local.ip), names->local_ip, sizeof(names->local_ip));
    names->remote_port = remote.port;
    names->local_port = local.port;
    return names;
}

static void accept_tls(struct server *server, struct connection *connection,
                       const struct endpoint_names *names)
{
    static const enum tls_demand demands[] = {
        [CONFIG_TLS_AUTH_NO] = TLS_ASKS_NOTHING,
        [CONFIG_TLS_AUTH_OPTIONAL] = TLS_ASKS_CERTIFICATE,
        [CONFIG_TLS_AUTH_YES] = TLS_NEEDS_CERTIFICATE,
    };
    enum tls_demand demand = demands[node_config(server->node)->tls_auth_clients];
    if (connection->kind == CONNECTION_BUS) demand = TLS_NEEDS_CERTIFICATE;
    secure_attach(server, connection, tls_accept(server->encryption.keyring.setup, demand));
    secure_begin(server, connection, names);
}

static enum connection_kind kind_of_listener(uint64_t tag)
{
    if (tag == TAG_PRIMARY_LISTENER) return CONNECTION_RELAYED;
    if (tag == TAG_PROXY_LISTENER) return CONNECTION_PROXIED;
    if (tag == TAG_SENTINEL_LISTENER) return CONNECTION_SENTINEL;
    return tag == TAG_BUS_LISTENER ? CONNECTION_BUS : CONNECTION_CLIENT;
}

static void accept_placed(struct server *server, const struct loop_event *event)
{
    const struct config *config = node_config(server->node);
    enum connection_kind kind = kind_of_listener(event->tag);
    /* The others speak what the client ports speak. If that is both, the first byte tells. */
    bool may_be_tls = kind != CONNECTION_CLIENT && kind != CONNECTION_BUS && config->tls_port != 0;
    struct endpoint_names *names = names_of(server, event);
    names->is_tls = event->tag == TAG_TLS_LISTENER || (may_be_tls && config->port == 0);
    if ((names->is_tls || may_be_tls) && server->encryption.keyring.setup == NULL) {
        loop_close(server->loop, event->handle); /* the way back from a failed CONFIG SET failed */
        return;
    }
    connection_number number = node_accept(server->node, kind, names, server->clock);
    if (number == 0) {
        loop_close(server->loop, event->handle);
        return;
    }
    loop_set_tag(server->loop, event->handle, number);
    struct connection *connection = connection_put(server, number, event->handle);
    connection->kind = (uint8_t)kind;
    connection->is_unjudged = kind == CONNECTION_BUS || (may_be_tls && !names->is_tls);
    connection->is_up = !connection->is_unjudged;
    if (names->is_tls) accept_tls(server, connection, names);
    if (connection->is_up) loop_allow_half_close(server->loop, event->handle);
    if (kind == CONNECTION_RELAYED) socket_limit_unsent(names->fd, RELAYED_UNSENT_MAX);
    int64_t keepalive_s = config->tcp_keepalive_s;
    if (keepalive_s > 0 && !names->is_unix)
        loop_set_keepalive(server->loop, event->handle, (int)keepalive_s);
    if (kind == CONNECTION_BUS) descriptors_add_surplus(server, connection);
}

void connection_accepted(struct server *server, const struct loop_event *event)
{
    struct loop_event placed = *event;
    if (event->handle == LOOP_HANDLE_NONE) {
        bool is_bus = event->tag == TAG_BUS_LISTENER;
        bool is_plain =
            event->tag == TAG_CLIENT_LISTENER || node_config(server->node)->tls_port == 0;
        struct bytes refusal =
            is_plain && !is_bus ? BYTES("-ERR max number of clients reached\r\n") : BYTES_EMPTY;
        int fd = (int)event->count;
        if (!descriptors_admit(server, is_bus ? BUDGET_CALLER : BUDGET_CLIENT, refusal, &fd))
            return;
        placed.handle = loop_put_socket(server->loop, fd, 0);
        if (is_bus) loop_prefer(server->loop, placed.handle);
    }
    accept_placed(server, &placed);
}

static enum close_cause close_cause_of(enum err err)
{
    switch (err) {
    case ERR_CLOSED: return CLOSE_BY_PEER;
    case ERR_REFUSED: return CLOSE_REFUSED;
    case ERR_UNREACHABLE: return CLOSE_UNREACHABLE;
    default: return CLOSE_RESET;
    }
}

static void connection_lost(struct server *server, struct connection *connection,
                            const struct loop_event *event)
{
    enum err cause = event->cause;
    if (dialing_goes_on(server, connection, &cause)) return;
    connection->handle = LOOP_HANDLE_NONE; /* free already: it must not be closed again */
    if (connection->secure != NULL && secure_lingers(connection)) return;
    connection_forget(server, connection);
    struct node_input *input = server_add_input(server, NODE_CLOSED);
    input->connection = event->tag;
    input->cause = close_cause_of(cause);
}

/* An idle hop may be a blocked worker's, whose job the primary has sent into a cut. So it outlasts
 * a cut of ten minutes, as a client's own connection does with the default of tcp-keepalive. */
#define HOP_PROBES_MS 600000
/* A firewall or NAT can forget one hop of the proxy while the member answers on all others. TCP
 * would try for a quarter of an hour, and all subscribers of a node may depend on that hop. Each
 * hop is checked once in a round, so it ends within 30 s. */
#define HOP_CUT_MS   25000
#define HOP_ROUND_MS 4000
#define HOP_STEP_MS  100

void connections_end_cut_hops(struct server *server)
{
    time_ms passed_ms = MIN(server->clock.now_ms - server->hops_checked_ms, HOP_ROUND_MS);
    if (passed_ms < HOP_STEP_MS) return;
    server->hops_checked_ms = server->clock.now_ms;
    size_t capacity = server->connection_capacity;
    size_t count = (capacity * (size_t)passed_ms + HOP_ROUND_MS - 1) / HOP_ROUND_MS;
    for (; count > 0; count--) {
        server->hops_checked_place = (server->hops_checked_place + 1) % capacity;
        const struct connection *connection = &server->connections[server->hops_checked_place];
        /* An I/O thread may just have closed the descriptor, and another socket have its number.
         * That does no harm: the question changes nothing, and this hop has ended anyway. */
        if (connection->is_checked && socket_is_cut(connection->checked_fd, HOP_CUT_MS))
            connection_end(server, connection->number);
    }
}

void connection_watch_path(struct server *server, connection_number number)
{
    struct connection *connection = connection_find(server, number);
    if (connection == NULL || !connection->is_up) return;
    connection->needs_watch = connection->must_return = connection->thread != 0;
    if (connection->must_return)
        io_order_send(server, connection);
    else if (connection->handle != LOOP_HANDLE_NONE)
        socket_probe_for(loop_descriptor(server->loop, connection->handle), HOP_PROBES_MS);
}

static void connection_made(struct server *server, struct connection *connection,
                            const struct loop_event *event)
{
    if (!connection_kind_is_hop(connection->kind))
        loop_prefer(server->loop, event->handle); /* a link of the bus, or to our primary */
    if (connection->dialing != NULL) dialing_note_answer(server, connection->dialing);
    struct endpoint_names *names = names_of(server, event);
    if (connection_kind_is_hop(connection->kind)) {
        /* Short-lived clients would leave all local ports in TIME_WAIT. And after a cut the kernel
         * would deliver requests that were given up, behind the client's newer ones. */
        socket_reset_at_close(names->fd);
        socket_probe_for(names->fd, HOP_PROBES_MS);
        connection->is_checked = connection->kind == CONNECTION_HOP;
        connection->checked_fd = names->fd;
    }
    names->is_tls = connection->secure != NULL;
    if (names->is_tls)
        secure_begin(server, connection, names);
    else
        connection->is_up = true;
    if (secure_delays_connected(connection)) return;
    struct node_input *input = server_add_input(server, NODE_CONNECTED);
    input->connection = event->tag;
    input->names = names;
}

/* No request begins with the first byte of a TLS handshake. */
static void judge_client(struct server *server, struct connection *connection,
                         const struct loop_event *event)
{
    if (event->bytes.data[0] == TLS_HANDSHAKE && server->encryption.keyring.setup != NULL)
        accept_tls(server, connection, names_of(server, event));
    else
        loop_allow_half_close(server->loop, event->handle);
}

/* False: it is gone. */
static bool judge(struct server *server, struct connection *connection,
                  const struct loop_event *event)
{
    connection->is_unjudged = false;
    connection->is_up = true;
    if (connection_is_of_client(connection)) {
        judge_client(server, connection, event);
        return true;
    }
    enum bus_verdict verdict = bus_gate_judge(server, connection, event->bytes.data[0]);
    if (verdict == BUS_ENCRYPTED) accept_tls(server, connection, names_of(server, event));
    if (verdict == BUS_REFUSED) connection_end(server, connection->number);
    return verdict != BUS_REFUSED;
}

static void connection_received(struct server *server, struct connection *connection,
                                const struct loop_event *event)
{
    if (connection->dialing != NULL) dialing_note_answer(server, connection->dialing);
    if (connection->is_unjudged && !judge(server, connection, event)) return;
    if (connection->secure != NULL) {
        if (secure_received(server, connection, event->bytes)) connection_send(server, event->tag);
    } else if (!connection->closes_when_sent) {
        struct node_input *input = server_add_input(server, NODE_RECEIVED);
        input->connection = event->tag;
        input->bytes = event->bytes;
    }
}

void connection_event(struct server *server, const struct loop_event *event)
{
    struct connection *connection = connection_find(server, event->tag);
    if (connection == NULL) return; /* the node closed it meanwhile */

    switch (event->type) {
    case LOOP_CONNECTED: connection_made(server, connection, event); break;
    case LOOP_RECEIVED: connection_received(server, connection, event); break;
    case LOOP_SENT:
        connection->is_sending = false;
        if (connection->secure != NULL)
            secure_sent(connection->secure, event->count);
        else if (event->count > 0)
            node_sent(server->node, event->tag, event->count);
        connection_send(server, event->tag);
        hand_over_if_idle(server, connection);
        break;
    case LOOP_ENDED: server_add_input(server, NODE_ENDED)->connection = event->tag; break;
    case LOOP_CLOSED: connection_lost(server, connection, event); break;
    case LOOP_ACCEPTED: /* of listeners and of the loop itself */
    case LOOP_SIGNALLED:
    case LOOP_WOKEN: ensure_unreachable();
    }
}
