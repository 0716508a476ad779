/* The layout of a new cluster: the roles and slots of its nodes, spread over hosts. Pure
 * functions. */
#ifndef EIR_TOOLS_CLUSTER_LAYOUT_H
#define EIR_TOOLS_CLUSTER_LAYOUT_H

#include "tools/client/slots.h"

#define LAYOUT_NONE SIZE_MAX

struct layout_node {
    const char *host;
    size_t primary; /* the index of this node's primary; LAYOUT_NONE: this node is a primary */
    size_t first;   /* for a primary: the first slot of the range that it is assigned */
    size_t last;
};

struct layout {
    struct layout_node *nodes; /* owned; the new cluster's nodes, in command-line order */
    size_t count;
    size_t *primaries; /* owned: indexes of the primaries, in the order of their slots */
    size_t primary_count;
    size_t replicas_each; /* the requested number of replicas for each primary */
    size_t *replicas; /* owned: indexes of the replicas, primary by primary, then the extra ones */
    size_t replica_count;
    size_t extra_count; /* how many replicas exceed the requested number; they are listed last */
};

/* Gives each primary `replicas_per_primary` replicas; leftover nodes also become replicas. There
 * must be enough nodes for at least one primary. */
void layout_init(struct layout *layout, const char *const *hosts, size_t count,
                 size_t replicas_per_primary);
void layout_fini(struct layout *layout);

/* Measures exposure to host failures. It is 0 if no replica shares a host with its primary or with
 * a sibling. One conflict with a primary outweighs all conflicts between siblings. */
size_t layout_cost(const struct layout *layout);
size_t layout_shared_primaries(const struct layout *layout);
/* Swaps replicas between primaries while that lowers layout_cost, the penalty for nodes of one
 * shard that share a host. */
void layout_improve(struct layout *layout);

#endif
