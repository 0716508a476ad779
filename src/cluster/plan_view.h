/* The wanted numbers of shards and replicas, and the planner's next steps towards them, as this
 * node sees them. Replies, metrics and tests' checkers use this view. Any node can plan, since the
 * planner is a pure function; only the consensus leader acts. */
#ifndef EIR_CLUSTER_PLAN_VIEW_H
#define EIR_CLUSTER_PLAN_VIEW_H

#include "cluster/planner/plan.h"

struct cluster;

/* Returns the current plan, which the caller destroys. The result is NULL in classic mode, and
 * while this node has no metadata.
 *
 * The plan is made from the reports that this node has. ORDER_SURVEY fetches them from all members;
 * that is for CLUSTER PLAN. Without a survey, `state`, `wanted` and the counts are still right,
 * except that a shape which waits for memory shows as changing. */
struct plan *cluster_plan(const struct cluster *cluster);
/* Returns the wanted numbers of shards and replicas, without making a plan. Both are zero while
 * this node has no metadata. */
struct shape_size cluster_wanted_size(const struct cluster *cluster);

#endif
