/* Replication between nodes that differ in cluster-pinned-databases. */
#ifndef EIR_NODE_REPL_PINNED_H
#define EIR_NODE_REPL_PINNED_H

#include "base/units.h"

struct call;
struct follower;
struct node;
struct replica_options;

/* Checks a replica's pinned databases at PSYNC. If the replica could not keep this node's keys,
 * replies with an error and returns false. */
bool pinned_admit_replica(struct call *call, struct follower *follower);
/* Recomputes which databases are closed to writes because nodes disagree on pinning them, and
 * disconnects replicas that disagree on a database with keys. Call it before the replication stream
 * is sent. */
void pinned_review_replicas(struct node *node);
/* Call this when the cluster has changed. Refuses access to databases that one shard pins to a
 * single slot and another does not, and stops redirects that could loop between such shards. */
void pinned_review_shards(struct node *node);
/* Fills in what the replica core must know of this node's databases. */
void pinned_describe(const struct node *node, struct replica_options *options);

#endif
