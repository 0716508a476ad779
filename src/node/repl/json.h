/* JSON documents in a shard with nodes that cannot hold them. */
#ifndef EIR_NODE_REPL_JSON_H
#define EIR_NODE_REPL_JSON_H

#include "base/units.h"

struct call;
struct follower;
struct node;

/* Whether a replica of this node, connected or not, keeps it from taking documents. */
bool json_has_unfit_replica(const struct node *node);
/* The engine's callback that says whether a JSON write is refused, because a replica cannot hold
 * documents. */
bool json_is_refused(const struct call *call);
/* Checks a replica at PSYNC. False: the replica cannot hold this node's documents, and the call is
 * answered. */
bool json_admit_replica(struct call *call, struct follower *follower);
/* Drops the replicas that cannot hold JSON documents, if documents have come nevertheless. Call it
 * before the stream is sent. */
void json_review_replicas(struct node *node);

#endif
