/* The proxy's view of the cluster: its members, and the owner of each slot.
 *
 * Safety does not rest on this view. A member runs a request only if it serves the slot under its
 * lease, so a wrong view costs a retry. */
#include "node/proxy/internal.h"

#include "base/memory.h"
#include "cluster/view.h"

/* Takes the peer with this id out of the previous list of members. The search starts at `index`,
 * since a peer usually keeps its place. */
static struct proxy_peer *take_peer(struct proxy *proxy, struct proxy_peer **former, size_t index,
                                    const struct node_id *id)
{
    for (size_t i = 0; i < proxy->peer_count; i++) {
        size_t place = (index + i) % proxy->peer_count;
        struct proxy_peer *peer = former[place];
        if (peer == NULL || !node_id_equal(&peer->id, id)) continue;
        former[place] = NULL;
        return peer;
    }
    struct proxy_peer *peer = memory_alloc_zero(sizeof(*peer));
    peer->id = *id;
    peer->number = ++proxy->last_peer_number;
    peer->is_myself = index == 0;
    list_init(&peer->hops);
    list_init(&peer->parked);
    list_init(&peer->pool.idle);
    list_init(&peer->pool.queue);
    return peer;
}

static void compare_owners(struct node *node, struct proxy_peer *const *peers)
{
    struct proxy *proxy = node->proxy;
    const int16_t *owners = cluster_slot_owners(node->cluster);
    bool has_changed = false, has_moved = false;
    for (unsigned slot = 0; slot < SLOT_COUNT && !has_moved; slot++) {
        int16_t was = proxy->owners[slot], is = owners[slot];
        if (slot > 0 && was == proxy->owners[slot - 1] && is == owners[slot - 1]) continue;
        const struct proxy_peer *before = was < 0 ? NULL : proxy->peers[was];
        if (before == (is < 0 ? NULL : peers[is])) continue;
        has_changed = true;
        if (before == NULL || is < 0) continue;
        struct cluster_peer_view view;
        cluster_peer_view(node->cluster, (size_t)is, &view);
        has_moved = !node_id_equal(&view.shard_id, &before->tenure.shard);
    }
    proxy->generation += has_changed;
    if (has_changed) proxy->broadcasts_ms = 0;
    doubts_note_changes(node, peers, has_changed);
    proxy->move_count += has_moved;
    memcpy(proxy->owners, owners, SLOT_COUNT * sizeof(*owners));
}

static void note_emptied(struct node *node, struct proxy_peer *peer)
{
    struct proxy *proxy = node->proxy;
    peer->emptied_ms = node->clock.now_ms;
    proxy->emptied[proxy->emptied_count++ % EMPTIED_MAX] = peer->tenure;
    LIST_EACH(&peer->hops, struct proxy_hop, hop, in_peer)
    {
        if (hop->client != NULL && (hop->phase != HOP_OPEN || list_is_empty(&hop->sent)))
            proxy_hop_drop(node, hop, "the primary has changed");
    }
}

static void count_slots(struct node *node)
{
    struct proxy *proxy = node->proxy;
    for (size_t i = 0; i < proxy->peer_count; i++) {
        struct proxy_peer *peer = proxy->peers[i];
        unsigned slot_count = cluster_peer_slot_count(node->cluster, i);
        if (slot_count == 0 && peer->slot_count > 0) note_emptied(node, peer);
        peer->slot_count = slot_count;
        peer->digest = 0;
    }
    for (unsigned first = 0, end = 0; first < SLOT_COUNT; first = end) {
        while (end < SLOT_COUNT && proxy->owners[end] == proxy->owners[first]) end++;
        if (proxy->owners[first] < 0) continue;
        struct proxy_peer *peer = proxy->peers[proxy->owners[first]];
        if (peer->digest == 0) peer->first_slot = first;
        peer->digest = slots_digest_add(peer->digest, first, end);
    }
}

static void peer_destroy(struct proxy_peer *peer)
{
    memory_free(peer->doubt);
    memory_free(peer);
}

void proxy_peers_refresh(struct node *node)
{
    struct proxy *proxy = node->proxy;
    if (proxy->owners == NULL) {
        proxy->owners = memory_alloc(SLOT_COUNT * sizeof(*proxy->owners));
        memset(proxy->owners, -1, SLOT_COUNT * sizeof(*proxy->owners));
        proxy->emptied = memory_alloc_zero(EMPTIED_MAX * sizeof(*proxy->emptied));
    }
    size_t count = cluster_peer_count(node->cluster);
    struct proxy_peer **peers = memory_alloc(count * sizeof(struct proxy_peer *));
    struct proxy_peer **left = memory_alloc((proxy->peer_count + 1) * sizeof(struct proxy_peer *));
    for (size_t i = 0; i < proxy->peer_count; i++) left[i] = proxy->peers[i];
    for (size_t i = 0; i < count; i++)
        peers[i] = take_peer(proxy, left, i, cluster_peer_id(node->cluster, i));
    compare_owners(node, peers);
    size_t former_count = proxy->peer_count;
    memory_free(proxy->peers);
    proxy->peers = peers;
    proxy->peer_count = count;
    for (size_t i = 0; i < former_count; i++) {
        if (left[i] == NULL) continue;
        if (left[i]->slot_count > 0) note_emptied(node, left[i]);
        proxy->subscriptions.has_gap |= left[i]->doubt != NULL;
        contact_drop_hops(node, left[i], "the node was removed from the cluster");
        peer_destroy(left[i]);
    }
    memory_free(left);
    proxy->is_map_stale = false;
    count_slots(node);
    contact_review(node);
}

void proxy_peers_fini(struct proxy *proxy)
{
    for (size_t i = 0; i < proxy->peer_count; i++) peer_destroy(proxy->peers[i]);
    memory_free(proxy->peers);
    memory_free(proxy->owners);
    memory_free(proxy->emptied);
}

struct proxy_peer *proxy_peer_of(const struct proxy *proxy, const struct request_part *part)
{
    if (part->slot != PART_NO_SLOT)
        return proxy->owners[part->slot] < 0 ? NULL : proxy->peers[proxy->owners[part->slot]];
    for (size_t i = 0; i < proxy->peer_count; i++)
        if (proxy->peers[i]->number == part->detail) return proxy->peers[i];
    return NULL;
}

bool proxy_peer_owns(const struct proxy *proxy, const struct proxy_peer *peer, int32_t slot)
{
    if (slot < 0) return peer->slot_count > 0;
    return proxy->owners[slot] >= 0 && proxy->peers[proxy->owners[slot]] == peer;
}

/* Chooses the primary that has refused a request least recently, so that a retry tries another. */
int32_t proxy_any_slot(const struct proxy *proxy)
{
    const struct proxy_peer *best = NULL;
    for (size_t i = 0; i < proxy->peer_count; i++) {
        const struct proxy_peer *peer = proxy->peers[i];
        if (peer->slot_count == 0 || peer->why_not != NULL || peer->verdict != VERDICT_ANSWERS)
            continue;
        if (peer->refusals.first_ms == 0) return (int32_t)peer->first_slot;
        if (best == NULL || peer->refusals.last_ms < best->refusals.last_ms) best = peer;
    }
    return best != NULL ? (int32_t)best->first_slot : 0;
}
