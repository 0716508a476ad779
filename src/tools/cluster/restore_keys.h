/* Restoring some keys of a backup into a cluster that goes on serving. */
#ifndef EIR_TOOLS_CLUSTER_RESTORE_KEYS_H
#define EIR_TOOLS_CLUSTER_RESTORE_KEYS_H

#include "tools/cluster/source.h"
#include "tools/cluster/targets.h"

/* Restores what --cluster-database, --cluster-pattern and --cluster-missing select, and prints the
 * result or an error. `source` has been checked, and is no pipe. */
bool restore_keys(struct restore_targets *targets, struct backup_source *source);

#endif
