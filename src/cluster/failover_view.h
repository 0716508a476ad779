/* Why a primary is not replaced, as this node sees it: for the health verdict, tools and tests. */
#ifndef EIR_CLUSTER_FAILOVER_VIEW_H
#define EIR_CLUSTER_FAILOVER_VIEW_H

#include "cluster/state/failover_verdict.h"

#include <stddef.h>

struct cluster;

/* `index` is that of cluster_peer_view. Only voters get heartbeats, so only they know whether a
 * replica is behind. Other nodes say that too few voters report the failure. */
struct failover_verdict cluster_failover_verdict(const struct cluster *cluster, size_t index);

#endif
