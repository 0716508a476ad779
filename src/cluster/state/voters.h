/* The voters, without a walk over all nodes: the primaries with slots, or in consensus mode those
 * that the metadata name. */
#ifndef EIR_CLUSTER_STATE_VOTERS_H
#define EIR_CLUSTER_STATE_VOTERS_H

#include "cluster/state/peer.h"

struct cluster;
struct node_id;

struct voters {
    struct peer **items; /* owned; in the order of the table */
    uint32_t count;
    uint32_t capacity;
    bool is_stale;
    bool are_named;
    unsigned named_count; /* known nodes or not */
};

const struct voters *cluster_voters(const struct cluster *cluster);
unsigned cluster_voter_count(const struct cluster *cluster);
unsigned cluster_quorum(const struct cluster *cluster); /* a majority of them */
/* From now on the voters are these nodes. */
void voters_name(struct cluster *cluster, const struct node_id *ids, unsigned count);
/* From now on they are the primaries with slots. */
void voters_by_slots(struct cluster *cluster);
void voters_fini(struct cluster *cluster);

#define VOTERS_EACH(cluster, name)                                                                 \
    for (uint32_t name##_at = 0; name##_at < cluster_voters(cluster)->count; name##_at++)          \
        for (struct peer *name = (cluster)->voters->items[name##_at]; name != NULL; name = NULL)

#endif
