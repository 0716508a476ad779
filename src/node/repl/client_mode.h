/* Replicas whose cluster-client-mode or number of databases differs from their primary's. */
#ifndef EIR_NODE_REPL_CLIENT_MODE_H
#define EIR_NODE_REPL_CLIENT_MODE_H

struct follower;
struct node;

/* Checks a replica at PSYNC. Returns the whole error if the replica must not have this node's data,
 * or else NULL after logging what differs. */
const char *client_mode_check_replica(struct node *node, const struct follower *follower);

#endif
