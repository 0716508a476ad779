/* Joining: placeholders of MEET, real ids and addresses, and which nodes are of another cluster.
 *
 * Identity is not address. A node is known by its id; where it lives is what its last PING said. */
#include "cluster/gossip/rules.h"
#include <stdio.h>

static bool is_same_place(const struct address *a, const struct address *b)
{
    return a->bus_port == b->bus_port && memcmp(a->ip, b->ip, sizeof(a->ip)) == 0;
}

bool handshake_start(struct cluster *cluster, const struct address *address, uint16_t flags)
{
    ensure(address->ip[0] != 0);
    if (cluster->peer_count == PEER_COUNT_MAX) return false;
    PEERS_EACH(cluster, peer)
    if ((peer->flags & NODE_HANDSHAKE) && is_same_place(&peer->address, address)) return false;

    struct node_id id;
    prng_hex(&cluster->prng, id.hex, NODE_ID_SIZE);
    struct peer *peer = peers_add(cluster, &id, (uint16_t)(NODE_HANDSHAKE | flags));
    prng_hex(&cluster->prng, peer->shard_id.hex, NODE_ID_SIZE);
    peer->address = *address;
    heartbeat_schedule(cluster, peer);
    return true;
}

struct address address_of_message(const struct link *link, const struct cluster_message *message)
{
    ensure(link != NULL);
    struct address address = message->address;
    if (address.ip[0] == 0) memcpy(address.ip, link->remote_ip, strlen(link->remote_ip));
    return address;
}

/* Names every port, because the client port may be the one that has not changed. */
static void emit_address(struct cluster *cluster, const struct peer *peer)
{
    const struct address *address = &peer->address;
    char ports[sizeof("TLS port 65535, bus port 65535")];
    if (address->port_other != 0)
        (void)snprintf(ports, sizeof(ports), "TLS port %u, bus port %u", address->port_other,
                       address->bus_port);
    else
        (void)snprintf(ports, sizeof(ports), "bus port %u", address->bus_port);
    cluster_emit(cluster, EVENT_NODE_ADDRESS_CHANGED, .node = event_peer(peer), .cause = ports);
}

static void adopt_address(struct cluster *cluster, struct peer *peer, const struct address *address)
{
    if (peer->outbound != NULL) link_close(cluster, peer->outbound);
    peer->address = *address;
    peer->flags &= (uint16_t)~NODE_NOADDR;
    peer->reconnect_ms = cluster->now_ms;
    ensure(peer->outbound == NULL);
    emit_address(cluster, peer);
    if (peer == cluster->me->primary) {
        struct cluster_effect *effect = effects_add(cluster, CLUSTER_FOLLOW);
        effect->node = peer->id;
        effect->address = *address;
    }
    cluster_save_later(cluster);
    cluster_changed(cluster);
    heartbeat_schedule(cluster, peer);
}

void address_adopt(struct cluster *cluster, struct peer *peer, const struct address *address)
{
    if (address->ip[0] == 0 || address->bus_port == 0) return;
    ensure(peer != cluster->me);
    bool is_same = is_same_place(&peer->address, address) && peer->address.port == address->port &&
                   peer->address.port_other == address->port_other;
    if (is_same && !(peer->flags & NODE_NOADDR)) return;
    adopt_address(cluster, peer, address);
}

/* Over the loopback, Valkey is seen at 127.0.0.1 wherever it listens. */
static bool is_seen_there(const struct peer *peer, const struct address *address)
{
    return strcmp(address->ip, "127.0.0.1") == 0 && strncmp(peer->address.ip, "127.", 4) == 0 &&
           peer_is_connected(peer);
}

void address_on_ping(struct cluster *cluster, struct link *link, struct peer *sender,
                     const struct cluster_message *message)
{
    ensure(link->is_inbound);
    struct address address = address_of_message(link, message);
    if (message->address.ip[0] == 0 && is_seen_there(sender, &address))
        memcpy(address.ip, sender->address.ip, sizeof(address.ip));
    address_adopt(cluster, sender, &address);
}

void handshake_note_stranger(struct link *link, const struct node_id *id)
{
    if (!link->is_inbound || link->peer != NULL) return;
    ensure(!node_id_is_none(id));
    if (link->stranger == NULL) link->stranger = memory_alloc(sizeof(*link->stranger));
    *link->stranger = *id;
}

void handshake_bind_stranger(struct cluster *cluster, struct link *link)
{
    if (link->peer != NULL || link->stranger == NULL || link->is_for_heartbeats) return;
    ensure(link->is_inbound);
    struct peer *peer = peers_find(cluster, link->stranger);
    if (peer == NULL || peer == cluster->me || (peer->flags & NODE_HANDSHAKE)) return;
    if (peer->inbound == NULL) link_bind(cluster, link, peer);
}

/* The link that brought its MEET is its link to this node, though it says no more on it. */
static void bind_first_link(struct cluster *cluster, const struct peer *peer)
{
    for (uint32_t i = 0; i < cluster->links.capacity && peer->inbound == NULL; i++) {
        struct link *link = cluster->links.cells[i].value;
        if (link == NULL || link->stranger == NULL) continue;
        if (node_id_equal(link->stranger, &peer->id)) handshake_bind_stranger(cluster, link);
    }
}

void handshake_meet_probed(struct cluster *cluster, struct peer *peer)
{
    ensure(peer != cluster->me);
    if (peer->inbound != NULL) return; /* it knows this node */
    peer->flags |= NODE_MEET;
    peer_ping_soon(cluster, peer); /* or when its link is up */
}

bool handshake_finish(struct cluster *cluster, struct peer *placeholder,
                      const struct cluster_message *message)
{
    ensure(placeholder->flags & NODE_HANDSHAKE);
    /* MEET and seeds name one port and not its kind; clients would be sent to port 0. */
    if (message->address.port_other != 0) {
        placeholder->address.port = message->address.port;
        placeholder->address.port_other = message->address.port_other;
    }
    struct peer *known = peers_find(cluster, &message->sender);
    if (known != NULL && known != placeholder) {
        struct address address = placeholder->address;
        bool was_probed = placeholder->is_own_idea;
        peer_forget(cluster, placeholder);
        if (known == cluster->me) return false;
        address_adopt(cluster, known, &address);
        if (was_probed) handshake_meet_probed(cluster, known);
        return false;
    }
    if (node_id_is_none(&message->sender)) return false;
    if (placeholder->is_own_idea && tombstone_exists(cluster, &message->sender)) {
        peer_forget(cluster, placeholder);
        return false;
    }
    ban_remove(cluster, &message->sender);
    tombstone_remove(cluster, &message->sender);
    peers_rename(cluster, placeholder, &message->sender);
    placeholder->flags &= (uint16_t) ~(NODE_HANDSHAKE | NODE_MEET);
    peer_set_role(cluster, placeholder, NODE_PRIMARY); /* its header corrects that */
    placeholder->created_ms = cluster->now_ms;
    bind_first_link(cluster, placeholder);
    cluster_emit(cluster, EVENT_NODE_MET, .node = event_peer(placeholder));
    cluster_save_later(cluster);
    cluster_changed(cluster);
    cluster_notice(cluster, NOTICE_PEER_PLACED, placeholder);
    return true;
}

/* --- cluster ids --- */

/* Neither the bare PONG of a refusal, nor a MEET that an operator has ordered. */
static bool is_between_members(const struct cluster_message *message)
{
    if (message->type == MESSAGE_PONG) return message->message_flags & MESSAGE_HAS_EXTENSIONS;
    return message->type != MESSAGE_MEET || (message->eir.flags & EIR_AGAIN);
}

/* A replica that has taken over is known by its shard, even where its claim was not accepted. */
static bool is_known_by_slots(const struct cluster *cluster, struct peer *sender)
{
    if (peer_shard_primary(sender)->slot_count > 0) return true;
    PEERS_EACH(cluster, peer)
    {
        if (peer->slot_count == 0 || !peers_share_shard(peer, sender)) continue;
        COVERAGE_MARK("node-without-cluster-id-is-known-by-shard", true);
        return true;
    }
    return false;
}

bool identity_is_foreign(const struct cluster *cluster, struct peer *sender,
                         const struct cluster_message *message)
{
    ensure(sender != cluster->me);
    if (IS_CLASSIC(cluster) || !message->eir.is_present) return false;
    uint64_t mine = cluster->cluster_id;
    uint64_t theirs = message->eir.cluster_id;
    if (mine == theirs) return false;
    if (mine != 0 && theirs != 0) return true;
    /* One side is unset: it adopts the other's id, unless it has slots of a life of its own. They
     * are no such thing if I know it by them: then it is a member whose nodes.conf was written by
     * a Valkey server for a while. Gossip tells of no slots, so a stranger is not known so. */
    if (sender != NULL && is_known_by_slots(cluster, sender)) return false;
    if (theirs == 0) return !slot_set_is_empty(slot_map_set(message->slots));
    COVERAGE_MARK("cluster-id-from-node-without-slots",
                  sender != NULL && sender->is_restored && is_between_members(message) &&
                      peer_shard_primary(cluster->me)->slot_count > 0);
    /* A witness or a spare has no slots to be known by, and may be the last that has the id. */
    if (sender != NULL && sender->is_restored && is_between_members(message)) return false;
    return peer_shard_primary(cluster->me)->slot_count > 0;
}

void identity_adopt(struct cluster *cluster, const struct cluster_message *message)
{
    if (IS_CLASSIC(cluster) || !message->eir.is_present) return;
    if (cluster->cluster_id != 0 || message->eir.cluster_id == 0) return;
    /* A fresh node that gathers may be bound to a set of its own: formation.c decides there. */
    if (formation_is_open(cluster)) return;
    cluster->cluster_id = message->eir.cluster_id;
    ensure(cluster->cluster_id != 0);
    cluster_save_first(cluster);
    cluster_emit(cluster, EVENT_JOINED, .cluster_id = cluster->cluster_id);
}
