/* Finds the primary of a one-shard cluster, and any reason to doubt that it still serves.
 *
 * A doubt only keeps clients from being sent to a node where they would hang or get errors. It
 * changes nothing in the cluster, and safety does not rest on it: a primary that was replaced has
 * no lease, and executes no write. */
#include "node/core/shard_primary.h"

#include "cluster/group_view.h"
#include "node/core/state.h"

/* Finds the node with the most slots. Even a single shard can show two owners: in classic mode, a
 * claim for some slots can arrive before that for the rest. */
static ptrdiff_t find_owner(const struct cluster *cluster)
{
    ptrdiff_t owner = -1;
    unsigned most = 0;
    for (size_t i = 0; i < cluster_peer_count(cluster); i++) {
        unsigned slot_count = cluster_peer_slot_count(cluster, i);
        if (slot_count <= most) continue;
        most = slot_count;
        owner = (ptrdiff_t)i;
    }
    return owner;
}

static const char *doubt_myself(const struct node *node)
{
    if (!node->has_begun) return "this node is loading its data";
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    if (!status.serves || !status.is_ok) return "the primary does not serve yet";
    if (!lease_allows_writes(status.lease_until_ms, node->clock.now_ms))
        return "the primary has no lease";
    return NULL;
}

/* Whether neither the primary nor any voter has opened a link to this node. That is how the members
 * treat a removed node, although they still answer its PINGs. Such a node may never learn of its
 * removal, nor of any later failover. */
static bool is_ignored(const struct cluster *cluster, const struct cluster_peer_view *primary)
{
    if (primary->has_inbound) return false;
    for (size_t i = 1; i < cluster_peer_count(cluster); i++) {
        struct cluster_peer_view peer;
        cluster_peer_view(cluster, i, &peer);
        if (peer.is_voter && peer.has_inbound) return false;
    }
    return true;
}

static const char *doubt_peer(const struct node *node, const struct cluster_peer_view *peer)
{
    if (peer->flags & (NODE_PFAIL | NODE_FAIL)) return "the primary does not answer";
    /* Require an answer from the primary, because what nodes.conf says may be long out of date. */
    if (!peer->is_connected || !peer->has_answered) return "the primary is not connected";
    if (is_ignored(node->cluster, peer))
        return "no voter connects to this node, which may have been removed";
    struct group_view group;
    cluster_group_view(node->cluster, &group);
    if (group.mode != MODE_CONSENSUS) return NULL;
    /* Without contact to a majority of the voters, this node cannot vouch for the primary: the
     * others may have replaced it unnoticed. */
    if (!group.has_quorum) return "the cluster has no quorum";
    if (peer->incarnation == 0) return "the primary is not connected";
    const struct metadata_shard *shard = metadata_shard_of(group.metadata, &peer->id);
    if (shard == NULL || !node_id_equal(&shard->primary.node, &peer->id))
        return "the voters have not confirmed the primary";
    /* Only the incarnation reveals a quick restart of the primary: no failure flag is set, and the
     * new process answers on the bus while it is still loading. */
    if (shard->primary.incarnation != peer->incarnation) return "the primary has restarted";
    if (shard->state != SHARD_SERVING) return "the primary is being replaced";
    return NULL;
}

static bool is_doubt_shared(const struct node *node, const struct shard_primary *primary)
{
    if (primary->is_myself) return cluster_peer_count(node->cluster) == 1;
    const struct cluster_peer_view *peer = &primary->peer;
    struct group_view group;
    cluster_group_view(node->cluster, &group);
    /* A node that is cut off from the voters cannot tell whether the primary has failed, or only
     * its own network. So it must assume that other nodes may still reach a serving primary. */
    if (!group.has_quorum || !group.is_member || is_ignored(node->cluster, peer)) return false;
    const struct metadata_shard *shard = metadata_shard_of(group.metadata, &peer->id);
    if (shard == NULL) return false;
    bool has_restarted = node_id_equal(&shard->primary.node, &peer->id) && peer->incarnation != 0 &&
                         peer->incarnation != shard->primary.incarnation;
    return peer->flags & NODE_FAIL || has_restarted || shard->state != SHARD_SERVING;
}

void shard_primary_find(const struct node *node, struct shard_primary *primary)
{
    *primary = (struct shard_primary){ .index = -1, .doubt = "no primary is known" };
    if (node->cluster == NULL) return;
    primary->index = find_owner(node->cluster);
    if (primary->index < 0) return;
    cluster_peer_view(node->cluster, (size_t)primary->index, &primary->peer);
    primary->is_myself = primary->index == 0;
    primary->doubt = primary->is_myself ? doubt_myself(node) : doubt_peer(node, &primary->peer);
    primary->is_doubt_shared = primary->doubt != NULL && is_doubt_shared(node, primary);
}
