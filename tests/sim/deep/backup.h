/* A simulated backup tool, which keeps taking backups of all shards ("cuts"), through all faults.
 *
 * A backup that the nodes call valid must be causally consistent: if it has a write W, it has every
 * write that was acknowledged before W was sent. It may lack only writes that the cluster itself
 * has lost, which the next check of all data shows. */
#ifndef EIR_TESTS_DEEP_BACKUP_H
#define EIR_TESTS_DEEP_BACKUP_H

#include "internal.h"

/* The backup tool's number among the simulated clients. */
#define DEEP_BACKUP_TOOL DEEP_CLIENTS

void backup_tool_create(struct deep *deep);
/* Frees the simulated backup tool, if it was ever created. */
void backup_tool_destroy(struct deep *deep);
void backup_tool_turn(struct deep *deep);
void backup_tool_received(struct deep *deep, const struct deep_event *event);
/* Reports a violation if a backup has a write but lacks an earlier one that the cluster has kept.
 * Call it after ledger_audit. */
void backup_tool_audit(struct deep *deep);

#endif
