/* Who becomes what in a new cluster: slots and replicas, spread over hosts. Pure. */
#ifndef EIR_TOOLS_CLUSTER_LAYOUT_H
#define EIR_TOOLS_CLUSTER_LAYOUT_H

#include "tools/client/slots.h"

#define LAYOUT_NONE SIZE_MAX

struct layout_node {
    const char *host;
    size_t primary; /* index of the node that it replicates; LAYOUT_NONE: it is a primary */
    size_t first;   /* slots of a primary */
    size_t last;
};

struct layout {
    struct layout_node *nodes; /* owned; in the order in which they were named */
    size_t count;
    size_t *primaries; /* owned: indexes of the primaries, in the order of their slots */
    size_t primary_count;
    size_t replicas_each; /* that were asked for */
    size_t *replicas; /* owned: indexes of the replicas, primary by primary, then the extra ones */
    size_t replica_count;
    size_t extra_count; /* the last of them: more than were asked for */
};

/* Every primary gets so many replicas; nodes that are left over are replicas, too. There must be a
 * primary for it at least. */
void layout_init(struct layout *layout, const char *const *hosts, size_t count,
                 size_t replicas_per_primary);
void layout_fini(struct layout *layout);

/* How bad it is that hosts can fail: 0 when no replica shares a host with its primary or with
 * another replica of it. The first weighs more than all of the second. */
size_t layout_cost(const struct layout *layout);
size_t layout_shared_primaries(const struct layout *layout);
/* Exchanges replicas as long as that makes it better. */
void layout_improve(struct layout *layout);

#endif
