/* Which older backups have keys that the cluster has lost since, as by an accidental FLUSHALL. */
#ifndef EIR_TOOLS_CLUSTER_BACKUP_LOSS_H
#define EIR_TOOLS_CLUSTER_BACKUP_LOSS_H

#include "base/disk.h"
#include "tools/backup/key_counts.h"
#include "tools/backup/manifest.h"

/* Today's backup of a cluster, and older ones from the newest to the oldest. */
struct backup_series;

struct backup_loss {
    struct key_scope scope; /* its slots are borrowed until the series changes */
    uint64_t keys_then, keys_now;
    bool is_exact; /* false: the older backup cannot be read, and `keys_then` is an upper bound */
    /* If only a dropped backup had a shard with these slots: its path, borrowed; otherwise NULL. It
     * must stay after all, or the next run would not see this loss. */
    const char *witness;
};

/* The series borrows today's manifest and counts. */
struct backup_series *backup_series_create(const struct backup_manifest *today,
                                           const struct key_counts *counts);
void backup_series_destroy(struct backup_series *series);
/* Adds the backup in a directory as the oldest. Returns false if it has no valid manifest. */
bool backup_series_add(struct backup_series *series, struct disk *disk, const char *path);
/* Notes that the oldest backup is to be removed, so that it takes the place of no other. */
void backup_series_drop_oldest(struct backup_series *series);
/* Whether the oldest backup has over twice today's keys in a database, in a shard's slots, or in a
 * database of one shard, and no newer one of the series can take its place. */
bool backup_series_find_loss(struct backup_series *series, struct backup_loss *loss);

#endif
