/* Gives the indexes to replicas that run Valkey with valkey-search (search-peers-have-module). */
#ifndef EIR_NODE_CORE_INDEX_MIRROR_H
#define EIR_NODE_CORE_INDEX_MIRROR_H

#include "base/buffer.h"

struct follower_view;
struct node;

/* Begin with all zero. */
struct index_mirror {
    struct buffer sent; /* the indexes that the stream has created, in the order of the catalog */
    bool awaits_sync;   /* such a replica is getting a snapshot, and will have no index after it */
};

void index_mirror_fini(struct index_mirror *mirror);
/* Whether this replica gets the indexes in this way. */
bool index_mirror_serves(const struct node *node, const struct follower_view *view);
/* Adds to the stream what those replicas lack. Only for a node that may write to its stream. */
void index_mirror_update(struct index_mirror *mirror, struct node *node);

#endif
