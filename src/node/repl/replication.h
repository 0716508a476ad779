/* The replication service, which performs the effects of the primary core and the replica core. */
#ifndef EIR_NODE_REPL_REPLICATION_H
#define EIR_NODE_REPL_REPLICATION_H

struct node;

/* Performs the pending replication effects. Call it after each step of the primary core or the
 * replica core. */
void repl_perform(struct node *node);

extern const struct service replication_service;

#endif
