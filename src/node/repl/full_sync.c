/* Full syncs: which replicas share a snapshot, and the syncs that go through the snapshot file.
 *
 * Replicas that start in the same turn and want the same format share one snapshot. It starts at
 * the end of a turn, when every executed write is in the backlog, so that the offset sent to the
 * replicas matches the data exactly. */
#include "node/repl/full_sync.h"

#include "node/core/state.h"
#include "node/snapshot/snapshots.h"

/* The limit of open snapshots for full syncs; further syncs wait. Each open snapshot adds a check
 * to every write, and holds some megabytes. */
#define STREAMS_MAX 16
#define SHARERS_MAX 64
#define FILE_SLICE  (256 * KIB)

struct sync {
    struct list_link link;
    uint64_t job;
    struct repl_snapshot wanted;
    /* Owned. The snapshot file for the full sync; it stays readable when a later save takes its
     * name. */
    struct file *file;
    uint64_t at;
};

static struct syncs *syncs_of(const struct node *node)
{
    return node->syncs;
}

static void sync_destroy(struct sync *sync)
{
    list_remove(&sync->link);
    file_close(sync->file);
    memory_free(sync);
}

static void report(struct node *node, const struct sync *sync, enum primary_event_type type)
{
    sync_step_primary(node, (struct primary_event){ .type = type, .job = sync->job });
}

static void syncs_init(struct node *node)
{
    struct syncs *syncs = syncs_of(node);
    list_init(&syncs->waiting);
    list_init(&syncs->saving);
    list_init(&syncs->sending);
    list_init(&syncs->streams);
}

/* Destroys the syncs of this job, or all syncs if `job` is 0. */
static void syncs_forget(struct syncs *syncs, uint64_t job)
{
    struct list *lists[] = { &syncs->waiting, &syncs->saving, &syncs->sending };
    for (size_t i = 0; i < COUNT_OF(lists); i++) {
        LIST_EACH(lists[i], struct sync, sync, link)
        {
            if (job == 0 || sync->job == job) sync_destroy(sync);
        }
    }
}

static void syncs_fini(struct node *node)
{
    syncs_forget(syncs_of(node), 0);
}

void syncs_start(struct node *node, uint64_t job, const struct repl_snapshot *wanted)
{
    struct sync *sync = memory_alloc(sizeof(*sync));
    *sync = (struct sync){ .job = job, .wanted = *wanted };
    list_append(&syncs_of(node)->waiting, &sync->link);
}

/* A save to the file continues without replicas; a streamed snapshot is stopped. */
void syncs_stop(struct node *node, uint64_t job)
{
    syncs_forget(syncs_of(node), job);
    sync_stream_stop(node, job);
}

/* ---- through the file: for replicas that need the length first ---- */

static void file_saved(struct node *node, const char *name)
{
    LIST_EACH(&syncs_of(node)->saving, struct sync, sync, link)
    {
        struct primary_event sized = { .type = PRIMARY_SNAPSHOT_SIZE, .job = sync->job };
        if (name == NULL || disk_open(node->options.disk, name, DISK_READ, &sync->file) ||
            file_size(sync->file, &sized.size)) {
            report(node, sync, PRIMARY_SNAPSHOT_FAILED);
            sync_destroy(sync);
            continue;
        }
        list_remove(&sync->link);
        list_append(&syncs_of(node)->sending, &sync->link);
        sync_step_primary(node, sized);
    }
    /* The snapshot file may be removed now: the full syncs read it through their open
     * descriptors. */
    const struct config *config = node->config;
    bool is_wanted = !config->rdb_del_sync_files || config->save.count > 0 || config->appendonly;
    if (name == NULL || is_wanted) return;
    enum err err = disk_remove(node->options.disk, name);
    if (err) log_warning("Failed to remove %s after a full sync: %s", name, err_text(err));
}

/* Replicas that need the other form of back lengths wait for the next file. */
static void file_begin(struct node *node, bool has_older_back_lengths)
{
    enum codec strongest = CODEC_LZ4;
    LIST_EACH(&syncs_of(node)->waiting, struct sync, sync, link)
    {
        if (!sync->wanted.is_sized) continue;
        if (sync->wanted.has_older_back_lengths != has_older_back_lengths) continue;
        if (!sync->wanted.is_packed) strongest = CODEC_NONE;
        list_remove(&sync->link);
        list_append(&syncs_of(node)->saving, &sync->link);
        report(node, sync, PRIMARY_SNAPSHOT_STARTED);
    }
    snapshots_save_for_replicas(node, strongest, has_older_back_lengths, file_saved);
}

static void file_send_slice(struct node *node, struct sync *sync)
{
    char *slice = memory_alloc(FILE_SLICE);
    size_t got = 0;
    enum err err = file_read(sync->file, sync->at, slice, FILE_SLICE, &got);
    sync->at += got;
    if (!err && got > 0) {
        sync_step_primary(node, (struct primary_event){ .type = PRIMARY_SNAPSHOT_BYTES,
                                                        .job = sync->job,
                                                        .bytes = bytes_of(slice, got) });
    } else {
        report(node, sync, err ? PRIMARY_SNAPSHOT_FAILED : PRIMARY_SNAPSHOT_DONE);
        sync_destroy(sync);
    }
    memory_free(slice);
}

/* ---- streamed while it is encoded (diskless) ---- */

static bool is_same(const struct repl_snapshot *a, const struct repl_snapshot *b)
{
    return a->rdb_version == b->rdb_version && a->is_sized == b->is_sized &&
           a->has_keys == b->has_keys && a->has_functions == b->has_functions &&
           a->skips_checksum == b->skips_checksum && a->is_packed == b->is_packed &&
           a->is_for_standby == b->is_for_standby &&
           a->has_older_back_lengths == b->has_older_back_lengths;
}

static void stream_begin(struct node *node, struct repl_snapshot wanted)
{
    uint64_t jobs[SHARERS_MAX];
    size_t count = 0;
    LIST_EACH(&syncs_of(node)->waiting, struct sync, sync, link)
    {
        if (count == SHARERS_MAX || !is_same(&sync->wanted, &wanted)) continue;
        jobs[count++] = sync->job;
        /* Make the primary core send +FULLRESYNC, with the current offset. */
        report(node, sync, PRIMARY_SNAPSHOT_STARTED);
        sync_destroy(sync);
    }
    struct snapshot_options options;
    snapshots_describe_streamed(node, &options);
    options.version = wanted.rdb_version;
    options.has_older_back_lengths = wanted.has_older_back_lengths;
    options.has_keys = wanted.has_keys;
    options.codec = wanted.is_packed ? CODEC_LZ4 : CODEC_NONE;
    options.has_checksum = options.has_checksum && !wanted.skips_checksum;
    if (!wanted.has_functions) options.library_count = 0;
    if (!wanted.has_keys) options.indexes = BYTES_EMPTY;
    sync_stream_begin(node, &options, jobs, count, wanted.is_for_standby);
}

/* ---- the turn ---- */

static const struct sync *next_to_begin(const struct node *node)
{
    const struct syncs *syncs = syncs_of(node);
    LIST_EACH(&syncs->waiting, const struct sync, sync, link)
    {
        if (node_is_loading(node) || !node_keyspace_is_consistent(node)) break;
        if (sync->wanted.is_sized ? node->snapshots->file == NULL
                                  : syncs->stream_count < STREAMS_MAX)
            return sync;
    }
    return NULL;
}

static void syncs_turn(struct node *node)
{
    for (const struct sync *sync; (sync = next_to_begin(node)) != NULL;) {
        if (sync->wanted.is_sized)
            file_begin(node, sync->wanted.has_older_back_lengths);
        else
            stream_begin(node, sync->wanted);
    }
    LIST_EACH(&syncs_of(node)->sending, struct sync, sync, link)
    {
        if (primary_wants_snapshot_bytes(node->primary, sync->job)) file_send_slice(node, sync);
    }
}

bool syncs_are_busy(const struct node *node)
{
    LIST_EACH(&syncs_of(node)->sending, const struct sync, sync, link)
    {
        if (primary_wants_snapshot_bytes(node->primary, sync->job)) return true;
    }
    return false;
}

static bool syncs_are_waiting(const struct node *node)
{
    return !list_is_empty(&syncs_of(node)->waiting);
}

const struct service full_sync_service = {
    .name = "full_sync",
    SERVICE_FIELD(syncs),
    .create = syncs_init,
    .destroy = syncs_fini,
    .turn[PHASE_AFTER_CLIENTS] = syncs_turn,
    .is_busy = syncs_are_busy,
    .awaits_snapshot_file = syncs_are_waiting,
};
