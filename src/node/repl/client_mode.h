/* Replicas whose cluster-client-mode or number of databases differs from their primary's. */
#ifndef EIR_NODE_REPL_CLIENT_MODE_H
#define EIR_NODE_REPL_CLIENT_MODE_H

struct follower;
struct node;

/* At PSYNC, compares a replica's client mode and number of databases with this node's. Returns the
 * error reply if the replica must be refused. Otherwise logs any difference, and returns NULL. */
const char *client_mode_check_replica(struct node *node, const struct follower *follower);

#endif
