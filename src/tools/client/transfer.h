/* Requesting a full sync as a replica does, and reading its snapshot piece by piece. */
#ifndef EIR_TOOLS_CLIENT_TRANSFER_H
#define EIR_TOOLS_CLIENT_TRANSFER_H

#include "tools/client/link.h"

#define TRANSFER_MARK_SIZE 40

struct cli_transfer {
    struct cli_link *link;
    /* The buffered bytes of the snapshot. They begin with the piece that was last returned to the
     * caller. */
    struct buffer waiting;
    size_t handed; /* the size of the last snapshot piece returned, plus any end marker */
    bool has_mark; /* true: an end marker, `mark`, ends the snapshot; false: its `size` is known */
    char mark[TRANSFER_MARK_SIZE]; /* the snapshot's end marker, from the header "$EOF:..." */
    uint64_t size;                 /* the snapshot's size in bytes, from the header "$size" */
    uint64_t passed;               /* snapshot bytes returned so far */
    bool is_over;
};

/* Sends a REPLCONF option and prints it, as valkey-cli does. If the server rejects it, prints the
 * error and returns ERR_UNSUPPORTED. */
NODISCARD enum err cli_transfer_replconf(struct cli_link *link, const char *option,
                                         const char *value);
/* Sends SYNC and reads the header. On failure, prints an error and returns false. */
bool cli_transfer_start(struct cli_transfer *transfer, struct cli_link *link);
void cli_transfer_end(struct cli_transfer *transfer);
/* Returns the next piece of the snapshot, valid until the next call. The last piece sets `is_over`.
 * One more call returns an empty piece and leaves the bytes after the snapshot in `waiting`. */
NODISCARD enum err cli_transfer_next(struct cli_transfer *transfer, struct bytes *piece);

#endif
