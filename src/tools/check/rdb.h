/* eir-check for a snapshot: an RDB file, or the preamble of an AOF. */
#ifndef EIR_TOOLS_CHECK_RDB_H
#define EIR_TOOLS_CHECK_RDB_H

#include "persist/snapshot.h"
#include "tools/check/options.h"
#include "tools/check/support.h"

/* Checks an RDB file. Returns true if it is valid or was repaired, unless it has unsupported data
 * that count as a failure (check_support_fails). */
bool check_rdb(struct disk *disk, const struct check_options *options);

struct check_outcome {
    enum err err;
    struct snapshot_error error;
    uint64_t size;
    int64_t created_s;
    int version;
};
struct check_outcome check_rdb_preamble(struct file *file, const char *name,
                                        const struct check_options *options,
                                        struct check_support *support);

#endif
