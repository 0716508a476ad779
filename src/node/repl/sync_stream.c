/* Diskless full syncs: a snapshot job that writes to a spool, which each replica reads at its own
 * speed.
 *
 * The snapshot is encoded as fast as the fastest replica reads. What the others have not read yet
 * is spilled to disk, and so are keys that writes force to be encoded early while all replicas are
 * slow. Only if spilling fails does the slowest replica set the speed. */
#include "base/log.h"
#include "node/core/state.h"
#include "node/repl/full_sync.h"
#include "node/snapshot/snapshots.h"
#include "persist/spool.h"

#define PORTION_BYTES (1 * MIB)  /* snapshot bytes that are fetched for a replica at a time */
#define HANDED_BYTES  (16 * KIB) /* the most snapshot bytes passed to a connection at a time */
/* The budget for writes that queue up for a replica during its full sync. It equals the default
 * soft client-output-buffer-limit of replicas, which applies if they cannot be spilled. Configuring
 * a higher limit does not raise the budget, since the queued writes still take memory or disk. */
#define PENDING_USUAL (64 * MIB)

struct receiver {
    uint64_t job; /* the id of this replica's full sync; 0: finished or disconnected */
    struct buffer ready;
    size_t handed; /* how many bytes of `ready` were passed to the replica's connection */
    bool has_next;
    uint64_t lag; /* encoded bytes that the replica had yet to read after the last batch */

    /* The event loop sets these fields before it hands a batch of snapshot data to the worker
     * thread. Until the batch returns, the worker owns `at`, and also `next` if `is_asking` is
     * set. */
    bool is_attached, is_asking;
    uint64_t at;
    struct buffer next;
};

struct sync_stream {
    struct snapshot_job snapshot;
    struct list_link link;
    /* Buffers the snapshot for replicas. Owned by the worker thread while it handles a batch. */
    struct spool spool;
    uint64_t spilled; /* the bytes that the spool has written to disk, as last seen */
    int64_t offset;   /* the replication offset at which the snapshot started */
    bool cannot_spill;
    bool is_for_standby; /* it gets the stream meanwhile, so no writes queue up for it */
    size_t memory_reported;
    size_t count;
    struct receiver receivers[];
};

#define STREAM_OF(pointer) CONTAINER_OF(pointer, struct sync_stream, snapshot)

void sync_step_primary(struct node *node, struct primary_event event)
{
    event.now_ms = node->clock.now_ms;
    primary_step(node->primary, &event, node->repl_effects);
}

/* ---- on the worker thread ---- */

static enum err stream_after_batch(struct snapshot_job *snapshot)
{
    struct sync_stream *stream = STREAM_OF(snapshot);
    uint64_t slowest = stream->spool.end;
    for (size_t i = 0; i < stream->count; i++) {
        struct receiver *receiver = &stream->receivers[i];
        if (receiver->is_asking) {
            enum err err = spool_read(&stream->spool, receiver->at, PORTION_BYTES, &receiver->next);
            if (err) return err;
            receiver->at += receiver->next.size;
        }
        if (receiver->is_attached) slowest = MIN(slowest, receiver->at);
    }
    spool_release(&stream->spool, slowest);
    return ERR_NONE;
}

static enum err stream_close(struct snapshot_job *snapshot, enum err err)
{
    /* Remove the spool's files here, off the event loop, because that is slow for a large file. */
    spool_fini(&STREAM_OF(snapshot)->spool);
    return err;
}

/* ---- between batches ---- */

static bool stream_prepare(struct snapshot_job *snapshot)
{
    struct sync_stream *stream = STREAM_OF(snapshot);
    bool is_wanted = false;
    for (size_t i = 0; i < stream->count; i++) {
        struct receiver *receiver = &stream->receivers[i];
        receiver->is_attached = receiver->job != 0;
        receiver->is_asking = receiver->is_attached && !receiver->has_next;
        is_wanted |= receiver->is_asking && receiver->lag > 0;
    }
    return is_wanted;
}

static void stream_returned(struct node *node, struct snapshot_job *snapshot)
{
    struct sync_stream *stream = STREAM_OF(snapshot);
    const struct spool *spool = &stream->spool;
    for (size_t i = 0; i < stream->count; i++) {
        struct receiver *receiver = &stream->receivers[i];
        receiver->has_next = receiver->next.size > 0;
        receiver->lag = spool->end - receiver->at;
    }
    node->snapshots->snapshot_jobs.bytes_spilled += spool->spilled - stream->spilled;
    stream->spilled = spool->spilled;
    if (spool->refusal && !stream->cannot_spill)
        log_warning("A full sync is slowed to the pace of its slowest replica: the data that it "
                    "has not read cannot be spilled to disk (%s)",
                    spill_refusal_text(spool->refusal));
    stream->cannot_spill = spool->refusal != ERR_NONE;
}

/* ---- in any turn ---- */

/* Whether a full sync must hurry. New writes accumulate until it ends, and the disk may refuse
 * them. So it is urgent when the writes have used a larger fraction of their budget than the
 * fraction of keys that is done. */
static bool stream_is_urgent(const struct node *node, const struct snapshot_job *snapshot)
{
    if (STREAM_OF(snapshot)->is_for_standby) return false;
    const struct config_output_limit *limit =
        &node->config->client_output_buffer_limit.of[CONFIG_CLIENT_REPLICA];
    int64_t room = PENDING_USUAL;
    if (limit->soft_bytes > 0) room = MIN(room, limit->soft_bytes);
    if (limit->hard_bytes > 0) room = MIN(room, limit->hard_bytes / 2);
    int64_t pending = backlog_lineage(node->backlog)->offset - STREAM_OF(snapshot)->offset;
    struct snapshot_iterator_progress progress = snapshot_encoder_progress(snapshot->encoder);
    return (double)pending * (double)progress.keys > (double)room * (double)progress.keys_done;
}

static bool stream_wants_bytes(const struct snapshot_job *snapshot)
{
    const struct sync_stream *stream = STREAM_OF(snapshot);
    uint64_t least = UINT64_MAX, most = 0;
    for (size_t i = 0; i < stream->count; i++) {
        if (stream->receivers[i].job == 0) continue;
        least = MIN(least, stream->receivers[i].lag);
        most = MAX(most, stream->receivers[i].lag);
    }
    return (stream->cannot_spill ? most : least) < PORTION_BYTES;
}

static bool receiver_has_bytes(const struct receiver *receiver)
{
    return receiver->handed < receiver->ready.size || receiver->has_next;
}

static bool receiver_can_go_on(const struct node *node, const struct snapshot_job *snapshot,
                               const struct receiver *receiver)
{
    if (receiver->job == 0) return false;
    if (!receiver_has_bytes(receiver)) return snapshot->is_written && receiver->lag == 0;
    return primary_wants_snapshot_bytes(node->primary, receiver->job);
}

static bool stream_has_work(const struct node *node, const struct snapshot_job *snapshot)
{
    const struct sync_stream *stream = STREAM_OF(snapshot);
    for (size_t i = 0; i < stream->count; i++)
        if (receiver_can_go_on(node, snapshot, &stream->receivers[i])) return true;
    return false;
}

static struct bytes receiver_take(struct receiver *receiver)
{
    if (receiver->handed == receiver->ready.size) {
        struct buffer spent = receiver->ready;
        buffer_clear(&spent);
        receiver->ready = receiver->next;
        receiver->next = spent;
        receiver->has_next = false;
        receiver->handed = 0;
    }
    struct bytes bytes = bytes_from(buffer_bytes(&receiver->ready), receiver->handed);
    bytes.size = MIN(bytes.size, HANDED_BYTES);
    receiver->handed += bytes.size;
    return bytes;
}

static void stream_work(struct node *node, struct snapshot_job *snapshot)
{
    struct sync_stream *stream = STREAM_OF(snapshot);
    for (size_t i = 0; i < stream->count; i++) {
        struct receiver *receiver = &stream->receivers[i];
        if (!receiver_can_go_on(node, snapshot, receiver)) continue;
        struct primary_event event = { .type = PRIMARY_SNAPSHOT_BYTES, .job = receiver->job };
        if (receiver_has_bytes(receiver)) {
            event.bytes = receiver_take(receiver);
        } else {
            log_verbose("Background RDB transfer terminated with success");
            event.type = PRIMARY_SNAPSHOT_DONE;
            sync_stream_stop(node, receiver->job);
        }
        sync_step_primary(node, event);
    }
}

void sync_stream_stop(struct node *node, uint64_t job)
{
    LIST_EACH(&node->syncs->streams, struct sync_stream, stream, link)
    {
        bool is_needed = false;
        for (size_t i = 0; i < stream->count; i++) {
            if (stream->receivers[i].job == job) stream->receivers[i].job = 0;
            is_needed |= stream->receivers[i].job != 0;
        }
        if (!is_needed) snapshot_job_stop(node, &stream->snapshot);
    }
}

/* ---- start and end ---- */

static void stream_ended(struct node *node, struct snapshot_job *snapshot, enum err err)
{
    struct sync_stream *stream = STREAM_OF(snapshot);
    node->syncs->stream_count--;
    const char *why = snapshot->error.reason[0] != '\0' ? snapshot->error.reason : err_text(err);
    if (err == ERR_TOO_LARGE)
        why = "more than 1 GB is queued for replicas and cannot be spilled "
              "to disk";
    if (err != ERR_CLOSED) log_warning("Background transfer error: %s", why);
    for (size_t i = 0; i < stream->count; i++) {
        uint64_t job = stream->receivers[i].job;
        if (job != 0)
            sync_step_primary(
                node, (struct primary_event){ .type = PRIMARY_SNAPSHOT_FAILED, .job = job });
    }
}

static void stream_destroy(struct snapshot_job *snapshot)
{
    struct sync_stream *stream = STREAM_OF(snapshot);
    list_remove(&stream->link);
    spool_fini(&stream->spool);
    for (size_t i = 0; i < stream->count; i++) {
        buffer_fini(&stream->receivers[i].ready);
        buffer_fini(&stream->receivers[i].next);
    }
    memory_waits_now(MEMORY_SNAPSHOTS, &stream->memory_reported, 0);
    memory_free(stream);
}

static const struct snapshot_job_target stream_target = {
    .queue = QUEUE_STREAM,
    .shares = { .due_percent = 10, .spare_percent = 14 },
    .is_urgent = stream_is_urgent,
    .wants_bytes = stream_wants_bytes,
    .has_work = stream_has_work,
    .work = stream_work,
    .prepare = stream_prepare,
    .after_batch = stream_after_batch,
    .returned = stream_returned,
    .close = stream_close,
    .ended = stream_ended,
    .destroy = stream_destroy,
};

void sync_stream_begin(struct node *node, const struct snapshot_options *options,
                       const uint64_t *jobs, size_t count, bool is_for_standby)
{
    struct sync_stream *stream =
        memory_alloc_zero(sizeof(*stream) + count * sizeof(struct receiver));
    struct spool_options spool = spill_spool_options(node);
    stream->is_for_standby = is_for_standby;
    spool_init(&stream->spool, &spool);
    stream->count = count;
    stream->offset = backlog_lineage(node->backlog)->offset;
    for (size_t i = 0; i < count; i++) {
        stream->receivers[i].job = jobs[i];
        buffer_reserve(&stream->receivers[i].ready, PORTION_BYTES);
        buffer_reserve(&stream->receivers[i].next, PORTION_BYTES);
    }
    memory_waits_now(MEMORY_SNAPSHOTS, &stream->memory_reported, 2 * count * PORTION_BYTES);
    list_append(&node->syncs->streams, &stream->link);
    node->syncs->stream_count++;
    log_verbose("Background RDB transfer started by pid %ld to %zu replica%s",
                node->options.process_id, count, count == 1 ? "" : "s");
    snapshot_job_begin(node, &stream->snapshot, &stream_target, &stream->spool.sink, options);
}
