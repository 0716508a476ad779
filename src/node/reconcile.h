/* Reconciles the loaded keys with the slots that nodes.conf gives this node. */
#ifndef EIR_NODE_RECONCILE_H
#define EIR_NODE_RECONCILE_H

struct node;

/* After loading: drops the keys of slots that other nodes own, and takes unassigned slots that have
 * keys here. */
void reconcile_slots(struct node *node);

#endif
