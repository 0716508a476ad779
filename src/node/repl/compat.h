/* Function libraries in a shard with release 0.1, which does not support them. */
#ifndef EIR_NODE_REPL_COMPAT_H
#define EIR_NODE_REPL_COMPAT_H

struct follower;
struct node;

/* Decides whether the replica's snapshots hold libraries. Called before PSYNC is answered. */
void compat_offer_libraries(struct node *node, struct follower *follower);

extern const struct service compat_service;

#endif
