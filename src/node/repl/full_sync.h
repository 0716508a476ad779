/* Full syncs: the snapshots that the feeding half of replication asks for, one job a replica. */
#ifndef EIR_NODE_REPL_FULL_SYNC_H
#define EIR_NODE_REPL_FULL_SYNC_H

#include "node/core/shell.h"
#include "persist/snapshot.h"
#include "repl/primary.h"

/* A part of the node. */
struct syncs {
    struct list waiting; /* owned, as the others: for their picture, */
    struct list saving;  /* for the file that is being saved, */
    struct list sending; /* or they are sent that file */
    struct list streams; /* borrowed; of sync_stream.c */
    size_t stream_count;
};

void syncs_start(struct node *node, uint64_t job, const struct repl_snapshot *wanted);
void syncs_stop(struct node *node, uint64_t job);
bool syncs_are_busy(const struct node *node);

/* ---- sync_stream.c ---- */

/* Tells the feeding half, with the time. */
void sync_tell(struct node *node, struct primary_event event);
/* One picture for these jobs, of the data as they are now. */
void sync_stream_begin(struct node *node, const struct snapshot_options *options,
                       const uint64_t *jobs, size_t count);
/* Nothing happens when the job is no stream's. */
void sync_stream_stop(struct node *node, uint64_t job);

extern const struct service full_sync_service;

#endif
