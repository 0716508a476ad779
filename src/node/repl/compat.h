/* Function libraries in a shard with release 0.1, which does not support them. */
#ifndef EIR_NODE_REPL_COMPAT_H
#define EIR_NODE_REPL_COMPAT_H

struct follower;
struct node;

/* Finds out, before PSYNC is answered, whether the replica runs release 0.1, and so whether its
 * full syncs get function libraries. */
void compat_admit_replica(struct node *node, struct follower *follower);

extern const struct service compat_service;

#endif
