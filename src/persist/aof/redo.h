/* The redo file: a copy of the records that are being written again at the end of the AOF's last
 * incremental file.
 *
 * After a failed fsync, the end of that file must be truncated and written again. If clients
 * already have replies for those records, a kill between the two steps would lose acknowledged
 * writes. So the records are first saved in the redo file, from which the next start finishes an
 * interrupted repair. The redo file is not synced: its records were not promised to outlive a power
 * cut, and the loader cuts off any that are incomplete. */
#ifndef EIR_PERSIST_AOF_REDO_H
#define EIR_PERSIST_AOF_REDO_H

#include "persist/aof/manifest.h"

struct aof_path aof_redo_path(const struct aof_location *location);
/* Creates the redo file. It keeps a copy of the records that will replace the bytes from `offset`
 * on in the AOF's last incremental file. The caller appends those records, and must close `redo`,
 * also after an error. */
NODISCARD enum err aof_redo_create(const struct aof_location *location,
                                   const struct aof_manifest *manifest, uint64_t offset,
                                   struct file **redo);
/* Repairs the AOF's last incremental file from the redo file, which holds a copy of the records
 * that were to be written again after a failed sync. The missing part is appended only if the
 * incremental file ends with a prefix of the redo file, so a missing, stale or torn redo file
 * destroys nothing. */
NODISCARD enum err aof_redo_apply(const struct aof_location *location,
                                  const struct aof_manifest *manifest);

#endif
