/* A batch of complete records waiting to be written to the AOF.
 *
 * Most of its bytes are references into blocks of the replication backlog. Bytes that are not in
 * the replication stream (annotations, writes that are not replicated) are copied. The main thread
 * fills a batch and then hands it to the writer's thread. */
#ifndef EIR_PERSIST_AOF_BATCH_H
#define EIR_PERSIST_AOF_BATCH_H

#include "base/buffer.h"
#include "base/list.h"
#include "base/output.h"
#include "persist/aof/annotations.h"

struct aof_piece {
    /* The reference-counted block that holds this piece of an AOF batch; NULL if the piece is in
     * the batch's `own` buffer. */
    struct shared *shared;
    union {
        const char *data;
        size_t own_at;
    };
    size_t size;
};

struct aof_batch {
    struct list_link link;
    struct aof_piece *pieces; /* owned; the pieces of data to append to the AOF */
    size_t count;
    size_t capacity;
    struct buffer own;
    size_t size;      /* the total bytes in `pieces` */
    time_ms since_ms; /* when the batch's first record was added */
    /* This empty batch marks where a rewrite's snapshot was taken: a new AOF increment starts. */
    bool begins_file;

    /* Each batch keeps the replication id, offset and database that were current before it. So any
     * batch can start a new AOF file, as is needed after a failed sync. */
    char id[AOF_ID_SIZE];
    int64_t offset_before;
    int db_before; /* the database selected before the batch; -1: a SELECT comes first */

    int64_t offset; /* replication offset after the batch */
    /* The config epoch under which the data were last written, as of the end of this batch. */
    struct data_epoch epoch;
    bool is_of_redis; /* after this batch, the replication stream originates from Redis */
    uint64_t writes;  /* how many writes the node has made in all, up to the end of this batch */
    char heartbeat[AOF_HEARTBEAT_MAX]; /* of a standby's data after this batch, or empty */
};

struct aof_batch *aof_batch_create(int64_t offset, int db);
void aof_batch_destroy(struct aof_batch *batch); /* does nothing if `batch` is NULL */
void aof_batch_refer(struct aof_batch *batch, struct shared *shared, struct bytes bytes);
void aof_batch_copy(struct aof_batch *batch, struct bytes bytes);
/* Appends `next` to `batch` and destroys it. Returns false if `next` does not continue `batch`. */
bool aof_batch_absorb(struct aof_batch *batch, struct aof_batch *next);
struct bytes aof_batch_piece(const struct aof_batch *batch, size_t index);

#endif
