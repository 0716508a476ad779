/* Computes the planner's next steps from this node's view of the cluster, without carrying them
 * out. */
#include "cluster/plan_view.h"

#include "cluster/group/planning.h"

struct plan *cluster_plan(const struct cluster *cluster)
{
    if (cluster->group->standing != STANDING_IN || group_metadata(cluster) == NULL) return NULL;
    return member_reports_plan(cluster, false);
}

struct shape_size cluster_wanted_size(const struct cluster *cluster)
{
    const struct metadata *metadata = cluster->group->committed.metadata;
    return metadata != NULL ? planner_wanted_size(metadata) : (struct shape_size){ 0 };
}
