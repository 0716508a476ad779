/* What eir-check changes. Nothing is lost by it: what goes is kept in a file beside the mended one.
 * Each function says what it did, or why not. */
#ifndef EIR_TOOLS_CHECK_REPAIR_H
#define EIR_TOOLS_CHECK_REPAIR_H

#include "base/disk.h"
#include "tools/check/options.h"

/* Locks the log that the file belongs to, if any; `lock` may stay NULL. False: a server has it. */
bool repair_lock(struct disk *disk, const char *path, struct file **lock);
/* Asks on standard input. */
bool repair_is_wanted(const struct check_options *options);

bool repair_cut(struct disk *disk, const char *path, uint64_t size);
/* A snapshot of the first `valid_size` bytes (uncompressed), with an end and a checksum. */
bool repair_snapshot(struct disk *disk, const char *path, uint64_t valid_size, int version);
/* Takes sync lines, ids and offsets out of a file of commands. */
bool repair_drop_annotations(struct disk *disk, const char *path);

#endif
