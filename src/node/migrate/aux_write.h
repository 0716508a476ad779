/* Auxiliary fields of a snapshot for migrations: unfinished imports, and slots that CLUSTER SETSLOT
 * has opened. With them, a node that loads the snapshot knows as much as one that followed the
 * stream. */
#ifndef EIR_NODE_MIGRATE_AUX_WRITE_H
#define EIR_NODE_MIGRATE_AUX_WRITE_H

#include "base/bytes.h"

struct node;

/* These functions return the RDB auxiliary fields that describe slot imports and slot states, for
 * snapshot_options. The bytes are borrowed until the next call. */
struct bytes slot_aux_of_imports(const struct node *node);
struct bytes slot_aux_of_states(const struct node *node);

/* Restores the slot imports recorded in a snapshot whose keys the node has just loaded. `imports`
 * comes from the snapshot_result. */
void slot_aux_take_imports(struct node *node, struct bytes imports);
/* Keeps the importing and migrating states of slots that came with a full sync.
 * slot_aux_apply_states applies them at the end of the turn, since the cluster core cannot be
 * stepped during this call. */
void slot_aux_keep_states(struct node *node, struct bytes states);

#endif
