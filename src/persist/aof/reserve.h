/* Disk space that the AOF reserves for when the disk is full: for records already accepted, for
 * deletions, and for a small rewrite.
 *
 * The reserve is an unlinked file, so backups do not copy it and a crash does not leave it
 * behind. */
#ifndef EIR_PERSIST_AOF_RESERVE_H
#define EIR_PERSIST_AOF_RESERVE_H

#include "persist/aof/manifest.h"

/* The AOF's reserved disk space. A zeroed struct has reserved nothing yet. */
struct aof_reserve {
    struct file *file; /* owned; the unlinked file that holds the reserved disk space */
    uint64_t size;
    bool is_short; /* the disk is too full to reserve all the space */
};

/* Refills the reserved disk space if there is room. File systems without preallocation get no
 * reserve. */
void aof_reserve_fill(struct aof_reserve *reserve, const struct aof_location *location);
/* Releases `size` bytes of the reserved disk space, or all that is left. False: none was left. */
bool aof_reserve_spend(struct aof_reserve *reserve, uint64_t size);
void aof_reserve_fini(struct aof_reserve *reserve);

#endif
