/* A full sync as a replica asks for it: the snapshot, wherever it shall go. */
#ifndef EIR_TOOLS_CLIENT_TRANSFER_H
#define EIR_TOOLS_CLIENT_TRANSFER_H

#include "tools/client/link.h"

#define TRANSFER_MARK_SIZE 40

struct cli_transfer {
    struct cli_link *link;
    struct buffer waiting;         /* received; starts with the piece that was handed out last */
    size_t handed;                 /* bytes of that piece, and of the mark behind it */
    bool has_mark;                 /* the snapshot ends with these bytes; else its size is known */
    char mark[TRANSFER_MARK_SIZE]; /* from the header "$EOF:..." */
    uint64_t size;                 /* from the header "$size" */
    uint64_t passed;               /* bytes of the snapshot that were handed out so far */
    bool is_over;
};

/* Sends REPLCONF words and says so, as valkey-cli does. ERR_UNSUPPORTED when the server refuses
 * them, which is said too. */
NODISCARD enum err cli_transfer_tell(struct cli_link *link, const char *option, const char *value);
/* Asks for the snapshot and reads its header. False when there is none: it was said why. */
bool cli_transfer_start(struct cli_transfer *transfer, struct cli_link *link);
void cli_transfer_end(struct cli_transfer *transfer);
/* The next piece of the snapshot, borrowed until the next call. With the last one `is_over` is set;
 * the call after that gives an empty piece, and what came behind the snapshot is in `waiting`. */
NODISCARD enum err cli_transfer_next(struct cli_transfer *transfer, struct bytes *piece);

#endif
