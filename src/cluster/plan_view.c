/* The plan as this node sees it. Changes nothing. */
#include "cluster/plan_view.h"

#include "cluster/group/planning.h"

struct plan *cluster_plan(const struct cluster *cluster)
{
    if (cluster->group->standing != STANDING_IN || group_metadata(cluster) == NULL) return NULL;
    return member_reports_plan(cluster, false);
}
