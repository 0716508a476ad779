/* The primary of a cluster of one shard, as far as this node knows: where the relay sends clients,
 * and whom the Sentinel port names. */
#ifndef EIR_NODE_CORE_SHARD_PRIMARY_H
#define EIR_NODE_CORE_SHARD_PRIMARY_H

#include "cluster/view.h"

struct node;

/* Borrowed until the next step of the cluster core. */
struct shard_primary {
    ptrdiff_t index; /* among the peers; -1: no node has slots, and `peer` is all zero */
    bool is_myself;
    /* Why no client should be sent there now, as a clause in lower case; NULL: there is no such
     * reason. Never NULL without a primary. */
    const char *doubt;
    bool is_doubt_shared; /* no other node knows better: the shard has no primary that serves */
    /* Its id and addresses. For those that clients use, see permit_endpoint_host. */
    struct cluster_peer_view peer;
};

/* It walks over all nodes. Also for witnesses and spares, which belong to no shard. */
void shard_primary_find(const struct node *node, struct shard_primary *primary);

#endif
