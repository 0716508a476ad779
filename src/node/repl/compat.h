/* Function libraries in a shard with release 0.1, which does not support them. */
#ifndef EIR_NODE_REPL_COMPAT_H
#define EIR_NODE_REPL_COMPAT_H

struct follower;
struct node;

/* Decides, before PSYNC is answered, whether the replica's full syncs get function libraries. */
void compat_offer_libraries(struct node *node, struct follower *follower);

extern const struct service compat_service;

#endif
