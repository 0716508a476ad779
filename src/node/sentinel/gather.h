/* Builds the description of the shard that sentinel-port serves, from the state of the cluster
 * core. */
#ifndef EIR_NODE_SENTINEL_GATHER_H
#define EIR_NODE_SENTINEL_GATHER_H

#include "node/sentinel/view.h"

struct node;

/* Returns the cluster as the Sentinel port shows it. The node must have a cluster. The caller owns
 * the result. */
struct sentinel_view sentinel_gather(const struct node *node);

#endif
