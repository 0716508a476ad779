/* AOF jobs: the exchange between the event loop and the AOF's worker thread. The threads share one
 * counter and no lock: a job carries what the writer needs, and returns a copy of its status.
 *
 * A background sync takes three jobs: one that starts it, the sync itself on a separate queue, and
 * one that tells the writer the result. Meanwhile the writer only appends, and all other jobs are
 * deferred.
 *
 * While no job is in progress the writer is the loop's, which may then append inline. */
#include "node/aof/jobs.h"

#include "base/log.h"
#include "node/core/effects.h"
#include "node/core/state.h"
#include "node/snapshot/snapshots.h"

void aof_set_state(struct node *node, enum aof_state state)
{
    node->aof->state = state;
    commit_on_aof_state(node, state);
}

static void job_run(struct node_job *work)
{
    struct aof_job *job = CONTAINER_OF(work, struct aof_job, work);
    if (job->batch != NULL) aof_writer_put(job->writer, job->batch);
    job->batch = NULL;
    if (job->ends_sync) aof_writer_sync_ended(job->writer, job->sync_err);
    uint64_t began_ns = job->ticks != NULL ? job->ticks() : 0;
    aof_writer_flush(job->writer, &job->flush);
    if (job->ticks != NULL) job->took_ns = job->ticks() - began_ns;
    if (job->flush.begins_sync) job->sync = aof_writer_sync_begun(job->writer);
    if (job->act != NULL) job->act(job);
    job->status = aof_writer_status(job->writer);
}

static void job_done(struct node *node, struct node_job *work)
{
    struct aof_job *job = CONTAINER_OF(work, struct aof_job, work);
    struct aof *aof = node->aof;
    ensure(aof->jobs > 0);
    if (job->flush.syncs) {
        aof->sync_jobs--;
        group_commit_sync_ended(&aof->group_commit, node->options.ticks(), aof->recorded_writes);
        aof->sync_took_ms = node->clock.now_ms - aof->sync_began_ms;
    }
    if (job->ticks != NULL)
        inline_writes_on_worker_append(&aof->inline_writes, node->clock.now_ms, job->took_ns);
    aof->moved_ms = node->clock.now_ms;
    aof->jobs--;
    if (!aof_is_writer_busy(aof)) {
        aof->out_bytes = 0;
        aof->out_oldest_ms = TIME_NEVER;
    }
    if (job->run == aof->run) {
        if (job->status.failed_syncs > aof->status.failed_syncs && !job->status.err)
            log_warning("An fsync of the AOF failed; the affected writes were written again");
        aof->status = job->status;
    }
    if (job->then != NULL) job->then(node, job);
}

static void job_destroy(struct node_job *work)
{
    struct aof_job *job = CONTAINER_OF(work, struct aof_job, work);
    aof_batch_destroy(job->batch);
    aof_manifest_fini(&job->manifest);
    memory_free(job);
}

/* Whether written records leave memory before they are synced, although a failed sync then costs a
 * rewrite. Under `everysec` this bounds the memory that a stalled sync takes. */
static bool drops_written(const struct node *node)
{
    if (node->aof->policy == CONFIG_FSYNC_NO) return true;
    return node->aof->is_syncing &&
           aof_queued(node) >= (uint64_t)node->config->aof_queue_limit_bytes;
}

static struct aof_job *job_create(struct node *node, bool syncs, bool records_sync)
{
    struct aof *aof = node->aof;
    struct aof_job *job = memory_alloc_zero(sizeof(*job));
    job->work = (struct node_job){
        .queue = QUEUE_AOF, .run = job_run, .done = job_done, .destroy = job_destroy
    };
    job->writer = aof->writer;
    job->run = aof->run;
    job->flush = (struct aof_flush){ .syncs = syncs,
                                     .records_sync = records_sync,
                                     .drops_written = drops_written(node),
                                     .wall_s = node->clock.wall_ms / 1000 };
    if (!aof_is_writer_busy(aof)) aof->moved_ms = node->clock.now_ms;
    aof->jobs++;
    if (syncs) {
        aof->sync_jobs++;
        group_commit_sync_begins(&aof->group_commit, node->options.ticks(), aof->recorded_writes);
        if (!aof->is_syncing) aof->sync_began_ms = node->clock.now_ms;
    }
    return job;
}

static void job_take_batch(struct node *node, struct aof_job *job)
{
    struct aof *aof = node->aof;
    /* After each save of an RDB snapshot, write the time into the AOF. Otherwise the next start
     * would consider the snapshot newer than the AOF. */
    job->flush.records_time = aof->saves_recorded != node->snapshots->saves;
    aof->saves_recorded = node->snapshots->saves;
    aof->handed_ms = node->clock.now_ms;
    if (aof->recorder.batch == NULL) return;
    job->batch = aof_recorder_take(node);
    aof->out_bytes += job->batch->size;
    aof->out_oldest_ms = MIN(aof->out_oldest_ms, job->batch->since_ms);
}

static struct aof_job *job_submit(struct node *node, bool syncs, bool takes_batch)
{
    struct aof *aof = node->aof;
    /* After an AOF write error the job must sync too, because only a successful sync clears the
     * error. */
    bool must_sync = syncs || aof->policy == CONFIG_FSYNC_ALWAYS || aof->status.err;
    struct aof_job *job = job_create(node, must_sync, syncs);
    if (takes_batch)
        job_take_batch(node, job);
    else
        aof->postponed++;
    if (aof->is_syncing)
        list_append(&aof->deferred, &job->work.link);
    else
        node_submit_job(node, &job->work);
    return job;
}

struct aof_job *aof_job_submit(struct node *node, bool syncs)
{
    return job_submit(node, syncs, !node->aof->is_syncing);
}

struct aof_job *aof_job_submit_records(struct node *node, bool syncs)
{
    return job_submit(node, syncs, true);
}

void aof_jobs_release(struct node *node)
{
    struct aof *aof = node->aof;
    aof->is_syncing = false;
    aof->postponed = 0;
    LIST_EACH(&aof->deferred, struct aof_job, job, work.link)
    {
        list_remove(&job->work.link);
        /* Appends may have passed this job, and the times in the AOF must not go back. */
        job->flush.wall_s = node->clock.wall_ms / 1000;
        /* Only the last job may take new records, which would otherwise overtake older ones. */
        if (job->batch == NULL && list_is_empty(&aof->deferred)) job_take_batch(node, job);
        node_submit_job(node, &job->work);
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

/* Passes the result of a background sync to the AOF writer, in a job without AOF records. New
 * records would overtake the older ones in the jobs that have waited for the sync. */
static void sync_done(struct node *node, struct node_job *work)
{
    const struct sync_job *sync = CONTAINER_OF(work, struct sync_job, job);
    struct aof *aof = node->aof;
    /* Ignore the sync's result if the exiting process has stopped the AOF writer. */
    if (!aof->is_syncing) return;
    aof->sync_took_ms = node->clock.now_ms - aof->sync_began_ms;
    aof->moved_ms = node->clock.now_ms;
    struct aof_job *job = job_create(node, sync->err != ERR_NONE, true);
    job->run = sync->run;
    job->ends_sync = true;
    job->sync_err = sync->err;
    node_submit_job(node, &job->work);
    aof_jobs_release(node);
}

static void sync_destroy(struct node_job *job)
{
    memory_free(CONTAINER_OF(job, struct sync_job, job));
}

static void then_sync_begun(struct node *node, struct aof_job *job)
{
    if (job->sync.file == NULL) {
        aof_jobs_release(node);
        return;
    }
    struct sync_job *sync = memory_alloc(sizeof(*sync));
    *sync = (struct sync_job){
        .job = { .queue = QUEUE_AOF_SYNC,
                 .run = sync_run,
                 .done = sync_done,
                 .destroy = sync_destroy },
        .sync = job->sync,
        .run = job->run,
    };
    node_submit_job(node, &sync->job);
}

static void job_begin_sync(struct node *node, struct aof_job *job)
{
    struct aof *aof = node->aof;
    ensure(!aof->is_syncing);
    job->flush.begins_sync = aof->is_syncing = true;
    job->then = then_sync_begun;
    aof->sync_began_ms = node->clock.now_ms;
}

void aof_sync_ahead(struct node *node)
{
    const struct aof *aof = node->aof;
    if (aof->policy != CONFIG_FSYNC_EVERY_SECOND || aof->is_syncing) return;
    if (aof->state != AOF_ON || aof->status.err) return;
    job_begin_sync(node, aof_job_submit(node, false));
}

/* ---- appends ------------------------------------------------------------------------------ */

/* Tries to append the job's batch to the AOF on the event loop. If the append fails, the batch
 * stays queued in the writer, and the job retries it on the worker thread. */
static bool run_inline(struct node *node, struct aof_job *job)
{
    struct inline_writes *writes = &node->aof->inline_writes;
    if (!inline_writes_allow(writes, node->clock.now_ms, job->batch->size)) return false;
    aof_writer_put(job->writer, job->batch);
    job->batch = NULL;
    uint64_t began_ns = node->options.ticks();
    bool is_written = aof_writer_try_append(job->writer, &job->flush);
    uint64_t took_ns = node->options.ticks() - began_ns;
    inline_writes_on_inline_append(writes, node->clock.now_ms, took_ns);
    node_mark(node, "AOF write");
    if (!is_written) {
        /* An AOF write that blocks the event loop looks like a pause of the process, and timeouts
         * ignore pauses. But the disk has caused this one, so count it towards the disk's
         * timeout. */
        time_ms took_ms = (time_ms)(took_ns / 1000000);
        if (took_ms > PAUSE_MIN_MS) node->aof->moved_ms -= took_ms;
        return false;
    }
    node->aof->inline_count++;
    job->status = aof_writer_status(job->writer);
    node_job_ran(node, &job->work);
    return true;
}

void aof_append(struct node *node, bool begins_sync, bool records_sync, bool may_be_inline)
{
    struct aof *aof = node->aof;
    ensure(!aof_is_writer_busy(aof) && aof->recorder.batch != NULL);
    struct aof_job *job = job_create(node, false, records_sync);
    job_take_batch(node, job);
    if (begins_sync) job_begin_sync(node, job);
    if (may_be_inline && !aof->is_syncing && run_inline(node, job)) return;
    job->ticks = node->options.ticks;
    node_submit_job(node, &job->work);
}

/* ---- stopping ----------------------------------------------------------------------------- */

static void act_stop(struct aof_job *job)
{
    job->err = aof_writer_status(job->writer).err;
    aof_writer_stop(job->writer);
}

static void then_stopped(struct node *node, struct aof_job *job)
{
    (void)node;
    if (job->err)
        log_warning("Failed to write the last records to the AOF: %s", err_text(job->err));
}

void aof_stop_recording(struct node *node)
{
    struct aof *aof = node->aof;
    if (aof->state == AOF_ON) aof_set_state(node, AOF_NEEDS_BASE);
    if (aof->recorder.batch == NULL) return;
    aof->run++;
    struct aof_job *job = aof_job_submit_records(node, true);
    job->act = act_stop;
    job->then = then_stopped;
    aof_recorder_stop(node);
    aof->status.is_broken = aof->status.lacks_files = false;
    aof->status.safe_offset = -1;
}

static void act_close(struct aof_job *job)
{
    aof_writer_close(job->writer);
}

struct aof_job *aof_job_submit_close(struct node *node)
{
    ensure(node->aof->recorder.batch == NULL);
    struct aof_job *job = aof_job_submit(node, false);
    job->act = act_close;
    return job;
}

void aof_rewrite_cancel(struct node *node)
{
    struct aof_rewrite *rewrite = &node->aof->rewrite;
    /* A rewrite that has not reached REWRITE_WRITING need not be cancelled: it has not yet read any
     * data that could be out of date. */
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
