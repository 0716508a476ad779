/* The recovery of this node's shard, as this node sees it. Changes nothing. */
#include "cluster/recovery_view.h"

#include "cluster/group/group.h"

struct recovery_wait cluster_recovery_wait(const struct cluster *cluster)
{
    struct recovery_wait wait = { .until_ms = TIME_NEVER };
    if (cluster->shown.is_data_lost) wait.reason = RECOVERY_AWAITS_NODE;
    if (cluster->lineage.is_loss_known || group_is_loss_known(cluster))
        wait.reason = RECOVERY_DATA_LOST;
    return wait;
}

bool cluster_own_position(const struct cluster *cluster, struct position *position)
{
    *position = position_of_me(cluster);
    if (cluster->shown.is_data_lost && cluster->lineage.loaded_offset > 0)
        position->offset = cluster->lineage.loaded_offset;
    return cluster->positions.has_facts;
}
