/* What CLUSTER NODES, SLOTS, SHARDS and LINKS answer, from the core's view. */
#include "admin/cluster_replies.h"

#include "base/memory.h"
#include "cluster/view.h"
#include "node/bus/bus.h"
#include "node/core/permit.h"
#include "node/core/state.h"
#include <stdlib.h>

static enum cluster_reader reader_of(const struct call *call)
{
    uint8_t kind = call->session->endpoint_kind;
    bool is_ip6 = kind == ENDPOINT_TCP6 || kind == ENDPOINT_TLS6;
    return (call->session->flags & SESSION_TLS ? READER_TLS : READER_PLAIN) |
           (is_ip6 ? READER_IPV6 : READER_PLAIN);
}

/* A node, to be sorted by shard and id. The order in which nodes became known differs from node to
 * node, and clients take a reply in another order for a change of the cluster. */
struct shard_member {
    struct node_id shard;
    struct node_id id;
    size_t place;
};

static int compare_members(const void *a, const void *b)
{
    const struct shard_member *first = a, *second = b;
    int order = node_id_compare(&first->shard, &second->shard);
    return order != 0 ? order : node_id_compare(&first->id, &second->id);
}

/* All replicas, or those of one primary, by id; the list is the caller's. */
static struct shard_member *sorted_replicas(const struct cluster *cluster, ptrdiff_t of,
                                            size_t *count)
{
    size_t peers = cluster_peer_count(cluster);
    struct shard_member *replicas = memory_alloc(peers * sizeof(*replicas));
    *count = 0;
    for (size_t i = 0; i < peers; i++) {
        ptrdiff_t primary = cluster_peer_primary(cluster, i);
        if (primary < 0 || (of >= 0 && primary != of)) continue;
        replicas[(*count)++] =
            (struct shard_member){ .id = *cluster_peer_id(cluster, i), .place = i };
    }
    qsort(replicas, *count, sizeof(*replicas), compare_members);
    return replicas;
}

/* ---- NODES -------------------------------------------------------------------------------- */

void cluster_reply_nodes(struct call *call)
{
    struct node *node = node_of(call);
    struct buffer text = { 0 };
    for (size_t i = 0; i < cluster_peer_count(node->cluster); i++) {
        cluster_print_node_for(node->cluster, i, reader_of(call), &text);
        buffer_append_byte(&text, '\n');
    }
    reply_verbatim(call, buffer_bytes(&text));
    buffer_fini(&text);
}

void cluster_reply_replicas(struct call *call, ptrdiff_t primary)
{
    struct node *node = node_of(call);
    struct buffer line = { 0 };
    size_t count;
    struct shard_member *replicas = sorted_replicas(node->cluster, primary, &count);
    reply_array(call, count);
    for (size_t i = 0; i < count; i++) {
        buffer_clear(&line);
        cluster_print_node_for(node->cluster, replicas[i].place, reader_of(call), &line);
        reply_bytes(call, buffer_bytes(&line));
    }
    buffer_fini(&line);
    memory_free(replicas);
}

/* ---- SLOTS -------------------------------------------------------------------------------- */

struct endpoint_style {
    bool is_ip6;
    bool is_tls;
    enum config_endpoint type;
};

static struct endpoint_style style_of(const struct call *call)
{
    uint8_t kind = call->session->endpoint_kind;
    return (struct endpoint_style){
        .is_ip6 = kind == ENDPOINT_TCP6 || kind == ENDPOINT_TLS6,
        .is_tls = kind == ENDPOINT_TLS4 || kind == ENDPOINT_TLS6,
        .type = node_of(call)->config->cluster_preferred_endpoint_type,
    };
}

static const char *client_ip(const struct cluster_peer_view *peer, struct endpoint_style style)
{
    const char *announced = style.is_ip6 ? peer->client_ipv6 : peer->client_ipv4;
    return announced[0] ? announced : peer->address.ip;
}

static void reply_endpoint(struct call *call, const struct cluster_peer_view *peer,
                           struct endpoint_style style)
{
    if (style.type == CONFIG_ENDPOINT_UNKNOWN)
        reply_null(call);
    else if (style.type == CONFIG_ENDPOINT_IP)
        reply_text(call, client_ip(peer, style));
    else
        reply_text(call, permit_endpoint_host(node_of(call), peer, style.is_ip6));
}

static void reply_slots_node(struct call *call, const struct cluster_peer_view *peer,
                             struct endpoint_style style)
{
    bool has_ip = style.type != CONFIG_ENDPOINT_IP;
    bool has_hostname = style.type != CONFIG_ENDPOINT_HOSTNAME && peer->hostname[0] != 0;
    bool has_zone = peer->zone[0] != 0;
    reply_array(call, 4);
    reply_endpoint(call, peer, style);
    reply_integer(call, permit_endpoint_port(peer, style.is_tls));
    reply_bytes(call, bytes_of(peer->id.hex, NODE_ID_SIZE));
    reply_map(call, (size_t)has_ip + has_hostname + has_zone);
    if (has_ip) {
        reply_text(call, "ip");
        reply_text(call, client_ip(peer, style));
    }
    if (has_hostname) {
        reply_text(call, "hostname");
        reply_text(call, peer->hostname);
    }
    if (has_zone) {
        reply_text(call, "availability-zone");
        reply_text(call, peer->zone);
    }
}

/* The replicas to be shown of each primary, found once for a whole reply: a cluster whose slots lie
 * scattered has thousands of ranges, and each names the same few nodes again. */
struct shown_replicas {
    int16_t *first; /* owned; by the primary's place, -1: none */
    int16_t *next;  /* by the replica's */
};

static struct shown_replicas shown_replicas_create(const struct cluster *cluster)
{
    size_t peers = cluster_peer_count(cluster);
    struct shown_replicas shown = { .first = memory_alloc(2 * peers * sizeof(int16_t)) };
    shown.next = shown.first + peers;
    for (size_t i = 0; i < 2 * peers; i++) shown.first[i] = -1;
    size_t count;
    struct shard_member *replicas = sorted_replicas(cluster, -1, &count);
    while (count-- > 0) {
        size_t i = replicas[count].place;
        ptrdiff_t place = cluster_peer_primary(cluster, i);
        struct cluster_peer_view peer;
        cluster_peer_view(cluster, i, &peer);
        /* A node that joins while a member is down learns its role, but not its address. */
        if (peer.flags & (NODE_FAIL | NODE_NOADDR) || peer.lacks_data) continue;
        shown.next[i] = shown.first[place];
        shown.first[place] = (int16_t)i;
    }
    memory_free(replicas);
    return shown;
}

static void reply_slots_range(struct call *call, unsigned first, unsigned last, int owner,
                              const struct shown_replicas *shown)
{
    const struct cluster *cluster = node_of(call)->cluster;
    size_t replicas = 0;
    for (int i = shown->first[owner]; i >= 0; i = shown->next[i]) replicas++;
    reply_array(call, 3 + replicas);
    reply_integer(call, first);
    reply_integer(call, last);
    struct cluster_peer_view peer;
    cluster_peer_view(cluster, (size_t)owner, &peer);
    reply_slots_node(call, &peer, style_of(call));
    for (int i = shown->first[owner]; i >= 0; i = shown->next[i]) {
        cluster_peer_view(cluster, (size_t)i, &peer);
        reply_slots_node(call, &peer, style_of(call));
    }
}

/* The next run of slots with one owner, from *slot on; false at the end. The owner's bitmap tells
 * the end of the run in a sixteenth of the bytes that the table of owners has for it. */
static bool next_owned_range(const struct cluster *cluster, unsigned *slot, unsigned *first,
                             unsigned *last)
{
    const int16_t *owners = cluster_slot_owners(cluster);
    while (*slot < SLOT_COUNT && owners[*slot] < 0) ++*slot;
    if (*slot == SLOT_COUNT) return false;
    const struct slot_set *slots = cluster_peer_slots(cluster, (size_t)owners[*slot]);
    return slot_set_next_range(slots, slot, first, last);
}

void cluster_reply_slots(struct call *call)
{
    const struct cluster *cluster = node_of(call)->cluster;
    const int16_t *owners = cluster_slot_owners(cluster);
    unsigned slot = 0;
    unsigned first;
    unsigned last;
    size_t count = 0;
    struct output_mark mark = resp_begin(call->writer);
    struct shown_replicas shown = shown_replicas_create(cluster);
    for (; next_owned_range(cluster, &slot, &first, &last); count++)
        reply_slots_range(call, first, last, owners[first], &shown);
    resp_end_array(call->writer, mark, count);
    memory_free(shown.first);
}

void cluster_reply_slots_of_one(struct call *call, const struct cluster_peer_view *primary)
{
    /* The reply has room for one port, and the primary may have only that for TLS. */
    struct endpoint_style style = { .is_tls = permit_endpoint_port(primary, false) == 0,
                                    .type = CONFIG_ENDPOINT_IP };
    reply_array(call, 1);
    reply_array(call, 3);
    reply_integer(call, 0);
    reply_integer(call, SLOT_COUNT - 1);
    reply_slots_node(call, primary, style);
}

/* ---- ADDRESSES ---------------------------------------------------------------------------- */

/* A node learns its own address from its peers; without any, what it remembers may be old. If it
 * announces another address to clients, the caller's is of no use to a peer either, and the best
 * guess is where this connection has arrived. */
static struct bytes own_inner_ip(const struct call *call, const struct cluster_peer_view *me)
{
    const struct node *node = node_of(call);
    bool is_known = node->config->cluster_announce_ip[0] != 0 ||
                    (cluster_peer_count(node->cluster) > 1 && me->address.ip[0] != 0);
    if (is_known) return bytes_text(me->address.ip);
    bool is_mapped = me->client_ipv4[0] != 0 || me->client_ipv6[0] != 0 || me->client_port != 0 ||
                     me->client_tls_port != 0;
    const char *local = call->session->local_address, *colon = strrchr(local, ':');
    if (!is_mapped || colon == NULL || strchr(local, '/') != NULL) return BYTES("");
    size_t bracket = local[0] == '[';
    return bytes_of(local + bracket, (size_t)(colon - local) - 2 * bracket);
}

void cluster_reply_addresses(struct call *call)
{
    const struct cluster *cluster = node_of(call)->cluster;
    reply_array(call, cluster_peer_count(cluster));
    for (size_t i = 0; i < cluster_peer_count(cluster); i++) {
        struct cluster_peer_view peer;
        cluster_peer_view(cluster, i, &peer);
        reply_map(call, 3);
        reply_text(call, "id");
        reply_bytes(call, bytes_of(peer.id.hex, NODE_ID_SIZE));
        reply_text(call, "ip");
        reply_bytes(call, i == 0 ? own_inner_ip(call, &peer) : bytes_text(peer.address.ip));
        reply_text(call, "port");
        reply_integer(call, address_port(&peer.address, style_of(call).is_tls));
    }
}

/* ---- SHARDS ------------------------------------------------------------------------------- */

static const char *health_of(const struct node *node, const struct cluster_peer_view *peer)
{
    if (peer->flags & (NODE_FAIL | NODE_NOADDR)) return "fail";
    bool is_myself = (peer->flags & NODE_MYSELF) != 0;
    if (is_myself && node_is_loading(node)) return "loading";
    return peer->lacks_data ? "loading" : "online";
}

static void reply_pair(struct call *call, const char *name, const char *value)
{
    reply_text(call, name);
    reply_text(call, value);
}

static void reply_shard_node(struct call *call, const struct cluster_peer_view *peer,
                             struct endpoint_style style)
{
    const struct node *node = node_of(call);
    uint16_t port = permit_endpoint_port(peer, false);
    uint16_t tls_port = permit_endpoint_port(peer, true);
    bool has_hostname = peer->hostname[0] != 0;
    bool has_zone = peer->zone[0] != 0;
    reply_map(call, (size_t)(port != 0) + (tls_port != 0) + has_hostname + has_zone + 6);
    reply_text(call, "id");
    reply_bytes(call, bytes_of(peer->id.hex, NODE_ID_SIZE));
    if (port != 0) {
        reply_text(call, "port");
        reply_integer(call, port);
    }
    if (tls_port != 0) {
        reply_text(call, "tls-port");
        reply_integer(call, tls_port);
    }
    reply_pair(call, "ip", client_ip(peer, style));
    reply_text(call, "endpoint");
    reply_endpoint(call, peer, style);
    if (has_hostname) reply_pair(call, "hostname", peer->hostname);
    reply_pair(call, "role", node_id_is_none(&peer->primary_id) ? "master" : "replica");
    reply_text(call, "replication-offset");
    reply_integer(call, (int64_t)peer->offset);
    reply_pair(call, "health", health_of(node, peer));
    if (has_zone) reply_pair(call, "availability-zone", peer->zone);
}

static void reply_shard_slots(struct call *call, const struct slot_set *slots)
{
    unsigned slot = 0;
    unsigned first;
    unsigned last;
    size_t count = 0;
    while (slots != NULL && slot_set_next_range(slots, &slot, &first, &last)) count++;
    reply_array(call, count * 2);
    slot = 0;
    while (slots != NULL && slot_set_next_range(slots, &slot, &first, &last)) {
        reply_integer(call, first);
        reply_integer(call, last);
    }
}

/* One shard: all nodes with the same shard id. */
static void reply_shard(struct call *call, const struct shard_member *members, size_t count)
{
    const struct cluster *cluster = node_of(call)->cluster;
    const struct slot_set *slots = NULL;
    for (size_t i = 0; i < count; i++) {
        size_t place = members[i].place;
        bool is_primary = cluster_peer_primary(cluster, place) < 0;
        if (is_primary && cluster_peer_slot_count(cluster, place) > 0)
            slots = cluster_peer_slots(cluster, place);
    }
    reply_map(call, 3);
    reply_text(call, "slots");
    reply_shard_slots(call, slots);
    reply_text(call, "nodes");
    reply_array(call, count);
    for (size_t i = 0; i < count; i++) {
        struct cluster_peer_view peer;
        cluster_peer_view(cluster, members[i].place, &peer);
        reply_shard_node(call, &peer, style_of(call));
    }
    reply_text(call, "id");
    reply_bytes(call, bytes_of(members->shard.hex, NODE_ID_SIZE));
}

/* How many of the members from the first on are in its shard. */
static size_t shard_size(const struct shard_member *members, size_t count)
{
    size_t size = 1;
    while (size < count && node_id_equal(&members[size].shard, &members->shard)) size++;
    return size;
}

void cluster_reply_shards(struct call *call)
{
    const struct cluster *cluster = node_of(call)->cluster;
    size_t peers = cluster_peer_count(cluster);
    struct shard_member *members = memory_alloc(peers * sizeof(*members));
    size_t count = 0;
    for (size_t i = 0; i < peers; i++) {
        if (cluster_peer_flags(cluster, i) & NODE_HANDSHAKE) continue;
        struct cluster_peer_view peer;
        cluster_peer_view(cluster, i, &peer);
        members[count++] = (struct shard_member){ peer.shard_id, peer.id, i };
    }
    qsort(members, count, sizeof(*members), compare_members);
    size_t shards = 0;
    for (size_t at = 0; at < count; at += shard_size(members + at, count - at)) shards++;
    reply_array(call, shards);
    for (size_t at = 0, size; at < count; at += size) {
        size = shard_size(members + at, count - at);
        reply_shard(call, members + at, size);
    }
    memory_free(members);
}

void cluster_reply_shards_of_one(struct call *call, const struct cluster_peer_view *primary)
{
    reply_array(call, 1);
    reply_map(call, 3);
    reply_text(call, "slots");
    reply_array(call, 2);
    reply_integer(call, 0);
    reply_integer(call, SLOT_COUNT - 1);
    reply_text(call, "nodes");
    reply_array(call, 1);
    reply_shard_node(call, primary, (struct endpoint_style){ .type = CONFIG_ENDPOINT_IP });
    reply_text(call, "id");
    reply_bytes(call, bytes_of(primary->shard_id.hex, NODE_ID_SIZE));
}

/* ---- LINKS -------------------------------------------------------------------------------- */

static void reply_link(struct call *call, const struct link *link, const struct node_id *id)
{
    bool is_outbound = (link->bus_link & 1) != 0;
    reply_map(call, 6);
    reply_pair(call, "direction", is_outbound ? "to" : "from");
    reply_text(call, "node");
    reply_bytes(call, bytes_of(id->hex, NODE_ID_SIZE));
    reply_text(call, "create-time");
    reply_integer(call, link->created_wall_ms);
    reply_pair(call, "events", link->output.size > 0 ? "rw" : "r");
    reply_text(call, "send-buffer-allocated");
    reply_integer(call, link->output.memory);
    reply_text(call, "send-buffer-used");
    reply_integer(call, (int64_t)link->output.size);
}

struct shown_link {
    const struct link *link; /* borrowed */
    struct node_id id;
    ptrdiff_t place; /* of the peer */
};

/* As the peers are known, and of each the link to it before the one from it: as Valkey shows them,
 * and as people compare them. */
static int compare_links(const void *a, const void *b)
{
    const struct shown_link *first = a, *second = b;
    if (first->place != second->place) return first->place < second->place ? -1 : 1;
    return (int)(second->link->bus_link & 1) - (int)(first->link->bus_link & 1);
}

void cluster_reply_links(struct call *call)
{
    struct node *node = node_of(call);
    struct shown_link *shown = memory_alloc((node->links.count + 1) * sizeof(*shown));
    size_t count = 0;
    for (uint32_t i = 0; i < node->links.count; i++) {
        const struct link *link = node->links.items[i];
        struct shown_link *here = &shown[count];
        if (link->number == 0 || link->kind != CONNECTION_BUS) continue;
        if (!cluster_link_peer(node->cluster, link->bus_link, &here->id)) continue;
        here->link = link;
        here->place = cluster_peer_find(node->cluster, &here->id);
        count++;
    }
    qsort(shown, count, sizeof(*shown), compare_links);
    reply_array(call, count);
    for (size_t i = 0; i < count; i++) reply_link(call, shown[i].link, &shown[i].id);
    memory_free(shown);
}
