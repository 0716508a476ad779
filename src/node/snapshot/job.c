/* Snapshot jobs: encodes slices in each turn, and passes batches to the worker and back. */
#include "node/snapshot/job.h"

#include "base/ensure.h"
#include "node/core/state.h"
#include "node/snapshot/snapshots.h"

/* How many bytes of a snapshot are encoded in one step. With small keys that takes about 10
 * microseconds. */
#define SLICE_BYTES (8 * KIB)
#define SLICES_MAX  256 /* the most slices of snapshot work in a turn, even if time is left */
/* The minimum size of a batch of snapshot bytes. A smaller batch is not worth waking the worker
 * thread and then the event loop. */
#define BATCH_BYTES_MIN (128 * KIB)
#define BATCH_BYTES_MAX (1 * MIB)
/* Limits on the snapshot bytes that are encoded but not yet written. At AHEAD_BYTES, the iteration
 * over the keys pauses, but keys that clients modify are still encoded. At HURRY_BYTES, the worker
 * thread stops compressing to keep up, which saves memory but enlarges the file. */
#define AHEAD_BYTES (1 * MIB)
#define HURRY_BYTES (4 * MIB)

static struct snapshot_jobs *snapshot_jobs_of(const struct node *node)
{
    return &node->snapshots->snapshot_jobs;
}

/* ---- batches ---- */

static void batch_run(struct node_job *job)
{
    struct snapshot_job *snapshot = CONTAINER_OF(job, struct snapshot_job, job);
    const struct snapshot_job_target *target = snapshot->target;
    enum err err = snapshot->err;
    if (!err) err = snapshot_writer_run(snapshot->writer, &snapshot->chunks, snapshot->is_hurried);
    if (!err && snapshot->is_last) err = snapshot_writer_end(snapshot->writer);
    if (!err && target->after_batch != NULL) err = target->after_batch(snapshot);
    snapshot->is_closed = err || (snapshot->is_last && target->wants_bytes == NULL);
    snapshot->err = snapshot->is_closed ? target->close(snapshot, err) : ERR_NONE;
}

static void batch_done(struct node *node, struct node_job *job)
{
    struct snapshot_job *snapshot = CONTAINER_OF(job, struct snapshot_job, job);
    if (snapshot->is_closed) {
        snapshot_job_stop(node, snapshot);
        snapshot->target->ended(node, snapshot, snapshot->err);
        return;
    }
    snapshot->is_written |= snapshot->is_last;
    if (snapshot->target->returned != NULL) snapshot->target->returned(node, snapshot);
}

static void snapshot_job_destroy(struct snapshot_job *snapshot)
{
    ensure(!snapshot->is_out);
    list_remove(&snapshot->link);
    snapshot_encoder_destroy(snapshot->encoder);
    chunks_fini(&snapshot->chunks);
    snapshot_writer_destroy(snapshot->writer);
    snapshot->target->destroy(snapshot);
}

static void batch_over(struct node_job *job)
{
    struct snapshot_job *snapshot = CONTAINER_OF(job, struct snapshot_job, job);
    snapshot->is_out = false;
    if (snapshot->is_closed) snapshot_job_destroy(snapshot);
}

/* Applies rdb-key-save-delay, an option for tests. A negative value means keys per microsecond. */
static time_ms not_before_ms(const struct snapshot_job *snapshot)
{
    int64_t delay_us = snapshot->key_delay_us;
    if (delay_us == 0 || snapshot->encoder == NULL) return 0;
    int64_t keys = (int64_t)snapshot_encoder_progress(snapshot->encoder).keys_done;
    return snapshot->started_ms + (delay_us > 0 ? keys * delay_us : keys / -delay_us) / 1000;
}

/* Prepares the snapshot's next batch for the worker. Returns false if no batch is needed now. */
static bool batch_prepare(const struct node *node, struct snapshot_job *snapshot)
{
    snapshot->err = ERR_CLOSED;
    if (snapshot->encoder != NULL)
        snapshot->err = snapshot_encoder_check(snapshot->encoder, &snapshot->error);
    if (snapshot->err) return true;

    struct chunks *ready = snapshot_encoder_chunks(snapshot->encoder);
    bool is_wanted = snapshot->target->prepare != NULL && snapshot->target->prepare(snapshot);
    bool is_ending = snapshot->is_read && !snapshot->is_written;
    bool is_delayed = ready->size > 0 && node->clock.now_ms < not_before_ms(snapshot);
    if (!is_wanted && !is_ending && !is_delayed && ready->size < BATCH_BYTES_MIN) return false;
    chunks_move(&snapshot->chunks, ready, BATCH_BYTES_MAX);
    size_t replaced_size = snapshot_encoder_progress(snapshot->encoder).replaced_size;
    snapshot->is_hurried = ready->size + replaced_size >= HURRY_BYTES;
    snapshot->is_last = is_ending && ready->size == 0;
    return true;
}

/* ---- one job ---- */

void snapshot_job_begin(struct node *node, struct snapshot_job *snapshot,
                        const struct snapshot_job_target *target, struct sink *sink,
                        const struct snapshot_options *options)
{
    ensure(node_keyspace_is_consistent(node));
    struct snapshot_jobs *snapshot_jobs = snapshot_jobs_of(node);
    *snapshot = (struct snapshot_job){
        .target = target,
        .encoder = snapshot_encoder_create(node->keyspace, options, &node->clock.wall_ms),
        .started_ms = node->clock.now_ms,
        .key_delay_us = node->config->rdb_key_save_delay_us,
        .job = { .queue = target->queue,
                 .run = batch_run,
                 .done = batch_done,
                 .destroy = batch_over },
        .writer = snapshot_writer_create(sink, options),
    };
    snapshot_writer_set_yield(snapshot->writer, node->options.yield);
    if (list_is_empty(&snapshot_jobs->all))
        job_budget_init(&snapshot_jobs->budget, node->options.ticks());
    list_append(&snapshot_jobs->all, &snapshot->link);
    snapshot_jobs->begun++;
}

void snapshot_job_stop(struct node *node, struct snapshot_job *snapshot)
{
    if (snapshot->encoder == NULL) return;
    snapshot_jobs_of(node)->keys_early += snapshot_encoder_progress(snapshot->encoder).keys_early;
    snapshot_encoder_destroy(snapshot->encoder);
    snapshot->encoder = NULL;
}

/* The bytes that stay in memory until the snapshot has encoded its large values. */
static size_t held_size(const struct snapshot_job *snapshot)
{
    struct snapshot_iterator_progress progress = snapshot_encoder_progress(snapshot->encoder);
    return snapshot_encoder_deferred_size(snapshot->encoder) + progress.kept_size +
           progress.replaced_size;
}

static size_t snapshot_job_memory(const struct snapshot_job *snapshot)
{
    if (snapshot->encoder == NULL) return 0;
    return snapshot_encoder_chunks(snapshot->encoder)->size + held_size(snapshot);
}

static bool may_read(const struct node *node, const struct snapshot_job *snapshot)
{
    if (snapshot->encoder == NULL || snapshot->is_read) return false;
    if (node->clock.now_ms < not_before_ms(snapshot)) return false;
    if (snapshot_encoder_chunks(snapshot->encoder)->size >= AHEAD_BYTES) return false;
    /* While a large value is being encoded, the snapshot's copies of other keys that change must
     * wait in memory. If they take much memory, go on encoding to finish that value, even if the
     * snapshot's receiver wants no more bytes now. */
    if (snapshot_encoder_deferred_size(snapshot->encoder) >= AHEAD_BYTES) return true;
    return snapshot->target->wants_bytes == NULL || snapshot->target->wants_bytes(snapshot);
}

static bool has_work(const struct node *node, const struct snapshot_job *snapshot)
{
    return snapshot->target->has_work != NULL && snapshot->target->has_work(node, snapshot);
}

/* ---- all jobs ---- */

static void snapshot_jobs_init(struct node *node)
{
    list_init(&snapshot_jobs_of(node)->all);
}

static void snapshot_jobs_fini(struct node *node)
{
    LIST_EACH(&snapshot_jobs_of(node)->all, struct snapshot_job, snapshot, link)
    snapshot_job_destroy(snapshot);
}

/* Runs one slice of each job that has work; false if none has. */
static bool snapshot_jobs_step(struct node *node)
{
    bool has_moved = false;
    LIST_EACH(&snapshot_jobs_of(node)->all, struct snapshot_job, snapshot, link)
    {
        if (has_work(node, snapshot))
            snapshot->target->work(node, snapshot);
        else if (may_read(node, snapshot))
            snapshot->is_read =
                snapshot_encoder_read(snapshot->encoder, snapshot->key_delay_us ? 1 : SLICE_BYTES);
        else
            continue;
        has_moved = true;
    }
    return has_moved;
}

static struct snapshot_job_shares shares_of(const struct node *node,
                                            const struct snapshot_job *snapshot)
{
    /* Give the snapshot more time if it is urgent or buffers too much. While a large value is being
     * encoded, each key that a client overwrites is buffered until that value is complete. */
    if (held_size(snapshot) >= HURRY_BYTES || snapshot->target->is_urgent(node, snapshot))
        return (struct snapshot_job_shares){ .due_percent = 25, .spare_percent = 90 };
    return snapshot->target->shares;
}

static int64_t credit_now(struct node *node, uint64_t now)
{
    struct snapshot_jobs *snapshot_jobs = snapshot_jobs_of(node);
    uint64_t before = snapshot_jobs->commands;
    snapshot_jobs->commands = engine_counters(node->engine)->commands;
    struct snapshot_job_shares shares = { 0 };
    LIST_EACH(&snapshot_jobs->all, struct snapshot_job, snapshot, link)
    {
        if (snapshot->encoder == NULL) continue;
        struct snapshot_job_shares own = shares_of(node, snapshot);
        if (own.due_percent > shares.due_percent) shares = own;
    }
    return job_budget_begin(&snapshot_jobs->budget, shares, now, snapshot_jobs->commands != before);
}

static void snapshot_jobs_turn(struct node *node)
{
    struct snapshot_jobs *snapshot_jobs = snapshot_jobs_of(node);
    if (list_is_empty(&snapshot_jobs->all)) return;
    node_mark(node, "propagation");
    uint64_t start = node->options.ticks(), now = start;
    int64_t credit_ns = credit_now(node, start);
    for (unsigned i = 0; i < SLICES_MAX && (int64_t)(now - start) <= credit_ns; i++) {
        if (!snapshot_jobs_step(node)) break;
        now = node->options.ticks();
    }
    job_budget_end(&snapshot_jobs->budget, now);
    LIST_EACH(&snapshot_jobs->all, struct snapshot_job, snapshot, link)
    {
        snapshot->memory_peak = MAX(snapshot->memory_peak, snapshot_job_memory(snapshot));
        if (snapshot->is_out || !batch_prepare(node, snapshot)) continue;
        snapshot->is_out = true;
        node_submit_job(node, &snapshot->job);
    }
    node_mark(node, "snapshots");
}

/* Only bytes count that leave memory at the pace of this node and its disk. Writers must not wait
 * for a replica. */
static bool snapshot_jobs_are_behind(const struct node *node)
{
    LIST_EACH(&snapshot_jobs_of(node)->all, const struct snapshot_job, snapshot, link)
    {
        if (snapshot->encoder == NULL) continue;
        if (snapshot_encoder_chunks(snapshot->encoder)->size >= HURRY_BYTES) return true;
        if (snapshot_encoder_deferred_size(snapshot->encoder) >= HURRY_BYTES) return true;
    }
    return false;
}

/* A change to an unread key copies its old value, and the hole that it leaves in a slab cannot hold
 * the copy. So even deletions raise the resident memory, as fast as they outrun the worker. */
static void throttle_writers(struct node *node)
{
    bool is_behind = snapshot_jobs_are_behind(node) || spills_are_behind(node);
    wait_switch(node->engine, WAIT_SNAPSHOT_BACKLOG, is_behind && container_is_tight(node));
}

static bool can_step(const struct node *node, const struct snapshot_job *snapshot)
{
    return may_read(node, snapshot) || has_work(node, snapshot);
}

static bool snapshot_jobs_are_busy(const struct node *node)
{
    LIST_EACH(&snapshot_jobs_of(node)->all, const struct snapshot_job, snapshot, link)
    {
        bool must_close = snapshot->encoder == NULL && !snapshot->is_out;
        if (must_close) return true;
        if (!job_budget_rests(&snapshot_jobs_of(node)->budget) && can_step(node, snapshot))
            return true;
    }
    return false;
}

bool snapshot_jobs_are_moving(const struct node *node)
{
    LIST_EACH(&snapshot_jobs_of(node)->all, const struct snapshot_job, snapshot, link)
    {
        if (snapshot->is_out || can_step(node, snapshot)) return true;
    }
    return false;
}

static time_ms snapshot_jobs_deadline(const struct node *node)
{
    time_ms due_ms = TIME_NEVER;
    LIST_EACH(&snapshot_jobs_of(node)->all, const struct snapshot_job, snapshot, link)
    {
        /* If a snapshot job could continue although the event loop is about to sleep, the job has
         * only run out of its time budget. Wake the loop in a millisecond to resume it. */
        time_ms next_ms =
            can_step(node, snapshot) ? node->clock.now_ms + 1 : not_before_ms(snapshot);
        if (next_ms > node->clock.now_ms) due_ms = MIN(due_ms, next_ms);
    }
    return due_ms;
}

struct snapshot_jobs_view snapshot_jobs_look(const struct node *node)
{
    struct snapshot_jobs_view view = { .memory = 0 };
    LIST_EACH(&snapshot_jobs_of(node)->all, const struct snapshot_job, snapshot, link)
    {
        if (snapshot->encoder == NULL) continue;
        struct snapshot_iterator_progress progress = snapshot_encoder_progress(snapshot->encoder);
        view.progress.keys += progress.keys;
        view.progress.keys_done += progress.keys_done;
        view.progress.keys_early += progress.keys_early;
        view.memory += snapshot_job_memory(snapshot);
        view.memory_peak += MAX(snapshot->memory_peak, snapshot_job_memory(snapshot));
    }
    return view;
}

const struct service snapshot_jobs_service = {
    .name = "snapshot_jobs",
    .create = snapshot_jobs_init,
    .destroy = snapshot_jobs_fini,
    .turn[PHASE_BEFORE_CLIENTS] = throttle_writers,
    .turn[PHASE_AFTER_CLIENTS] = snapshot_jobs_turn,
    .deadline = snapshot_jobs_deadline,
    .is_busy = snapshot_jobs_are_busy,
};
