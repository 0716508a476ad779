/* The plan as this node sees it. Changes nothing. */
#include "cluster/plan_view.h"

struct plan *cluster_plan(const struct cluster *cluster)
{
    return NULL;
}
