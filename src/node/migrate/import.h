/* Slot import: the target's side of an atomic slot migration. */
#ifndef EIR_NODE_MIGRATE_IMPORT_H
#define EIR_NODE_MIGRATE_IMPORT_H

#include "node/migrate/jobs.h"

struct link;
struct session;

/* Starts a slot import job. Call it when SYNCSLOTS ESTABLISH was accepted and its session is
 * blocked. All further input of that connection goes to the job. Takes ownership of the ranges. */
struct slot_job *slot_import_start(struct node *node, struct session *session,
                                   const struct node_id *name, const struct node_id *source,
                                   struct slot_ranges *ranges);
/* Handles bytes from the source of a slot import, whose session has the flag SESSION_IMPORTS. */
void slot_import_received(struct node *node, struct link *link, struct bytes bytes);
void slot_imports_turn(struct node *node);
time_ms slot_imports_deadline(const struct node *node);
void slot_imports_fini(struct node *node);

#endif
