/* Why a primary is not replaced, as this node sees it: for the health verdict, tools and tests. */
#ifndef EIR_CLUSTER_FAILOVER_VIEW_H
#define EIR_CLUSTER_FAILOVER_VIEW_H

#include "cluster/state/failover_verdict.h"

#include <stddef.h>

struct cluster;

/* Returns whether a primary's failover is due, or what prevents it. `index` selects the primary
 * among the known nodes, as in cluster_peer_view. Only voters get heartbeats, so only they know
 * whether a replica is behind. Other nodes give as the obstacle that too few voters report the
 * failure. */
struct failover_verdict cluster_failover_verdict(const struct cluster *cluster, size_t index);

#endif
