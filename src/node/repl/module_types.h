/* The rules for a shard where some nodes cannot hold JSON documents or Bloom filters. */
#ifndef EIR_NODE_REPL_MODULE_TYPES_H
#define EIR_NODE_REPL_MODULE_TYPES_H

#include "types/module_type.h"

struct call;
struct follower;
struct node;

/* Whether this node has a replica, connected or not, that cannot hold values of this type, and so
 * keeps this node from accepting them. */
bool module_types_has_unfit_replica(const struct node *node, enum module_type type);
/* The engine's callback that says whether a write is refused, because a replica cannot hold the
 * type. */
bool module_types_is_refused(const struct call *call, enum module_type type);
/* Checks at PSYNC whether a replica can hold this node's values. If not, replies to the PSYNC and
 * returns false. */
bool module_types_admit_replica(struct call *call, struct follower *follower);
/* Disconnects the replicas that cannot hold a type, if this node has got values of it despite
 * having such replicas. Call it before the replication stream is sent. */
void module_types_review_replicas(struct node *node);
/* True at most once a minute, for all refusals of replicas together. */
bool replica_refusal_may_be_logged(struct node *node);

#endif
