/* The primary of a cluster of one shard, as far as this node knows: where the relay sends clients,
 * and whom the Sentinel port names. */
#ifndef EIR_NODE_CORE_SHARD_PRIMARY_H
#define EIR_NODE_CORE_SHARD_PRIMARY_H

#include "cluster/view.h"

struct node;

/* What this node knows of the primary, borrowed until the next step of the cluster core. */
struct shard_primary {
    ptrdiff_t index; /* the primary's peer index; -1: no node has slots, and `peer` is all zero */
    bool is_myself;
    /* Why no client should be sent to the primary now, as a clause in lower case; NULL: there is no
     * such reason. Never NULL without a primary. */
    const char *doubt;
    /* The shard has no primary that serves, so no other node could direct a client to one
     * either. */
    bool is_doubt_shared;
    /* The primary's id and addresses. For those that clients use, see permit_endpoint_host. */
    struct cluster_peer_view peer;
};

/* Finds the primary by a walk over all nodes. This also works on witnesses and spares, which belong
 * to no shard. */
void shard_primary_find(const struct node *node, struct shard_primary *primary);

#endif
