/* A primary's part in making a backup that shows all shards at one point in time.
 *
 * The tool pauses writes on every primary with CLUSTER BACKUP-HOLD, and sends BACKUP-RELEASE when
 * all have answered. If no pause had ended by then, all were paused at one moment, and their
 * snapshots show that moment. The tool fetches them with BACKUP-READ, on the same connections. */
#ifndef EIR_NODE_BACKUP_CUT_H
#define EIR_NODE_BACKUP_CUT_H

#include "node/core/service.h"

struct call;

/* A backup's hold on writes ends by itself after this time, whatever has become of the tool. */
#define BACKUP_HOLD_MS 100

/* The subcommands of CLUSTER for backups. A temporary refusal begins with TRYAGAIN. */
void backup_run_hold(struct call *call);
void backup_run_release(struct call *call);
void backup_run_read(struct call *call);

extern const struct service backup_cut_service;

#endif
