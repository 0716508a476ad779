/* The tool's side of a consistent cut (node/backup/cut.h), and reading its snapshots. */
#ifndef EIR_TOOLS_CLUSTER_BACKUP_CUT_H
#define EIR_TOOLS_CLUSTER_BACKUP_CUT_H

#include "tools/cluster/backup_writer.h"
#include "tools/cluster/server.h"

/* The results of an attempt at a cut, from the best to the worst. */
enum cut_result {
    CUT_VALID,
    CUT_FAILED,     /* another attempt may succeed */
    CUT_IMPOSSIBLE, /* a node lacks the commands for a cut, or the user may not run them */
};

/* In backup_cut_take and backup_cut_read, part i of the manifest is the snapshot of
 * primaries[i]. */

/* Takes a cut, and prints nothing. A valid cut fills in the snapshot parts and the libraries;
 * otherwise the manifest gets the reason, and the connections must not be used for another attempt.
 * `held_us` is the time from the first request to the last reply. */
enum cut_result backup_cut_take(struct remote_node **primaries, size_t count,
                                struct backup_manifest *manifest, time_us *held_us);
/* Copies the snapshots of a valid cut, side by side. On failure, prints an error. */
bool backup_cut_read(struct remote_node **primaries, size_t count, struct backup_writer *writer);

/* Sets the reason for which the backup has no cut. */
void backup_note_no_cut(struct backup_manifest *manifest, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
