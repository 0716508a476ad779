/* A server's snapshot, fetched as a replica would, and written into a file. */
#ifndef EIR_TOOLS_CLIENT_SYNC_FILE_H
#define EIR_TOOLS_CLIENT_SYNC_FILE_H

#include "base/disk.h"
#include "tools/client/link.h"

struct sync_file {
    uint64_t size; /* of the payload; 0: the server did not know it when it began */
    uint64_t received;
    bool is_over; /* the file is complete and has its name */
};

typedef void sync_file_progress(const char *path, const struct sync_file *state);
/* Says with REPLCONF what kind of snapshot is wanted. */
typedef enum err sync_file_wish(struct cli_link *link);

/* Writes the payload to `path`, which appears there only when it is whole. `on_progress` (or NULL)
 * hears of it before the first byte, now and then, and at the end. The link is used up: it is
 * closed afterwards. Failures are said on standard error. */
NODISCARD enum err sync_file_fetch(struct cli_link *link, struct disk *disk, const char *path,
                                   sync_file_progress *on_progress);
/* The same with another wish than "everything"; the path "-" is standard output. */
NODISCARD enum err sync_file_fetch_as(struct cli_link *link, struct disk *disk, const char *path,
                                      sync_file_wish *wish, sync_file_progress *on_progress);

#endif
