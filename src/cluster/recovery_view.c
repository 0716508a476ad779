/* The recovery of this node's shard, as this node sees it. Changes nothing. */
#include "cluster/recovery_view.h"

#include "cluster/group/internal.h"

struct recovery_wait cluster_recovery_wait(const struct cluster *cluster)
{
    struct recovery_wait wait = cluster->group->recovery.wait;
    if (wait.reason == RECOVERY_NONE) wait.until_ms = TIME_NEVER;
    return wait;
}

bool cluster_own_position(const struct cluster *cluster, struct position *position)
{
    *position = lineage_position(cluster);
    return cluster->positions.has_facts;
}

bool cluster_has_loaded_whole_aof(const struct cluster *cluster)
{
    return cluster->lineage.has_crashed_safely && !cluster->facts.lacks_aof;
}
