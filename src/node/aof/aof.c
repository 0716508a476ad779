/* The AOF on the event loop: when records go to the writer and are synced, what is reported to
 * core/commit.c, and when writes must wait for a slow or failing disk.
 *
 * Records are handed over only while no job is in progress. So a slower disk gets larger batches,
 * and under `always` all writes that arrive during one sync share the next.
 *
 * The reply to a write waits for that job under every policy: under `always` for its sync,
 * otherwise for its write(2). So a killed process loses no write that it has acknowledged. While
 * the disk is quick, the loop makes that write(2) itself (inline_writes.h). */
#include "node/aof/aof.h"

#include "base/log.h"
#include "cluster/state/inputs.h"
#include "engine/wait/uncommitted.h"
#include "keyspace/pinned.h"
#include "node/aof/jobs.h"
#include "node/core/effects.h"
#include "node/core/events.h"
#include "node/core/options.h"
#include "node/core/state.h"
#include "node/core/stream.h"
#include "node/snapshot/snapshots.h"
#include "repl/primary.h"

/* The interval between two jobs of the AOF writer while no reply waits for them, as on a replica.
 * They are spaced because waking the worker thread and being woken by it costs as much as a whole
 * turn. */
#define WRITE_PERIOD_MS 2
/* The interval between AOF writes when there are only annotations to write, and no records. */
#define IDLE_PERIOD_MS  100
#define RETRY_PERIOD_MS 250
#define SYNC_PERIOD_MS  1000
/* A sync starts early when the queued records reach 1/4 of aof-queue-limit, so that a fast disk
 * never reaches that limit. */
#define QUEUE_SHARE_SYNCED 4
/* A replica cannot slow its primary down: when its queued records reach this multiple of
 * aof-queue-limit, it drops them and rewrites its AOF. */
#define REPLICA_QUEUES 4
/* If the AOF must be created at startup from less data than this, it is written before the first
 * client is served. */
#define FOREGROUND_MAX (64 * MIB)

static void aof_init(struct node *node)
{
    struct aof *aof = node->aof;
    struct aof_location location = { .disk = node->options.disk,
                                     .directory = node->config->appenddirname,
                                     .stem = node->config->appendfilename };
    aof->writer = aof_writer_create(&location, node->options.process_id);
    aof_writer_set_pinned(aof->writer, keyspace_pinned(node->keyspace));
    aof->status = aof_writer_status(aof->writer);
    list_init(&aof->deferred);
    aof->out_oldest_ms = TIME_NEVER;
    aof->rewrite.last_duration_ms = -1;
}

static void aof_fini(struct node *node)
{
    aof_recorder_stop(node);
    LIST_EACH(&node->aof->deferred, struct node_job, job, link) job->destroy(job);
    aof_writer_destroy(node->aof->writer);
}

/* ---- startup: no client is served yet, so the loop may block on the disk ------------------- */

enum err aof_resume(struct node *node, struct aof_loaded *found)
{
    struct aof *aof = node->aof;
    ensure(aof->state == AOF_OFF && aof->jobs == 0);
    enum err err = aof_writer_resume(aof->writer, found);
    if (err) {
        log_warning("Can't open the append-only file: %s", err_text(err));
        return err;
    }
    aof_set_state(node, AOF_ON);
    aof->is_relied_on = true;
    aof_recorder_start(node);
    aof_writer_end_rewrite(aof->writer, !node->config->aof_disable_auto_gc);
    aof_writer_put(aof->writer, aof_recorder_take(node));
    /* If the first flush fails, the data are still served and the flush is retried. */
    struct aof_flush flush = { .syncs = true,
                               .records_sync = true,
                               .wall_s = node->clock.wall_ms / 1000 };
    aof_writer_flush(aof->writer, &flush);
    aof->status = aof_writer_status(aof->writer);
    aof->rewrite.size_after = aof->status.base_size;
    return ERR_NONE;
}

enum err aof_begin(struct node *node, struct file *lock)
{
    struct aof *aof = node->aof;
    ensure(aof->state == AOF_OFF && aof->jobs == 0);
    char why[AOF_REASON_SIZE];
    enum err err = aof_writer_open(aof->writer, lock, why);
    if (err) {
        log_warning("Can't open or create the append-only dir: %s", why);
        return err;
    }
    aof_set_state(node, AOF_NEEDS_BASE);
    aof->is_relied_on = true;
    if (node_has_keys(node) && memory_used() > node->memory_at_start + FOREGROUND_MAX) {
        log_notice("Creating the AOF from the loaded data; writes wait until it is complete");
        return ERR_NONE;
    }
    /* The node starts and serves reads even if the disk is too full for the AOF. */
    aof->rewrite.last_err = aof_rewrite_now(node);
    if (aof->rewrite.last_err)
        log_warning("Can't create the AOF base file: %s", err_text(aof->rewrite.last_err));
    return ERR_NONE;
}

/* ---- effects on clients ------------------------------------------------------------------- */

/* Returns the number of the last write that has reached the AOF file, synced or not. A write that
 * changed nothing has no record to wait for. */
static uint64_t written_writes(const struct node *node)
{
    const struct aof *aof = node->aof;
    bool has_all = aof->state == AOF_ON && !aof->status.err && aof_unwritten(node) == 0;
    return has_all || aof->state == AOF_OFF ? aof->recorded_writes : aof->status.written_writes;
}

/* Reports how far the AOF is written and synced. Call it at the end of a turn, when all of the
 * turn's writes are recorded for the AOF. */
static void report_progress(struct node *node)
{
    const struct aof *aof = node->aof;
    struct aof_progress progress = { .synced_offset = aof->status.safe_offset,
                                     .synced_write = aof->status.safe_writes,
                                     .written_write = written_writes(node),
                                     .is_all_synced = aof_is_all_synced(node) };
    if (progress.is_all_synced) {
        progress.synced_offset = aof->recorder.cursor.offset;
        progress.synced_write = MAX(progress.synced_write, aof->recorded_writes);
    }
    commit_on_aof_progress(node, &progress);
}

static bool must_writers_wait(const struct node *node)
{
    const struct aof *aof = node->aof;
    if (!aof->is_relied_on) return false;
    return aof->state == AOF_NEEDS_BASE ||
           aof_unwritten(node) >= (uint64_t)node->config->aof_queue_limit_bytes;
}

/* Whether replies must wait until writes are in the AOF. On a replica they do not while the AOF
 * cannot be written, because the primary still has the data. */
static bool must_replies_wait(const struct node *node)
{
    const struct aof *aof = node->aof;
    if (!aof->is_relied_on) return false;
    return !node_is_replica(node) || (aof->state == AOF_ON && aof->failure == NULL);
}

void aof_before_clients(struct node *node)
{
    struct aof *aof = node->aof;
    bool is_suspended = node->config->no_appendfsync_on_rewrite && snapshots_use_disk(node);
    /* Ignore no-appendfsync-on-rewrite if synchronous replies wait for this node's AOF syncs,
     * because they must not wait for a whole rewrite. */
    if (is_suspended && engine_permit(node->engine)->sync > SYNC_OFF)
        is_suspended = !commit_syncs_always(node);
    aof->policy = is_suspended ? CONFIG_FSYNC_NO : node->config->appendfsync;
    aof_check_health(node);
    commit_on_aof_policy(node, aof->policy, must_replies_wait(node));
    bool waits = must_writers_wait(node);
    if (waits == wait_is_set(node->engine, WAIT_AOF_BACKLOG)) return;
    aof->delays += waits;
    wait_switch(node->engine, WAIT_AOF_BACKLOG, waits);
}

/* ---- the turn ----------------------------------------------------------------------------- */

/* Returns when the AOF's next fsync is due. Under `appendfsync everysec`, each fsync should end
 * within a second of the previous one's start. So the longer the last fsync took, the earlier the
 * next begins. */
static time_ms sync_due_ms(const struct node *node)
{
    const struct aof *aof = node->aof;
    if (aof->is_syncing) return TIME_NEVER;
    if (!aof->status.is_unsynced && aof->recorder.batch->size == 0) return TIME_NEVER;
    enum config_fsync policy = aof->policy;
    if (commit_is_sync_requested(node) || policy == CONFIG_FSYNC_ALWAYS) return 0;
    if (policy == CONFIG_FSYNC_NO) return TIME_NEVER;
    if (aof_queued(node) >= (uint64_t)node->config->aof_queue_limit_bytes / QUEUE_SHARE_SYNCED)
        return 0;
    return aof->sync_began_ms + SYNC_PERIOD_MS - MIN(2 * aof->sync_took_ms, SYNC_PERIOD_MS);
}

/* Returns when a job is due just to write a sync line, which notes in the AOF how much of it is
 * synced. Under `appendfsync always` the next write usually carries the sync line; under `no` the
 * line is written each second. */
static time_ms sync_record_due_ms(const struct node *node)
{
    const struct aof *aof = node->aof;
    if (!aof->status.is_sync_record_pending || aof->is_syncing) return TIME_NEVER;
    if (aof->policy == CONFIG_FSYNC_NO) return aof->sync_began_ms + SYNC_PERIOD_MS;
    return aof->status.is_unsynced ? TIME_NEVER : aof->handed_ms + IDLE_PERIOD_MS;
}

static bool is_append_awaited(const struct node *node)
{
    const struct aof *aof = node->aof;
    return aof->policy != CONFIG_FSYNC_ALWAYS && aof->recorder.batch->size > 0 &&
           aof->recorded_writes > aof->status.written_writes &&
           !commit_is_write_released(node, aof->recorded_writes);
}

static time_ms aof_deadline(const struct node *node)
{
    const struct aof *aof = node->aof;
    if (aof->recorder.batch == NULL || aof_is_writer_busy(aof)) return TIME_NEVER;
    if (aof->status.err) return aof->moved_ms + RETRY_PERIOD_MS;
    if (aof->policy == CONFIG_FSYNC_ALWAYS && aof->recorder.batch->size > 0 &&
        group_commit_waits(&aof->group_commit, node->options.ticks(), aof->recorded_writes))
        return node->clock.now_ms + 1;
    if (is_append_awaited(node)) return 0;
    time_ms due_ms = MIN(sync_due_ms(node), sync_record_due_ms(node));
    if (aof->recorder.batch->size > 0 || aof->saves_recorded != node->snapshots->saves)
        return MIN(due_ms, aof->handed_ms + WRITE_PERIOD_MS);
    if (aof->status.is_short || aof_recorder_has_news(node))
        return MIN(due_ms, aof->handed_ms + IDLE_PERIOD_MS);
    return due_ms;
}

/* Whether the event loop may append to the AOF itself. It risks waiting for the disk only to answer
 * a client sooner, and not while a snapshot fills the page cache, because the kernel then throttles
 * appends. */
static bool may_append_inline(const struct node *node)
{
    return node->config->aof_inline_writes && is_append_awaited(node) && !snapshots_use_disk(node);
}

static void submit_batch(struct node *node)
{
    struct aof *aof = node->aof;
    time_ms now_ms = node->clock.now_ms;
    bool writes_sync_record = sync_record_due_ms(node) <= now_ms;
    bool syncs = sync_due_ms(node) <= now_ms && aof->policy != CONFIG_FSYNC_ALWAYS;
    if (!aof->is_syncing) commit_on_aof_sync_started(node);
    /* Append and fsync in a single background job under `appendfsync always`, or after an AOF
     * error. In both cases writes wait for the fsync, so a separate append would gain nothing. */
    if (aof->policy == CONFIG_FSYNC_ALWAYS || aof->status.err)
        aof_job_submit_records(node, syncs)->flush.records_sync |= writes_sync_record;
    else
        aof_append(node, syncs, writes_sync_record, may_append_inline(node));
    if (writes_sync_record) aof->sync_began_ms = now_ms;
}

/* Whether to drop the records that are queued for the AOF, and rewrite the AOF from memory instead.
 * This bounds the queue on a node that cannot make writes wait for the disk, such as a replica. */
static bool must_restart(const struct node *node)
{
    if (node->aof->status.is_broken) return true;
    if (aof_queued(node) / REPLICA_QUEUES < (uint64_t)node->config->aof_queue_limit_bytes)
        return false;
    time_ms oldest_ms = node->clock.now_ms - aof_oldest_age_ms(node);
    return node_waited_ms(node, oldest_ms) >= AOF_BEHIND_MS &&
           (node_is_replica(node) || !node->aof->is_relied_on);
}

static void restart_by_rewrite(struct node *node)
{
    const struct aof_status *status = &node->aof->status;
    const char *why = status->is_broken ? "an fsync has failed" : "the disk is too far behind";
    node_emit(node, EVENT_AOF_ABANDONED,
              .cause = status->lacks_files
                           ? "its directory or one of its files was removed or replaced"
                           : why);
    aof_rewrite_cancel(node);
    aof_stop_recording(node);
    node->aof->rewrite.next_ms = node->clock.now_ms + RETRY_PERIOD_MS;
}

static void then_switched_off(struct node *node, struct aof_job *job)
{
    (void)job;
    options_aof_switched(node, true);
}

static void follow_option(struct node *node)
{
    struct aof *aof = node->aof;
    aof_rewrite_cancel(node);
    aof->rewrite.next_ms = 0;
    /* Switching appendonly resets the count of failed rewrites. Quick retries on a dead disk may
     * have raised that count, which would now delay the next retry for long. */
    aof->rewrite.failures = 0;
    aof->rewrite.is_asked_for = false;
    if (node->config->appendonly) {
        aof_set_state(node, AOF_NEEDS_BASE);
        aof_rewrite_switch_on(node);
        return;
    }
    aof_stop_recording(node);
    aof_set_state(node, AOF_OFF);
    aof->is_relied_on = false;
    bool is_idle = aof->rewrite.state == REWRITE_IDLE;
    struct aof_job *last = is_idle ? aof_job_submit_close(node) : aof_job_submit(node, false);
    last->then = then_switched_off;
}

static void aof_turn(struct node *node)
{
    struct aof *aof = node->aof;
    if (!node->has_begun) return;
    if (aof->has_finished) {
        aof_jobs_release(node);
        aof_stop_recording(node);
        return;
    }
    aof->recorded_writes = MAX(aof->recorded_writes,
                               engine_last_write(node->engine, !node_keyspace_is_consistent(node)));
    if (aof->move != AOF_STAYS) aof_move_turn(node);
    if (aof->move == AOF_STAYS && node->config->appendonly != (aof->state != AOF_OFF))
        follow_option(node);
    if (aof->recorder.batch != NULL) {
        aof_recorder_collect(node);
        if (must_restart(node)) restart_by_rewrite(node);
    }
    /* The AOF shares the replication backlog. While replication does not use the backlog, mark it
     * as idle, so that it does not count against maxmemory. Do so even after the AOF has stopped,
     * because a backlog that the AOF started stays allocated. */
    if (aof->recorder.batch != NULL || aof->run > 0)
        backlog_set_idle(node->backlog,
                         primary_count_online(node->primary) == 0 && !node_is_replica(node));
    /* CONFIG SET appendonly no must succeed on a stalled disk, since it is the way to recover. */
    if (aof_is_stalled(node)) options_aof_switched(node, aof->state == AOF_OFF);
    aof_rewrite_turn(node);
    if (aof_deadline(node) <= node->clock.now_ms) submit_batch(node);
    report_progress(node);
}

/* ---- shutdown ----------------------------------------------------------------------------- */

static void then_files_checked(struct node *node, struct aof_job *job)
{
    (void)job;
    node->aof->is_checking_files = false;
    node->aof->files_known_until_ms = node->clock.now_ms + SYNC_PERIOD_MS;
}

bool aof_check_files(struct node *node)
{
    struct aof *aof = node->aof;
    if (aof->state != AOF_ON || aof->status.err || aof_is_stalled(node)) return true;
    /* If AOF files are missing, the next turn begins a rewrite. */
    if (aof->status.lacks_files) return false;
    if (node->clock.now_ms < aof->files_known_until_ms) return true;
    if (aof->is_checking_files) return false;
    aof->is_checking_files = true;
    struct aof_job *job = aof_job_submit(node, false);
    job->flush.checks_files = true;
    job->then = then_files_checked;
    return false;
}

enum aof_flushing aof_flush(struct node *node)
{
    struct aof *aof = node->aof;
    if (aof->state == AOF_OFF) return AOF_FLUSHED;
    if (aof->recorder.batch != NULL) aof_recorder_collect(node);
    if (aof_is_all_synced(node)) return AOF_FLUSHED;
    bool has_no_base = aof->state == AOF_NEEDS_BASE && aof->rewrite.last_err;
    if (aof->status.err || has_no_base || aof_is_stalled(node)) return AOF_FLUSH_FAILED;
    commit_request_sync(node);
    return AOF_FLUSHING;
}

void aof_finish(struct node *node)
{
    if (node->aof->recorder.batch != NULL) log_notice("Calling fsync() on the AOF file.");
    node->aof->has_finished = true;
}

/* ---- the service -------------------------------------------------------------------------- */

/* Propagates the engine's new writes, and records them for the AOF. Returns false if the AOF needs
 * none of them. Writes by a replica's own clients go into its AOF, but not into the replication
 * stream that it passes on from its primary. */
static bool aof_append_records(struct node *node)
{
    bool is_local = node->aof->state != AOF_OFF && node_is_replica(node);
    bool is_recording = node->aof->recorder.batch != NULL;
    if (!is_local && !is_recording) return false;
    propagate_to_backlog(node, is_local, is_recording ? aof_recorder_propagate : NULL);
    return true;
}

static bool aof_needs_base(const struct node *node)
{
    return node->aof->state == AOF_NEEDS_BASE;
}

static void aof_add_facts(const struct node *node, struct cluster_facts *facts,
                          const struct cluster_facts *told)
{
    const struct aof *aof = node->aof;
    (void)told;
    facts->lacks_aof = !aof->was_read;
    facts->has_torn_aof = aof->was_torn;
    facts->cannot_persist |= aof->failure != NULL || aof_alarms(node) > 0 || aof_needs_base(node);
    if (aof->state == AOF_ON) facts->aof_offset = (uint64_t)MAX(aof->status.loadable_offset, 0);
}

const struct service aof_service = {
    .name = "aof",
    SERVICE_FIELD(aof),
    .create = aof_init,
    .destroy = aof_fini,
    .turn[PHASE_BEFORE_CLIENTS] = aof_before_clients,
    .turn[PHASE_AFTER_CLIENTS] = aof_turn,
    .deadline = aof_deadline,
    .add_facts = aof_add_facts,
    .append_records = aof_append_records,
    .awaits_snapshot_file = aof_needs_base,
};
