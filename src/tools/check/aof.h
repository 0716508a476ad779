/* eir-check for an AOF: a manifest with its files, or a single file. */
#ifndef EIR_TOOLS_CHECK_AOF_H
#define EIR_TOOLS_CHECK_AOF_H

#include "base/disk.h"
#include "persist/aof/directory.h"
#include "tools/check/options.h"

/* Recognizes an AOF by the file's name, or else by its first bytes. */
bool check_is_aof(struct disk *disk, const char *path);
/* Returns true if the AOF is valid or was repaired. */
bool check_aof(struct disk *disk, const struct check_options *options);
/* Finds the AOF manifest in a directory. Returns false unless there is exactly one. */
bool check_find_manifest(struct disk *disk, const char *directory, char path[AOF_PATH_SIZE]);

#endif
