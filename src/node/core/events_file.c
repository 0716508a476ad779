/* Keeping events over restarts (events_file.h; events_codec.h has the format).
 *
 * New records are appended by a thread of their own, so they survive a killed process at once and
 * a stalled disk delays nothing. Appends are not synced: most events happen during a failover,
 * whose own syncs would queue behind them. The file is replaced when it holds twice as many records
 * as the node keeps, and when it is not what this process has left. Nothing depends on it, so each
 * failure costs only events. */
#include "node/core/events_file.h"

#include "base/memory.h"
#include "node/core/events.h"
#include "node/core/events_codec.h"
#include "node/core/state.h"

#define FILE_SUFFIX ".events"
#define RECORDS_MAX ((size_t)2 * EVENTS_KEPT)
#define FILE_MAX    (EVENTS_HEADER.size + RECORDS_MAX * EVENTS_RECORD_MAX)
#define RETRY_MS    10000

struct events_file {
    bool is_used;
    bool needs_rewrite;
    unsigned job_count;
    /* The events file's size, record count and last event id, once all pending writes have
     * succeeded. */
    uint64_t size;
    size_t count;
    uint64_t last_id;

    enum err last_err; /* the result of the last rewrite of the events file */
    time_ms retry_ms;
};

struct save_job {
    struct node_job job;
    struct disk *disk; /* borrowed; the disk on which the events file is saved */
    char *name;        /* owned; the name of the events file */
    struct buffer content;
    bool is_rewrite;
    uint64_t offset; /* the offset in the events file at which `content` is appended */
    enum err err;
};

static char *with_suffix(const char *name, const char *suffix)
{
    struct buffer text = { 0 };
    size_t size;
    buffer_printf(&text, "%s%s", name, suffix);
    return buffer_take(&text, &size);
}

/* ---- on the thread ------------------------------------------------------------------------- */

static enum err append(const struct save_job *save)
{
    struct file *file;
    enum err err = disk_open(save->disk, save->name, DISK_APPEND, &file);
    if (err) return err;
    uint64_t size;
    err = file_size(file, &size);
    if (!err && size != save->offset) err = ERR_MALFORMED;
    if (!err) err = file_append(file, buffer_bytes(&save->content));
    file_close(file);
    return err;
}

static enum err rewrite(const struct save_job *save)
{
    enum err err = disk_replace(save->disk, save->name, buffer_bytes(&save->content));
    if (!err) return ERR_NONE;
    /* The temporary file is removed: on a full disk, the data need the room more than the events
     * do. */
    char *temporary = with_suffix(save->name, ".tmp");
    enum err ignored = disk_remove(save->disk, temporary);
    (void)ignored;
    memory_free(temporary);
    return err;
}

static void job_run(struct node_job *job)
{
    struct save_job *save = CONTAINER_OF(job, struct save_job, job);
    save->err = save->is_rewrite ? rewrite(save) : append(save);
}

/* ---- saving -------------------------------------------------------------------------------- */

static void job_destroy(struct node_job *job)
{
    struct save_job *save = CONTAINER_OF(job, struct save_job, job);
    memory_free(save->name);
    buffer_fini(&save->content);
    memory_free(save);
}

static void save_if_due(struct node *node);

static void job_done(struct node *node, struct node_job *job)
{
    const struct save_job *save = CONTAINER_OF(job, struct save_job, job);
    struct events_file *file = service_state(node, &events_file_service);
    file->job_count--;
    file->needs_rewrite |= save->err != ERR_NONE;
    if (save->is_rewrite) {
        if (save->err) file->retry_ms = node->clock.now_ms + RETRY_MS;
        if (save->err && save->err != file->last_err)
            node_emit(node, EVENT_EVENTS_UNSAVED, .name = bytes_text(save->name),
                      .cause = err_text(save->err));
        if (!save->err && file->last_err)
            node_emit(node, EVENT_FILE_SAVED_AGAIN, .name = bytes_text(save->name));
        file->last_err = save->err;
    }
    save_if_due(node);
}

static void submit(struct node *node, struct events_file *file)
{
    size_t count = events_count(node->events), first = count;
    while (first > 0 && events_at(node->events, first - 1)->id > file->last_id) first--;
    if (first == count && !file->needs_rewrite) return;

    struct save_job *save = memory_alloc_zero(sizeof(*save));
    save->job = (struct node_job){
        .queue = QUEUE_EVENTS, .run = job_run, .done = job_done, .destroy = job_destroy
    };
    save->disk = node->options.disk;
    save->name = with_suffix(node->config->cluster_config_file, FILE_SUFFIX);
    save->is_rewrite = file->needs_rewrite || file->count + count - first > RECORDS_MAX;
    if (save->is_rewrite) file->size = file->count = first = 0;
    save->offset = file->size;
    if (file->size == 0) buffer_append(&save->content, EVENTS_HEADER);
    for (size_t i = first; i < count; i++) {
        events_codec_write(events_at(node->events, i), &save->content);
        file->last_id = events_at(node->events, i)->id;
    }
    file->size += save->content.size;
    file->count += count - first;
    ensure(file->size <= FILE_MAX);
    file->needs_rewrite = false;
    file->job_count++;
    node_submit_job(node, &save->job);
}

/* Starts a job that saves new events, unless one is running. So jobs cannot pile up in memory while
 * the disk is stalled. */
static void save_if_due(struct node *node)
{
    struct events_file *file = service_state(node, &events_file_service);
    if (file->is_used && file->job_count == 0 && node->clock.now_ms >= file->retry_ms)
        submit(node, file);
}

static void save_news(struct node *node)
{
    if (events_take_news(node->events)) save_if_due(node);
}

void events_file_finish(struct node *node)
{
    struct events_file *file = service_state(node, &events_file_service);
    if (file->is_used) submit(node, file);
}

/* ---- loading ------------------------------------------------------------------------------- */

bool events_file_read(struct events *events, struct bytes content, size_t *count)
{
    *count = 0;
    if (!bytes_starts_with(content, EVENTS_HEADER)) return content.size == 0;
    struct bytes rest = bytes_from(content, EVENTS_HEADER.size);
    for (struct event_record *record; *count < RECORDS_MAX; ++*count) {
        if ((record = events_codec_take(&rest)) == NULL) break;
        if (!events_adopt(events, record)) return false;
    }
    return rest.size == 0;
}

static enum err load(struct node *node, char *why)
{
    (void)why;
    struct events_file *file = service_state(node, &events_file_service);
    file->is_used = node->options.saves_events && node->config->cluster_enabled;
    if (!file->is_used) return ERR_NONE;
    ensure(events_count(node->events) == 0);

    struct buffer content = { 0 };
    char *name = with_suffix(node->config->cluster_config_file, FILE_SUFFIX);
    enum err err = disk_read_whole(node->options.disk, name, FILE_MAX, &content);
    if (!err && !events_file_read(node->events, buffer_bytes(&content), &file->count))
        err = ERR_MALFORMED;
    size_t count = events_count(node->events);
    file->size = content.size;
    file->last_id = count > 0 ? events_at(node->events, count - 1)->id : 0;
    file->needs_rewrite = err != ERR_NONE && err != ERR_NOT_FOUND;
    /* The node starts even if the events file cannot be loaded, because nothing depends on old
     * events. But it overwrites the file only if that is damaged, not after a read error. */
    file->is_used = !file->needs_rewrite || err == ERR_MALFORMED || err == ERR_TOO_LARGE;
    if (file->needs_rewrite)
        node_emit(node, EVENT_EVENTS_LOST, .name = bytes_text(name), .count = (int64_t)count,
                  .cause = err == ERR_MALFORMED ? "it is damaged" : err_text(err));
    buffer_fini(&content);
    memory_free(name);
    return ERR_NONE;
}

const struct service events_file_service = {
    .name = "events_file",
    .size = sizeof(struct events_file),
    .open = load,
    .turn[PHASE_CRON] = save_if_due,
    .turn[PHASE_REPLIES] = save_news,
};
