/* Read-only queries of the settings that all nodes share (cluster-share), as this node knows
 * them. */
#include "cluster/shared_view.h"

#include "cluster/group/internal.h"
#include "cluster/group/planning.h"

/* Returns the metadata from which to read the cluster-wide settings, or NULL. Unlike
 * group_metadata, it returns them even if they may be outdated, as after a restart: their settings
 * are still newer than those in a configuration file. */
const struct metadata *cluster_shared_metadata(const struct cluster *cluster)
{
    return cluster->group->standing == STANDING_IN ? cluster->group->committed.metadata : NULL;
}

struct metadata *cluster_create_stored_metadata(const struct cluster *cluster)
{
    const struct group *group = cluster->group;
    if (group->standing != STANDING_IN || group->core == NULL) return NULL;
    const struct consensus_value *value = consensus_view(group->core).store->committed;
    struct metadata *metadata;
    return value == NULL || metadata_read(consensus_value_bytes(value), &metadata) ? NULL
                                                                                   : metadata;
}

bool cluster_shares(const struct cluster *cluster, const char *setting)
{
    const struct metadata *metadata = cluster != NULL ? cluster_shared_metadata(cluster) : NULL;
    return metadata != NULL &&
           shared_list_has(shared_list(&metadata->shared.items), bytes_text(setting));
}

bool cluster_awaits_metadata(const struct cluster *cluster)
{
    const struct group *group = cluster->group;
    if (cluster_shared_metadata(cluster) != NULL) return false;
    return group_is_active(group) || group->is_applicant ||
           cluster->now_ms < group->awaited_until_ms;
}

/* A peer in consensus mode sends its status after each PING. A peer that has sent none for a node
 * timeout is taken to be in classic mode. */
static bool is_in_classic_mode(const struct cluster *cluster, const struct peer *peer)
{
    if (peer->answered_ms == 0) return false;
    if (!peer->is_eir) return true;
    if (peer->group.status_ms != 0) return peer->group.status.standing != STANDING_IN;
    return cluster->now_ms - peer->created_ms >= cluster->options.node_timeout_ms;
}

bool cluster_may_find_metadata(const struct cluster *cluster)
{
    const struct group *group = cluster->group;
    if (cluster_shared_metadata(cluster) != NULL) return false;
    if (group->standing == STANDING_IN || group->is_applicant) return true;
    if (cluster->options.seed_count == 0) return false;
    if (group->standing != STANDING_NONE || group->is_self_formed) return false;
    PEERS_EACH(cluster, peer)
    {
        if (peer_has_slots(peer) && (peer == cluster->me || is_in_classic_mode(cluster, peer)))
            return false;
    }
    return true;
}

bool cluster_has_yielded_writes(const struct cluster *cluster)
{
    if (cluster_shared_metadata(cluster) == NULL) return false;
    const struct metadata *metadata = group_metadata(cluster);
    for (unsigned slot = 0; slot < SLOT_COUNT && metadata != NULL; slot++) {
        if (metadata->owners[slot] == NO_SHARD) return false;
        if (slot > 0 && metadata->owners[slot] == metadata->owners[slot - 1]) continue;
        const struct metadata_shard *shard = &metadata->shards[metadata->owners[slot]];
        if (shard->state != SHARD_SERVING) return false;
        const struct metadata_member *primary =
            metadata_find_member(metadata, &shard->primary.node);
        const struct member_state *state =
            member_reports_find_state(cluster, (size_t)(primary - metadata->members));
        if (state == NULL || state->revision != shard->revision) return false;
        if (!(state->flags & REPORT_IS_SYNCED)) return false;
    }
    return metadata != NULL;
}
