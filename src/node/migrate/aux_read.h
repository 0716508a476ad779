/* Open slots after a full sync: a replica opens the same slots as its primary. */
#ifndef EIR_NODE_MIGRATE_AUX_READ_H
#define EIR_NODE_MIGRATE_AUX_READ_H

struct node;

/* Applies the states from a full sync. Those in a file are ignored, since nodes.conf is newer. */
void slot_aux_apply_states(struct node *node);

#endif
