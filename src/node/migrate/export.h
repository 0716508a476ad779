/* The source's side of an atomic slot migration. */
#ifndef EIR_NODE_MIGRATE_EXPORT_H
#define EIR_NODE_MIGRATE_EXPORT_H

#include "node/migrate/jobs.h"

struct link;

/* Starts an export of slots, and adopts the ranges. The slots must be this node's and in no other
 * job, and the target must be a known node. */
struct slot_job *slot_export_start(struct node *node, const struct node_id *target,
                                   struct slot_ranges *ranges);
/* Makes an export that has just started use this login in place of the node's own. */
void slot_export_log_in_as(struct slot_job *job, struct bytes user, struct bytes password);
/* Processes the link's input; false: the link belongs to no export. */
bool slot_exports_received(struct node *node, struct link *link);
void slot_exports_turn(struct node *node);
time_ms slot_exports_deadline(const struct node *node);
void slot_exports_fini(struct node *node);

#endif
