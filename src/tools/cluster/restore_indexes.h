/* The search indexes of a backup in a restore. Both functions print what is wrong. */
#ifndef EIR_TOOLS_CLUSTER_RESTORE_INDEXES_H
#define EIR_TOOLS_CLUSTER_RESTORE_INDEXES_H

#include "tools/backup/survey.h"
#include "tools/cluster/targets.h"

/* Before anything is written: false if the target has another index of a name that the backup has,
 * and the restore is not to drop it. */
bool restore_indexes_check(struct restore_targets *targets, const struct snapshot_survey *survey,
                           bool flushes);
/* After the keys. `count` gets the number of indexes that the target has taken. */
bool restore_indexes_load(struct restore_targets *targets, const struct snapshot_survey *survey,
                          size_t *count);

#endif
