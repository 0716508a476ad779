/* The repairs of eir-check. They lose nothing: removed data are kept in a file next to the repaired
 * one. Each function prints what it did, or why it failed. */
#ifndef EIR_TOOLS_CHECK_REPAIR_H
#define EIR_TOOLS_CHECK_REPAIR_H

#include "base/disk.h"
#include "tools/check/options.h"

/* Locks the AOF that the file belongs to, if any; `lock` may stay NULL. Fails if a server holds
 * it. */
bool repair_lock(struct disk *disk, const char *path, struct file **lock);
/* Asks for confirmation on standard input. */
bool repair_is_wanted(const struct check_options *options);

bool repair_cut(struct disk *disk, const char *path, uint64_t size);
/* Rewrites a snapshot as its first `valid_size` (uncompressed) bytes, an end marker and a
 * checksum. A file that `has_libraries` is not called repaired, since their code is not checked. */
bool repair_snapshot(struct disk *disk, const char *path, uint64_t valid_size, int version,
                     bool has_libraries);
/* Removes from an AOF file the annotations that record disk syncs, replication ids and replication
 * offsets. */
bool repair_drop_annotations(struct disk *disk, const char *path);

#endif
