/* After a full sync a replica has the same slots open as its primary. */
#ifndef EIR_NODE_MIGRATE_AUX_READ_H
#define EIR_NODE_MIGRATE_AUX_READ_H

struct node;

/* Only a primary's word counts: a file is older than nodes.conf. */
void slot_states_take(struct node *node);

#endif
