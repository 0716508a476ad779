/* A simulated backup tool, which takes cuts all the time, through all faults.
 *
 * A cut that the nodes call valid must be causally closed: with a write, it has every write that
 * was acknowledged before that one was sent. Only writes that the cluster itself has lost are
 * excused, which the next audit shows. */
#ifndef EIR_TESTS_DEEP_BACKUP_H
#define EIR_TESTS_DEEP_BACKUP_H

#include "internal.h"

/* The backup tool's number among the simulated clients. */
#define DEEP_BACKUP_TOOL DEEP_CLIENTS

void backup_tool_create(struct deep *deep);
void backup_tool_destroy(struct deep *deep); /* safe even if the tool was never created */
void backup_tool_turn(struct deep *deep);
void backup_tool_received(struct deep *deep, const struct deep_event *event);
/* Call backup_tool_audit after ledger_audit. */
void backup_tool_audit(struct deep *deep);

#endif
