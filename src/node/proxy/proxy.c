/* The proxy service: accepts the clients of proxy-port and the connections from other nodes'
 * proxies (hops), schedules the clients, and keeps the connections within maxclients. */
#include "node/proxy/proxy.h"

#include "base/error_text.h"
#include "base/log.h"
#include "base/memory.h"
#include "cluster/group_view.h"
#include "cluster/view.h"
#include "node/proxy/internal.h"
#include "node/publish/proxy_reports.h"

#define HOP_IDLE_MS 60000
/* The most connections that the proxy opens to cluster members in one turn. Thousands of connects
 * in one turn would starve the bus, and overflow the members' listen backlogs. */
#define OPENINGS_PER_TURN 64
/* Each run of the cron checks one in this many of the proxy's connections to members, so each is
 * checked about every ten seconds. */
#define HOP_LOOK_PART 100
/* Idle connections between proxies and members are closed while less than 1/HEADROOM_PART of
 * maxclients is free. */
#define HEADROOM_PART  8
#define SHORTAGE_LOOKS 32
/* How often the proxy rechecks the members while one of them is late in answering. Requests for
 * that member may be failing at once, so its return must be noticed before the next cron. */
#define LATE_REVIEW_MS 10
/* A node that has just started may not have heard from all other nodes yet. The proxy delays
 * PUBLISH for their first answers, for at most this long after the node first has a quorum. */
#define FIRST_ANSWERS_MS 250

static const char why_cut_off[] = "this node has no quorum";

/* ---- clients ------------------------------------------------------------------------------- */

static void client_end_input(struct engine *engine, struct session *session)
{
    struct node *node = engine_host(engine);
    struct proxy_client *client = session->intercept.state;
    const struct proxy_request *first = pipeline_first(&client->pipeline);
    client->has_given_up = first != NULL && node->clock.now_ms - first->since_ms >= HALF_CLOSE_MS;
    session->drops_blocking = client->has_given_up;
    forward_make_due(node, client);
}

static void client_destroy(struct engine *engine, struct session *session)
{
    struct node *node = engine_host(engine);
    struct proxy_client *client = session->intercept.state;
    forward_fini(node, client);
    list_remove(&client->in_proxy);
    list_remove(&client->in_subscribing);
    node->proxy->client_count--;
    memory_free(client);
}

static const struct interceptor interceptor = {
    .offer = intake_offer,
    .end_input = client_end_input,
    .take_tracking = intake_take_tracking,
    .destroy = client_destroy,
};

static void client_create(struct node *node, struct session *session)
{
    struct proxy_client *client = memory_alloc_zero(sizeof(*client));
    client->session = session;
    client->state_version = 1;
    pipeline_init(&client->pipeline);
    heap_node_init(&client->timer);
    list_init(&client->hops);
    list_link_init(&client->in_due);
    list_link_init(&client->in_subscribing);
    list_link_init(&client->in_queue);
    list_link_init(&client->in_broadcasts);
    list_append(&node->proxy->clients, &client->in_proxy);
    node->proxy->client_count++;
    session->flags |= SESSION_INTERCEPTED;
    session->intercept =
        (struct interception){ .by = &interceptor, .state = client, .origin = ORIGIN_PROXY_PORT };
}

static bool has_port(const struct node *node)
{
    return node->config->standalone.proxy_port != 0 && node->cluster != NULL;
}

/* Closes proxy-port and its clients for the static reason `why`, or opens the port if that is
 * NULL. */
static void set_closed(struct node *node, const char *why)
{
    struct proxy *proxy = node->proxy;
    if (why == proxy->why_closed) return;
    bool was_open = proxy->why_closed == NULL;
    proxy->why_closed = why;
    if (why == NULL)
        log_notice("Accepting new clients of proxy-port again");
    else if (has_port(node))
        (node->is_stopping ? log_notice : log_warning)("Refusing new clients of proxy-port: %s",
                                                       why);
    if (!was_open) return;
    if (proxy->client_count > 0)
        log_notice("Closing %zu clients of proxy-port: %s", proxy->client_count, why);
    LIST_EACH(&proxy->clients, struct proxy_client, client, in_proxy)
    forward_make_due(node, client);
}

static const char *why_in_doubt(const struct node *node)
{
    if (!node->has_begun) return "this node is loading its data";
    struct group_view group;
    cluster_group_view(node->cluster, &group);
    if (group.mode != MODE_CONSENSUS) return "proxy-port needs a cluster in consensus mode";
    if (!group.is_member || cluster_has_removed_me(node->cluster))
        return "this node is not a member of the cluster";
    return group.has_quorum ? NULL : why_cut_off;
}

/* Allows PUBLISH on proxy-port once this node has a quorum, and all nodes have answered it since
 * its start or have had the time to. From then on, those nodes would notice if this node crashed.
 * PUBLISH is allowed even during loading, because messages need only the bus. */
static void review_publishing(struct node *node)
{
    struct group_view group;
    cluster_group_view(node->cluster, &group);
    if (!group.has_quorum) return;
    if (node->proxy->first_quorum_ms == 0) node->proxy->first_quorum_ms = node->clock.now_ms;
    bool is_early = node_waited_ms(node, node->proxy->first_quorum_ms) < FIRST_ANSWERS_MS;
    for (size_t index = 1; is_early && index < cluster_peer_count(node->cluster); index++)
        if (cluster_peer_answered_ms(node->cluster, index) == 0) return;
    node->proxy->may_publish = true;
    LIST_EACH(&node->proxy->clients, struct proxy_client, client, in_proxy)
    forward_make_due(node, client);
}

/* A handshake does not count, because a seed may prove to be this node itself. */
static bool knows_other_node(const struct cluster *cluster)
{
    for (size_t index = 1; index < cluster_peer_count(cluster); index++)
        if (!(cluster_peer_flags(cluster, index) & NODE_HANDSHAKE)) return true;
    return false;
}

/* A node that is cut off hears of no failover. When it has not known the cluster's state for
 * proxy-timeout, it closes its clients, so that they can try another node. */
static void review_quorum(struct node *node)
{
    struct proxy *proxy = node->proxy;
    const char *why = why_in_doubt(node);
    if (!proxy->may_publish) review_publishing(node);
    if (why == NULL || proxy->doubted_ms == 0)
        proxy->doubted_ms = why != NULL ? node->clock.now_ms : 0;
    /* A node that was removed from the cluster closes its proxy clients at once, without waiting
     * for proxy-timeout. Their PUBLISH would reach no other node, and subscribers would miss those
     * messages without knowing it. */
    bool is_alone = !knows_other_node(node->cluster);
    proxy->had_others |= !is_alone;
    bool has_left = cluster_has_removed_me(node->cluster) || (is_alone && proxy->had_others);
    if (!has_left && node->clock.now_ms - proxy->doubted_ms < proxy_timeout_ms(node)) why = NULL;
    /* Also send the clients away if the proxy's own connections show that this node is cut off. A
     * node that is no voter would otherwise notice a lost quorum only after the node timeout. */
    if (why == NULL && contact_is_cut_off(proxy)) why = why_cut_off;
    if (!node->is_stopping) set_closed(node, why);
}

/* Closes a new client, after sending `error` unless that is NULL. A client that was accepted just
 * before proxy-port closed gets no error: every library reconnects after a plain close, whereas a
 * Celery worker exits if its first command gets an error. */
static void refuse_client(struct node *node, struct session *session, const char *error)
{
    if (error != NULL) resp_error(&session->writer, error);
    session_close(node->engine, session, SESSION_CLOSES_FLUSHED);
    node->traffic.connections_rejected++;
}

static void proxy_accepted(struct node *node, struct link *link)
{
    struct proxy *proxy = node->proxy;
    clients_adopt(node, link,
                  &(struct primary_client){ .greeting = BYTES_EMPTY, .users = BYTES_EMPTY });
    struct session *session = link->session;
    if (session->close != SESSION_STAYS) return;
    if (!proxy->may_publish && node->cluster != NULL) review_publishing(node);
    /* Keep a quarter of maxclients free: if clients took all connections, the proxy could open none
     * to forward their requests. */
    if ((int64_t)proxy->client_count >= node->config->maxclients - node->config->maxclients / 4)
        refuse_client(node, session, error_proxy_full);
    else if (proxy->why_closed != NULL)
        refuse_client(node, session, NULL);
    else
        client_create(node, session);
    if (link->names.local_ip[0] != '\0')
        memcpy(proxy->own_ip, link->names.local_ip, sizeof(proxy->own_ip));
}

/* ---- turns --------------------------------------------------------------------------------- */

/* Whether the proxy has ever had a client or a gather. From then on it keeps track of which members
 * answer even while no client is connected, because some clients connect anew for each request. */
static bool is_in_use(const struct proxy *proxy)
{
    return proxy->client_count > 0 || proxy->owners != NULL ||
           !list_is_empty(&proxy->gathers.waiting);
}

static bool can_serve_queue(const struct node *node)
{
    return !list_is_empty(&node->proxy->queue) && proxy_hops_have_room(node);
}

/* Closes the clients of a site that has become the standby. A library looks its server's name up
 * again only when its connection ends. The port stays open, because a standby serves reads. */
static void follow_site(struct node *node)
{
    struct proxy *proxy = node->proxy;
    bool has_yielded = node->is_standby && !proxy->was_standby;
    proxy->was_standby = node->is_standby;
    if (!has_yielded || proxy->client_count == 0) return;
    log_notice("Closing %zu clients of proxy-port: this cluster is no longer active",
               proxy->client_count);
    LIST_EACH(&proxy->clients, struct proxy_client, client, in_proxy)
    forward_send_away(node, client);
}

static void settle_clients(struct node *node)
{
    struct proxy *proxy = node->proxy;
    follow_site(node);
    if (proxy->client_count == 0) (void)proxy_reports_take_gap(node);
    if (!is_in_use(proxy)) return;
    if (proxy->subscriptions.count > 0 && doubts_metadata_version(node) != proxy->metadata_version)
        proxy->is_map_stale = true;
    if (proxy->is_map_stale) {
        proxy_peers_refresh(node);
        if (has_port(node)) review_quorum(node);
    } else if (proxy->has_late_member &&
               node->clock.now_ms - proxy->reviewed_ms >= LATE_REVIEW_MS) {
        contact_review(node);
    }
    proxy_subscriptions_turn(node);
    struct heap_node *timer;
    while ((timer = heap_take_due(&proxy->timers, node->clock.now_ms)) != NULL)
        forward_make_due(node, CONTAINER_OF(timer, struct proxy_client, timer));
    while (proxy->openings_left > 0 && can_serve_queue(node))
        forward_give_turn(node, LIST_FIRST(&proxy->queue, struct proxy_client, in_queue));
    while (!list_is_empty(&proxy->due))
        forward_settle(node, LIST_FIRST(&proxy->due, struct proxy_client, in_due));
    gathers_settle(node);
}

/* Closes hops (connections between a proxy and a member) while the node is near maxclients. A hop
 * from another node's proxy is gone only in the turn after it is closed, so this function counts
 * those closes itself.
 *
 * Blocked clients, such as queue workers, may be waiting for a client that needs a connection. So
 * if no idle hop is found, blocked clients take turns to give up their hops, and poll instead. */
static void make_room(struct node *node)
{
    const struct proxy *proxy = node->proxy;
    unsigned wanted = (unsigned)(node->config->maxclients / HEADROOM_PART) + 1;
    bool has_own = proxy->hop_count > 0, has_served = proxy->served_count > 0;
    while ((has_own || has_served) && wanted > 0 && clients_exceed_limit(node, wanted)) {
        has_own = has_own && proxy_hops_close_idle(node, SHORTAGE_LOOKS, 0);
        has_served = has_served && (served_close_unneeded(node, SHORTAGE_LOOKS, false) ||
                                    served_close_unneeded(node, SHORTAGE_LOOKS, !has_own));
        wanted -= has_served;
    }
}

/* When the node is near maxclients, frees connections to other members on which this proxy's
 * clients are blocked. This runs in the cron and not in every turn, because each such connection
 * stays open until its member has answered. */
static void evict_blocked(struct node *node)
{
    unsigned wanted = (unsigned)(node->config->maxclients / HEADROOM_PART) + 1;
    if (!clients_exceed_limit(node, wanted)) return;
    unsigned lacking = 0;
    while (lacking < wanted && clients_exceed_limit(node, wanted - lacking)) lacking++;
    forward_evict_blocked(node, lacking);
}

static void proxy_after_clients(struct node *node)
{
    settle_clients(node);
    read_index_turn(node);
}

static void proxy_before_clients(struct node *node)
{
    struct proxy *proxy = node->proxy;
    proxy->openings_left = OPENINGS_PER_TURN;
    if (proxy->served_count + proxy->hop_count > 0) make_room(node);
    read_index_resume(node);
    struct session *session;
    enum hop_trust trust;
    while ((session = relay_take_hop(node, &trust)) != NULL)
        if (session->close == SESSION_STAYS) served_adopt(node, session, trust);
    if (node->is_stopping) set_closed(node, "this node is stopping");
    /* Check the quorum now, so that proxy-port opens in the turn in which CLUSTER INFO shows a
     * quorum, and not at the next cron. */
    if (proxy->why_closed != NULL && has_port(node)) review_quorum(node);
    settle_clients(node);
}

/* When a primary's outage begins, closes the subscribed proxy clients that use its pinned
 * databases, as the restart of a stand-alone server would. Celery needs this: a worker whose other
 * connections fail stops fetching jobs, and starts over only when its subscription ends. */
static void close_subscribers_of(struct node *node, struct proxy_peer *peer)
{
    peer->is_outage_new = false;
    LIST_EACH(&node->proxy->clients, struct proxy_client, client, in_proxy)
    {
        int32_t slot = proxy_client_pinned_slot(node, client);
        if (slot == PART_NO_SLOT || !session_is_subscriber(client->session)) continue;
        if (proxy_peer_owns(node->proxy, peer, slot)) forward_send_away(node, client);
    }
}

static void proxy_cron(struct node *node)
{
    struct proxy *proxy = node->proxy;
    if (proxy->hop_count > 0) evict_blocked(node);
    if (is_in_use(proxy)) (proxy->is_map_stale ? proxy_peers_refresh : contact_review)(node);
    if (has_port(node)) review_quorum(node);
    if (!is_in_use(proxy)) return;
    gathers_review(node);
    contact_send_pings(node);
    fanout_follow_failovers(node);
    forward_cover_broadcasts(node);
    for (size_t i = 0; i < proxy->peer_count; i++) {
        proxy_hops_close_parked(node, proxy->peers[i]);
        if (proxy->peers[i]->is_outage_new) close_subscribers_of(node, proxy->peers[i]);
    }
    proxy_hops_drop_overdue(node);
    for (size_t left = proxy->hop_count / HOP_LOOK_PART + 1; left > 0; left--)
        (void)proxy_hops_close_idle(node, 1, HOP_IDLE_MS);
    proxy_subscriptions_cron(node);
}

static time_ms proxy_deadline(const struct node *node)
{
    const struct proxy *proxy = node->proxy;
    if (!list_is_empty(&proxy->due) || !list_is_empty(&proxy->gathers.due) || can_serve_queue(node))
        return node->clock.now_ms;
    return MIN(heap_due_ms(&proxy->timers), heap_due_ms(&proxy->gathers.timers));
}

static void proxy_slots_changed(struct node *node, struct permit *permit)
{
    node->proxy->is_map_stale = true;
    node->proxy->owned.is_known = false;
}

bool proxy_is_open(const struct node *node)
{
    return node->proxy->why_closed == NULL;
}

bool proxy_prepare_stop(struct node *node)
{
    served_close_all(node);
    return node->proxy->served_count + node->proxy->client_count > 0;
}

struct proxy_view proxy_look(const struct node *node)
{
    const struct proxy *proxy = node->proxy;
    struct proxy_view view = { .client_count = proxy->client_count,
                               .waiting_count = proxy->timers.count,
                               .hop_count = proxy->hop_count,
                               .served_count = proxy->served_count };
    LIST_EACH(&proxy->opening, struct proxy_hop, hop, in_proxy)
    {
        view.opening_count += !list_is_empty(&hop->sent);
    }
    for (size_t i = 0; i < proxy->peer_count; i++) {
        view.probe_count += proxy->peers[i]->probe != NULL;
        LIST_EACH(&proxy->peers[i]->parked, struct proxy_hop, hop, in_client) view.parked_count++;
    }
    return view;
}

/* ---- the service --------------------------------------------------------------------------- */

static void proxy_create(struct node *node)
{
    struct proxy *proxy = node->proxy;
    list_init(&proxy->clients);
    list_init(&proxy->due);
    list_init(&proxy->queue);
    list_init(&proxy->opening);
    list_init(&proxy->open);
    list_init(&proxy->served);
    list_init(&proxy->broadcasts);
    list_init(&proxy->reads.unasked);
    list_init(&proxy->reads.asked);
    heap_init(&proxy->timers);
    gathers_init(&proxy->gathers);
    proxy->is_map_stale = true;
    proxy_subscriptions_init(node);
}

static void proxy_destroy(struct node *node)
{
    struct proxy *proxy = node->proxy;
    ensure(proxy->client_count == 0 && proxy->served_count == 0);
    gathers_fini(&proxy->gathers);
    for (size_t i = 0; i < proxy->peer_count; i++)
        LIST_EACH(&proxy->peers[i]->hops, struct proxy_hop, hop, in_peer)
        {
            if (hop->is_pooled)
                proxy_hop_drop(node, hop, "");
            else
                proxy_hop_destroy(node, hop);
        }
    ensure(proxy->hop_count == 0);
    proxy_subscriptions_fini(&proxy->subscriptions);
    proxy_peers_fini(proxy);
    draft_fini(&proxy->draft);
    heap_fini(&proxy->timers);
}

/* A connection to proxy-port becomes a client connection as soon as it is accepted, so this handler
 * gets no input. */
static const struct connection_handler proxied_connections = {
    .kind = CONNECTION_PROXIED,
    .accepted = proxy_accepted,
};

const struct service proxy_service = {
    .name = "proxy",
    SERVICE_FIELD(proxy),
    .create = proxy_create,
    .destroy = proxy_destroy,
    .turn[PHASE_CRON] = proxy_cron,
    .turn[PHASE_CLIENTS] = proxy_before_clients,
    .turn[PHASE_AFTER_CLIENTS] = proxy_after_clients,
    .deadline = proxy_deadline,
    .role_changed = served_on_role_changed,
    .slots_changed = proxy_slots_changed,
    .connections = &proxied_connections,
};
