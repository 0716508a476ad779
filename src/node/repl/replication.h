/* The replication service, which performs the effects of the primary core and the replica core. */
#ifndef EIR_NODE_REPL_REPLICATION_H
#define EIR_NODE_REPL_REPLICATION_H

struct node;

/* Performs the pending effects. Call it after stepping either core. */
void repl_perform(struct node *node);

extern const struct service replication_service;

#endif
