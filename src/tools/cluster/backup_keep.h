/* --cluster-keep: removes the older dated backups of a cluster. */
#ifndef EIR_TOOLS_CLUSTER_BACKUP_KEEP_H
#define EIR_TOOLS_CLUSTER_BACKUP_KEEP_H

#include "tools/cluster/backup_writer.h"

/* Removes older backups until `count` remain, including the one that `writer` has made. That backup
 * must be committed and verified, and has `key_count` keys. On failure, prints an error. */
bool backup_keep(const struct backup_writer *writer, size_t count, uint64_t key_count,
                 size_t *removed_count);

#endif
