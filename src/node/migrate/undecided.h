/* Slots whose change of owner is undecided (cluster/election/transfer.c): their clients wait. */
#ifndef EIR_NODE_MIGRATE_UNDECIDED_H
#define EIR_NODE_MIGRATE_UNDECIDED_H

struct node;
struct permit;

/* Makes requests wait for slots whose change of owner is undecided. Call it whenever the permit's
 * state for each slot is derived from the cluster view. */
void undecided_slots_apply(struct node *node, struct permit *permit);

#endif
