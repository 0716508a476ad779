/* Reconciles the loaded keys with the slots that nodes.conf gives this node. */
#ifndef EIR_NODE_RECONCILE_H
#define EIR_NODE_RECONCILE_H

#include "base/database_set.h"

struct node;

/* After loading: drops the keys of slots that other nodes own, and takes unassigned slots that have
 * keys here. */
void reconcile_slots(struct node *node);
/* Checks the pinned databases, before reconcile_slots and before any file is changed. `recorded`
 * were pinned when the files were written. An error is logged: the node must not start, since it
 * could delete keys that changed slots. */
NODISCARD enum err reconcile_pinned(struct node *node, const struct database_set *recorded);

#endif
