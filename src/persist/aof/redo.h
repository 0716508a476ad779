/* The redo file: a copy of the records that replace the end of the last increment.
 *
 * After a failed sync that end must be truncated and written again. If clients have replies for its
 * records, a kill between the two steps would lose acknowledged writes. So the records are saved
 * here first, and the next start finishes a copy that was interrupted. The file is not synced: the
 * records were not promised to outlive a power cut, and the loader cuts a torn copy off. */
#ifndef EIR_PERSIST_AOF_REDO_H
#define EIR_PERSIST_AOF_REDO_H

#include "persist/aof/manifest.h"

struct aof_path aof_redo_path(const struct aof_location *location);
/* Creates the redo file, which keeps a copy of the records that will replace the last increment's
 * bytes from `offset` on. The caller appends those records, and must close `redo`, also after an
 * error. */
NODISCARD enum err aof_redo_create(const struct aof_location *location,
                                   const struct aof_manifest *manifest, uint64_t offset,
                                   struct file **redo);
/* Appends the part of the redo file that the last increment lacks. It acts only if the increment
 * ends with a prefix of the redo file, so a missing, stale or torn redo file destroys nothing. */
NODISCARD enum err aof_redo_apply(const struct aof_location *location,
                                  const struct aof_manifest *manifest);

#endif
