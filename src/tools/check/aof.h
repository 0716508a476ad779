/* eir-check on an append log: a manifest with its files, or one file. */
#ifndef EIR_TOOLS_CHECK_AOF_H
#define EIR_TOOLS_CHECK_AOF_H

#include "base/disk.h"
#include "tools/check/options.h"

/* By its name, or else by its first bytes. */
bool check_is_aof(struct disk *disk, const char *path);
/* True: it is sound, or was made so. */
bool check_aof(struct disk *disk, const struct check_options *options);

#endif
