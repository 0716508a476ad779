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
    struct file *file; /* owned */
    uint64_t size;
    bool is_short; /* the disk is too full for the whole reserve */
};

/* Refills the reserve if there is space. File systems without preallocation get no reserve. */
void aof_reserve_fill(struct aof_reserve *reserve, const struct aof_location *location);
/* Releases `size` bytes, or all that is left. Returns false if the reserve was empty. */
bool aof_reserve_spend(struct aof_reserve *reserve, uint64_t size);
void aof_reserve_fini(struct aof_reserve *reserve);

#endif
