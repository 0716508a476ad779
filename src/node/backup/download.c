/* Backup downloads (download.h). A snapshot job writes to a spool (a buffer that overflows to
 * disk), from which the backup's client reads.
 *
 * Keys are encoded only as fast as the client reads. Keys that must be encoded early, because a
 * write is about to change them, go to disk, within the same limits as for a full sync. Unlike a
 * replica, the client needs no later writes, so nothing else grows while it is slow. */
#include "node/backup/download.h"

#include "base/memory.h"
#include "engine/wait/deferred.h"
#include "node/core/events.h"
#include "node/core/state.h"
#include "node/snapshot/snapshots.h"
#include "persist/spool.h"
#include <stdio.h>

#define DOWNLOADS_MAX 8
/* The most snapshot bytes in one reply; the backup tool buffers about two replies for each
 * shard. */
#define PIECE_BYTES (256 * KIB)
#define AHEAD_BYTES (1 * MIB)

struct download {
    struct snapshot_job snapshot;
    struct list_link link;
    /* The connection of the client that downloads the backup's snapshot. 0: the download was
     * abandoned, and its snapshot job is ending. */
    connection_number connection;
    bool is_allowed;
    bool is_awaited; /* the client is blocked in BACKUP-READ */
    time_ms read_ms; /* when the client last sent a request or got an answer */
    struct buffer ready;
    size_t memory_reported;
    uint64_t lag;     /* encoded snapshot bytes that were still unread after the last batch */
    uint64_t spilled; /* the snapshot bytes that were spooled to disk, as of the last check */

    /* The remaining fields belong to the worker thread while it handles a batch of the snapshot. */
    struct spool spool;
    bool is_asking;
    uint64_t at;
    struct buffer next;
};

struct downloads {
    struct list all; /* all downloads in progress; their snapshot jobs own them */
};

#define DOWNLOAD_OF(pointer) CONTAINER_OF(pointer, struct download, snapshot)

static struct download *download_find(const struct node *node, connection_number connection)
{
    LIST_EACH(&node->downloads->all, struct download, download, link)
    {
        if (connection != 0 && download->connection == connection) return download;
    }
    return NULL;
}

/* Returns the session of the client that downloads this backup, or NULL if that client is gone. */
static struct session *session_of(const struct node *node, const struct download *download)
{
    const struct link *link = node_link_find(node, download->connection);
    return link != NULL && !link->is_closing ? link->session : NULL;
}

static void download_drop(struct node *node, struct download *download)
{
    download->connection = 0;
    snapshot_job_stop(node, &download->snapshot);
}

static void download_fail(struct node *node, struct download *download, const char *why)
{
    struct session *session = session_of(node, download);
    if (download->is_allowed) node_emit(node, EVENT_BACKUP_FAILED, .cause = why);
    if (session != NULL && download->is_awaited) {
        char line[SNAPSHOT_REASON_SIZE + 64];
        snprintf(line, sizeof(line), "-ERR The backup's snapshot has failed: %s", why);
        engine_answer_blocked(node->engine, session, line);
    }
    download_drop(node, download);
}

/* ---- the job's target ---- */

static enum err target_after_batch(struct snapshot_job *snapshot)
{
    struct download *download = DOWNLOAD_OF(snapshot);
    if (!download->is_asking) return ERR_NONE;
    enum err err = spool_read(&download->spool, download->at, PIECE_BYTES, &download->next);
    if (err) return err;
    download->at += download->next.size;
    spool_release(&download->spool, download->at);
    return ERR_NONE;
}

static enum err target_close(struct snapshot_job *snapshot, enum err err)
{
    /* Remove the spool file here, off the event loop, because that is slow for a large file. */
    spool_fini(&DOWNLOAD_OF(snapshot)->spool);
    return err;
}

static bool target_prepare(struct snapshot_job *snapshot)
{
    struct download *download = DOWNLOAD_OF(snapshot);
    download->is_asking = download->ready.size < PIECE_BYTES;
    return download->is_asking && download->lag > 0;
}

static void target_returned(struct node *node, struct snapshot_job *snapshot)
{
    struct download *download = DOWNLOAD_OF(snapshot);
    if (download->next.size > 0) buffer_append(&download->ready, buffer_bytes(&download->next));
    buffer_clear(&download->next);
    memory_waits_now(MEMORY_SNAPSHOTS, &download->memory_reported,
                     download->ready.capacity + download->next.capacity);
    download->lag = download->spool.end - download->at;
    node->snapshots->snapshot_jobs.bytes_spilled += download->spool.spilled - download->spilled;
    download->spilled = download->spool.spilled;
}

static bool target_is_urgent(const struct node *node, const struct snapshot_job *snapshot)
{
    (void)node;
    (void)snapshot;
    return false;
}

/* Whether to encode more of the snapshot that a client downloads. Nothing is encoded while the
 * backup still pauses writes, because that work would prolong the pause. */
static bool target_wants_bytes(const struct snapshot_job *snapshot)
{
    return DOWNLOAD_OF(snapshot)->is_allowed && DOWNLOAD_OF(snapshot)->lag < AHEAD_BYTES;
}

static void target_ended(struct node *node, struct snapshot_job *snapshot, enum err err)
{
    const char *why = snapshot->error.reason[0] != '\0' ? snapshot->error.reason : err_text(err);
    if (err == ERR_TOO_LARGE) why = "more than 1 GB is unread and cannot be spilled to disk";
    if (DOWNLOAD_OF(snapshot)->connection != 0) download_fail(node, DOWNLOAD_OF(snapshot), why);
}

static void target_destroy(struct snapshot_job *snapshot)
{
    struct download *download = DOWNLOAD_OF(snapshot);
    list_remove(&download->link);
    spool_fini(&download->spool);
    buffer_fini(&download->ready);
    buffer_fini(&download->next);
    memory_waits_now(MEMORY_SNAPSHOTS, &download->memory_reported, 0);
    memory_free(download);
}

static const struct snapshot_job_target target = {
    .queue = QUEUE_STREAM,
    .shares = { .due_percent = 10, .spare_percent = 25 },
    .is_urgent = target_is_urgent,
    .wants_bytes = target_wants_bytes,
    .prepare = target_prepare,
    .after_batch = target_after_batch,
    .returned = target_returned,
    .close = target_close,
    .ended = target_ended,
    .destroy = target_destroy,
};

/* ---- opening and ending ---- */

bool backup_download_exists(const struct node *node)
{
    return !list_is_empty(&node->downloads->all);
}

bool backup_download_uses_connection(const struct node *node, connection_number connection)
{
    return download_find(node, connection) != NULL;
}

bool backup_download_has_room(const struct node *node)
{
    size_t count = 0;
    LIST_EACH(&node->downloads->all, const struct download, download, link) count++;
    return count < DOWNLOADS_MAX;
}

void backup_download_open(struct node *node, connection_number connection,
                          const struct slot_set *slots)
{
    ensure(backup_download_has_room(node));
    backup_download_drop(node, connection);
    struct download *download = memory_alloc_zero(sizeof(*download));
    struct spool_options spool = spill_spool_options(node);
    spool_init(&download->spool, &spool);
    download->connection = connection;
    download->read_ms = node->clock.now_ms;
    list_append(&node->downloads->all, &download->link);

    struct snapshot_options options;
    snapshots_describe_streamed(node, &options);
    /* Do not compress the backup's snapshot stream, because Valkey 9.1 could not load it. */
    options.codec = CODEC_NONE;
    options.has_checksum = true;
    /* Limit the snapshot to `slots`. Keys that are being imported, or that wait to be dropped,
     * belong to another primary. */
    if (keyspace_is_clustered(node->keyspace)) options.slots = slots->bits;
    options.imports = BYTES_EMPTY;
    snapshot_job_begin(node, &download->snapshot, &target, &download->spool.sink, &options);
}

void backup_download_allow(struct node *node, connection_number connection)
{
    struct download *download = download_find(node, connection);
    if (download != NULL) download->is_allowed = true;
}

void backup_download_drop(struct node *node, connection_number connection)
{
    struct download *download = download_find(node, connection);
    if (download != NULL) download_drop(node, download);
}

/* ---- reading ---- */

static bool can_answer(const struct download *download)
{
    return download->ready.size > 0 || (download->snapshot.is_written && download->lag == 0);
}

static void answer(struct node *node, struct download *download, struct resp_writer *writer)
{
    ensure(can_answer(download));
    uint64_t key_count = snapshot_encoder_progress(download->snapshot.encoder).keys_done;
    size_t size = MIN(download->ready.size, PIECE_BYTES);
    resp_array(writer, 2);
    resp_integer(writer, (int64_t)key_count);
    resp_bulk(writer, size > 0 ? bytes_of(download->ready.data, size) : BYTES_EMPTY);
    download->is_awaited = false;
    download->read_ms = node->clock.now_ms;
    if (size > 0) {
        buffer_consume(&download->ready, size);
        return;
    }
    node_emit(node, EVENT_BACKUP_SENT, .count = (int64_t)key_count,
              .duration_ms = node->clock.now_ms - download->snapshot.started_ms);
    download_drop(node, download);
}

void backup_download_read(struct node *node, struct call *call)
{
    struct download *download = download_find(node, call->session->connection);
    if (download == NULL || !download->is_allowed) {
        reply_error(call, "ERR This connection has no snapshot of a released hold");
    } else if (can_answer(download)) {
        answer(node, download, call->writer);
    } else if (call->writer == &call->session->writer && call_defer_reply(call)) {
        download->is_awaited = true;
    } else {
        reply_error(call, "ERR This command cannot wait for the snapshot here");
    }
}

/* ---- the service ---- */

/* Whether the client has disconnected. Its session does not show that: a session stays while it has
 * requests, and those wait behind the blocked BACKUP-READ. */
static bool has_left(const struct link *link)
{
    return link->is_gone || list_link_is_in(&link->ended_link);
}

static void downloads_turn(struct node *node)
{
    LIST_EACH(&node->downloads->all, struct download, download, link)
    {
        if (download->connection == 0) continue;
        struct session *session = session_of(node, download);
        if (session == NULL || has_left(node_link_find(node, download->connection))) {
            download_fail(node, download, "its client has disconnected");
        } else if (download->is_awaited && can_answer(download)) {
            answer(node, download, &session->writer);
            session_has_output(node->engine, session);
            session_unblock(node->engine, session);
        } else if (!download->is_awaited &&
                   node_waited_ms(node, download->read_ms) / 1000 >= node->config->repl_timeout_s) {
            download_fail(node, download, "its client has read nothing for repl-timeout");
        }
    }
}

static void downloads_init(struct node *node)
{
    list_init(&node->downloads->all);
}

const struct service backup_download_service = {
    .name = "backup_download",
    SERVICE_FIELD(downloads),
    .create = downloads_init,
    .turn[PHASE_BEFORE_CLIENTS] = downloads_turn,
};
