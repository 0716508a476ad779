/* What a directory holds of earlier backups, and whether a new one may take their place. */
#ifndef EIR_TOOLS_CLUSTER_BACKUP_REPLACE_H
#define EIR_TOOLS_CLUSTER_BACKUP_REPLACE_H

#include "base/disk.h"
#include "tools/backup/manifest.h"
#include "tools/cluster/console.h"

/* Returns "directory/name", which the caller owns. */
char *backup_path(const char *directory, const char *name);
/* Reads a directory's manifest, and prints nothing. Returns false if there is no valid manifest. */
bool backup_manifest_load(struct disk *disk, const char *directory,
                          struct backup_manifest *manifest);
/* Returns the backup manifest's entry for the file `name`, or NULL if there is none. The entry is
 * borrowed. */
const struct backup_part *backup_find_part(const struct backup_manifest *manifest,
                                           const char *name);

/* Whether the file of this backup part has been replaced by a file that is not from the backup. */
bool backup_part_is_replaced(const char *directory, const struct backup_part *part);
/* True if the files of `manifest` would overwrite only an older backup of the same cluster;
 * otherwise prints why not. `users_checksum` is that of the new backup's users, if it has any. */
bool backup_may_replace(struct console *console, struct disk *disk, const char *directory,
                        const struct backup_manifest *manifest, uint64_t users_checksum);

#endif
