/* The time of the cluster's last complete backup. The tool tells it to every node that it reaches,
 * and each keeps it in a file beside nodes.conf. */
#ifndef EIR_NODE_BACKUP_LAST_H
#define EIR_NODE_BACKUP_LAST_H

#include "node/core/service.h"

struct call;

/* Runs CLUSTER BACKUP-DONE. */
void backup_run_done(struct call *call);
/* Returns the Unix time of the last backup, or 0 if this node has heard of none. */
int64_t backup_last_time_s(const struct node *node);

extern const struct service backup_last_service;

#endif
