/* What slot migrations must hear of the writes of a node. */
#ifndef EIR_NODE_MIGRATE_CHANGES_H
#define EIR_NODE_MIGRATE_CHANGES_H

struct node;

/* What the engine has to propagate, while a job runs. */
void slot_changes_tell(struct node *node);
/* CLUSTER FLUSHSLOT. */
void slot_changes_flushed(struct node *node, unsigned slot);

#endif
