/* Full syncs: the snapshots that the primary core requests, one job for each replica. */
#ifndef EIR_NODE_REPL_FULL_SYNC_H
#define EIR_NODE_REPL_FULL_SYNC_H

#include "node/core/shell.h"
#include "persist/snapshot.h"
#include "repl/primary.h"

/* Each full sync is owned by the list `waiting`, `saving` or `sending`, until a diskless snapshot
 * takes it over. */
struct syncs {
    struct list waiting; /* syncs whose snapshot has not started */
    struct list saving;  /* syncs whose snapshot file is being saved */
    struct list sending; /* syncs whose snapshot file is being sent */
    /* The snapshots that are being streamed to replicas in diskless syncs (sync_stream.c);
     * borrowed. */
    struct list streams;
    size_t stream_count;
};

void syncs_start(struct node *node, uint64_t job, const struct repl_snapshot *wanted);
void syncs_stop(struct node *node, uint64_t job);
bool syncs_are_busy(const struct node *node);

/* ---- sync_stream.c ---- */

/* Steps the primary core with this event and the current time. */
void sync_step_primary(struct node *node, struct primary_event event);
/* Starts the diskless full syncs whose job numbers are in `jobs`. They share one point-in-time
 * snapshot of the current data. */
void sync_stream_begin(struct node *node, const struct snapshot_options *options,
                       const uint64_t *jobs, size_t count, bool is_for_standby);
/* Stops the diskless full sync with this job number, if there is one. */
void sync_stream_stop(struct node *node, uint64_t job);

extern const struct service full_sync_service;

#endif
