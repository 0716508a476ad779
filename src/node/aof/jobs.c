/* AOF jobs: the exchange between the event loop and the AOF's worker thread. The threads share one
 * counter and no lock: a job carries what the writer needs, and returns a copy of its status.
 *
 * A background sync takes three jobs: one that starts it, the sync itself on a separate queue, and
 * one that tells the writer the result. */
#include "node/aof/jobs.h"

#include "base/log.h"
#include "node/core/state.h"
#include "node/snapshot/snapshots.h"

void aof_set_state(struct node *node, enum aof_state state)
{
    node->aof->state = state;
    commit_on_aof_state(node, state);
}

static void order_run(struct node_job *job)
{
    struct aof_order *order = CONTAINER_OF(job, struct aof_order, job);
    if (order->batch != NULL) aof_writer_put(order->writer, order->batch);
    order->batch = NULL;
    if (order->ends_sync) aof_writer_sync_ended(order->writer, order->sync_err);
    aof_writer_flush(order->writer, &order->flush);
    if (order->flush.begins_sync) order->sync = aof_writer_sync_begun(order->writer);
    if (order->act != NULL) order->act(order);
    order->status = aof_writer_status(order->writer);
}

static void order_done(struct node *node, struct node_job *job)
{
    struct aof_order *order = CONTAINER_OF(job, struct aof_order, job);
    struct aof *aof = node->aof;
    ensure(aof->jobs > 0);
    if (order->flush.syncs) {
        aof->sync_jobs--;
        group_commit_sync_ended(&aof->gather, node->options.ticks(), aof->fed_writes);
        aof->sync_took_ms = node->clock.now_ms - aof->sync_began_ms;
    }
    aof->moved_ms = node->clock.now_ms;
    if (--aof->jobs == 0) {
        aof->out_bytes = 0;
        aof->out_oldest_ms = TIME_NEVER;
    }
    if (order->run == aof->run) {
        if (order->status.failed_syncs > aof->status.failed_syncs && !order->status.err)
            log_warning("A sync of the AOF failed; what it covered was written to a new file");
        aof->status = order->status;
    }
    if (order->then != NULL) order->then(node, order);
}

static void order_destroy(struct node_job *job)
{
    struct aof_order *order = CONTAINER_OF(job, struct aof_order, job);
    aof_batch_destroy(order->batch);
    aof_manifest_fini(&order->manifest);
    memory_free(order);
}

static struct aof_order *order_create(struct node *node, bool syncs, bool records_sync)
{
    struct aof *aof = node->aof;
    struct aof_order *order = memory_alloc_zero(sizeof(*order));
    order->job = (struct node_job){
        .queue = QUEUE_AOF, .run = order_run, .done = order_done, .destroy = order_destroy
    };
    order->writer = aof->writer;
    order->run = aof->run;
    order->flush = (struct aof_flush){ .syncs = syncs,
                                       .records_sync = records_sync,
                                       .drops_written = aof->policy == CONFIG_FSYNC_NO,
                                       .wall_s = node->clock.wall_ms / 1000 };
    if (aof->jobs++ == 0) aof->moved_ms = node->clock.now_ms;
    if (syncs) {
        aof->sync_jobs++;
        group_commit_sync_begins(&aof->gather, node->options.ticks(), aof->fed_writes);
        if (!aof->is_syncing) aof->sync_began_ms = node->clock.now_ms;
    }
    return order;
}

static void order_take_batch(struct node *node, struct aof_order *order)
{
    struct aof *aof = node->aof;
    /* Otherwise the next start would consider the snapshot newer than the AOF. */
    order->flush.records_time = aof->saves_told != node->snapshots->saves;
    aof->saves_told = node->snapshots->saves;
    aof->handed_ms = node->clock.now_ms;
    if (aof->feed.batch == NULL) return;
    order->batch = aof_feed_take(node);
    aof->out_bytes += order->batch->size;
    aof->out_oldest_ms = MIN(aof->out_oldest_ms, order->batch->since_ms);
}

struct aof_order *aof_order(struct node *node, bool syncs)
{
    struct aof *aof = node->aof;
    /* Only a successful sync ends a write error. */
    bool must_sync = syncs || aof->policy == CONFIG_FSYNC_ALWAYS || aof->status.err;
    struct aof_order *order = order_create(node, must_sync, syncs);
    order_take_batch(node, order);
    if (aof->is_syncing)
        list_append(&aof->deferred, &order->job.link);
    else
        node_submit_job(node, &order->job);
    return order;
}

void aof_orders_release(struct node *node)
{
    node->aof->is_syncing = false;
    LIST_EACH(&node->aof->deferred, struct node_job, job, link)
    {
        list_remove(&job->link);
        node_submit_job(node, job);
    }
}

/* ---- background syncs --------------------------------------------------------------------- */

struct sync_job {
    struct node_job job;
    struct aof_sync sync;
    uint64_t run;
    enum err err;
};

static void sync_run(struct node_job *job)
{
    struct sync_job *sync = CONTAINER_OF(job, struct sync_job, job);
    sync->err = aof_sync_run(&sync->sync);
}

/* The job that reports the result carries no batch, since the deferred jobs have older records. */
static void sync_done(struct node *node, struct node_job *job)
{
    const struct sync_job *sync = CONTAINER_OF(job, struct sync_job, job);
    struct aof *aof = node->aof;
    if (!aof->is_syncing) return; /* the process is exiting and has stopped the writer */
    aof->sync_took_ms = node->clock.now_ms - aof->sync_began_ms;
    aof->moved_ms = node->clock.now_ms;
    struct aof_order *order = order_create(node, sync->err != ERR_NONE, true);
    order->run = sync->run;
    order->ends_sync = true;
    order->sync_err = sync->err;
    node_submit_job(node, &order->job);
    aof_orders_release(node);
}

static void sync_destroy(struct node_job *job)
{
    memory_free(CONTAINER_OF(job, struct sync_job, job));
}

static void then_sync_begun(struct node *node, struct aof_order *order)
{
    if (order->sync.file == NULL) {
        aof_orders_release(node);
        return;
    }
    struct sync_job *sync = memory_alloc(sizeof(*sync));
    *sync = (struct sync_job){
        .job = { .queue = QUEUE_AOF_SYNC,
                 .run = sync_run,
                 .done = sync_done,
                 .destroy = sync_destroy },
        .sync = order->sync,
        .run = order->run,
    };
    node_submit_job(node, &sync->job);
}

struct aof_order *aof_order_append(struct node *node, bool begins_sync)
{
    struct aof *aof = node->aof;
    ensure(aof->jobs == 0);
    ensure(!begins_sync || !aof->is_syncing);
    struct aof_order *order = order_create(node, false, false);
    order_take_batch(node, order);
    if (begins_sync) {
        order->flush.begins_sync = aof->is_syncing = true;
        order->then = then_sync_begun;
        aof->sync_began_ms = node->clock.now_ms;
    }
    node_submit_job(node, &order->job);
    return order;
}

/* ---- stopping ----------------------------------------------------------------------------- */

static void act_stop(struct aof_order *order)
{
    order->err = aof_writer_status(order->writer).err;
    aof_writer_stop(order->writer);
}

static void then_stopped(struct node *node, struct aof_order *order)
{
    (void)node;
    if (order->err)
        log_warning("The AOF is left without its last records: %s", err_text(order->err));
}

void aof_stop_recording(struct node *node)
{
    struct aof *aof = node->aof;
    if (aof->state == AOF_ON) aof_set_state(node, AOF_NEEDS_BASE);
    if (aof->feed.batch == NULL) return;
    aof->run++;
    struct aof_order *order = aof_order(node, true);
    order->act = act_stop;
    order->then = then_stopped;
    aof_feed_stop(node);
    aof->status.is_broken = aof->status.lacks_files = false;
    aof->status.safe_offset = -1;
}

static void act_close(struct aof_order *order)
{
    aof_writer_close(order->writer);
}

struct aof_order *aof_order_close(struct node *node)
{
    ensure(node->aof->feed.batch == NULL);
    struct aof_order *order = aof_order(node, false);
    order->act = act_close;
    return order;
}

void aof_rewrite_cancel(struct node *node)
{
    struct aof_rewrite *rewrite = &node->aof->rewrite;
    /* In an earlier state the rewrite has not read any data, and is as good as a new one. */
    if (rewrite->state >= REWRITE_WRITING) rewrite->is_cancelled = true;
}

void aof_data_replaced(struct node *node)
{
    struct aof *aof = node->aof;
    if (aof->state == AOF_OFF) return;
    aof_rewrite_cancel(node);
    aof_stop_recording(node);
    aof->rewrite.next_ms = 0;
    aof->rewrite.last_err = ERR_NONE;
    commit_on_data_replaced(node);
}
