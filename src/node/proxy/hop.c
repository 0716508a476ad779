/* A hop: the proxy's connection to a member's client port. It tells the member who the client is,
 * with the handshake of primary-port's relay, and splits the member's output into whole replies.
 *
 * The proxy never stops reading a hop, since that would deadlock a client that writes its whole
 * pipeline before it reads. Only whole replies are passed on, so that a read can be repeated
 * whenever a connection is lost, and a Pub/Sub message never lands inside a reply. */
#include "node/proxy/internal.h"

#include "base/log.h"
#include "base/memory.h"
#include "base/test_hooks.h"
#include "cluster/view.h"
#include "engine/acl/acl.h"
#include "node/proxy/proxy.h"
#include "node/relay/protocol.h"

#define RETRY_MS       10
#define WARN_PERIOD_MS 10000
/* How long the proxy keeps a connection to a member for reuse ("parked") after the client that used
 * it has left. This helps applications that open a new connection for each request. */
#define PARKED_MS 1000
/* How many of its idle connections to primaries the proxy examines, at most, to find one that it
 * can reuse for a client's host. */
#define PARKED_LOOKS 64
/* While the proxy is opening connections to primaries (hops), it begins another only if
 * 1/RESERVE_PART of maxclients stays free for those being opened. This reserve is smaller than the
 * share that proxy.c keeps free by closing idle hops. */
#define RESERVE_PART 10
/* A hop that a client can do without leaves more free than proxy.c would close it for. */
#define SPARE_PART 4

static const char why_no_key[] = "the nodes have not proved the same cluster-secret, requirepass "
                                 "or primaryauth";

bool proxy_may_warn(struct node *node)
{
    struct proxy *proxy = node->proxy;
    if (proxy->warned_ms != 0 && node->clock.now_ms - proxy->warned_ms < WARN_PERIOD_MS)
        return false;
    proxy->warned_ms = node->clock.now_ms;
    return true;
}

struct hop_state proxy_state_of(const struct node *node, const struct session *session)
{
    uint32_t flags = session->flags;
    enum hop_sync sync = flags & SESSION_SYNC ? HOP_SYNC_ON : HOP_SYNC_OFF;
    return (struct hop_state){
        .user = bytes_text(session->user->name),
        .answers_ping = true,
        .is_user_open = acl_user_is_open(session->user),
        .db = (uint32_t)session->db,
        .is_pinned = keyspace_is_pinned(node->keyspace, (uint32_t)session->db),
        .is_resp3 = session->writer.protocol == 3,
        .is_no_touch = flags & SESSION_NO_TOUCH,
        .library = session->library,
        .sync = flags & SESSION_SYNC_CHOSEN ? sync : HOP_SYNC_DEFAULT,
    };
}

void proxy_why_print(struct bytes why, char into[PROXY_WHY_SIZE])
{
    if (why.size == 0) return;
    /* The reason may end up in an error for the client, which must not look like a redirect. */
    if (frame_is_redirect(why)) why = BYTES("the slot is moving to another node");
    bytes_to_text(why, into, PROXY_WHY_SIZE);
    for (char *at = into; *at != '\0'; at++)
        if (*at < ' ' || *at > '~') *at = ' ';
}

/* ---- opening ------------------------------------------------------------------------------- */

static const struct endpoint_names *names_of(const struct proxy_client *client)
{
    const struct link *link = client->session->host;
    return &link->names;
}

/* Returns a local address at which a client of proxy-port or another node has connected. The
 * announced address may lead through a NAT, or be unknown. */
static const char *own_ip(const struct node *node)
{
    if (node->proxy->own_ip[0] != '\0') return node->proxy->own_ip;
    for (uint32_t place = 0; place < node->links.count; place++) {
        const struct link *link = node->links.items[place];
        if (node_link_is_open_bus(link) && !node_link_is_outbound(link))
            return link->names.local_ip;
    }
    return "127.0.0.1";
}

static struct address address_of(const struct node *node, const struct cluster_peer_view *view,
                                 bool is_myself)
{
    if (!is_myself) return view->address;
    struct address address = { .port = (uint16_t)node->config->port,
                               .port_other = (uint16_t)node->config->tls_port };
    bytes_to_text(bytes_text(own_ip(node)), address.ip, sizeof(address.ip));
    return address;
}

/* Whether maxclients lets the proxy begin to open hops (connections to members) for another client.
 * The last free connections are reserved for clients whose hops are already being opened. A hop to
 * this node itself takes two connections. */
bool proxy_hops_have_room(const struct node *node)
{
    bool is_alone = list_is_empty(&node->proxy->opening);
    unsigned reserve = is_alone ? 0 : (unsigned)(node->config->maxclients / RESERVE_PART);
    return !clients_exceed_limit(node, reserve + 1);
}

bool proxy_hops_have_spare_room(const struct node *node)
{
    return !clients_exceed_limit(node, (unsigned)(node->config->maxclients / SPARE_PART) + 1);
}

static const char *why_no_attempt(struct node *node, struct proxy_peer *peer, bool is_linked)
{
    if (node->clock.now_ms < peer->retry_ms) return peer->failure;
    if (clients_exceed_limit(node, 1)) return "the node of proxy-port has reached maxclients";
    if (relay_find_key(node, &peer->id, &peer->asked_ms) != NULL) return NULL;
    return is_linked ? why_no_key : "the primary is down, or its bus port cannot be reached";
}

struct proxy_hop *proxy_hop_create(struct node *node, struct proxy_peer *peer,
                                   struct proxy_client *client, const char **why)
{
    const struct config *config = node->config;
    ptrdiff_t index = cluster_peer_find(node->cluster, &peer->id);
    *why = "the node was removed from the cluster";
    if (index < 0) return NULL;
    struct cluster_peer_view view;
    cluster_peer_view(node->cluster, (size_t)index, &view);
    *why = why_no_attempt(node, peer, view.is_connected && !peer->is_silent_on_bus);
    if (*why != NULL) return NULL;
    struct address address = address_of(node, &view, peer->is_myself);
    bool is_tls = config->tls_replication || config->tls_cluster || address.port == 0 ||
                  (client != NULL && names_of(client)->is_tls);
    if (is_tls && address.port_other == 0) {
        *why = "the primary has no tls-port";
        return NULL;
    }
    if (peer->retry_ms != 0) peer->retry_ms = node->clock.now_ms + RETRY_MS;

    uint16_t port = is_tls ? address.port_other : address.port;
    struct link *link = node_link_connect(node, CONNECTION_HOP, address.ip, port, is_tls);
    struct proxy_hop *hop = memory_alloc(sizeof(*hop));
    *hop = (struct proxy_hop){ .link = link,
                               .peer = peer,
                               .incarnation = view.incarnation,
                               .active_ms = node->clock.now_ms,
                               .client = client };
    hop->link->hop = hop;
    /* A primary that is not away runs the process that the voters have confirmed. */
    bool is_confirmed = hop->incarnation == 0 && peer->slot_count > 0 && peer->away_ms == 0;
    COVERAGE_MARK("hop-to-confirmed-process", is_confirmed && !peer->is_myself);
    if (is_confirmed) hop->incarnation = peer->incarnation;
    peer->has_hop_without_incarnation |= hop->incarnation == 0;
    list_init(&hop->sent);
    list_link_init(&hop->in_client);
    if (client != NULL) list_append(&client->hops, &hop->in_client);
    list_append(&peer->hops, &hop->in_peer);
    list_append(&node->proxy->opening, &hop->in_proxy);
    node->proxy->hop_count++;
    node->proxy->openings_left--;
    proxy_peer_note_question(peer, node->clock.now_ms);
    return hop;
}

static void hop_connected(struct node *node, struct link *link)
{
    link->is_up = link->hop->peer->accepts = true;
    output_append(&link->output, PROXY_HELLO);
    node_link_wants_send(node, link);
}

/* Answers a member's challenge with the signed addresses of the hop's client. A hop without a
 * client sends the addresses of its own connection. */
static bool introduce(struct node *node, struct proxy_hop *hop, struct bytes challenge)
{
    const struct auth *key = relay_find_key(node, &hop->peer->id, &hop->peer->asked_ms);
    if (key == NULL) return false;
    struct relay_introduction introduction = { .users = BYTES_EMPTY };
    struct endpoint_names *names = &introduction.names;
    if (hop->client != NULL) {
        *names = *names_of(hop->client);
    } else {
        const struct endpoint_names *own = &hop->link->names;
        *names = (struct endpoint_names){ .remote_port = own->local_port,
                                          .local_port = own->remote_port,
                                          .is_tls = own->is_tls };
        memcpy(names->remote_ip, own->local_ip, sizeof(names->remote_ip));
        memcpy(names->local_ip, own->remote_ip, sizeof(names->local_ip));
        names->has_certificate =
            own->is_tls && node->config->tls_auth_clients == CONFIG_TLS_AUTH_YES;
    }
    relay_introduce(node, hop->link, challenge, &introduction, key);
    hop->phase = HOP_INTRODUCED;
    return true;
}

/* ---- the end ------------------------------------------------------------------------------- */

void proxy_hop_destroy(struct node *node, struct proxy_hop *hop)
{
    list_remove(&hop->in_peer);
    list_remove(&hop->in_proxy);
    list_remove(&hop->in_client);
    node->proxy->hop_count--;
    hop->peer->outstanding_count -= hop->outstanding_count;
    node_link_close(node, hop->link);
    memory_free(hop->parked_for);
    memory_free_sized(hop, sizeof(*hop));
}

static void end_hop(struct node *node, struct proxy_hop *hop, enum hop_end end, const char *why)
{
    hop->user->ended(node, hop, end, why);
    ensure(list_is_empty(&hop->sent));
    proxy_hop_destroy(node, hop);
}

void proxy_hop_drop(struct node *node, struct proxy_hop *hop, const char *why)
{
    end_hop(node, hop, hop->phase == HOP_OPEN ? HOP_IN_DOUBT : HOP_NOT_RUN, why);
}

static void fail_attempt(struct node *node, struct proxy_hop *hop, struct bytes why)
{
    struct proxy_peer *peer = hop->peer;
    ensure(hop->phase != HOP_OPEN);
    node->traffic.proxy_hop_failures++;
    peer->retry_ms = node->clock.now_ms + RETRY_MS;
    bytes_to_text(why, peer->failure, sizeof(peer->failure));
    end_hop(node, hop, HOP_NOT_RUN, peer->failure);
}

void proxy_hops_drop_overdue(struct node *node)
{
    LIST_EACH(&node->proxy->opening, struct proxy_hop, hop, in_proxy)
    {
        if (node_waited_ms(node, hop->active_ms) < proxy_timeout_ms(node)) return;
        fail_attempt(node, hop, BYTES("the primary does not answer on its client port"));
    }
}

bool proxy_hops_close_idle(struct node *node, size_t look_count, time_ms idle_ms)
{
    struct list *open = &node->proxy->open;
    for (; look_count > 0 && !list_is_empty(open); look_count--) {
        struct proxy_hop *hop = LIST_FIRST(open, struct proxy_hop, in_proxy);
        list_remove(&hop->in_proxy);
        list_append(open, &hop->in_proxy);
        bool is_used = hop->client == NULL && !hop->is_pooled
                           ? hop->parked_for == NULL
                           : hop->is_watching || !list_is_empty(&hop->sent);
        if (hop->guards_cache && idle_ms > 0) continue;
        if (is_used || node_waited_ms(node, hop->active_ms) < idle_ms) continue;
        end_hop(node, hop, HOP_NOT_RUN, "the hop was idle");
        return true;
    }
    return false;
}

static void hop_closed(struct node *node, struct link *link, enum close_cause cause)
{
    link->is_gone = true;
    if (link->hop->phase == HOP_OPEN)
        proxy_hop_drop(node, link->hop, "the connection to the primary was lost");
    else
        fail_attempt(node, link->hop,
                     link->is_up ? BYTES("the primary has closed the connection")
                                 : BYTES("the primary's client port cannot be reached"));
}

/* ---- parking ------------------------------------------------------------------------------- */

static void parked_opened(struct node *node, struct proxy_hop *hop)
{
    ensure_unreachable();
}

static bool parked_take(struct node *node, struct proxy_hop *hop, struct bytes reply)
{
    return false;
}

static void parked_ended(struct node *node, struct proxy_hop *hop, enum hop_end end,
                         const char *why)
{
}

static const struct hop_user parked_hops = { parked_opened, parked_take, NULL, parked_ended };

/* When a client leaves, keeps its connection to a member for reuse by the next client, whose
 * HOP_STATE message replaces the session's state at the member. */
void proxy_hop_park(struct node *node, struct proxy_hop *hop)
{
    bool is_clean = hop->phase == HOP_OPEN && list_is_empty(&hop->sent) && !hop->is_watching &&
                    !hop->is_ending && !hop->is_tracking && hop->link->input.size == 0;
    if (!is_clean || node->effects == NULL || node->is_stopping) {
        proxy_hop_destroy(node, hop);
        return;
    }
    hop->parked_for = memory_alloc(sizeof(*hop->parked_for));
    *hop->parked_for = *names_of(hop->client);
    hop->client = NULL;
    hop->user = &parked_hops;
    hop->active_ms = node->clock.now_ms;
    list_remove(&hop->in_client);
    list_prepend(&hop->peer->parked, &hop->in_client);
}

/* Whether two clients of the proxy have the same addresses and TLS properties. A member checks
 * these when the proxy connects to it on a client's behalf. */
static bool is_admitted_alike(const struct endpoint_names *a, const struct endpoint_names *b)
{
    return strcmp(a->remote_ip, b->remote_ip) == 0 && strcmp(a->local_ip, b->local_ip) == 0 &&
           a->local_port == b->local_port && a->is_tls == b->is_tls &&
           a->has_certificate == b->has_certificate;
}

struct proxy_hop *proxy_hop_take_over(struct proxy_peer *peer, struct proxy_client *client)
{
    unsigned look_count = 0;
    LIST_EACH(&peer->parked, struct proxy_hop, hop, in_client)
    {
        if (++look_count > PARKED_LOOKS) break;
        if (!is_admitted_alike(hop->parked_for, names_of(client))) continue;
        memory_free(hop->parked_for);
        hop->parked_for = NULL;
        hop->client = client;
        hop->state_version = 0;
        hop->is_taken_over = true;
        hop->stands_for = 0;
        hop->is_write_noted = false;
        list_remove(&hop->in_client);
        list_append(&client->hops, &hop->in_client);
        return hop;
    }
    return NULL;
}

void proxy_hops_close_parked(struct node *node, struct proxy_peer *peer)
{
    LIST_EACH(&peer->parked, struct proxy_hop, hop, in_client)
    {
        if (node->clock.now_ms - hop->active_ms >= PARKED_MS) proxy_hop_destroy(node, hop);
    }
}

/* ---- bytes --------------------------------------------------------------------------------- */

void proxy_hop_send(struct node *node, struct proxy_hop *hop, struct bytes bytes)
{
    ensure(hop->phase == HOP_OPEN);
    if (hop->is_ending) return;
    hop->active_ms = node->clock.now_ms;
    output_append(&hop->link->output, bytes);
    node_link_wants_send(node, hop->link);
}

void proxy_hop_tell(struct node *node, struct proxy_hop *hop, const struct hop_message *message)
{
    struct buffer bytes = { 0 };
    hop_message_write(message, &bytes);
    proxy_hop_send(node, hop, buffer_bytes(&bytes));
    buffer_fini(&bytes);
}

/* Handles one reply on a connection from the proxy to a primary. Returns false if that has
 * destroyed the connection. */
static bool take_reply(struct node *node, struct proxy_hop *hop, struct bytes reply)
{
    struct hop_frame frame;
    if (frame_is(reply) && frame_read(reply, &frame) && frame.type == FRAME_CLOSING) {
        end_hop(node, hop, HOP_NOT_RUN, "the primary is stopping, or short of connections");
        return false;
    }
    if (hop->user->take(node, hop, reply)) return true;
    proxy_hop_drop(node, hop, "the primary has sent an unexpected reply");
    return false;
}

/* Passes on each whole reply in `bytes`, which have just arrived or are the link's buffered
 * input. */
static void take_replies(struct node *node, struct proxy_hop *hop, struct bytes bytes)
{
    struct buffer *input = &hop->link->input;
    size_t used = 0, size;
    enum resp_result result = RESP_MORE;
    while (used < bytes.size &&
           (result = resp_skip_on(bytes_from(bytes, used), &hop->progress, &size)) == RESP_READY) {
        if (!take_reply(node, hop, bytes_of(bytes.data + used, size))) return;
        used += size;
    }
    if (result == RESP_BROKEN) {
        proxy_hop_drop(node, hop, "the primary has sent a malformed reply");
        return;
    }
    if (input->size == 0 && used == bytes.size) return;
    if (input->size == 0)
        buffer_append(input, bytes_from(bytes, used));
    else if (used > 0)
        buffer_consume(input, used);
    if (input->size == 0) buffer_fini(input);
    if (hop->user->buffered != NULL) hop->user->buffered(node, hop);
}

static void become_open(struct node *node, struct proxy_hop *hop)
{
    struct buffer *input = &hop->link->input;
    hop->phase = HOP_OPEN;
    hop->peer->retry_ms = 0;
    list_remove(&hop->in_proxy);
    list_append(&node->proxy->open, &hop->in_proxy);
    node->traffic.proxy_hops_opened++;
    hop->user->opened(node, hop);
    buffer_consume(input, RELAY_ACCEPTED.size);
    if (input->size == 0)
        buffer_fini(input);
    else
        take_replies(node, hop, buffer_bytes(input));
}

static void take_answer(struct node *node, struct proxy_hop *hop)
{
    struct bytes input = buffer_bytes(&hop->link->input), text = BYTES_EMPTY;
    enum handshake_step step = relay_handshake_read(input, hop->phase == HOP_INTRODUCED, &text);
    if (step == HANDSHAKE_INCOMPLETE) return;
    bool is_unknown =
        bytes_starts_with(text, BYTES("ERR unknown")) || bytes_starts_with(text, BYTES("NOAUTH"));
    if (step == HANDSHAKE_ACCEPTED)
        become_open(node, hop);
    else if (step == HANDSHAKE_UNEXPECTED || (step == HANDSHAKE_REFUSED && is_unknown))
        fail_attempt(node, hop, BYTES("the primary runs a release without proxy-port"));
    else if (step == HANDSHAKE_REFUSED || step == HANDSHAKE_TRY_AGAIN)
        fail_attempt(node, hop, text);
    else if (!introduce(node, hop, text))
        fail_attempt(node, hop, bytes_text(why_no_key));
}

static void hop_received(struct node *node, struct link *link, struct bytes bytes)
{
    struct proxy_hop *hop = link->hop;
    hop->peer->heard_ms = node->clock.now_ms;
    hop->peer->silent_ms = 0;
    if (hop->phase != HOP_OPEN || link->input.size > 0) {
        buffer_append(&link->input, bytes);
        bytes = buffer_bytes(&link->input);
    }
    if (hop->phase != HOP_OPEN) {
        take_answer(node, hop);
        return;
    }
    hop->active_ms = node->clock.now_ms;
    take_replies(node, hop, bytes);
}

static const struct connection_handler hop_connections = {
    .kind = CONNECTION_HOP,
    .connected = hop_connected,
    .received = hop_received,
    .closed = hop_closed,
};

const struct service proxy_hop_service = {
    .name = "proxy_hop",
    .connections = &hop_connections,
};
