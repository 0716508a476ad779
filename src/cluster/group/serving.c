/* Decides whether consensus mode allows this node to serve requests and to move slots. */
#include "base/error_text.h"
#include "cluster/group/internal.h"

static const char *why_lost(const struct cluster *cluster)
{
    return peer_needs_in_sync(cluster->me) ? why_in_sync_lost : why_data_lost;
}

bool group_serves(const struct cluster *cluster, const char **why_not)
{
    const struct group *group = cluster->group;
    const struct metadata_shard *shard = group_my_shard(cluster);
    bool is_primary = group_is_active(group) && peer_is_primary(cluster->me) &&
                      (peer_is_owner(cluster->me) || cluster->me->replica_count > 0);
    /* A primary without committed metadata normally must not serve. The exception is the node that
     * starts the switch to consensus mode, while it saves the first metadata: it agrees to the
     * switch only after that save. */
    is_primary &= group->is_named;
    if (group->is_forked)
        *why_not = why_metadata_forked;
    else if (group->awaited_until_ms != 0)
        *why_not = why_electing_voters;
    else if (group->recovery.wait.reason == RECOVERY_DATA_LOST)
        *why_not = why_lost(cluster);
    else if (is_primary && group_metadata(cluster) == NULL)
        *why_not = why_awaits_metadata;
    else if (is_primary && shard != NULL && !group_tenure_is_mine(cluster, &shard->primary))
        *why_not = why_unconfirmed_primary;
    else
        return true;
    return false;
}

const char *group_why_restarting(const struct cluster *cluster)
{
    const struct group *group = cluster->group;
    const struct recovery_wait *wait = &group->recovery.wait;
    if (!cluster->shown.is_data_checked) return why_not_loaded;
    if (group->standing == STANDING_IN && group_config(cluster) == NULL) return why_metadata_lost;
    if (group->is_quorum_loss_logged) return why_awaits_voters;
    if (wait->reason == RECOVERY_DATA_LOST) return why_lost(cluster);
    if (peer_needs_in_sync(cluster->me)) return why_awaits_in_sync;
    if (!cluster->lineage.is_unsure) return why_data_missing;
    if (!lineage_is_complete(cluster)) return why_awaits_replicas;
    return why_checks_replicas;
}

bool group_may_move_slots(const struct cluster *cluster)
{
    const struct group *group = cluster->group;
    if (group->standing == STANDING_IN)
        return group_is_started(cluster) && !request_is_open(cluster, PURPOSE_PLACE);
    return group->standing != STANDING_PREPARED && !group->is_applicant;
}
