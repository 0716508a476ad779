/* Restoring a backup into this node: the command LOADBACKUP, which `eir-cli --cluster restore`
 * sends to every primary. */
#ifndef EIR_NODE_RESTORE_RESTORE_H
#define EIR_NODE_RESTORE_RESTORE_H

#include "engine/command.h"

struct node;

/* Returns what a restore still waits for: "aof" (this node's), "replica", or "none". That AOF or
 * replica lacks the restore mark, which records the restore's progress, and so may also lack keys
 * restored before the mark. */
const char *restore_waits_for(const struct node *node);
/* Whether a restore or a dry run uses this session. Its connection has no idle timeout: the tool
 * may wait long for a download or another shard. */
bool restore_uses_session(const struct node *node, uint64_t session_id);

extern const struct command restore_row;
extern const struct service restore_service;

#endif
