/* Checking a restore against maxmemory. On failure, each function prints an error and returns
 * false. */
#ifndef EIR_TOOLS_CLUSTER_RESTORE_ROOM_H
#define EIR_TOOLS_CLUSTER_RESTORE_ROOM_H

#include "tools/cluster/source.h"
#include "tools/cluster/targets.h"

/* Checks that each primary has enough memory for its share of the backup. In an empty cluster
 * it moves slots to that end. Call this before the restore closes any primary to clients. */
bool restore_room_check(struct restore_targets *targets, struct backup_source *source);
/* Lets the primaries evict keys during the restore, and waits until they have freed the flushed
 * keys. Call it before sending the backup's first file. */
bool restore_room_prepare(struct restore_targets *targets);
/* Call it after a backup's last part is restored. Warns of nodes that have evicted keys or are too
 * full, and counts the evicted keys. */
bool restore_room_report(struct restore_targets *targets, uint64_t *evicted_count);

/* This line follows each refusal that recommends the flag, which overrides the others too. */
#define RESTORE_YES_MEANS                                                                          \
    "That flag accepts an incomplete backup, function libraries that fail, and the eviction of "   \
    "every key.\n"

#endif
