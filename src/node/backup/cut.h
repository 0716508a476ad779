/* One primary's part in the consistent cut of a backup.
 *
 * The tool sends CLUSTER BACKUP-HOLD to every primary, and BACKUP-RELEASE when all have answered.
 * If each was still holding then, there was a moment at which all held, and their snapshots are the
 * data of that moment. The tool then fetches them with BACKUP-READ, on the same connections. */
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
