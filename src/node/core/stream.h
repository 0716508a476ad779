/* Propagation of the engine's writes. */
#ifndef EIR_NODE_CORE_STREAM_H
#define EIR_NODE_CORE_STREAM_H

struct node;

/* Hands on all that the engine has recorded since the last call. */
void propagate_writes(struct node *node);

#endif
