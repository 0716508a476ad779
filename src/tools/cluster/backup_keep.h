/* --cluster-keep: removes the older dated backups of a cluster. */
#ifndef EIR_TOOLS_CLUSTER_BACKUP_KEEP_H
#define EIR_TOOLS_CLUSTER_BACKUP_KEEP_H

#include "tools/backup/key_counts.h"
#include "tools/cluster/backup_writer.h"

/* Removes older backups until `count` remain, including the one that `writer` has made. That backup
 * must be committed and verified, and `counts` are of its keys. Beyond the count, backups
 * stay that have keys which the cluster has lost; they are named, also as "kept" in the console's
 * result. On failure, prints an error. */
bool backup_keep(const struct backup_writer *writer, size_t count, const struct key_counts *counts,
                 size_t *removed_count);

#endif
