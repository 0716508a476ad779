/* Giving the shards of an empty cluster the slots with which a backup fits. */
#ifndef EIR_TOOLS_CLUSTER_RESTORE_SLOTS_H
#define EIR_TOOLS_CLUSTER_RESTORE_SLOTS_H

#include "tools/backup/manifest.h"
#include "tools/cluster/targets.h"

/* What the dry run has found for each slot. It is 0 for those of a primary without maxmemory. */
struct slot_sizes {
    uint64_t all[SLOT_COUNT];
    uint64_t kept[SLOT_COUNT]; /* of the keys that may not be evicted */
};

/* Whether there are several shards, and all are open and without keys. */
bool restore_slots_may_move(const struct restore_targets *targets);
/* Finds for each slot the index of a target, with which all keys fit beside the replication
 * backlog. Failing that, and only with `is_refused`, it is enough that the nodes accept the backup;
 * if they never would, it prints what is missing. Changes nothing. */
bool restore_slots_plan(struct restore_targets *targets, const struct backup_manifest *manifest,
                        const struct slot_sizes *sizes, bool is_refused,
                        uint16_t owners[SLOT_COUNT]);
/* Moves the slots to `owners`, and updates the targets. It pauses the cluster's planner for the
 * moves and `work_ms` more, since that would even out an empty cluster again. Prints any error. */
bool restore_slots_move(struct restore_targets *targets, const uint16_t owners[SLOT_COUNT],
                        time_ms work_ms);
/* Ends that pause of `pause_s` seconds, unless an operator has asked for a longer one since. */
void restore_slots_end_pause(struct restore_targets *targets, int64_t pause_s);

#endif
