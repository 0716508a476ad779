/* Reconciles the loaded keys with the slots that nodes.conf gives this node. */
#ifndef EIR_NODE_RECONCILE_H
#define EIR_NODE_RECONCILE_H

#include "base/database_set.h"

struct node;

/* After loading: drops the keys of slots that other nodes own, and takes unassigned slots that have
 * keys here. */
void reconcile_slots(struct node *node);
/* Checks the pinned databases against `recorded`, those that were pinned when the data files were
 * written. Call it before reconcile_slots and before any file is changed. After an error, which is
 * logged, the node must not start: it could delete keys whose slot has changed. */
NODISCARD enum err reconcile_pinned(struct node *node, const struct database_set *recorded);

#endif
