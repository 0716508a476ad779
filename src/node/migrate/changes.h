/* Writes and flushes that concern running slot migrations. */
#ifndef EIR_NODE_MIGRATE_CHANGES_H
#define EIR_NODE_MIGRATE_CHANGES_H

struct node;

/* Forwards the writes that the engine has recorded for propagation to the exports of their slots.
 * Call it while a slot migration runs. */
void slot_changes_forward(struct node *node);
/* Fails the migrations of a slot that CLUSTER FLUSHSLOT has emptied. */
void slot_changes_flushed(struct node *node, unsigned slot);

#endif
