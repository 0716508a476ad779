/* Slot imports that a node learns of from the replication stream or from its data files. The node
 * hides the imported keys from clients until it learns how the import ended. */
#ifndef EIR_NODE_MIGRATE_REPLICA_H
#define EIR_NODE_MIGRATE_REPLICA_H

#include "node/migrate/jobs.h"

/* Begins a slot import on a replica, for SYNCSLOTS ESTABLISH. Takes ownership of `ranges`. */
void slot_replica_begin_import(struct node *node, const struct node_id *name,
                               struct slot_ranges *ranges);
/* Handles SYNCSLOTS FINISH on a replica. Returns false if there is no such job. */
bool slot_replica_finish_import(struct node *node, const struct node_id *name,
                                enum slot_job_end end, struct bytes message);
/* Hides the keys in the slots of an import, or shows them again. Both the importing primary and its
 * replicas use this. */
void slot_replica_hide(struct node *node, const struct slot_job *job, bool is_hidden);

/* Notes that the slot may have orphaned keys. A primary drops them once nodes.conf is written. A
 * replica drops them when it is promoted, in case its primary crashed before doing so. */
void slot_replica_note_orphans(struct node *node, unsigned slot);

#endif
