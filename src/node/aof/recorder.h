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
    struct aof_batch *batch; /* owned; the batch of AOF records being filled; NULL: not recording */
    struct backlog_cursor cursor;
    char id[REPL_ID_SIZE]; /* the replication id of the last batch of records */
    /* The config epoch under which the data were last written, as of the last batch of AOF
     * records. */
    struct data_epoch epoch;
    bool is_of_redis; /* the last batch came from a stream that Redis writes */
    /* The heartbeat of a standby's data when more than its time last changed, and its text. */
    struct pair_heartbeat heartbeat;
    char heartbeat_text[AOF_HEARTBEAT_MAX];
    int64_t stamped_s; /* the time in the last #TS annotation */
    /* Set if the current batch of AOF records differs from the replication stream, so that counting
     * its bytes does not give the replication offset. */
    bool is_out_of_step;
    bool has_open_multi; /* a MULTI has been propagated, but its EXEC has not yet */
    /* The batch of AOF records ends between MULTI and EXEC, so no annotation line may be written
     * after it. */
    bool ends_inside_multi;
};

/* Starts recording writes for the AOF, at the current offset of the replication stream. */
void aof_recorder_start(struct node *node);
void aof_recorder_stop(struct node *node);
/* Passes a command to the replication stream, the AOF or both. Call it instead of propagate_element
 * while the AOF is recording. */
void aof_recorder_propagate(struct node *node, const struct propagation *element);
/* Adds to the current batch of AOF records what the replication stream has received since the last
 * call. */
void aof_recorder_collect(struct node *node);
/* True if the replication stream has a new offset, id or epoch for the AOF to record, even if there
 * are no new commands. */
bool aof_recorder_has_news(const struct node *node);
/* Hands the current batch of AOF records to the caller, and starts a new batch. */
struct aof_batch *aof_recorder_take(struct node *node);

#endif
