/* From the replication stream to batches for the append log.
 *
 * The log is the stream, of a primary and of a replica alike, without what changes no data (PING,
 * PUBLISH) and with what replicas are not told (server.set_repl; writes to a replica). */
#ifndef EIR_NODE_AOF_FEED_H
#define EIR_NODE_AOF_FEED_H

#include "persist/aof/batch.h"
#include "repl/backlog.h"

struct node;
struct propagation;

struct aof_feed {
    struct aof_batch *batch; /* owned; being filled. NULL: nothing is recorded */
    struct backlog_cursor cursor;
    char id[REPL_ID_SIZE];   /* as the last batch had it */
    struct data_epoch epoch; /* the same */
    int64_t stamped_s;       /* the last #TS */
    bool is_out_of_step;     /* counting the bytes of the batch does not give the offset */
    bool has_open_multi;     /* behind the last element that was propagated */
    bool ends_inside_multi;  /* the batch does: no mark may follow */
};

/* From here on. */
void aof_feed_start(struct node *node);
void aof_feed_stop(struct node *node);
/* While it records, in place of backlog_append_record. */
void aof_feed_element(struct node *node, const struct propagation *element);
/* What the stream got since the last call goes into the batch. */
void aof_feed_collect(struct node *node);
/* The stream has moved or has another id or epoch, with or without records. */
bool aof_feed_has_news(const struct node *node);
/* The batch, and a new one begins. */
struct aof_batch *aof_feed_take(struct node *node);

#endif
