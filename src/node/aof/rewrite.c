/* AOF rewrite: writes a new base file.
 *
 *   prepare -> the data as of one moment go to a temporary file,  -> commit -> remove history
 *              and records from that moment on to a new increment
 *
 * Until the commit, the AOF consists of the old base and all increments, so a failure only removes
 * the temporary file. For a first base, the increment belongs to no AOF until the commit.
 *
 * Nothing is appended while the writer switches files or saves the manifest. So each of these steps
 * follows a background sync (aof_sync_ahead): a stalled disk delays the rewrite, not the writers.
 */
#include "base/log.h"
#include "node/aof/jobs.h"
#include "node/core/effects.h"
#include "node/core/events.h"
#include "node/core/options.h"
#include "node/core/state.h"
#include "node/snapshot/snapshots.h"
#include "persist/aof/directory.h"
#include "persist/aof/estimate.h"

/* As in Valkey, after three failures in a row a rewrite waits 1, 2, 4 ... 60 minutes. */
#define FAILURES_FREE   3
#define MINUTE_MS       INT64_C(60000)
#define BACK_OFF_MAX_MS (60 * MINUTE_MS)
#define AGAIN_MS        1000
#define ANSWER_MS       2000 /* the longest that BGREWRITEAOF waits for the check of free space */

#define STARTED_TEXT "Background append only file rewriting started"
#define FAILED_TEXT                                                                                \
    "ERR Can't execute an AOF background rewriting. Please check the server logs for more "        \
    "information."

static void move_to(struct aof_rewrite *rewrite, enum rewrite_state next)
{
    static const unsigned may_become[] = {
        [REWRITE_IDLE] = 1u << REWRITE_PREPARING,
        [REWRITE_PREPARING] = 1u << REWRITE_READY | 1u << REWRITE_CLEANING,
        [REWRITE_READY] = 1u << REWRITE_WRITING | 1u << REWRITE_CLEANING,
        [REWRITE_WRITING] = 1u << REWRITE_COMMITTING | 1u << REWRITE_CLEANING,
        [REWRITE_COMMITTING] = 1u << REWRITE_CLEANING,
        [REWRITE_CLEANING] = 1u << REWRITE_IDLE,
    };
    ensure(may_become[rewrite->state] & 1u << next);
    rewrite->state = next;
}

bool aof_rewrite_is_running(const struct node *node)
{
    const struct aof *aof = node->aof;
    if (aof->rewrite.state != REWRITE_IDLE) return !aof->rewrite.is_probe;
    /* A rewrite that begins at the end of this turn counts as running. */
    return aof->state == AOF_NEEDS_BASE && aof->rewrite.next_ms <= node->clock.now_ms &&
           snapshots_base_may_begin(node);
}

/* Whether the AOF must be rewritten to remove the formats of Redis, which Valkey and earlier
 * releases of Eir cannot load. The rewrite waits while Redis is the primary, because more such
 * writes would follow at once. */
static bool must_drop_redis(const struct node *node)
{
    const struct aof_rewrite *rewrite = &node->aof->rewrite;
    bool has_writes = rewrite->redis_writes_in_base != engine_counters(node->engine)->redis_writes;
    if (node->aof->state != AOF_ON || !(has_writes || rewrite->has_redis_base)) return false;
    return !node_is_replica(node) || !backlog_lineage(node->backlog)->is_of_redis;
}

bool aof_rewrite_is_scheduled(const struct node *node)
{
    const struct aof *aof = node->aof;
    return (aof->rewrite.is_asked_for || aof->state == AOF_NEEDS_BASE || must_drop_redis(node)) &&
           !aof_rewrite_is_running(node);
}

static void answer_client(struct node *node, bool has_started)
{
    struct aof_rewrite *rewrite = &node->aof->rewrite;
    struct session *session =
        rewrite->session_id != 0 ? engine_session_find(node->engine, rewrite->session_id) : NULL;
    rewrite->session_id = 0;
    if (session == NULL || session->blocked.reason != BLOCK_HOST) return;
    session_unblock(node->engine, session);
    if (has_started)
        resp_simple(&session->writer, STARTED_TEXT);
    else
        resp_error(&session->writer, FAILED_TEXT);
    session_has_output(node->engine, session);
}

/* ---- finishing ---------------------------------------------------------------------------- */

static void act_forget(struct aof_job *job)
{
    aof_writer_end_rewrite(job->writer, job->removes_history);
    aof_writer_flush(job->writer, &job->flush);
}

static void then_forgotten(struct node *node, struct aof_job *job)
{
    (void)job;
    move_to(&node->aof->rewrite, REWRITE_IDLE);
    answer_client(node, false);
    if (node->aof->state == AOF_OFF) (void)aof_job_submit_close(node);
}

static void forget(struct node *node)
{
    aof_sync_ahead(node);
    struct aof_job *job = aof_job_submit(node, false);
    job->act = act_forget;
    job->then = then_forgotten;
    job->removes_history = !node->config->aof_disable_auto_gc;
}

/* A job that removes obsolete AOF files. Removing gigabytes takes seconds and must not delay an
 * fsync, so the job runs on a separate queue. */
struct removal {
    struct node_job job;
    const struct aof_writer *writer; /* used only to build the names of the files to remove */
    struct aof_manifest manifest;    /* owned; names the AOF files to remove */
};

static void removal_run(struct node_job *job)
{
    struct removal *removal = CONTAINER_OF(job, struct removal, job);
    const struct aof_location *location = aof_writer_location(removal->writer);
    aof_manifest_remove_history(&removal->manifest, location);
    /* Ignore a failure to remove the rewrite's base file: the next rewrite or the next start
     * removes it. */
    enum err ignored = disk_remove(location->disk, aof_writer_base_path(removal->writer).text);
    (void)ignored;
}

static void removal_done(struct node *node, struct node_job *job)
{
    (void)job;
    forget(node);
}

static void removal_destroy(struct node_job *job)
{
    struct removal *removal = CONTAINER_OF(job, struct removal, job);
    aof_manifest_fini(&removal->manifest);
    memory_free(removal);
}

/* Removes the files that a rewrite has left, and the history files of `manifest`, which may be
 * NULL. */
static void clean_up(struct node *node, const struct aof_manifest *manifest)
{
    struct aof_rewrite *rewrite = &node->aof->rewrite;
    bool has_files = rewrite->state >= REWRITE_WRITING;
    move_to(rewrite, REWRITE_CLEANING);
    if (!has_files) {
        forget(node);
        return;
    }
    rewrite->last_duration_ms = node->clock.now_ms - rewrite->started_ms;
    struct removal *removal = memory_alloc_zero(sizeof(*removal));
    removal->job = (struct node_job){
        .queue = QUEUE_CLEANUP, .run = removal_run, .done = removal_done, .destroy = removal_destroy
    };
    removal->writer = node->aof->writer;
    if (manifest != NULL && !node->config->aof_disable_auto_gc)
        removal->manifest = aof_manifest_copy(manifest);
    node_submit_job(node, &removal->job);
}

static time_ms back_off_ms(const struct node *node)
{
    const struct aof *aof = node->aof;
    /* Here the AOF lacks a usable base, and clients' writes are refused until a rewrite creates
     * one. So retry the rewrite soon. */
    if (aof->state == AOF_NEEDS_BASE && aof->is_relied_on)
        return AGAIN_MS + 2 * (node->clock.now_ms - aof->rewrite.started_ms);
    if (aof->rewrite.failures < FAILURES_FREE) return AGAIN_MS;
    time_ms wait_ms = MINUTE_MS << MIN(aof->rewrite.failures - FAILURES_FREE, 6);
    wait_ms = MIN(wait_ms, BACK_OFF_MAX_MS);
    log_warning("Background AOF rewrite has repeatedly failed and triggered the limit, will retry "
                "in %d minutes",
                (int)(wait_ms / MINUTE_MS));
    return wait_ms;
}

static void fail(struct node *node, enum err err, const char *why)
{
    struct aof *aof = node->aof;
    node_emit(node, EVENT_AOF_REWRITE_FAILED, .cause = why);
    aof->rewrite.last_err = err;
    aof->rewrite.failures++;
    aof->rewrite.next_ms = node->clock.now_ms + back_off_ms(node);
    /* On a full disk, an AOF rewrite is tried to free space if its base file is estimated to fit.
     * This rewrite failed after it began to write, so delay that attempt too: it would
     * underestimate the file's size again. */
    if (aof->rewrite.state >= REWRITE_WRITING) aof->rewrite.next_probe_ms = aof->rewrite.next_ms;
    if (aof->state == AOF_NEEDS_BASE) aof_stop_recording(node);
    clean_up(node, NULL);
}

static void act_commit(struct aof_job *job)
{
    aof_directory_mark_unfinished(aof_writer_location(job->writer));
    job->err = aof_writer_commit(job->writer, job->is_snapshot);
    aof_writer_flush(job->writer, &job->flush);
    job->manifest = aof_writer_copy_manifest(job->writer);
    /* The rewritten AOF is at least as new as the RDB file now on disk. Record that file's
     * fingerprint, so that a restart does not load it instead of the AOF. */
    if (!job->err && !aof_writer_status(job->writer).err)
        aof_remember_snapshot(aof_writer_location(job->writer), job->dbfilename);
}

static void then_committed(struct node *node, struct aof_job *job)
{
    struct aof *aof = node->aof;
    /* While the AOF is off, nothing retries a failed save of the manifest, so the rewrite fails. */
    enum err err = job->err || aof->state != AOF_OFF ? job->err : job->status.err;
    if (err && !aof->rewrite.is_cancelled) {
        fail(node, err, err_text(err));
        return;
    }
    clean_up(node, &job->manifest);
    if (aof->rewrite.is_cancelled) return;
    node_emit(node, EVENT_AOF_REWRITE_FINISHED);
    aof->rewrite.last_err = ERR_NONE;
    aof->rewrite.failures = 0;
    aof->rewrite.next_ms = 0;
    aof->rewrite.size_after = job->status.size;
    aof->rewrite.has_redis_base = false;
    aof->rewrite.redis_writes_in_base = aof->rewrite.redis_writes_in_next;
    if (aof->state != AOF_NEEDS_BASE) return;
    aof_set_state(node, AOF_ON);
    aof->is_relied_on = true;
}

static void base_written(struct node *node, enum err err)
{
    struct aof_rewrite *rewrite = &node->aof->rewrite;
    ensure(rewrite->state == REWRITE_WRITING);
    if (rewrite->is_cancelled) {
        clean_up(node, NULL);
    } else if (err) {
        fail(node, err, err_text(err));
    } else {
        log_verbose("Background AOF rewrite terminated with success");
        move_to(rewrite, REWRITE_COMMITTING);
        aof_sync_ahead(node);
        struct aof_job *job = aof_job_submit(node, true);
        bytes_to_text(bytes_text(node->config->dbfilename), job->dbfilename,
                      sizeof(job->dbfilename));
        job->act = act_commit;
        job->then = then_committed;
        job->is_snapshot = rewrite->is_snapshot;
    }
}

/* ---- starting ----------------------------------------------------------------------------- */

/* Starts a new incremental AOF file, for the records that come after the rewrite's new base
 * file. */
static void split(struct node *node)
{
    struct aof *aof = node->aof;
    ensure(!aof->is_syncing);
    /* After a write error, stop appending to the old AOF: the rewrite replaces it. */
    if (aof->status.err) aof_stop_recording(node);
    if (!node_is_replica(node)) backlog_forget_db(node->backlog);
    if (aof->recorder.batch != NULL)
        (void)aof_job_submit(node, false);
    else
        aof_recorder_start(node);
    aof_job_submit(node, false)->batch->begins_file = true;
    aof->recorder.stamped_s = 0;
}

static void begin(struct node *node)
{
    struct aof *aof = node->aof;
    struct aof_rewrite *rewrite = &aof->rewrite;
    if (aof->state != AOF_OFF) split(node);
    move_to(rewrite, REWRITE_WRITING);
    rewrite->is_snapshot = node->config->aof_use_rdb_preamble;
    rewrite->is_asked_for = false;
    rewrite->redis_writes_in_next = engine_counters(node->engine)->redis_writes;
    rewrite->count++;
    node_emit(node, EVENT_AOF_REWRITE_STARTED);
    answer_client(node, true);
    snapshots_base_begin(node, aof_writer_base_path(aof->writer).text, rewrite->is_snapshot,
                         base_written);
}

static void act_make_room(struct aof_job *job)
{
    aof_writer_make_room(job->writer, job->size);
}

static void then_room_made(struct node *node, struct aof_job *job)
{
    (void)job;
    move_to(&node->aof->rewrite, REWRITE_READY);
}

static void act_open(struct aof_job *job)
{
    job->err = aof_writer_open(job->writer, NULL, job->why);
    if (job->err) return;
    job->size = aof_writer_room(job->writer);
    job->err = aof_writer_try_files(job->writer);
    if (job->err) bytes_to_text(bytes_text(err_text(job->err)), job->why, sizeof(job->why));
}

/* Estimates the size of the new AOF base file, or returns 0 if it certainly fits into `room` bytes.
 * At worst, for numbers written as commands, data take about four times their size in memory. */
static uint64_t guess_size(struct node *node, uint64_t room)
{
    if (room / 4 > memory_used() + 16 * MIB || !node_keyspace_is_consistent(node)) return 0;
    const struct config *config = node->config;
    return aof_estimate_base_size(node->keyspace, config->aof_use_rdb_preamble,
                                  config->rdbcompression);
}

static void then_prepared(struct node *node, struct aof_job *job)
{
    struct aof *aof = node->aof;
    if (job->err) {
        fail(node, job->err, job->why);
        return;
    }
    uint64_t size = guess_size(node, job->size);
    if (aof->rewrite.is_probe && (size > job->size || size > aof->status.size / 2)) {
        clean_up(node, NULL);
        return;
    }
    aof->rewrite.is_probe = false;
    if (size > job->size) {
        log_warning("A rewrite of the AOF needs about %llu bytes, but the disk has only %llu "
                    "free. Free some space",
                    (unsigned long long)size, (unsigned long long)job->size);
        fail(node, ERR_NO_SPACE, "not enough free disk space to start it");
        return;
    }
    struct aof_job *next = aof_job_submit(node, false);
    next->act = act_make_room;
    next->then = then_room_made;
    next->size = size;
}

static void prepare(struct node *node, bool is_probe)
{
    struct aof_rewrite *rewrite = &node->aof->rewrite;
    move_to(rewrite, REWRITE_PREPARING);
    rewrite->is_probe = is_probe;
    rewrite->is_asked_for = rewrite->is_cancelled = false;
    rewrite->started_ms = node->clock.now_ms;
    rewrite->next_probe_ms = node->clock.now_ms + AGAIN_MS;
    aof_sync_ahead(node);
    struct aof_job *job = aof_job_submit(node, false);
    job->act = act_open;
    job->then = then_prepared;
}

static void then_switched_on(struct node *node, struct aof_job *job)
{
    if (job->err) log_warning("The AOF cannot be switched on: %s", job->why);
    options_aof_switched(node, !job->err);
}

void aof_rewrite_switch_on(struct node *node)
{
    node->aof->rewrite.last_err = ERR_NONE;
    struct aof_job *job = aof_job_submit(node, false);
    job->act = act_open;
    job->then = then_switched_on;
}

static bool has_grown(const struct node *node)
{
    const struct config *config = node->config;
    uint64_t size = node->aof->status.size;
    if (size <= (uint64_t)config->auto_aof_rewrite_min_size_bytes) return false;
    int64_t growth = (int64_t)(size * 100 / MAX(node->aof->rewrite.size_after, 1)) - 100;
    if (growth < config->auto_aof_rewrite_percentage) return false;
    log_notice("Starting automatic rewriting of AOF on %lld%% growth", (long long)growth);
    return true;
}

static bool may_begin(const struct node *node)
{
    return node_keyspace_is_consistent(node) && !node_is_loading(node) &&
           snapshots_base_may_begin(node);
}

void aof_rewrite_turn(struct node *node)
{
    struct aof *aof = node->aof;
    struct aof_rewrite *rewrite = &aof->rewrite;
    time_ms now_ms = node->clock.now_ms;
    bool is_needless = node->is_stopping && aof->state != AOF_NEEDS_BASE;
    if (is_needless) aof_rewrite_cancel(node);
    if (rewrite->state == REWRITE_WRITING && rewrite->is_cancelled) snapshots_base_cancel(node);
    if (is_needless) return;
    if (rewrite->state == REWRITE_READY && may_begin(node) && !aof->is_syncing) begin(node);
    bool is_slow = rewrite->state == REWRITE_PREPARING && now_ms - rewrite->started_ms >= ANSWER_MS;
    if (rewrite->state == REWRITE_READY || is_slow) answer_client(node, true);
    if (rewrite->state != REWRITE_IDLE || (aof->state == AOF_OFF && !rewrite->is_asked_for)) return;
    if (!may_begin(node) || aof->move != AOF_STAYS) {
        answer_client(node, true);
        return;
    }
    bool is_time = now_ms >= rewrite->next_ms;
    if (rewrite->is_asked_for || (aof->state == AOF_NEEDS_BASE && is_time)) {
        prepare(node, false);
    } else if (is_time && aof->failure == NULL && must_drop_redis(node)) {
        log_notice("Rewriting the AOF, because it holds data in the formats of Redis");
        prepare(node, false);
    } else if (aof->state == AOF_ON && node->config->auto_aof_rewrite_percentage > 0) {
        bool is_full = aof->status.is_short || aof->status.err == ERR_NO_SPACE;
        if (is_full ? now_ms >= rewrite->next_probe_ms
                    : is_time && aof->failure == NULL && has_grown(node))
            prepare(node, is_full);
    }
}

enum err aof_rewrite_now(struct node *node)
{
    struct aof *aof = node->aof;
    bool is_snapshot = node->config->aof_use_rdb_preamble;
    struct aof_flush flush = { .syncs = true, .wall_s = node->clock.wall_ms / 1000 };
    struct aof_path path = aof_writer_base_path(aof->writer);
    log_notice("Creating AOF base file on server start");
    aof_recorder_start(node);
    struct aof_batch *first = aof_recorder_take(node);
    first->begins_file = true;
    aof_writer_put(aof->writer, first);
    enum err err = snapshots_base_now(node, path.text, is_snapshot);
    if (!err) aof_writer_flush(aof->writer, &flush);
    if (!err) aof_directory_mark_unfinished(aof_writer_location(aof->writer));
    if (!err) err = aof_writer_commit(aof->writer, is_snapshot);
    if (err) {
        enum err ignored = disk_remove(node->options.disk, path.text);
        (void)ignored;
        aof_recorder_stop(node);
        aof_writer_stop(aof->writer);
        return err;
    }
    aof_writer_flush(aof->writer, &flush);
    aof_writer_end_rewrite(aof->writer, !node->config->aof_disable_auto_gc);
    aof_set_state(node, AOF_ON);
    aof->status = aof_writer_status(aof->writer);
    aof->rewrite.size_after = aof->status.size;
    aof->rewrite.redis_writes_in_base = engine_counters(node->engine)->redis_writes;
    return ERR_NONE;
}

void aof_rewrite_command(struct call *call)
{
    struct node *node = node_of(call);
    struct aof_rewrite *rewrite = &node->aof->rewrite;
    if (aof_rewrite_is_running(node) || rewrite->session_id != 0) {
        reply_error(call, "ERR Background append only file rewriting already in progress");
        return;
    }
    rewrite->is_asked_for = true;
    /* If possible, BGREWRITEAOF is answered only after a background job has checked the free disk
     * space. */
    bool is_muted = call->writer != &call->session->writer;
    if (may_begin(node) && !is_muted && !node->is_stopping && rewrite->state == REWRITE_IDLE &&
        call_block(call, BLOCK_HOST, TIME_NEVER, NULL))
        rewrite->session_id = call->session->id;
    else
        reply_simple(call, "Background append only file rewriting scheduled");
}
