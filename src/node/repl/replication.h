/* What the two replication cores want, done. */
#ifndef EIR_NODE_REPL_REPLICATION_H
#define EIR_NODE_REPL_REPLICATION_H

struct node;

/* Whoever stepped a core says so. */
void repl_perform(struct node *node);

extern const struct service replication_service;

#endif
