/* Moves the middle of each spill queue (base/spill_queue.h) to a spool and back, on a worker
 * thread.
 *
 * A queue has at most one job at a time. The job takes the queue's whole back and writes it to the
 * spool, and it reads more bytes for the front if that runs low. It shares nothing with the queue,
 * so the queue may be used or closed meanwhile. */
#include "node/snapshot/spill.h"

#include "base/ensure.h"
#include "node/core/state.h"
#include "node/snapshot/snapshots.h"
#include "persist/spool.h"
#include "repl/backlog.h"

#include <stdio.h>

#define MEMORY_USUAL (8 * MIB)
/* The memory limit for unsent snapshot bytes: twice the longest string allowed by default. */
#define SPOOL_MAX (1 * GIB)

struct spill {
    struct spill_queue *queue; /* borrowed */
    bool is_out;               /* the job has been handed to the worker thread */
    uint64_t spilled;          /* the bytes that the spool has written to disk, as last seen */

    /* While the job is out, only the worker thread may use the remaining fields. */
    struct node_job job;
    struct spool spool;
    struct output unwritten; /* the bytes to write; afterwards, those that the disk has refused */
    size_t wanted_size;      /* how many bytes to read */
    struct output read;
    uint64_t at; /* the position in the spool of the next byte to read */
    uint64_t refused_size_max;
    enum err read_error;
    bool is_ended; /* the job frees the spool, or has done so */
};

static struct spill_queues *queues_of(const struct node *node)
{
    return &node->snapshots->spills.queues;
}

struct spool_options spill_spool_options(const struct node *node)
{
    struct spool_options options = { .disk = node->options.disk,
                                     .memory_usual = MEMORY_USUAL,
                                     .memory_max = SPOOL_MAX,
                                     .disk_used = &node->snapshots->spills.disk_used,
                                     .disk_max = (uint64_t)node->config->repl_spill_limit_bytes };
    /* One name serves all spools: one thread creates each file, and unlinks it at once. */
    (void)snprintf(options.name, sizeof(options.name), "temp-%ld.spill", node->options.process_id);
    return options;
}

/* ---- on the worker thread ---- */

static void write_back(struct spill *spill)
{
    struct spool *spool = &spill->spool;
    struct iovec slice;
    while (!spool->refusal && output_slices(&spill->unwritten, &slice, 1) == 1) {
        size_t size = MIN(slice.iov_len, spool->options.memory_usual);
        enum err err = spool->sink.write(&spool->sink, bytes_of(slice.iov_base, size));
        ensure(!err); /* the first refusal ends the loop, far below the spool's memory limit */
        output_consume(&spill->unwritten, size);
    }
}

static enum err read_front(struct spill *spill)
{
    struct spool *spool = &spill->spool;
    struct buffer piece = { 0 };
    enum err err = ERR_NONE;
    while (!err && spill->read.size < spill->wanted_size && spill->at < spool->end) {
        err = spool_read(spool, spill->at, spool->options.memory_usual / 4, &piece);
        if (!err) output_append(&spill->read, buffer_bytes(&piece));
        if (!err) spill->at += piece.size;
        buffer_clear(&piece);
    }
    buffer_fini(&piece);
    return err;
}

static void job_run(struct node_job *job)
{
    struct spill *spill = CONTAINER_OF(job, struct spill, job);
    struct spool *spool = &spill->spool;
    if (!spill->is_ended) {
        write_back(spill);
        bool is_too_long = spool->refusal && spill->refused_size_max > 0 &&
                           spool->end - spill->at > spill->refused_size_max;
        if (!is_too_long) spill->read_error = read_front(spill);
        spill->is_ended = is_too_long || spill->read_error;
    }
    /* Both may free large files, which is too slow for the event loop. */
    if (spill->is_ended)
        spool_fini(spool);
    else
        spool_release(spool, spill->at);
}

/* ---- on the event loop ---- */

static void job_done(struct node *node, struct node_job *job)
{
    struct spill *spill = CONTAINER_OF(job, struct spill, job);
    struct spill_queue *queue = spill->queue;
    node->snapshots->snapshot_jobs.bytes_spilled += spill->spool.spilled - spill->spilled;
    spill->spilled = spill->spool.spilled;
    if (queue->is_closed) return;
    queue->refusal = spill->spool.refusal;
    queue->read_error = spill->read_error;
    queue->is_lost = spill->is_ended;
    if (queue->is_lost) return;
    queue->middle_size -= spill->read.size + spill->unwritten.size;
    queue->unwritten_size = 0;
    ensure(queue->middle_size == spill->spool.end - spill->at);
    output_take(&queue->front, &spill->read);
    if (spill->unwritten.size == 0) return;
    /* The refused bytes are older than those that have been appended meanwhile. */
    output_take(&spill->unwritten, &queue->back);
    queue->back = spill->unwritten;
    output_init(&spill->unwritten);
}

static void job_over(struct node_job *job)
{
    struct spill *spill = CONTAINER_OF(job, struct spill, job);
    output_fini(&spill->unwritten);
    output_fini(&spill->read);
    spill->is_out = false;
}

static struct spill *spill_create(const struct node *node, struct spill_queue *queue)
{
    struct spill *spill = memory_alloc(sizeof(*spill));
    *spill = (struct spill){
        .queue = queue,
        .job = { .queue = QUEUE_STREAM, .run = job_run, .done = job_done, .destroy = job_over },
    };
    struct spool_options options = spill_spool_options(node);
    /* The queue has the memory. The spool only gathers bytes for one write, a megabyte at most. */
    options.memory_usual = queues_of(node)->memory_usual / 8;
    spool_init(&spill->spool, &options);
    return spill;
}

static void queue_destroy(struct spill_queue *queue)
{
    ensure(queue->is_closed);
    if (queue->spill != NULL) {
        ensure(!queue->spill->is_out);
        spool_fini(&queue->spill->spool);
        memory_free(queue->spill);
    }
    list_remove(&queue->link);
    memory_free(queue);
}

static bool wants_write(const struct spill_queues *queues, const struct spill_queue *queue)
{
    return queue->back.size > queues->memory_usual && !queue->refusal;
}

bool spills_are_behind(const struct node *node)
{
    LIST_EACH(&queues_of(node)->all, const struct spill_queue, queue, link)
    {
        if (!queue->is_lost && wants_write(queues_of(node), queue)) return true;
    }
    return false;
}

static bool wants_read(const struct spill_queues *queues, const struct spill_queue *queue)
{
    return queue->middle_size > 0 && queue->front.size < queues->memory_usual / 2;
}

static bool has_work(const struct spill_queues *queues, const struct spill_queue *queue)
{
    if (queue->spill != NULL && queue->spill->is_out) return false;
    if (queue->is_closed) return true;
    return !queue->is_lost && (wants_write(queues, queue) || wants_read(queues, queue));
}

static void job_submit(struct node *node, struct spill_queue *queue)
{
    const struct spill_queues *queues = queues_of(node);
    if (queue->spill == NULL) queue->spill = spill_create(node, queue);
    struct spill *spill = queue->spill;
    if (wants_write(queues, queue)) {
        spill->unwritten = queue->back;
        output_init(&queue->back);
        queue->unwritten_size = spill->unwritten.size;
        queue->middle_size += spill->unwritten.size;
    }
    /* Once the queue is being taken from, a job reads more than it writes. Otherwise a busy queue
     * could never become shorter. */
    size_t written_size = spill->at > 0 ? MIN(spill->unwritten.size, 4 * queues->memory_usual) : 0;
    spill->wanted_size = wants_read(queues, queue) ? written_size + queues->memory_usual / 2 : 0;
    spill->refused_size_max = queue->refused_size_max;
    spill->is_ended = queue->is_closed;
    /* An operator may raise the limit to save a sync that is running. */
    spill->spool.options.disk_max = (uint64_t)node->config->repl_spill_limit_bytes;
    spill->is_out = true;
    node_submit_job(node, &spill->job);
}

/* ---- the service ---- */

/* A queue must begin to spill well below the output limit, which applies to what the disk has not
 * taken yet. A limit below the backlog's size counts as that size, as in repl/primary.c. */
static void spills_configure(struct node *node, enum config_stage stage, uint32_t areas)
{
    const struct config_output_limit *limit =
        &node->config->client_output_buffer_limit.of[CONFIG_CLIENT_REPLICA];
    int64_t least = INT64_MAX;
    if (limit->soft_bytes > 0) least = limit->soft_bytes;
    if (limit->hard_bytes > 0) least = MIN(least, limit->hard_bytes);
    size_t backlog_size = MAX((size_t)node->config->repl_backlog_size_bytes, BACKLOG_SIZE_MIN);
    queues_of(node)->memory_usual = MIN(MEMORY_USUAL, MAX((size_t)least, backlog_size) / 4);
}

static void spills_init(struct node *node)
{
    list_init(&queues_of(node)->all);
    spills_configure(node, CONFIG_STAGE_APPLY, 0);
}

static void spills_fini(struct node *node)
{
    LIST_EACH(&queues_of(node)->all, struct spill_queue, queue, link) queue_destroy(queue);
}

static void spills_turn(struct node *node)
{
    LIST_EACH(&queues_of(node)->all, struct spill_queue, queue, link)
    {
        if (!has_work(queues_of(node), queue)) continue;
        if (queue->is_closed && (queue->spill == NULL || queue->spill->is_ended))
            queue_destroy(queue);
        else
            job_submit(node, queue);
    }
}

static bool spills_are_busy(const struct node *node)
{
    LIST_EACH(&queues_of(node)->all, const struct spill_queue, queue, link)
    {
        if (has_work(queues_of(node), queue)) return true;
    }
    return false;
}

const struct service spill_service = {
    .name = "spill",
    .create = spills_init,
    .destroy = spills_fini,
    .configure = spills_configure,
    .turn[PHASE_AFTER_CLIENTS] = spills_turn,
    .is_busy = spills_are_busy,
};
