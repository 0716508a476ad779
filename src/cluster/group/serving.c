/* What consensus mode keeps a node from doing: serving, and moving slots. */
#include "cluster/group/internal.h"

static const char *why_lost(const struct cluster *cluster)
{
    return peer_needs_in_sync(cluster->me)
               ? "No node of this shard is known to have all synchronous writes. To go on without "
                 "them, run eir-cli --cluster recover"
               : "Data of this shard are lost on all its nodes. To serve its slots without them, "
                 "run eir-cli --cluster recover";
}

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
    else if (group->recovery.wait.reason == RECOVERY_DATA_LOST)
        *why_not = why_lost(cluster);
    else if (is_primary && group_metadata(cluster) == NULL)
        *why_not = "This node waits for the cluster's metadata from a voter";
    else if (is_primary && shard != NULL && !group_tenure_is_mine(cluster, &shard->primary))
        *why_not = "This node has restarted and waits for the voters to confirm it as primary";
    else
        return true;
    return false;
}

const char *group_why_restarting(const struct cluster *cluster)
{
    const struct group *group = cluster->group;
    const struct recovery_wait *wait = &group->recovery.wait;
    if (!cluster->shown.is_data_checked) return "This node has not loaded its data yet";
    if (group->standing == STANDING_IN && group_config(cluster) == NULL)
        return "This node has lost its metadata file and waits for the other nodes. If one is gone "
               "for good, run eir-cli --cluster recover";
    if (group->is_quorum_loss_logged)
        return "This node has restarted and waits for a majority of the voters";
    if (wait->reason == RECOVERY_DATA_LOST) return why_lost(cluster);
    if (peer_needs_in_sync(cluster->me))
        return "This node has restarted and waits for the other nodes of the in-sync set. If one "
               "is gone for good, run eir-cli --cluster recover";
    if (!cluster->lineage.is_unsure)
        return "Some or all data of this node's slots are missing; it waits for a replica to take "
               "over. If none can, run eir-cli --cluster recover";
    if (!lineage_is_complete(cluster))
        return "This node did not shut down cleanly or was downgraded, and waits for every "
               "replica, since one may have newer data. If one is gone for good, run eir-cli "
               "--cluster recover";
    return "This node has restarted and is checking whether a replica has newer data";
}

bool group_may_move_slots(const struct cluster *cluster)
{
    const struct group *group = cluster->group;
    if (group->standing == STANDING_IN)
        return group_is_started(cluster) && !request_is_open(cluster, PURPOSE_PLACE);
    return group->standing != STANDING_PREPARED && !group->is_applicant;
}
