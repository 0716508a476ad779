/* After a full sync, a replica marks the same slots as migrating or importing as its primary. */
#ifndef EIR_NODE_MIGRATE_AUX_READ_H
#define EIR_NODE_MIGRATE_AUX_READ_H

struct node;

/* Marks slots as migrating or importing, as the snapshot of a full sync says. Such marks in a local
 * snapshot file are ignored, since nodes.conf is newer. */
void slot_aux_apply_states(struct node *node);

#endif
