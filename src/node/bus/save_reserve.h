/* Disk space, inodes and a descriptor that are set aside for replacing one small file, so that a
 * node that has run out of them can still vote and take over. */
#ifndef EIR_NODE_BUS_SAVE_RESERVE_H
#define EIR_NODE_BUS_SAVE_RESERVE_H

#include "base/disk.h"

/* Disk space that is reserved for saving one file. A zeroed struct has reserved nothing. */
struct save_reserve {
    struct file *file; /* owned; it is open only to keep a descriptor; may be NULL */
    uint64_t size;     /* of each file of the reserve; 0: they are to be made anew */
};

typedef enum err (*file_replacer)(struct disk *disk, const char *name, struct bytes content);

/* Whether a save has failed for lack of space, inodes or descriptors. */
bool save_is_short_of_resources(enum err err);
/* Reserves disk space for later saves of the file `name`, next to that file, if the disk has
 * enough. */
void save_reserve_fill(struct save_reserve *reserve, struct disk *disk, const char *name,
                       size_t content_size);
/* Writes `content` to the file `name` by calling `replace`. If that fails for lack of space,
 * inodes or descriptors, uses the reserve. A crash leaves the old content or the new. */
NODISCARD enum err save_reserve_replace(struct save_reserve *reserve, file_replacer replace,
                                        struct disk *disk, const char *name, struct bytes content);
void save_reserve_fini(struct save_reserve *reserve);

#endif
