/* The service of sentinel-port: its connections, their limits, and when its view of the shard is
 * refreshed.
 *
 * Requests are buffered when they arrive, and run at the end of the turn. By then the cluster core
 * has processed that turn's bus input and clock, so a node that wakes from a pause does not answer
 * from outdated state. */
#include "node/sentinel/sentinel.h"

#include "base/log.h"
#include "base/memory.h"
#include "base/number_map.h"
#include "node/bus/bus.h"
#include "node/core/state.h"
#include "node/sentinel/gather.h"

#define CLOSING_MS 10000 /* the time that a closing client gets to read its last replies */

#define DENIED                                                                                     \
    "-DENIED Eir is running in protected mode because protected mode is enabled and "              \
    "sentinel-password is not set. In this mode the Sentinel port only accepts connections from "  \
    "the loopback interface. To connect from elsewhere, set sentinel-password, or disable "        \
    "protected mode.\r\n"

struct sentinel_connection {
    struct sentinel_client client;
    struct link *link;    /* borrowed; the client's connection */
    struct list_link all; /* this connection's entry in the list service->connections */
    /* Links the connection into service->ready or service->waiting. It may be in neither list. */
    struct list_link queue;
    time_ms heard_ms;
    bool has_ended;
};

struct sentinel_port {
    struct sentinel sentinel;
    struct number_map by_number; /* maps a connection's number to its struct sentinel_connection */
    struct list connections;
    struct list ready;   /* the connections that have input to process or output to send */
    struct list waiting; /* Sentinel connections that wait until there is a primary to report */
    bool is_view_due;
    /* The last log message about the Sentinel port said that it refuses connections. */
    bool has_logged_refusal;
};

static struct sentinel_port *service_of(const struct node *node)
{
    return node->sentinel;
}

const struct sentinel *sentinel_of(const struct node *node)
{
    return &service_of(node)->sentinel;
}

void sentinel_reset_counters(struct node *node)
{
    service_of(node)->sentinel.counters = (struct sentinel_counters){ 0 };
}

/* Refreshes the Sentinel's name and password, which CONFIG SET may have replaced. */
static struct sentinel *prepare(struct node *node)
{
    struct sentinel *sentinel = &service_of(node)->sentinel;
    const struct config_standalone *config = &node->config->standalone;
    sentinel->name = config->sentinel_name;
    sentinel->password = config_secret_bytes(&config->sentinel_password);
    sentinel->port = (uint16_t)config->sentinel_port;
    sentinel->now_ms = node->clock.now_ms;
    return sentinel;
}

/* ---- connections ------------------------------------------------------------------------- */

static struct sentinel_connection *connection_of(const struct node *node, const struct link *link)
{
    struct sentinel_connection *connection =
        number_map_find(&service_of(node)->by_number, link->number);
    ensure(connection != NULL && connection->link == link);
    return connection;
}

static void enqueue(struct list *queue, struct sentinel_connection *connection)
{
    list_remove(&connection->queue);
    list_append(queue, &connection->queue);
}

/* Returns the error that refuses a new client of sentinel-port, or NULL. That port is often open
 * without a password, so its clients may take only half of maxclients. */
static const char *find_refusal(const struct node *node, const struct link *link)
{
    const struct config *config = node->config;
    int64_t count = sentinel_of(node)->client_count;
    if (count > (config->maxclients + 1) / 2 || clients_exceed_limit(node, 0))
        return "-ERR max number of clients reached\r\n";
    bool is_protected = config->protected_mode && config->standalone.sentinel_password.size == 0;
    return is_protected && !ip_is_loopback(link->names.remote_ip) ? DENIED : NULL;
}

static void sentinel_accepted(struct node *node, struct link *link)
{
    struct sentinel_port *service = service_of(node);
    struct sentinel *sentinel = prepare(node);
    struct sentinel_reader reader = { .is_ip6 = strchr(link->names.remote_ip, ':') != NULL,
                                      .is_tls = link->names.is_tls };
    bytes_to_text(bytes_text(link->names.local_ip), reader.local_ip, sizeof(reader.local_ip));
    struct sentinel_connection *connection = memory_alloc(sizeof(*connection));
    *connection = (struct sentinel_connection){ .link = link, .heard_ms = node->clock.now_ms };
    sentinel_client_init(sentinel, &connection->client, &reader, &link->output);
    number_map_put(&service->by_number, link->number, connection);
    list_append(&service->connections, &connection->all);
    list_link_init(&connection->queue);
    sentinel->client_count++;

    const char *refusal = find_refusal(node, link);
    if (refusal == NULL) return;
    sentinel->counters.rejected++;
    output_append(&link->output, bytes_text(refusal));
    node_link_close_flushed(node, link);
}

static void sentinel_secured(struct node *node, struct link *link, struct bytes names)
{
    connection_of(node, link)->client.reader.is_tls = true;
}

static void drop(struct node *node, struct link *link, const char *why)
{
    char address[LINK_ADDRESS_SIZE];
    node_link_print_remote(link, address);
    log_verbose("Client %s of the Sentinel port closed: %s", address, why);
    node_link_close(node, link);
}

static void sentinel_received(struct node *node, struct link *link, struct bytes bytes)
{
    struct sentinel_connection *connection = connection_of(node, link);
    connection->heard_ms = node->clock.now_ms;
    if (sentinel_client_feed(prepare(node), &connection->client, bytes))
        enqueue(&service_of(node)->ready, connection);
    else
        drop(node, link, "it has sent too much at once");
}

static void sentinel_ended(struct node *node, struct link *link)
{
    struct sentinel_connection *connection = connection_of(node, link);
    connection->has_ended = true;
    if (!link->is_closing) enqueue(&service_of(node)->ready, connection);
}

static void sentinel_closed(struct node *node, struct link *link, enum close_cause cause)
{
    node_link_release(node, link);
}

static void sentinel_released(struct node *node, struct link *link)
{
    struct sentinel_port *service = service_of(node);
    struct sentinel_connection *connection = connection_of(node, link);
    number_map_remove(&service->by_number, link->number);
    list_remove(&connection->all);
    list_remove(&connection->queue);
    sentinel_client_fini(&connection->client);
    memory_free(connection);
    service->sentinel.client_count--;
}

/* ---- the turn ---------------------------------------------------------------------------- */

static void publish(struct node *node, const struct sentinel_event *events, size_t count)
{
    struct sentinel_port *service = service_of(node);
    LIST_EACH(&service->connections, struct sentinel_connection, connection, all)
    {
        struct link *link = connection->link;
        if (connection->client.subscription_count == 0 || link->is_closing) continue;
        if (!sentinel_client_publish(&service->sentinel, &connection->client, events, count))
            drop(node, link, "it does not read its messages");
        else if (link->output.size > 0)
            node_link_wants_send(node, link);
    }
}

static void order_failover(struct node *node, struct sentinel_connection *connection)
{
    struct sentinel *sentinel = &service_of(node)->sentinel;
    const struct node_id *successor = &connection->client.successor;
    struct cluster_order order = { .type = ORDER_FAILOVER,
                                   .failover = FAILOVER_PLAIN,
                                   .now_ms = node->clock.now_ms,
                                   .wall_ms = node->clock.wall_ms };
    if (!node_id_equal(successor, &sentinel->monitor.view.nodes[0].id)) order.id = *successor;
    struct cluster_answer answer;
    bus_order(node, &order, &answer);
    sentinel_failover_reply(sentinel, &connection->client, answer.is_error ? answer.text : NULL);
    if (answer.is_error) return;
    char address[LINK_ADDRESS_SIZE];
    node_link_print_remote(connection->link, address);
    log_notice("SENTINEL FAILOVER from %s: replica %.*s is asked to take over", address,
               NODE_ID_SIZE, successor->hex);
}

static void serve(struct node *node, struct sentinel_connection *connection)
{
    struct sentinel_port *service = service_of(node);
    struct link *link = connection->link;
    enum client_state state;
    while ((state = sentinel_client_run(&service->sentinel, &connection->client)) ==
           CLIENT_WANTS_FAILOVER)
        order_failover(node, connection);
    if (state == CLIENT_IS_DROPPED) {
        drop(node, link, "it does not read its replies, or speaks HTTP");
        return;
    }
    if (state == CLIENT_WAITS) enqueue(&service->waiting, connection);
    if (state == CLIENT_CLOSES || (state == CLIENT_IDLE && connection->has_ended))
        node_link_close_flushed(node, link);
    else if (link->output.size > 0)
        node_link_wants_send(node, link);
}

static void serve_ready(struct node *node)
{
    struct sentinel_port *service = service_of(node);
    const struct sentinel *sentinel = &service->sentinel;
    uint64_t failovers = sentinel->counters.failovers;
    if (!sentinel->monitor.is_in_doubt || sentinel->now_ms >= sentinel_wait_ends_ms(sentinel))
        list_prepend_all(&service->ready, &service->waiting);
    LIST_EACH(&service->ready, struct sentinel_connection, connection, queue)
    {
        list_remove(&connection->queue);
        serve(node, connection);
    }
    if (sentinel->counters.failovers == failovers) return;
    const struct sentinel_node *primary = monitor_primary(&sentinel->monitor);
    struct sentinel_event event = { CHANNEL_TRY_FAILOVER, ROLE_PRIMARY, primary, primary, false };
    publish(node, &event, 1);
}

static void log_listening(struct node *node)
{
    struct sentinel_port *service = service_of(node);
    const struct monitor *monitor = &service->sentinel.monitor;
    if (service->has_logged_refusal != monitor->is_listening) return;
    service->has_logged_refusal = !monitor->is_listening;
    if (monitor->is_listening)
        log_notice("The Sentinel port accepts connections");
    else
        log_notice("The Sentinel port refuses connections, so that clients ask another node: %s",
                   monitor->view.doubt);
}

static bool is_used(const struct node *node)
{
    if (node->cluster == NULL) return false;
    return node->config->standalone.sentinel_port != 0 || sentinel_of(node)->client_count > 0;
}

/* Refreshes the cluster state that sentinel-port reports: on a client's request, after a change of
 * the cluster, and from the cron. While it is uncertain who is primary, this is done in every turn,
 * because a lease or a PONG can settle that without causing a refresh. */
static void sentinel_turn(struct node *node)
{
    struct sentinel_port *service = service_of(node);
    struct monitor *monitor = &service->sentinel.monitor;
    bool is_awaited = monitor->is_in_doubt && is_used(node);
    if (!service->is_view_due && !is_awaited && list_is_empty(&service->ready)) return;
    service->is_view_due = false;
    prepare(node);
    monitor_update(monitor, sentinel_gather(node), node->clock.now_ms);
    log_listening(node);
    if (monitor->event_count > 0) publish(node, monitor->events, monitor->event_count);
    serve_ready(node);
}

static void want_view(struct node *node)
{
    service_of(node)->is_view_due = is_used(node);
}

static void sentinel_configure(struct node *node, enum config_stage stage, uint32_t areas)
{
    want_view(node);
}

static void sentinel_slots_changed(struct node *node, struct permit *permit)
{
    want_view(node);
}

/* As on the client port, subscribers have no idle timeout. While sentinel-port refuses connections,
 * subscribers stay connected, and are told when a primary is known again. Other clients are closed
 * during that time, so they try the next node without the retries that follow an error. */
static void sentinel_cron(struct node *node)
{
    want_view(node);
    const struct sentinel *sentinel = sentinel_of(node);
    bool is_shut =
        !sentinel->monitor.is_listening && node->clock.now_ms >= sentinel_wait_ends_ms(sentinel);
    time_ms idle_ms = node->config->timeout_s * 1000;
    LIST_EACH(&service_of(node)->connections, struct sentinel_connection, connection, all)
    {
        time_ms silent_ms = node_waited_ms(node, connection->heard_ms);
        bool may_close = connection->client.subscription_count == 0;
        bool is_idle = !connection->link->is_closing && !list_link_is_in(&connection->queue);
        if (connection->link->is_closing && silent_ms > CLOSING_MS)
            drop(node, connection->link, "it does not read its last replies");
        else if (idle_ms > 0 && silent_ms > idle_ms && may_close)
            drop(node, connection->link, "it was idle for longer than timeout");
        else if (is_shut && is_idle && may_close)
            node_link_close_flushed(node, connection->link);
    }
}

static time_ms sentinel_deadline(const struct node *node)
{
    const struct sentinel_port *service = service_of(node);
    const struct monitor *monitor = &service->sentinel.monitor;
    bool may_shut = monitor->is_in_doubt && monitor->is_listening &&
                    !monitor->view.is_doubt_shared && is_used(node);
    if (!may_shut && list_is_empty(&service->waiting)) return TIME_NEVER;
    return sentinel_wait_ends_ms(&service->sentinel);
}

static void sentinel_create(struct node *node)
{
    struct sentinel_port *service = service_of(node);
    list_init(&service->connections);
    list_init(&service->ready);
    list_init(&service->waiting);
    service->sentinel.started_ms = node->started.now_ms;
    service->sentinel.measure = node->options.measure;
}

static void sentinel_destroy(struct node *node)
{
    struct sentinel_port *service = service_of(node);
    LIST_EACH(&service->connections, struct sentinel_connection, connection, all)
    {
        node_link_release(node, connection->link);
    }
    number_map_fini(&service->by_number);
    monitor_fini(&service->sentinel.monitor);
}

static const struct connection_handler sentinel_connections = {
    .kind = CONNECTION_SENTINEL,
    .accepted = sentinel_accepted,
    .secured = sentinel_secured,
    .received = sentinel_received,
    .ended = sentinel_ended,
    .closed = sentinel_closed,
    .released = sentinel_released,
};

const struct service sentinel_service = {
    .name = "sentinel",
    SERVICE_FIELD(sentinel),
    .create = sentinel_create,
    .destroy = sentinel_destroy,
    .configure = sentinel_configure,
    .turn[PHASE_CRON] = sentinel_cron,
    .turn[PHASE_AFTER_CLIENTS] = sentinel_turn,
    .deadline = sentinel_deadline,
    .connections = &sentinel_connections,
    .slots_changed = sentinel_slots_changed,
};
