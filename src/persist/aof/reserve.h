/* Room that the append log keeps for the day when the disk is full: for the records that were
 * accepted already, for deletions, and for a small rewrite.
 *
 * It is a file without a name, so backups do not copy it and no crash leaves it behind. */
#ifndef EIR_PERSIST_AOF_RESERVE_H
#define EIR_PERSIST_AOF_RESERVE_H

#include "persist/aof/manifest.h"

/* All zero: none yet. */
struct aof_reserve {
    struct file *file; /* owned */
    uint64_t size;
    bool is_short; /* the disk has no room for all of it */
};

/* Makes it whole, if there is room. A file system that cannot set room aside has no reserve. */
void aof_reserve_fill(struct aof_reserve *reserve, const struct aof_location *location);
/* Gives so much to the disk, or what is left; false: nothing was. */
bool aof_reserve_spend(struct aof_reserve *reserve, uint64_t size);
void aof_reserve_fini(struct aof_reserve *reserve);

#endif
