/* What consensus mode keeps a node from doing: serving, and moving slots. */
#include "cluster/group/internal.h"

const char group_why_sync_loss[] = "No node of this shard is known to have all synchronous writes. "
                                   "To go on with this node's data, run CLUSTER SERVE-EMPTY here";
const char group_why_sync_loss_behind[] =
    "No node of this shard is known to have all synchronous writes. Another node has newer data: "
    "to go on with those, run CLUSTER SERVE-EMPTY there";

bool group_serves(const struct cluster *cluster, const char **why_not)
{
    const struct group *group = cluster->group;
    const struct metadata_shard *shard = group_my_shard(cluster);
    bool is_primary = group_is_active(group) && peer_is_primary(cluster->me) &&
                      (peer_is_owner(cluster->me) || cluster->me->replica_count > 0);
    /* The founder has no committed value until it has saved it, and has promised nothing. */
    is_primary &= group->is_named;
    if (group->is_forked)
        *why_not = "This node has seen two different metadata with one version";
    else if (group->awaited_until_ms != 0)
        *why_not = "The cluster has formed, and is electing its voters";
    else if (group->recovery.is_loss_known && !cluster->terms.accepts_loss)
        *why_not = group->recovery.is_behind ? group_why_sync_loss_behind : group_why_sync_loss;
    else if (group_is_loss_known(cluster) && !cluster->terms.accepts_loss)
        *why_not = lineage_why_known_loss;
    else if (is_primary && group_metadata(cluster) == NULL)
        *why_not = "This node waits for the cluster's metadata from a voter";
    else if (is_primary && shard != NULL && !group_tenure_is_mine(cluster, &shard->primary))
        *why_not = "This node has restarted and waits for the voters to confirm it as primary";
    else
        return true;
    return false;
}

/* The restart check cannot end without the voters, so its own text would mislead. */
void group_explain_restart(const struct cluster *cluster, const char **why_not)
{
    const struct group *group = cluster->group;
    if (group->standing != STANDING_IN || !cluster->shown.is_data_checked) return;
    if (group_config(cluster) == NULL)
        *why_not = "This node has lost its metadata file and waits for the other nodes. If one "
                   "is gone for good and none has that file, run CLUSTER ABANDON";
    else if (group->is_quorum_loss_logged)
        *why_not = "This node has restarted and waits for a majority of the voters";
    else if (group->recovery.is_loss_known)
        (void)group_serves(cluster, why_not);
    else if (peer_needs_in_sync(cluster->me))
        *why_not = "This node has restarted and waits for the other nodes of the in-sync set. If "
                   "one is gone for good, run CLUSTER FORGET for it";
}

bool group_may_move_slots(const struct cluster *cluster)
{
    const struct group *group = cluster->group;
    if (group->standing == STANDING_IN)
        return group_is_started(cluster) && !request_is_open(cluster, PURPOSE_PLACE);
    return group->standing != STANDING_PREPARED && !group->is_applicant;
}
