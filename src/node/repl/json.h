/* The rules for JSON writes and their replication in a shard where some nodes do not support JSON
 * documents. */
#ifndef EIR_NODE_REPL_JSON_H
#define EIR_NODE_REPL_JSON_H

#include "base/units.h"

struct call;
struct follower;
struct node;

/* Whether this node has a replica, connected or not, that cannot hold JSON documents, and so keeps
 * this node from accepting them. */
bool json_has_unfit_replica(const struct node *node);
/* The engine's callback that says whether a JSON write is refused, because a replica cannot hold
 * documents. */
bool json_is_refused(const struct call *call);
/* Checks at PSYNC whether a replica can hold this node's JSON documents. If not, replies to the
 * PSYNC and returns false. */
bool json_admit_replica(struct call *call, struct follower *follower);
/* Disconnects the replicas that cannot hold JSON documents, if this node has got documents despite
 * having such replicas. Call it before the replication stream is sent. */
void json_review_replicas(struct node *node);

#endif
