/* Fetching a server's snapshot as a replica would, and writing it to a file. */
#ifndef EIR_TOOLS_CLIENT_SYNC_FILE_H
#define EIR_TOOLS_CLIENT_SYNC_FILE_H

#include "base/disk.h"
#include "tools/client/link.h"

struct sync_file {
    uint64_t size; /* the size of the snapshot being received; 0: not known in advance */
    uint64_t received;
    bool is_over; /* the snapshot file is fully received, and has its final name */
};

typedef void sync_file_progress(const char *path, const struct sync_file *state);
/* Sends the REPLCONF options that select the kind of snapshot. */
typedef enum err sync_file_configure(struct cli_link *link);

/* Writes the snapshot to `path`, where it appears only when complete. `on_progress` (may be NULL)
 * is called before the first byte, periodically, and at the end. The link is closed afterwards.
 * Errors are printed to standard error. The path "-" is standard output. */
NODISCARD enum err sync_file_fetch(struct cli_link *link, struct disk *disk, const char *path,
                                   sync_file_configure *configure, sync_file_progress *on_progress);

#endif
