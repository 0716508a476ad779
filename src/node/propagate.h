/* Propagation of the engine's writes. */
#ifndef EIR_NODE_PROPAGATE_H
#define EIR_NODE_PROPAGATE_H

struct node;

/* Hands on all that the engine has recorded since the last call. */
void propagate_writes(struct node *node);

#endif
