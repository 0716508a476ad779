/* Whole records on their way into the append log.
 *
 * Nearly all of their bytes lie in blocks of the replication backlog and are only referred to; what
 * the stream does not have (marks, writes that replicas are not told) is copied in between. The
 * loop fills a batch, and from then on it belongs to the thread that writes. */
#ifndef EIR_PERSIST_AOF_BATCH_H
#define EIR_PERSIST_AOF_BATCH_H

#include "base/buffer.h"
#include "base/list.h"
#include "base/output.h"
#include "persist/aof/annotations.h"

struct aof_piece {
    struct shared *shared; /* one reference; NULL: the bytes are the batch's own */
    union {
        const char *data;
        size_t own_at;
    };
    size_t size;
};

struct aof_batch {
    struct list_link link;
    struct aof_piece *pieces; /* owned */
    size_t count;
    size_t capacity;
    struct buffer own;
    size_t size;      /* of all pieces */
    time_ms since_ms; /* when its first record came */
    bool begins_file; /* no records: a new base ends here, so what follows needs a new increment */

    /* Enough to begin a file with any batch, as a failed sync makes necessary. */
    char id[AOF_ID_SIZE];
    int64_t offset_before;
    int db_before; /* -1: a SELECT comes first anyway */

    int64_t offset;          /* of the stream behind it */
    struct data_epoch epoch; /* of the data behind it */
    uint64_t writes;         /* the node's count of writes behind it */
};

struct aof_batch *aof_batch_create(int64_t offset, int db);
void aof_batch_destroy(struct aof_batch *batch); /* NULL is allowed */
void aof_batch_refer(struct aof_batch *batch, struct shared *shared, struct bytes bytes);
void aof_batch_copy(struct aof_batch *batch, struct bytes bytes);
/* Makes `next` the end of `batch`, and destroys it. False: it does not continue that one. */
bool aof_batch_absorb(struct aof_batch *batch, struct aof_batch *next);
struct bytes aof_batch_piece(const struct aof_batch *batch, size_t index);

#endif
