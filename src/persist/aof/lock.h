/* The lock that limits an AOF to one process. It is a hidden file in the AOF directory, named after
 * the AOF, so servers with different `appendfilename` can share a directory, as with Valkey. */
#ifndef EIR_PERSIST_AOF_LOCK_H
#define EIR_PERSIST_AOF_LOCK_H

#include "persist/aof/manifest.h"

#define AOF_HOLDER_SIZE 64

/* Creates the directory if needed, and locks the AOF until `lock` is closed. Does not block. On
 * ERR_LOCKED, `holder` (AOF_HOLDER_SIZE bytes) names the holder, such as "process 17". */
NODISCARD enum err aof_lock(const struct aof_location *location, long process_id,
                            struct file **lock, char *holder);
/* Takes the held AOF lock again if the lock file or its directory was removed or replaced. */
NODISCARD enum err aof_lock_renew(const struct aof_location *location, long process_id,
                                  struct file **lock, char *holder);

#endif
