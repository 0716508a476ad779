/* What a directory holds of earlier backups, and whether a new one may take their place. */
#ifndef EIR_TOOLS_CLUSTER_BACKUP_REPLACE_H
#define EIR_TOOLS_CLUSTER_BACKUP_REPLACE_H

#include "base/disk.h"
#include "tools/backup/manifest.h"
#include "tools/cluster/console.h"

/* "directory/name", owned by the caller. */
char *backup_path(const char *directory, const char *name);
/* Reads the manifest of that directory without printing anything; false: it has no valid one. */
bool backup_manifest_load(struct disk *disk, const char *directory,
                          struct backup_manifest *manifest);
/* Borrowed; NULL if it lists no such file. */
const struct backup_part *backup_find_part(const struct backup_manifest *manifest,
                                           const char *name);

/* Has somebody put a file of their own in the place of this part? */
bool backup_part_is_replaced(const char *directory, const struct backup_part *part);
/* True if the files of `manifest` would overwrite only an older backup of the same cluster;
 * otherwise prints why not. The checksum is that of its users, if it has any. */
bool backup_may_replace(struct console *console, struct disk *disk, const char *directory,
                        const struct backup_manifest *manifest, uint64_t users_checksum);

#endif
