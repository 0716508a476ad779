/* The files removed-TIME.rdb and removed-TIME.aof, in which a node keeps data that it discards:
 * their names and their bounds. */
#ifndef EIR_PERSIST_REMOVED_FILES_H
#define EIR_PERSIST_REMOVED_FILES_H

#include "base/disk.h"
#include "base/units.h"

#define REMOVED_SNAPSHOTS_MAX      2
#define REMOVED_COMMANDS_BYTES_MAX (64 * MIB)
#define REMOVED_NAME_SIZE          sizeof("removed-18446744073709551615.rdb")

/* A file that is to be added. */
struct removed_file {
    bool is_snapshot;
    bool is_required; /* the node cannot go on without it, so only the disk's room limits it */
    time_ms wall_ms;
    uint64_t size;
    uint64_t free_min; /* how many bytes must be free */
};

void removed_file_name(const struct removed_file *file, char name[REMOVED_NAME_SIZE]);
/* Deletes the oldest files until the new one is within the bounds, but none that is younger than a
 * day. If that is not enough, deletes nothing and returns ERR_EXISTS, or ERR_NO_SPACE if it is the
 * disk's room that is short. */
NODISCARD enum err removed_files_make_room(struct disk *disk, const struct removed_file *file);

#endif
