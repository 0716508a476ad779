/* The proxy's view of the cluster: its members, the owner of each slot, and whom to give up.
 *
 * Safety does not rest on this view. A member runs a request only if it serves the slot under its
 * lease, so a wrong view costs a retry. Giving a member up does have a price, since its outstanding
 * writes are in doubt then and their clients are closed. */
#include "node/proxy/internal.h"

#include "base/memory.h"
#include "cluster/group_view.h"
#include "cluster/view.h"

/* A member without slots answers everything at once. One that stays silent was replaced because it
 * hangs, which the voters know long before it is marked as failed. */
#define SILENCE_MS 2000

static void drop_hops(struct node *node, struct proxy_peer *peer, const char *why)
{
    LIST_EACH(&peer->hops, struct proxy_hop, hop, in_peer) proxy_hop_drop(node, hop, why);
}

/* ---- the slot map -------------------------------------------------------------------------- */

/* Takes the peer out of the former list, in which it usually has the same place. */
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
    for (size_t i = 0; i < proxy->peer_count; i++) {
        if (left[i] == NULL) continue;
        if (left[i]->slot_count > 0) note_emptied(node, left[i]);
        drop_hops(node, left[i], "the node was removed from the cluster");
        memory_free(left[i]);
    }
    memory_free(left);
    memory_free(proxy->peers);
    proxy->peers = peers;
    proxy->peer_count = count;
    proxy->is_map_stale = false;
    count_slots(node);
    proxy_peers_review(node);
}

void proxy_peers_fini(struct proxy *proxy)
{
    for (size_t i = 0; i < proxy->peer_count; i++) memory_free(proxy->peers[i]);
    memory_free(proxy->peers);
    memory_free(proxy->owners);
    memory_free(proxy->emptied);
}

struct proxy_peer *proxy_peer_of(const struct proxy *proxy, const struct part *part)
{
    if (part->slot != PART_NO_SLOT)
        return proxy->owners[part->slot] < 0 ? NULL : proxy->peers[proxy->owners[part->slot]];
    for (size_t i = 0; i < proxy->peer_count; i++)
        if (proxy->peers[i]->number == part->detail) return proxy->peers[i];
    return NULL;
}

int32_t proxy_any_slot(const struct proxy *proxy)
{
    for (size_t i = 0; i < proxy->peer_count; i++) {
        const struct proxy_peer *peer = proxy->peers[i];
        if (peer->slot_count > 0 && peer->why_not == NULL) return (int32_t)peer->first_slot;
    }
    return 0;
}

/* ---- members that are gone ----------------------------------------------------------------- */

static const char *why_not_used(struct proxy_peer *peer, const struct cluster_peer_view *view,
                                const struct metadata *metadata)
{
    if (view->flags & (NODE_PFAIL | NODE_FAIL | NODE_HANDSHAKE))
        return "the primary does not answer";
    if (peer->slot_count == 0) return NULL;
    const struct metadata_shard *shard =
        metadata != NULL ? metadata_shard_of(metadata, &peer->id) : NULL;
    if (shard == NULL || !node_id_equal(&shard->primary.node, &peer->id))
        return "the voters have not confirmed the primary";
    peer->tenure = (struct shard_tenure){ shard->id, shard->primary.version };
    return shard->state == SHARD_SERVING ? NULL : "the primary is being replaced";
}

static void drop_stale_hops(struct node *node, struct proxy_peer *peer)
{
    LIST_EACH(&peer->hops, struct proxy_hop, hop, in_peer)
    {
        time_ms silent_ms = node_waited_ms(node, MAX(hop->active_ms, peer->emptied_ms));
        if (hop->incarnation == 0) hop->incarnation = peer->incarnation;
        /* A host that reboots quickly is never marked, and has closed nothing. */
        if (hop->incarnation != peer->incarnation)
            proxy_hop_drop(node, hop, "the primary has restarted");
        else if (peer->slot_count == 0 && !list_is_empty(&hop->sent) && silent_ms >= SILENCE_MS)
            proxy_hop_drop(node, hop, "the former primary does not answer");
    }
}

static void review_peer(struct node *node, struct proxy_peer *peer, size_t index,
                        const struct metadata *metadata)
{
    time_ms now_ms = node->clock.now_ms;
    struct cluster_peer_view view;
    cluster_peer_view(node->cluster, index, &view);
    peer->is_witness = view.is_witness;
    peer->why_not = why_not_used(peer, &view, metadata);
    bool is_suspected = view.flags & NODE_PFAIL;
    if (!is_suspected || peer->suspected_ms == 0) peer->suspected_ms = is_suspected ? now_ms : 0;
    /* The others may still reach a primary that only this node suspects. */
    bool is_awaited =
        peer->slot_count > 0 && node_waited_ms(node, peer->suspected_ms) < proxy_timeout_ms(node);
    peer->is_failed = view.flags & NODE_FAIL || (is_suspected && !is_awaited);
    bool has_restarted = view.incarnation != 0 && view.incarnation != peer->incarnation;
    if (has_restarted) peer->incarnation = view.incarnation;
    if (peer->is_failed)
        drop_hops(node, peer, peer->why_not);
    else if (has_restarted || peer->slot_count == 0)
        drop_stale_hops(node, peer);
}

void proxy_peers_review(struct node *node)
{
    const struct proxy *proxy = node->proxy;
    struct group_view group;
    cluster_group_view(node->cluster, &group);
    for (size_t i = 0; i < proxy->peer_count; i++) {
        ptrdiff_t index = cluster_peer_find(node->cluster, &proxy->peers[i]->id);
        if (index >= 0) review_peer(node, proxy->peers[i], (size_t)index, group.metadata);
    }
}
