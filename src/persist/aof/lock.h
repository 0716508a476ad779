/* One process a log. The lock is a hidden file in the log's folder, named after the log: servers
 * with different `appendfilename` share a folder, as they do with Valkey. */
#ifndef EIR_PERSIST_AOF_LOCK_H
#define EIR_PERSIST_AOF_LOCK_H

#include "persist/aof/manifest.h"

#define AOF_HOLDER_SIZE 64

/* Makes the folder if need be, and locks the log until `lock` is closed. Does not wait.
 * ERR_LOCKED: `holder` (AOF_HOLDER_SIZE) names who has it, as "process 17". */
NODISCARD enum err aof_lock(const struct aof_location *location, long process_id,
                            struct file **lock, char *holder);
/* For the holder: if the lock's file is gone or replaced, perhaps with its directory, it is taken
 * again. */
NODISCARD enum err aof_lock_renew(const struct aof_location *location, long process_id,
                                  struct file **lock, char *holder);

#endif
