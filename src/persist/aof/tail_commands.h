/* Copying the writes after an offset of the replication stream, out of an AOF increment or the
 * stream's own bytes. The copy is plain RESP that a client can send: it has SELECT, MULTI and EXEC,
 * and no annotations.
 *
 * A client of a cluster can send neither a transaction with several slots, nor a command without a
 * key to the right shard. So a transaction is divided where the slot changes, and such a command
 * stands behind the word NOT-REPLAYED, which makes it an error that names it. A replayed FLUSHDB
 * would also delete all that was written since. */
#ifndef EIR_PERSIST_AOF_TAIL_COMMANDS_H
#define EIR_PERSIST_AOF_TAIL_COMMANDS_H

#include "persist/aof/reader.h"

struct tail_range {
    int64_t from, to;  /* the offsets before and behind the wanted writes */
    uint64_t size_max; /* of the copy */
    /* Returns the slot of a write, or -1 if it has no key. */
    int32_t (*slot_of)(void *context, uint32_t db, size_t argc, const struct bytes *argv);
    void *context;
};

struct tail_commands {
    struct buffer text;
    uint64_t count; /* of the writes in it */

    struct tail_range range;
    struct aof_summary summary;
    struct aof_reader *reader; /* owned */
    struct file *file;         /* owned */
    bool has_start;            /* the reader has been at or before range.from */
    int selected_db;           /* in the text; -1: none */
    uint64_t transaction_end;  /* of the transaction that is open in the text; 0: none */
    uint64_t wanted_end;       /* of the source's transaction that has the last write; 0: none */
    int32_t slot;              /* of the last write */
};

/* Both adopt their source. `db` is selected where `stream` begins, at range.from; -1: not known. */
struct tail_commands *tail_commands_of_stream(struct tail_range range, struct buffer *stream,
                                              int db);
struct tail_commands *tail_commands_of_increment(struct tail_range range, struct file *file,
                                                 uint64_t size);
void tail_commands_destroy(struct tail_commands *tail); /* NULL is allowed */

enum tail_progress {
    TAIL_GOES_ON,
    TAIL_COMPLETE,
    TAIL_UNAVAILABLE, /* the source lacks some of the writes, or they exceed size_max */
};
/* Reads a part that takes about a millisecond. */
enum tail_progress tail_commands_read(struct tail_commands *tail);

#endif
