/* When a slot changes owner, the proxy's subscribers may miss its keyspace events. This file tracks
 * which members may have had such events (struct slot_doubt). subscriptions.c then confirms by
 * HOP_SYNC that no event was missed, or closes the subscribers. */
#include "node/proxy/internal.h"

#include "base/memory.h"
#include "cluster/group_view.h"
#include "cluster/view.h"

uint64_t doubts_metadata_version(const struct node *node)
{
    struct group_view group;
    cluster_group_view(node->cluster, &group);
    return group.version;
}

static void add_doubt(struct proxy *proxy, struct proxy_peer *peer, unsigned slot, bool is_losing)
{
    if (peer->doubt == NULL) {
        peer->doubt = memory_alloc_zero(sizeof(*peer->doubt));
        peer->doubt->version = proxy->metadata_version;
        peer->doubt->is_only_losing = true;
    }
    slot_set_add(&peer->doubt->slots, slot);
    peer->doubt->sync = 0;
    peer->doubt->is_only_losing &= is_losing;
    proxy->subscriptions.has_doubts = true;
}

static void doubt_owners(struct node *node, struct proxy_peer *const *peers)
{
    struct proxy *proxy = node->proxy;
    const int16_t *owners = cluster_slot_owners(node->cluster);
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        int16_t was = proxy->owners[slot], is = owners[slot];
        struct proxy_peer *before = was < 0 ? NULL : proxy->peers[was];
        struct proxy_peer *after = is < 0 ? NULL : peers[is];
        if (before != after && before != NULL) add_doubt(proxy, before, slot, true);
        if (before != after && after != NULL) add_doubt(proxy, after, slot, false);
    }
}

/* Records that any member may have owned the slots of each changed shard, and published their
 * keyspace events. This node cannot rule that out, because it has missed versions of the
 * metadata. */
static void doubt_all(struct node *node, struct proxy_peer *const *peers)
{
    struct proxy *proxy = node->proxy;
    struct group_view group;
    cluster_group_view(node->cluster, &group);
    const struct metadata *metadata = group.metadata;
    for (unsigned slot = 0; metadata != NULL && slot < SLOT_COUNT; slot++) {
        uint16_t shard = metadata->owners[slot];
        if (shard == NO_SHARD || metadata->shards[shard].revision <= proxy->metadata_version)
            continue;
        for (size_t i = 0; i < cluster_peer_count(node->cluster); i++)
            if (!peers[i]->is_witness) add_doubt(proxy, peers[i], slot, false);
    }
}

void doubts_note_changes(struct node *node, struct proxy_peer *const *peers, bool has_new_owners)
{
    struct proxy *proxy = node->proxy;
    uint64_t version = doubts_metadata_version(node);
    if (proxy->subscriptions.count > 0 && has_new_owners) doubt_owners(node, peers);
    if (proxy->subscriptions.count > 0 && version > proxy->metadata_version + 1)
        doubt_all(node, peers);
    proxy->metadata_version = version;
}
