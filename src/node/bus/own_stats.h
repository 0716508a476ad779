/* This node's statistics, for its own status page and for the status page of any node that asks. */
#ifndef EIR_NODE_BUS_OWN_STATS_H
#define EIR_NODE_BUS_OWN_STATS_H

#include "cluster/codec/stats.h"

struct follower_view;
struct node;

void own_stats_gather(const struct node *node, struct node_stats *stats);
/* Returns the statistics of an online replica. The id is none if the replica has not told its
 * id. */
struct replica_stats own_stats_of_replica(const struct node *node,
                                          const struct follower_view *view);

#endif
