/* Functions beside the first release, which has none. */
#ifndef EIR_NODE_REPL_COMPAT_H
#define EIR_NODE_REPL_COMPAT_H

struct follower;
struct node;

/* Before PSYNC is answered. */
void old_release_meet(struct node *node, struct follower *follower);

extern const struct service compat_service;

#endif
