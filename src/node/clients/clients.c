/* Sessions: bytes of clients into the engine, and out of it replies, writes to replicate, and
 * messages to publish. */
#include "node/clients/clients.h"

#include "base/memory.h"
#include "cluster/codec/stats.h"
#include "cluster/view.h"
#include "engine/acl/acl.h"
#include "node/aof/aof.h"
#include "node/clients/acl_store.h"
#include "node/clients/client_memory.h"
#include "node/clients/limits.h"
#include "node/clients/stalled.h"
#include "node/core/commit.h"
#include "node/core/effects.h"
#include "node/core/events.h"
#include "node/core/state.h"
#include "node/migrate/import.h"
#include "node/migrate/migrate.h"
#include "node/repl/feed.h"
#include "node/repl/follow.h"
#include "repl/primary.h"
#include <stdio.h>

static void refuse_client(struct node *node, struct link *link, const char *text)
{
    output_append(&link->session->output, bytes_text(text));
    session_close(node->engine, link->session, SESSION_CLOSES_FLUSHED);
    node->traffic.connections_rejected++;
}

/* Protected mode keeps strangers out, and a replica is none. What shows that is an open link of the
 * bus with a member at the same address: more than an address in the table, for somebody answers
 * there. Others on that machine may replicate too, but their own node has these data already. */
static bool member_speaks_from(const struct node *node, const char *ip)
{
    for (uint32_t place = 0; place < node->links.count && node->cluster != NULL; place++) {
        const struct link *link = node->links.items[place];
        struct node_id id;
        if (!node_link_is_open_bus(link) || !link->is_admitted) continue;
        if (strcmp(link->names.remote_ip, ip) != 0) continue;
        if (!cluster_link_peer(node->cluster, link->bus_link, &id)) continue;
        size_t index = (size_t)cluster_peer_find(node->cluster, &id);
        if (!(cluster_peer_flags(node->cluster, index) & NODE_HANDSHAKE)) return true;
    }
    return false;
}

static enum endpoint_kind endpoint_kind_of(const struct endpoint_names *names)
{
    if (strchr(names->remote_ip, ':') != NULL) return names->is_tls ? ENDPOINT_TLS6 : ENDPOINT_TCP6;
    return names->is_tls ? ENDPOINT_TLS4 : ENDPOINT_TCP4;
}

/* Clients that time out during a long pause and connect again must not lock the others out: the
 * one that left first gives up its place, and its requests. False: there is none. */
static bool drop_oldest_ended(struct node *node)
{
    struct link *link = LIST_FIRST(&node->clients.ended, struct link, ended_link);
    if (link == NULL) return false;
    log_verbose("Client id=%llu addr=%s has disconnected; its pending requests are dropped to "
                "stay within maxclients",
                (unsigned long long)link->session->id, link->session->address);
    list_remove(&link->ended_link);
    session_close(node->engine, link->session, SESSION_CLOSES_NOW);
    return true;
}

static int64_t free_places(const struct node *node)
{
    int64_t links = (int64_t)node->links.bus_count + node->links.relay_count;
    links += node->links.sentinel_count;
    return node->config->maxclients - node->clients.count - links;
}

bool clients_exceed_limit(const struct node *node, unsigned more)
{
    return free_places(node) - limits_free_reserve(node) < more;
}

static void create_session(struct node *node, struct link *link)
{
    char address[LINK_ADDRESS_SIZE];
    char local[LINK_ADDRESS_SIZE];
    const struct endpoint_names *names = &link->names;
    node_link_print_remote(link, address);
    node_link_print_local(link, local);
    if (names->is_unix) {
        /* As Valkey prints it, which takes path and port for an IPv6 address. */
        snprintf(address, sizeof(address), "[%.55s:0]:0", node->config->unixsocket);
        memcpy(local, address, sizeof(local));
    }
    struct session_options options = {
        .kind = SESSION_CLIENT,
        .connection = link->number,
        .host = link,
        .address = address,
        .local_address = local,
        .fd = names->fd,
        .endpoint_kind = endpoint_kind_of(names),
        .is_tls = names->is_tls,
        .is_unix = names->is_unix,
    };
    link->session = session_create(node->engine, &options, node->clock.now_ms);
    link->stalled_since_ms = node->clock.now_ms; /* never before it came */
    node->traffic.connections_received++;
    node->clients.count++;
    limits_add_client(node, link);
    list_link_init(&link->ended_link);
}

static void admit(struct node *node, struct link *link)
{
    const struct endpoint_names *names = &link->names;
    bool is_full =
        link->session->is_priority ? free_places(node) < 0 : clients_exceed_limit(node, 0);
    if (is_full && !drop_oldest_ended(node)) {
        refuse_client(node, link,
                      config_has_slots(node->config)
                          ? "-ERR max number of clients + cluster connections reached\r\n"
                          : "-ERR max number of clients reached\r\n");
        return;
    }
    bool is_protected =
        node->config->protected_mode && engine_acl(node->engine)->default_user->takes_any_password;
    bool is_local = names->is_unix || ip_is_loopback(names->remote_ip);
    if (!is_protected || (is_local && !link->session->has_remote_hop)) return;
    if (!link->wants_primary && member_speaks_from(node, names->remote_ip))
        link->session->flags |= SESSION_REPLICATES;
    else
        refuse_client(node, link, "-" SESSION_DENIED "\r\n");
}

static void clients_accept(struct node *node, struct link *link)
{
    create_session(node, link);
    admit(node, link);
}

void clients_adopt(struct node *node, struct link *link, const struct primary_client *client)
{
    ensure(link->session == NULL && link->output.size == 0);
    node_link_change_kind(node, link, CONNECTION_CLIENT);
    output_fini(&link->output);
    link->wants_primary = link->has_spoken = true;
    create_session(node, link);
    struct session *session = link->session;
    session->is_relayed = client->is_relayed;
    session->has_remote_hop = client->has_remote_hop;
    output_append(&session->output, client->greeting);
    if (client->greeting.size > 0) session_has_output(node->engine, session);
    admit(node, link);
    if (session->close == SESSION_STAYS) acl_store_on_certificate(node, session, client->users);
}

/* Takes the connection apart; the shell has closed it, or is told to. */
static void client_forget(struct node *node, struct link *link)
{
    if (link->follower != NULL) feed_closed(node, link);
    client_memory_forget(node, link);
    if (list_link_is_in(&link->ended_link)) list_remove(&link->ended_link);
    struct session *session = link->session;
    limits_remove_client(node, session);
    link->session = NULL; /* first: a crash report walks the links */
    session_destroy(node->engine, session);
    node->clients.count--;
}

/* False: the connection is no client's. Its session has run nothing, and is destroyed, so the
 * relayed client inherits nothing from it. */
static bool take_first_bytes(struct node *node, struct link *link, struct bytes bytes)
{
    link->has_spoken = true;
    if (node->cluster == NULL || link->session->close != SESSION_STAYS) return true;
    if (!bytes_starts_with(bytes, bytes_of(&(char){ CLIENTS_RELAY_BYTE }, 1))) {
        acl_store_on_certificate(node, link->session, buffer_bytes(&link->input));
        buffer_fini(&link->input);
        return true;
    }
    ensure(link->deferred_for == 0);
    client_forget(node, link);
    if (node->traffic.connections_received > 0) node->traffic.connections_received--;
    node_link_change_kind(node, link, CONNECTION_RELAYED);
    node->services.connections[CONNECTION_RELAYED]->received(node, link, bytes);
    return false;
}

static void clients_received(struct node *node, struct link *link, struct bytes bytes)
{
    if (!link->has_spoken && !take_first_bytes(node, link, bytes)) return;
    if (link->session->flags & SESSION_IMPORTS) {
        slot_import_received(node, link, bytes);
        return;
    }
    /* A replica that loads for long sends nothing but newlines, which are no command. */
    if (link->follower != NULL)
        primary_heard(node->primary, link->follower, node->clock.now_ms);
    else
        node->client_heard_ms = node->clock.now_ms;
    link->received_ms = node->clock.now_ms;
    struct clients *clients = &node->clients;
    if (clients->batch_count == clients->batch_capacity) {
        clients->batch_capacity = clients->batch_capacity ? clients->batch_capacity * 2 : 64;
        clients->batch =
            memory_realloc(clients->batch, clients->batch_capacity * sizeof(struct engine_input));
    }
    clients->batch[clients->batch_count++] =
        (struct engine_input){ .session = link->session, .bytes = bytes };
    node->traffic.net_in += bytes.size;
    node->traffic.reads++;
}

/* False: none of its requests is left to be executed. */
static bool stays_for_requests(struct node *node, struct link *link)
{
    if (!link->session->has_ended) {
        session_end_input(node->engine, link->session);
        list_append(&node->clients.ended, &link->ended_link);
    }
    return session_has_requests(link->session);
}

/* `echo SET a 1 | nc ...` closes its side at once, and waits for the reply. */
static bool is_owed_replies(const struct link *link)
{
    const struct session *session = link->session;
    return !link->is_gone && session->kind == SESSION_CLIENT && session->output.size > 0;
}

/* The client has closed its side, or the connection is gone. Requests that arrived whole are
 * executed in both cases, however long they must wait. */
static void clients_ended(struct node *node, struct link *link)
{
    ensure(link->kind == CONNECTION_CLIENT);
    if (!stays_for_requests(node, link) && !is_owed_replies(link)) clients_close(node, link);
}

static void clients_closed(struct node *node, struct link *link, enum close_cause cause)
{
    link->is_gone = true;
    /* The proxy has told its client that these requests are in doubt, and later ones may follow. */
    bool is_hop = link->session->intercept.origin == ORIGIN_HOP;
    if (!is_hop && stays_for_requests(node, link))
        link->session->flags |= SESSION_REPLY_OFF;
    else
        clients_close(node, link);
}

/* Those whose last request has run, or waits in a command that blocks. */
static void close_ended(struct node *node)
{
    LIST_EACH(&node->clients.ended, struct link, link, ended_link)
    {
        if (session_has_requests(link->session)) continue;
        list_remove(&link->ended_link);
        session_close(node->engine, link->session,
                      is_owed_replies(link) ? SESSION_CLOSES_FLUSHED : SESSION_CLOSES_NOW);
    }
}

void clients_close(struct node *node, struct link *link)
{
    client_forget(node, link);
    node_link_close(node, link);
}

/* A client that sends faster than it may be served feels it as a full window. */
static void clients_hold(struct node *node)
{
    struct session *session;
    while ((session = engine_take_flow(node->engine)) != NULL) {
        struct link *link = session->host;
        if (link->is_held == session->is_full || link->is_gone) continue;
        link->is_held = session->is_full;
        node_add_effect(node, link->is_held ? NODE_HOLD : NODE_UNHOLD)->connection = link->number;
    }
}

void clients_fini(struct node *node)
{
    for (uint32_t place = 0; place < node->links.count; place++) {
        struct link *link = node->links.items[place];
        if (link->number != 0 && link->session != NULL) client_forget(node, link);
    }
    memory_free(node->clients.batch);
}

static void clients_turn(struct node *node)
{
    size_t count = node->clients.batch_count;
    node->clients.batch_count = 0;
    engine_turn(node->engine, node_engine_clock(node), node->clients.batch, count);
    clients_hold(node);
    if (client_memory_limit(node) == 0) return;
    for (size_t i = 0; i < count; i++)
        client_memory_measure(node, node->clients.batch[i].session->host);
}

/* The backlog of a replica is its primary's stream and nothing else: what clients wrote here would
 * move its offset on, and a link that is taken up again would go on at a wrong place. */
bool clients_are_heard(void *host, uint64_t *offset)
{
    const struct node *node = host;
    *offset = (uint64_t)backlog_lineage(node->backlog)->offset;
    if (node->aof->recorder.batch != NULL) return true; /* the log hears a replica, too */
    bool has_reader = backlog_is_started(node->backlog) || slot_jobs_run(&node->migrations->jobs) ||
                      events_await_write(node->events);
    return has_reader && !node_is_replica(node);
}

/* A client of primary-port that has come back before its name led to the active site must be closed
 * once more. It first gets the whole reply to its transaction. A proxy closes its own clients, and
 * tools that see the cluster mean this site. */
static bool is_at_wrong_site(const struct link *link, const struct session *session)
{
    if (!session->was_refused_by_standby || !link->wants_primary) return false;
    if (session->intercept.origin == ORIGIN_HOP || session->has_cluster_view) return false;
    return !(session->flags & SESSION_MULTI) && !session->is_suspended;
}

static void take_ready(struct node *node, bool is_bounded)
{
    struct session *session;
    while ((session = engine_take_ready(node->engine)) != NULL) {
        struct link *link = node_link_find(node, session->connection);
        if (link == NULL) continue; /* a session without a connection */
        if (is_bounded && link->kind == CONNECTION_CLIENT) client_memory_measure(node, link);
        if (session->fault != FAULT_NONE) limits_tell_fault(node, session);
        if (session->uncommitted != NULL) commit_defer_uncommitted(node, link);
        if (session->has_published) commit_defer_for_publication(node, link);
        if (is_at_wrong_site(link, session))
            session_close(node->engine, session, SESSION_CLOSES_FLUSHED);
        bool closes_now = session->close == SESSION_CLOSES_NOW ||
                          (session->close == SESSION_CLOSES_FLUSHED && link->is_gone);
        if (link->kind == CONNECTION_PRIMARY)
            follow_cut(node, link);
        else if (closes_now || limits_are_passed(node, link))
            clients_close(node, link);
        else if (session->close == SESSION_CLOSES_FLUSHED)
            node_link_close_flushed(node, link);
        else
            node_link_wants_send(node, link);
    }
}

static void clients_take_ready(struct node *node)
{
    bool is_bounded = client_memory_limit(node) > 0;
    commit_release_replies(node, clients_close);
    stalled_close_over_bound(node);
    engine_settle(node->engine);
    close_ended(node);
    take_ready(node, is_bounded);
    if (is_bounded && client_memory_evict(node)) take_ready(node, is_bounded);
}

/* ---- the service -------------------------------------------------------------------------- */

static void clients_create(struct node *node)
{
    list_init(&node->clients.ended);
    maxmemory_warn(node);
}

/* Where the certificate may be a relay's, the login waits for the first bytes: that of a member
 * names no user, and each relayed connection would add an entry to ACL LOG. */
static void clients_secured(struct node *node, struct link *link, struct bytes names)
{
    link->session->flags |= SESSION_TLS;
    if (node->cluster != NULL && !link->has_spoken)
        buffer_append(&link->input, names);
    else
        acl_store_on_certificate(node, link->session, names);
}

static const struct connection_handler client_connections = {
    .kind = CONNECTION_CLIENT,
    .accepted = clients_accept,
    .secured = clients_secured,
    .received = clients_received,
    .ended = clients_ended,
    .closed = clients_closed,
};

static void clients_add_stats(const struct node *node, struct node_stats *stats)
{
    stats->client_count = (uint32_t)node->clients.count;
    if (stats->problem[0] == 0 && clients_exceed_limit(node, 1))
        bytes_to_text(BYTES("It has reached maxclients, and accepts no connections."),
                      stats->problem, sizeof(stats->problem));
}

const struct service clients_service = {
    .name = "clients",
    .create = clients_create,
    .turn[PHASE_CLIENTS] = clients_turn,
    .turn[PHASE_REPLIES] = clients_take_ready,
    .connections = &client_connections,
    .add_stats = clients_add_stats,
};
