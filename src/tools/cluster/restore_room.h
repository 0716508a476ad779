/* Checking a restore against maxmemory. On failure, each function prints an error and returns
 * false. */
#ifndef EIR_TOOLS_CLUSTER_RESTORE_ROOM_H
#define EIR_TOOLS_CLUSTER_RESTORE_ROOM_H

#include "tools/cluster/source.h"
#include "tools/cluster/targets.h"

/* Does the backup fit into each primary's memory? Call this before any is closed to clients. */
bool restore_room_check(struct restore_targets *targets, struct backup_source *source);
/* Allows eviction, and waits until flushed keys are freed. Call it before sending the first
 * part. */
bool restore_room_prepare(struct restore_targets *targets);
/* After the last part: warns of nodes that have evicted keys or are too full, and counts those
 * keys. */
bool restore_room_report(struct restore_targets *targets, uint64_t *evicted_count);

#endif
