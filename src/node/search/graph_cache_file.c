/* When the cache file of graphs is read and written (search/graph_cache.h has its contents).
 *
 * It is read whenever an index has to be filled from existing keys: at a start, after a full sync,
 * after FT.ALTER. It is written when enough has changed, and never at a shutdown, which would have
 * to wait for it. It is not synced, since a torn file only costs time. A worker takes one piece at
 * a time, and the graphs stand still meanwhile. */
#include "node/search/graph_cache_file.h"

#include "base/log.h"
#include "base/memory.h"
#include "engine/room.h"
#include "node/core/effects.h"
#include "node/core/state.h"
#include "node/snapshot/snapshots.h"
#include "search/graph_cache.h"

#define FILE_SUFFIX ".graphs"
/* The graphs stand still for at most this long, and a millisecond for so many bytes. */
#define HOLD_MS           10000
#define HOLD_BYTES_PER_MS 10000
/* Changes of fewer than one in so many nodes are cheap to repeat after a restart. */
#define UNSAVED_SHARE 256
/* The rest between two files grows with their size, and shrinks with the share that has changed: it
 * is 10 seconds for a tenth of 1 GB. So a trickle of writes does not keep the disk busy. */
#define REST_BYTES_PER_MS 1000000
#define REST_MIN_MS       1000
/* A file of graphs that are still changing is soon outdated, so it waits so many times as long. */
#define CHANGING_REST_FACTOR 64
#define RETRY_MS             60000

/* Graphs leave this part of maxmemory to writes, or deleting keys would not end the OOM errors. */
#define RESERVE_SHARE 20

/* The reading or writing of one file. It is the same job for each piece. */
struct cache_transfer {
    struct node_job job;
    bool is_submitted; /* then only the worker may touch the rest */
    struct disk *disk; /* borrowed */
    struct buffer name, temporary_name;
    struct file *file;                 /* owned, or NULL */
    struct graph_cache_reader *reader; /* owned; NULL: the file is written or removed */
    struct graph_cache_writer *writer; /* owned, or NULL */
    struct buffer piece;
    uint64_t needed_room, change_count;
    bool is_last, is_abandoned, has_ended;
    uint64_t size;
    enum err err;
};

struct graph_cache_file {
    struct cache_transfer *transfer; /* owned, or NULL */
    bool is_holding;
    time_ms start_ms, hold_until_ms;
    uint64_t generation;  /* of the catalog, when the file was last looked at */
    bool has_loaded_file; /* the keys came from a snapshot file */
    uint64_t saved_change_count, seen_change_count;
    time_ms saved_ms;
    enum err last_err; /* of writing */
};

static struct graph_cache_file *cache_of(const struct node *node)
{
    return node->graph_cache_file;
}

/* ---- On the worker ---- */

static void read_piece(struct cache_transfer *transfer)
{
    if (transfer->file == NULL)
        transfer->err = disk_open(transfer->disk, transfer->name.data, DISK_READ, &transfer->file);
    if (transfer->is_abandoned) transfer->err = ERR_IO;
    transfer->has_ended = transfer->err || !graph_cache_read(transfer->reader, transfer->file,
                                                             &transfer->size, &transfer->err);
}

static enum err append_piece(struct cache_transfer *transfer)
{
    if (transfer->is_abandoned) return ERR_IO;
    if (transfer->file == NULL) {
        if (disk_room(transfer->disk, ".").free < transfer->needed_room) return ERR_NO_SPACE;
        enum err err =
            disk_open(transfer->disk, transfer->temporary_name.data, DISK_CREATE, &transfer->file);
        if (err) return err;
    }
    if (transfer->is_last)
        return disk_rename_unsynced(transfer->disk, transfer->temporary_name.data,
                                    transfer->name.data);
    enum err err = file_append(transfer->file, buffer_bytes(&transfer->piece));
    /* A later sync of the AOF would otherwise have to wait for the whole file. */
    if (transfer->size % (4 * MIB) + transfer->piece.size >= 4 * MIB)
        file_write_out(transfer->file);
    transfer->size += transfer->piece.size;
    return err;
}

static void remove_file(struct disk *disk, const struct buffer *name)
{
    enum err ignored = disk_remove(disk, name->data);
    (void)ignored;
}

static void write_piece(struct cache_transfer *transfer)
{
    if (transfer->writer != NULL) transfer->err = append_piece(transfer);
    transfer->has_ended = transfer->err || transfer->is_last;
    if (transfer->err || transfer->writer == NULL)
        remove_file(transfer->disk, &transfer->temporary_name);
    /* On a full disk, the data need the room more. */
    if (transfer->err == ERR_NO_SPACE || transfer->writer == NULL)
        remove_file(transfer->disk, &transfer->name);
}

static void transfer_run(struct node_job *job)
{
    struct cache_transfer *transfer = CONTAINER_OF(job, struct cache_transfer, job);
    (transfer->reader != NULL ? read_piece : write_piece)(transfer);
    if (!transfer->has_ended) return;
    file_close(transfer->file);
    transfer->file = NULL;
}

/* ---- A transfer ---- */

static void transfer_free(void *context)
{
    struct cache_transfer *transfer = context;
    file_close(transfer->file);
    if (transfer->reader != NULL) graph_cache_reader_destroy(transfer->reader);
    graph_cache_writer_destroy(transfer->writer);
    buffer_fini(&transfer->piece);
    buffer_fini(&transfer->name);
    buffer_fini(&transfer->temporary_name);
    memory_free(transfer);
}

/* The job is a part of the transfer, which outlives it. */
static void job_destroy(struct node_job *job)
{
    (void)job;
}

static void job_done(struct node *node, struct node_job *job)
{
    struct graph_cache_file *cache = cache_of(node);
    struct cache_transfer *transfer = CONTAINER_OF(job, struct cache_transfer, job);
    ensure(transfer == cache->transfer);
    transfer->is_submitted = false;
    cache->hold_until_ms =
        cache->start_ms + HOLD_MS + (time_ms)(transfer->size / HOLD_BYTES_PER_MS);
}

static struct cache_transfer *begin(struct node *node)
{
    struct graph_cache_file *cache = cache_of(node);
    struct cache_transfer *transfer = memory_alloc_zero(sizeof(*transfer));
    transfer->disk = node->options.disk;
    buffer_printf(&transfer->name, "%s" FILE_SUFFIX "%c", node->config->dbfilename, 0);
    buffer_printf(&transfer->temporary_name, "%s.tmp%c", transfer->name.data, 0);
    ensure(cache->transfer == NULL);
    cache->transfer = transfer;
    cache->is_holding = true;
    cache->start_ms = node->clock.now_ms;
    cache->hold_until_ms = cache->start_ms + HOLD_MS;
    return transfer;
}

static void submit(struct node *node, struct cache_transfer *transfer)
{
    transfer->is_abandoned = !cache_of(node)->is_holding;
    if (transfer->reader == NULL && !transfer->is_abandoned) {
        buffer_clear(&transfer->piece);
        transfer->is_last = transfer->writer == NULL ||
                            !graph_cache_write(transfer->writer, node->catalog, &transfer->piece);
    }
    transfer->job = (struct node_job){
        .queue = QUEUE_GRAPHS, .run = transfer_run, .done = job_done, .destroy = job_destroy
    };
    transfer->is_submitted = true;
    node_submit_job(node, &transfer->job);
}

static const char *cause_of(const struct cache_transfer *transfer)
{
    enum err err = transfer->err;
    if (transfer->is_abandoned) return "the disk is too slow";
    bool is_damaged = err == ERR_MALFORMED || err == ERR_TRUNCATED || err == ERR_CHECKSUM;
    return is_damaged ? "it is damaged" : err_text(err);
}

static void end_reading(struct node *node, struct cache_transfer *transfer)
{
    uint64_t count = graph_cache_deliver(transfer->reader, node->catalog);
    if (count > 0)
        log_notice("Read the graphs of %llu vectors from %s", (unsigned long long)count,
                   transfer->name.data);
    if (transfer->err && transfer->err != ERR_NOT_FOUND)
        log_notice("Failed to read all of %s: %s. The missing graphs are built again",
                   transfer->name.data, cause_of(transfer));
}

static void end_writing(struct node *node, const struct cache_transfer *transfer)
{
    struct graph_cache_file *cache = cache_of(node);
    if (transfer->err && transfer->err != cache->last_err)
        log_warning("Failed to write %s: %s. No data is at risk, but a restart may have to build "
                    "the graphs of vector indexes again",
                    transfer->name.data, cause_of(transfer));
    if (!transfer->err) cache->saved_change_count = transfer->change_count;
    cache->last_err = transfer->err;
    cache->saved_ms = node->clock.now_ms;
}

static void end(struct node *node, struct cache_transfer *transfer)
{
    if (transfer->reader != NULL)
        end_reading(node, transfer);
    else
        end_writing(node, transfer);
    node_free_later(node, transfer, transfer_free);
    cache_of(node)->transfer = NULL;
    cache_of(node)->is_holding = false;
}

/* ---- What is due ---- */

static bool is_running(const struct node *node)
{
    return node->has_begun && !node_is_loading(node) && !node->is_stopping;
}

/* A node that keeps nothing on disk has no keys for the graphs after a restart. */
static bool keeps_files(const struct node *node)
{
    return node->config->appendonly || node->config->save.count > 0 || node->snapshots->saves > 0 ||
           cache_of(node)->has_loaded_file;
}

static struct graph_totals totals_of(const struct node *node)
{
    struct catalog_stats stats;
    catalog_totals_read(node->catalog, &stats);
    return stats.index.graphs;
}

static bool is_outdated(const struct node *node, const struct graph_totals *totals)
{
    uint64_t unsaved = totals->change_count - cache_of(node)->saved_change_count;
    return unsaved > 0 && unsaved * UNSAVED_SHARE >= totals->node_count && keeps_files(node);
}

static time_ms rest_ms(const struct node *node, const struct graph_totals *totals)
{
    const struct graph_cache_file *cache = cache_of(node);
    uint64_t unsaved = totals->change_count - cache->saved_change_count;
    uint64_t times = totals->node_count / unsaved;
    time_ms rest = MAX((time_ms)(times * totals->bytes / REST_BYTES_PER_MS), REST_MIN_MS);
    bool is_changing = totals->change_count != cache->seen_change_count ||
                       catalog_lag(node->catalog)->graph_count > 0;
    return MAX(is_changing ? rest * CHANGING_REST_FACTOR : rest, cache->last_err ? RETRY_MS : 0);
}

static void write_if_due(struct node *node)
{
    struct graph_cache_file *cache = cache_of(node);
    if (cache->transfer != NULL || !is_running(node)) return;
    if (cache->generation != catalog_generation(node->catalog)) return;
    struct graph_totals totals = totals_of(node);
    bool is_due = is_outdated(node, &totals) &&
                  node->clock.now_ms >= cache->saved_ms + rest_ms(node, &totals);
    cache->seen_change_count = totals.change_count;
    if (!is_due) return;
    struct cache_transfer *transfer = begin(node);
    transfer->writer = graph_cache_writer_create(node->catalog);
    transfer->change_count = totals.change_count;
    /* A snapshot must still fit afterwards. */
    size_t (*simulated)(void) = node->options.snapshot_memory;
    transfer->needed_room = totals.bytes + (simulated != NULL ? simulated() : memory_used());
}

static void read_if_due(struct node *node)
{
    struct graph_cache_file *cache = cache_of(node);
    uint64_t generation = catalog_generation(node->catalog);
    if (cache->transfer != NULL || generation == cache->generation || !is_running(node)) return;
    struct graph_cache_reader *reader = graph_cache_reader_create(node->catalog, cache->generation);
    cache->generation = generation;
    if (reader != NULL) begin(node)->reader = reader;
}

bool graph_cache_file_has_work(const struct node *node)
{
    struct graph_totals totals = totals_of(node);
    const struct catalog_lag *lag = catalog_lag(node->catalog);
    return cache_of(node)->transfer != NULL ||
           lag->graph_count + lag->backfill_count + lag->stale_count > 0 ||
           (is_outdated(node, &totals) && !cache_of(node)->last_err);
}

/* ---- The service ---- */

static enum graph_mode mode_of(const struct node *node)
{
    const struct graph_cache_file *cache = cache_of(node);
    /* A graph that was begun now would keep the one in the file from being taken. */
    if (cache->is_holding || !node->has_begun || node_is_loading(node)) return GRAPHS_HOLD;
    size_t reserve = node_memory_limit(node) / RESERVE_SHARE;
    return engine_is_nearly_full(node->engine, reserve) ? GRAPHS_SHRINK : GRAPHS_GROW;
}

static void cache_turn(struct node *node)
{
    struct graph_cache_file *cache = cache_of(node);
    if (cache->transfer == NULL && catalog_count(node->catalog) == 0) {
        cache->generation = catalog_generation(node->catalog);
        return;
    }
    struct cache_transfer *transfer = cache->transfer;
    if (transfer != NULL && !transfer->is_submitted && transfer->has_ended) end(node, transfer);
    if (node->clock.now_ms >= cache->hold_until_ms) cache->is_holding = false;
    read_if_due(node);
    catalog_set_graph_mode(node->catalog, mode_of(node));
    transfer = cache->transfer;
    if (transfer != NULL && !transfer->is_submitted && !node->is_stopping) submit(node, transfer);
}

static void cache_begin(struct node *node)
{
    cache_of(node)->saved_ms = node->clock.now_ms;
}

static void cache_read_aux(struct node *node, const struct snapshot_result *result,
                           bool is_full_sync)
{
    (void)result;
    cache_of(node)->has_loaded_file |= !is_full_sync;
}

static void cache_destroy(struct node *node)
{
    if (cache_of(node)->transfer != NULL) transfer_free(cache_of(node)->transfer);
}

const struct service graph_cache_file_service = {
    .name = "graph_cache_file",
    SERVICE_FIELD(graph_cache_file),
    .begin = cache_begin,
    .destroy = cache_destroy,
    .turn[PHASE_CRON] = write_if_due,
    .turn[PHASE_AFTER_CLIENTS] = cache_turn,
    .read_aux = cache_read_aux,
};
