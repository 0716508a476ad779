/* The AOF recorder: turns the replication stream into batches for the writer.
 *
 * On a primary and on a replica, the AOF is the stream minus the commands that change no data
 * (PING, PUBLISH), plus the writes that replicas do not get (server.set_repl; writes to a
 * replica). */
#ifndef EIR_NODE_AOF_RECORDER_H
#define EIR_NODE_AOF_RECORDER_H

#include "persist/aof/batch.h"
#include "repl/backlog.h"

struct node;
struct propagation;

struct aof_recorder {
    struct aof_batch *batch; /* owned; being filled. NULL: nothing is recorded */
    struct backlog_cursor cursor;
    char id[REPL_ID_SIZE];   /* the replication id of the last batch of records */
    struct data_epoch epoch; /* the data epoch of the last batch of records */
    bool is_of_redis;        /* the last batch came from a stream that Redis writes */
    int64_t stamped_s;       /* the time in the last #TS annotation */
    /* The replication offset cannot be derived by counting the batch's bytes. */
    bool is_out_of_step;
    bool has_open_multi;    /* a MULTI has been propagated, but its EXEC has not yet */
    bool ends_inside_multi; /* the batch ends inside MULTI: no annotation may follow */
};

/* Starts recording at the current offset of the stream. */
void aof_recorder_start(struct node *node);
void aof_recorder_stop(struct node *node);
/* Passes a command to the replication stream, the AOF or both. Call it instead of propagate_element
 * while the AOF is recording. */
void aof_recorder_propagate(struct node *node, const struct propagation *element);
/* Adds to the batch what the stream has received since the last call. */
void aof_recorder_collect(struct node *node);
/* True if the stream has advanced or has another id or epoch, with or without records. */
bool aof_recorder_has_news(const struct node *node);
/* Takes the current batch and starts a new one. */
struct aof_batch *aof_recorder_take(struct node *node);

#endif
