/* A backup without a common point in time: the tool fetches a snapshot from one primary after
 * another, as a replica does in a full sync. This works with every version of Valkey and Eir. */
#ifndef EIR_TOOLS_CLUSTER_BACKUP_SYNC_H
#define EIR_TOOLS_CLUSTER_BACKUP_SYNC_H

#include "tools/cluster/backup_writer.h"
#include "tools/cluster/server.h"
#include "tools/cluster/view.h"

/* In backup_sync_describe and backup_sync_read, part i of the manifest is the snapshot of
 * primaries[i]. */

/* Describes each primary's snapshot and function libraries in the manifest, as far as the user's
 * permissions allow. If a primary is being restored, and so must not be backed up, prints an error
 * and returns false. */
bool backup_sync_describe(struct remote_node **primaries, size_t count,
                          struct backup_manifest *manifest);
/* Copies each primary's snapshot, and closes its connection. On failure, prints an error. */
bool backup_sync_read(struct remote_node **primaries, size_t count,
                      const struct cli_options *options, struct backup_writer *writer);

/* Compares the manifest's slots with a view of the cluster taken after the snapshots were read. If
 * slots have moved, keys may be in none of the snapshots. */
bool backup_sync_have_slots_moved(const struct backup_manifest *manifest, const struct view *view);

#endif
