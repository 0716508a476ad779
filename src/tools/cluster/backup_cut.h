/* eir-cli's side of a consistent backup (node/backup/cut.h): makes all primaries take snapshots of
 * the same moment, and fetches them. */
#ifndef EIR_TOOLS_CLUSTER_BACKUP_CUT_H
#define EIR_TOOLS_CLUSTER_BACKUP_CUT_H

#include "tools/cluster/backup_writer.h"
#include "tools/cluster/server.h"

/* The results of trying to snapshot all primaries at the same moment (a cut), from the best to the
 * worst. */
enum cut_result {
    CUT_VALID,
    CUT_FAILED, /* the shards were not captured at one moment, but a retry may succeed */
    /* A node lacks the commands for a consistent backup of all shards, or the user may not run
     * them. */
    CUT_IMPOSSIBLE,
};

/* In backup_cut_take and backup_cut_read, part i of the manifest is the snapshot of
 * primaries[i]. */

/* Makes all primaries take snapshots of the same moment, and prints nothing. On success, fills in
 * the manifest's snapshots and function libraries. Otherwise the manifest gets the reason, and the
 * connections must not be used for another attempt. `held_us` gets the time from the first request
 * to the last reply. */
enum cut_result backup_cut_take(struct remote_node **primaries, size_t count,
                                struct backup_manifest *manifest, time_us *held_us);
/* Copies the snapshots that a successful backup_cut_take has started, from all primaries
 * concurrently. On failure, prints an error. */
bool backup_cut_read(struct remote_node **primaries, size_t count, struct backup_writer *writer);

/* Records in the manifest why the backup's snapshots are not all from the same moment. */
void backup_note_no_cut(struct backup_manifest *manifest, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
