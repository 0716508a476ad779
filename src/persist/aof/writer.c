/* The writer of the append log: see writer.h for the picture.
 *
 * A loader forgives damage only at the end of the last increment. Hence the order of `advance`: a
 * file is whole and synced before the manifest names the next one, and the manifest is saved before
 * the next one gets a record. */
#include "persist/aof/writer.h"

#include "base/ensure.h"
#include "persist/aof/directory.h"
#include "persist/aof/lock.h"
#include "persist/aof/reserve.h"
#include "persist/entry_commands.h"
#include <stdio.h>

/* Pieces are gathered up to this size for one write, which stays in the processor's cache. */
#define STAGE_SIZE (128 * KIB)
/* What is synced leaves the system's cache in such steps: it would count against the memory of a
 * container, and pages that are used again cost less than fresh ones. */
#define UNCACHE_STEP (4 * MIB)

/* The end of the increment, and where a loader that comes to it believes to be in the stream. */
struct file_end {
    struct aof_tail tail;
    bool has_records; /* of this process */
    char id[AOF_ID_SIZE];
    struct data_epoch epoch;
    int64_t offset;
    uint64_t writes;
};

/* What a background sync covers. The writer's own fields tell of what came later. */
struct syncing {
    struct file *file; /* NULL: none runs. Owned if it is no longer the writer's */
    struct file_end end;
    struct list batches; /* owned */
    bool has_forgotten;
};

struct aof_writer {
    struct aof_location location; /* its names are owned */
    long process_id;
    struct file *lock; /* owned; NULL: closed */
    struct aof_manifest manifest;
    struct aof_reserve reserve;
    int64_t reserve_filled_s;
    bool is_reserve_lent; /* to a rewrite */
    int64_t files_checked_s;

    struct file *file; /* owned; NULL: stopped */
    bool is_listed;    /* by the manifest; else it has a temporary name */
    struct file_end end;
    struct file_end good; /* at the last sync that succeeded */
    struct list kept;     /* owned batches: between `good` and `end`, */
    bool has_forgotten;   /* unless some of these were dropped */
    struct list waiting;  /* owned batches */
    bool is_dirty;        /* records stand behind `good`, and no running sync covers them */
    struct syncing syncing;
    struct buffer stage;

    /* What is still to be done, in this order. */
    bool must_cut;
    bool must_leave_file;
    bool must_save_manifest;

    uint64_t size_before; /* of the log without the open increment */
    uint64_t size_split;  /* of the files that the coming base replaces */
    int64_t first_kept;   /* the first increment that it does not */
    struct aof_status status;
    uint64_t steps; /* atomic: see aof_writer_steps */
};

struct aof_writer *aof_writer_create(const struct aof_location *location, long process_id)
{
    struct aof_writer *writer = memory_alloc_zero(sizeof(*writer));
    writer->location = (struct aof_location){ .disk = location->disk,
                                              .directory = memory_copy_text(location->directory),
                                              .stem = memory_copy_text(location->stem) };
    writer->process_id = process_id;
    list_init(&writer->kept);
    list_init(&writer->waiting);
    list_init(&writer->syncing.batches);
    return writer;
}

static void batches_drop(struct aof_writer *writer, struct list *batches)
{
    LIST_EACH(batches, struct aof_batch, batch, link)
    {
        ensure(writer->status.queued >= batch->size);
        writer->status.queued -= batch->size;
        list_remove(&batch->link);
        aof_batch_destroy(batch);
    }
}

void aof_writer_destroy(struct aof_writer *writer)
{
    writer->is_listed = true; /* so that no file is touched: the next start tidies up */
    aof_writer_close(writer);
    file_close(writer->syncing.file);
    memory_free((char *)writer->location.directory);
    memory_free((char *)writer->location.stem);
    memory_free(writer);
}

const struct aof_location *aof_writer_location(const struct aof_writer *writer)
{
    return &writer->location;
}

uint64_t aof_writer_steps(const struct aof_writer *writer)
{
    return __atomic_load_n(&writer->steps, __ATOMIC_RELAXED);
}

/* Around whatever syncs. */
static enum err step(struct aof_writer *writer, enum err err)
{
    __atomic_fetch_add(&writer->steps, 1, __ATOMIC_RELAXED);
    return err;
}

static time_ms oldest_of(const struct list *batches)
{
    LIST_EACH(batches, struct aof_batch, batch, link)
    {
        if (batch->size > 0) return batch->since_ms;
    }
    return TIME_NEVER;
}

struct aof_status aof_writer_status(const struct aof_writer *writer)
{
    struct aof_status status = writer->status;
    status.is_short = writer->reserve.is_short;
    status.is_unsynced = writer->is_dirty || writer->syncing.file != NULL || status.queued > 0;
    status.oldest_ms = MIN(oldest_of(&writer->kept), oldest_of(&writer->waiting));
    status.oldest_ms = MIN(status.oldest_ms, oldest_of(&writer->syncing.batches));
    status.size = writer->size_before + writer->end.tail.size;
    return status;
}

/* ---- opening and closing ------------------------------------------------------------------ */

static void remove_quietly(const struct aof_writer *writer, const char *path)
{
    enum err ignored = disk_remove(writer->location.disk, path); /* no manifest names it */
    (void)ignored;
}

static struct aof_path unlisted_path(const struct aof_writer *writer)
{
    return aof_temporary_path(&writer->location, "incr");
}

static bool is_file_replaced(const struct aof_writer *writer)
{
    const struct aof_part *last = aof_manifest_last_increment(&writer->manifest);
    return writer->file != NULL && last != NULL &&
           !file_has_name(writer->file, aof_path(&writer->location, last->name).text);
}

/* Appends to a removed or replaced file succeed, so only looking for its name tells. */
static void check_files(struct aof_writer *writer, bool has_failed)
{
    if (!writer->is_listed || (writer->must_save_manifest && !has_failed)) return;
    if (!is_file_replaced(writer) &&
        !aof_directory_lacks_files(&writer->location, &writer->manifest))
        return;
    writer->status.is_broken = writer->status.lacks_files = true;
    writer->must_save_manifest = false; /* it would name what is not there */
}

enum err aof_writer_open(struct aof_writer *writer, struct file *lock, char *why)
{
    ensure(lock == NULL || writer->lock == NULL);
    const struct aof_location *location = &writer->location;
    char holder[AOF_HOLDER_SIZE] = "";
    enum err err = ERR_NONE;
    if (writer->lock != NULL) {
        check_files(writer, false);
        err = aof_lock_renew(location, writer->process_id, &writer->lock, holder);
        if (!err) return ERR_NONE;
    } else if (lock == NULL) {
        err = aof_lock(location, writer->process_id, &lock, holder);
    }
    if (err) {
        snprintf(why, AOF_REASON_SIZE, "%.128s: %s%s", location->directory,
                 err == ERR_LOCKED ? "in use by " : "", err == ERR_LOCKED ? holder : err_text(err));
        return err;
    }
    writer->lock = lock;
    err =
        aof_manifest_read(location->disk, aof_manifest_path(location).text, &writer->manifest, why);
    if (err == ERR_NOT_FOUND) {
        /* The folder may be new, and a power cut would take it away with all that is in it. */
        err = disk_sync_name(location->disk, location->directory);
        if (err) snprintf(why, AOF_REASON_SIZE, "%.128s: %s", location->directory, err_text(err));
    }
    if (err) aof_writer_close(writer);
    return err;
}

enum err aof_writer_resume(struct aof_writer *writer, struct aof_loaded *found)
{
    ensure(writer->lock == NULL);
    writer->lock = found->lock;
    writer->manifest = found->manifest;
    found->lock = NULL;
    found->manifest = (struct aof_manifest){ .parts = NULL };
    writer->is_listed = true;
    writer->status.base_size = found->base_size;
    writer->size_before = found->size;
    const struct aof_location *location = &writer->location;
    /* A process that was killed may have left names and records that are not on the disk yet. */
    enum err err = disk_sync_name(location->disk, aof_manifest_path(location).text);
    const struct aof_part *last = aof_manifest_last_increment(&writer->manifest);
    writer->must_leave_file = last == NULL;
    if (err || last == NULL) return err;

    writer->size_before -= MIN(found->size, found->tail.size);
    writer->end.tail = found->tail;
    writer->is_dirty = writer->has_forgotten = true;
    return disk_open(location->disk, aof_path(location, last->name).text, DISK_APPEND,
                     &writer->file);
}

static void close_file(struct aof_writer *writer)
{
    if (writer->file != writer->syncing.file) file_close(writer->file);
    writer->file = NULL;
}

void aof_writer_stop(struct aof_writer *writer)
{
    if (writer->file != NULL && !writer->is_listed)
        remove_quietly(writer, unlisted_path(writer).text);
    close_file(writer);
    batches_drop(writer, &writer->syncing.batches);
    batches_drop(writer, &writer->kept);
    batches_drop(writer, &writer->waiting);
    ensure(writer->status.queued == 0);
    writer->is_listed = writer->is_dirty = writer->has_forgotten = false;
    writer->must_cut = writer->must_leave_file = false;
    writer->status.is_broken = writer->status.lacks_files = writer->status.is_sync_record_pending =
        false;
    writer->status.err = ERR_NONE;
    writer->status.safe_offset = -1;
}

void aof_writer_close(struct aof_writer *writer)
{
    aof_writer_stop(writer);
    aof_reserve_fini(&writer->reserve);
    aof_manifest_fini(&writer->manifest);
    buffer_fini(&writer->stage);
    file_close(writer->lock);
    writer->lock = NULL;
    writer->manifest = (struct aof_manifest){ .parts = NULL };
    writer->must_save_manifest = false;
    writer->reserve_filled_s = 0;
}

/* ---- one go: all of it is in the file, or it is cut off again ------------------------------ */

struct go {
    struct aof_writer *writer;
    struct file_end end;
    bool is_offset_due; /* annotations.h: an offset stands behind the last SELECT */
    enum err err;
};

static void go_write(struct go *go)
{
    struct buffer *stage = &go->writer->stage;
    if (!go->err && stage->size > 0) go->err = file_append(go->writer->file, buffer_bytes(stage));
    buffer_clear(stage);
}

static void go_add(struct go *go, struct bytes bytes)
{
    struct buffer *stage = &go->writer->stage;
    while (bytes.size > 0 && !go->err) {
        if (stage->size >= STAGE_SIZE) go_write(go);
        struct bytes part = bytes_of(bytes.data, MIN(bytes.size, STAGE_SIZE - stage->size));
        aof_tail_add(&go->end.tail, part);
        buffer_append(stage, part);
        bytes = bytes_from(bytes, part.size);
    }
}

/* No database is carried from one file, or one process, to the next. */
static void go_add_select(struct go *go, const struct aof_batch *batch)
{
    struct bytes own = BYTES("*2\r\n$6\r\nSELECT\r\n");
    struct bytes first = aof_batch_piece(batch, 0);
    if (first.size >= own.size && memcmp(first.data, own.data, own.size) == 0) return;
    char line[AOF_ANNOTATION_MAX];
    struct buffer select = { 0 };
    entry_commands_write_select((uint32_t)batch->db_before, &select);
    go_add(go, buffer_bytes(&select));
    go_add(go, aof_annotation_offset(line, batch->offset_before));
    buffer_fini(&select);
}

static void go_add_batch(struct go *go, const struct aof_batch *batch)
{
    char line[AOF_ANNOTATION_MAX];
    if (memcmp(go->end.id, batch->id, AOF_ID_SIZE) == 0)
        ensure(batch->offset_before == go->end.offset);
    else
        go_add(go, aof_annotation_id(line, batch->id, batch->offset_before, batch->db_before));
    memcpy(go->end.id, batch->id, AOF_ID_SIZE);
    if (batch->size > 0 && !go->end.has_records && batch->db_before >= 0) go_add_select(go, batch);
    go->end.has_records |= batch->size > 0;
    for (size_t i = 0; i < batch->count; i++) go_add(go, aof_batch_piece(batch, i));
    /* Behind the records: a torn batch must not pass for data of the later epoch. */
    if (!data_epoch_equal(&go->end.epoch, &batch->epoch))
        go_add(go, aof_annotation_epoch(line, &batch->epoch));
    go->end.epoch = batch->epoch;
    go->end.offset = batch->offset;
    go->end.writes = batch->writes;
    go->is_offset_due = batch->size > 0 || batch->offset != batch->offset_before;
}

static void go_add_offset(struct go *go)
{
    char line[AOF_ANNOTATION_MAX];
    if (go->is_offset_due)
        go_add(go, aof_annotation_write_end(line, &go->end.tail, go->end.offset));
}

static void go_add_sync_line(struct go *go, int64_t wall_s)
{
    char line[AOF_ANNOTATION_MAX];
    buffer_append(&go->writer->stage,
                  aof_annotation_sync(line, &go->end.tail, go->end.offset, wall_s));
}

static enum err cut(struct aof_writer *writer)
{
    enum err err = file_truncate(writer->file, writer->end.tail.size);
    writer->must_cut = err != ERR_NONE;
    return err;
}

static enum err go_finish(struct go *go)
{
    go_write(go);
    if (go->err)
        (void)cut(go->writer);
    else
        go->writer->end = go->end;
    return go->err;
}

/* A lone client makes a batch of each command: kept apart, they would take ten times their size. */
static void keep(struct aof_writer *writer, struct aof_batch *batch)
{
    struct list *kept = &writer->kept;
    list_remove(&batch->link);
    if (list_is_empty(kept) ||
        !aof_batch_absorb(CONTAINER_OF(kept->head.previous, struct aof_batch, link), batch))
        list_append(kept, &batch->link);
}

/* What waits, up to the batch that begins a file. */
static enum err write_waiting(struct aof_writer *writer, bool syncs, int64_t wall_s)
{
    ensure(!writer->must_cut);
    struct go go = { .writer = writer, .end = writer->end };
    bool is_dirty = writer->is_dirty;
    LIST_EACH(&writer->waiting, struct aof_batch, batch, link)
    {
        if (batch->begins_file || go.err) break;
        go_add_offset(&go);
        go_add_batch(&go, batch);
        is_dirty |= batch->size > 0;
    }
    if (syncs && is_dirty)
        go_add_sync_line(&go, wall_s);
    else
        go_add_offset(&go);
    enum err err = go_finish(&go);
    if (err) return err;

    writer->is_dirty = is_dirty;
    LIST_EACH(&writer->waiting, struct aof_batch, batch, link)
    {
        if (batch->begins_file) break;
        writer->status.is_sync_record_pending |= batch->size > 0;
        keep(writer, batch);
    }
    return ERR_NONE;
}

static enum err write_sync_line(struct aof_writer *writer, int64_t wall_s)
{
    ensure(!writer->must_cut);
    struct go go = { .writer = writer, .end = writer->end };
    go_add_sync_line(&go, wall_s);
    enum err err = go_finish(&go);
    if (!err) writer->status.is_sync_record_pending = false;
    return err;
}

/* ---- syncs -------------------------------------------------------------------------------- */

static void sync_failed(struct aof_writer *writer)
{
    writer->status.failed_syncs++;
    writer->status.is_broken = writer->has_forgotten || !writer->is_listed;
    if (writer->status.is_broken) return;
    list_prepend_all(&writer->waiting, &writer->kept);
    writer->end = writer->good;
    writer->is_dirty = false;
    writer->must_leave_file = true;
    /* At once: a process that came after us would read the lost bytes from the cache, and build on
     * them. */
    (void)cut(writer);
}

static struct aof_sync sync_of(const struct aof_writer *writer, const struct aof_tail *tail)
{
    uint64_t steps = tail->size / UNCACHE_STEP * UNCACHE_STEP;
    return (struct aof_sync){ .file = writer->file,
                              .uncache_size = steps > tail->synced ? steps : 0 };
}

enum err aof_sync_run(const struct aof_sync *sync)
{
    enum err err = file_sync(sync->file);
    if (!err && sync->uncache_size > 0) file_uncache(sync->file, sync->uncache_size);
    return err;
}

/* What the background sync was to cover is as unsynced as the rest. */
static void take_back_syncing(struct aof_writer *writer)
{
    if (writer->syncing.file != writer->file) return;
    list_prepend_all(&writer->kept, &writer->syncing.batches);
    writer->has_forgotten |= writer->syncing.has_forgotten;
    writer->is_dirty = true;
}

static enum err sync_file(struct aof_writer *writer)
{
    ensure(!writer->must_cut);
    take_back_syncing(writer);
    struct aof_sync sync = sync_of(writer, &writer->end.tail);
    enum err err = step(writer, aof_sync_run(&sync));
    if (err) {
        sync_failed(writer);
        return err;
    }
    writer->status.syncs++;
    writer->status.is_sync_record_pending |= writer->is_dirty;
    writer->end.tail.synced = writer->end.tail.size;
    writer->good = writer->end;
    writer->is_dirty = writer->has_forgotten = false;
    batches_drop(writer, &writer->kept);
    return ERR_NONE;
}

static void begin_sync(struct aof_writer *writer)
{
    struct syncing *syncing = &writer->syncing;
    ensure(syncing->file == NULL && list_is_empty(&syncing->batches));
    syncing->file = writer->file;
    syncing->end = writer->end;
    syncing->has_forgotten = writer->has_forgotten;
    list_prepend_all(&syncing->batches, &writer->kept);
    writer->is_dirty = writer->has_forgotten = false;
}

struct aof_sync aof_writer_sync_begun(const struct aof_writer *writer)
{
    if (writer->syncing.file == NULL) return (struct aof_sync){ .file = NULL };
    return sync_of(writer, &writer->syncing.end.tail);
}

static void note_good(struct aof_writer *writer)
{
    if (!writer->is_listed) return;
    writer->status.safe_offset = writer->good.offset;
    writer->status.safe_writes = writer->good.writes;
}

void aof_writer_sync_ended(struct aof_writer *writer, enum err err)
{
    struct syncing *syncing = &writer->syncing;
    ensure(syncing->file != NULL && syncing->file == writer->file);
    if (step(writer, err)) {
        take_back_syncing(writer);
        sync_failed(writer);
        if (writer->status.is_broken) writer->status.err = err;
    } else {
        writer->status.syncs++;
        writer->status.is_sync_record_pending = true;
        writer->good = syncing->end;
        writer->good.tail.synced = writer->end.tail.synced = syncing->end.tail.size;
        batches_drop(writer, &syncing->batches);
        note_good(writer);
    }
    syncing->file = NULL;
}

/* Batches without records need no sync: losing their marks loses no data. */
static void note_safe(struct aof_writer *writer)
{
    ensure(!writer->is_dirty);
    batches_drop(writer, &writer->kept);
    writer->good.offset = writer->end.offset;
    writer->good.writes = writer->end.writes;
    note_good(writer);
}

/* ---- from file to file -------------------------------------------------------------------- */

/* Its first line is on the disk before any record: by that a loader knows that a torn record is the
 * work of a power cut, even if no sync line has survived. */
static enum err create_increment(struct aof_writer *writer, const char *path, struct bytes head,
                                 struct file **file)
{
    enum err err = disk_open(writer->location.disk, path, DISK_CREATE, file);
    if (err) return err;
    err = file_append(*file, head);
    if (!err) err = step(writer, file_sync(*file));
    if (!err) return ERR_NONE;
    file_close(*file);
    remove_quietly(writer, path);
    return err;
}

static enum err open_next(struct aof_writer *writer, struct bytes head, struct file **file)
{
    const struct aof_location *location = &writer->location;
    if (!writer->is_listed) return create_increment(writer, unlisted_path(writer).text, head, file);
    enum err err = aof_directory_rename_unlisted(location, &writer->manifest);
    if (err) return err;
    struct aof_manifest next = aof_manifest_copy(&writer->manifest);
    const struct aof_part *part = aof_manifest_add_increment(&next, location->stem);
    err = create_increment(writer, aof_path(location, part->name).text, head, file);
    aof_manifest_fini(err ? &next : &writer->manifest);
    if (err) return err;
    writer->manifest = next;
    writer->must_save_manifest = true;
    return ERR_NONE;
}

static enum err leave_file(struct aof_writer *writer)
{
    const struct aof_batch *next = LIST_FIRST(&writer->waiting, struct aof_batch, link);
    ensure(next != NULL);
    ensure(writer->is_listed || writer->file == NULL);
    char line[AOF_ANNOTATION_MAX];
    struct bytes head = aof_annotation_id(line, next->id, next->offset_before, next->db_before);
    struct file *file;
    enum err err = writer->file != NULL ? sync_file(writer) : ERR_NONE;
    if (!err) err = open_next(writer, head, &file);
    if (err) return err;
    close_file(writer);
    writer->file = file;
    writer->size_before += writer->end.tail.size;
    writer->end = (struct file_end){ .tail.synced = head.size,
                                     .offset = next->offset_before,
                                     .writes = writer->end.writes };
    memcpy(writer->end.id, next->id, AOF_ID_SIZE);
    aof_tail_add(&writer->end.tail, head);
    writer->good = writer->end;
    writer->must_leave_file = writer->status.is_sync_record_pending = false;
    return ERR_NONE;
}

/* A new file in which no record has got through is used again: a disk that fails for a day must not
 * leave a file for each try. It was cut, so the records go to fresh pages. */
static enum err leave_failed_file(struct aof_writer *writer)
{
    bool is_unused = writer->file != NULL && writer->status.err && !writer->end.has_records;
    if (!is_unused) return leave_file(writer);
    writer->must_leave_file = false;
    return ERR_NONE;
}

static enum err split_at(struct aof_writer *writer, struct aof_batch *batch)
{
    ensure(batch != NULL && batch->begins_file && batch->size == 0);
    enum err err = leave_file(writer);
    if (err) return err;
    writer->size_split = writer->size_before;
    writer->first_kept = writer->manifest.increment_sequence;
    batch->begins_file = false;
    return ERR_NONE;
}

static enum err catch_up(struct aof_writer *writer)
{
    enum err err = writer->must_cut ? cut(writer) : ERR_NONE;
    if (!err && writer->must_leave_file) err = leave_failed_file(writer);
    if (err || !writer->must_save_manifest) return err;
    err = step(writer, aof_manifest_save(&writer->manifest, &writer->location));
    writer->must_save_manifest = err != ERR_NONE;
    return err;
}

static bool has_split_waiting(const struct aof_writer *writer)
{
    LIST_EACH(&writer->waiting, struct aof_batch, batch, link)
    {
        if (batch->begins_file) return true;
    }
    return false;
}

static enum err advance(struct aof_writer *writer, const struct aof_flush *flush)
{
    enum err err = catch_up(writer);
    while (!err && has_split_waiting(writer)) {
        if (writer->file != NULL) err = write_waiting(writer, true, flush->wall_s);
        if (!err) err = split_at(writer, LIST_FIRST(&writer->waiting, struct aof_batch, link));
        if (!err) err = catch_up(writer);
    }
    if (err || writer->file == NULL) return err;

    bool is_syncing = writer->syncing.file == writer->file;
    err = write_waiting(writer, flush->syncs || flush->begins_sync, flush->wall_s);
    if (!err && flush->syncs && (writer->is_dirty || is_syncing)) err = sync_file(writer);
    if (err) return err;
    if (writer->is_listed) writer->status.written_writes = writer->end.writes;
    if (!writer->is_dirty) {
        if (!is_syncing) note_safe(writer);
    } else if (flush->begins_sync && !is_syncing) {
        begin_sync(writer);
    } else if (flush->drops_written) {
        batches_drop(writer, &writer->kept);
        writer->has_forgotten = true;
    }
    bool tells =
        flush->records_time || (flush->records_sync && writer->status.is_sync_record_pending);
    return tells ? write_sync_line(writer, flush->wall_s) : ERR_NONE;
}

void aof_writer_put(struct aof_writer *writer, struct aof_batch *batch)
{
    ensure(writer->lock != NULL);
    writer->status.queued += batch->size;
    list_append(&writer->waiting, &batch->link);
}

static uint64_t bytes_waiting(const struct aof_writer *writer)
{
    uint64_t size = 0;
    LIST_EACH(&writer->waiting, struct aof_batch, batch, link) size += batch->size;
    return size;
}

void aof_writer_flush(struct aof_writer *writer, const struct aof_flush *flush)
{
    if (writer->lock == NULL || writer->status.is_broken) return;
    /* A fault that passes is made good at once, and no client hears of it. */
    bool has_second_try = !writer->status.err;
    enum err err;
    while ((err = advance(writer, flush)) != ERR_NONE && !writer->status.is_broken) {
        if (err == ERR_NO_SPACE && aof_reserve_spend(&writer->reserve, bytes_waiting(writer)))
            continue;
        if (!has_second_try) break;
        has_second_try = false;
    }
    writer->status.err = err;
    if (flush->checks_files || writer->files_checked_s != flush->wall_s)
        check_files(writer, err == ERR_NOT_FOUND);
    writer->files_checked_s = flush->wall_s;
    if (err || writer->status.is_broken || writer->file == NULL || writer->is_reserve_lent) return;
    if (writer->reserve_filled_s == flush->wall_s && !writer->reserve.is_short) return;
    writer->reserve_filled_s = flush->wall_s;
    aof_reserve_fill(&writer->reserve, &writer->location);
}

/* ---- a new base --------------------------------------------------------------------------- */

struct aof_path aof_writer_base_path(const struct aof_writer *writer)
{
    return aof_temporary_path(&writer->location, "base");
}

uint64_t aof_writer_room(const struct aof_writer *writer)
{
    return disk_room(writer->location.disk, writer->location.directory).free + writer->reserve.size;
}

void aof_writer_make_room(struct aof_writer *writer, uint64_t size)
{
    uint64_t room = disk_room(writer->location.disk, writer->location.directory).free;
    if (room >= size && !writer->reserve.is_short) return;
    /* The size is a guess: so all of it. */
    (void)aof_reserve_spend(&writer->reserve, writer->reserve.size);
    writer->is_reserve_lent = true;
}

static enum err size_of(struct disk *disk, const char *path, uint64_t *size)
{
    struct file *file;
    enum err err = disk_open(disk, path, DISK_READ, &file);
    if (err) return err;
    err = file_size(file, size);
    file_close(file);
    return err;
}

/* The files get the names that `next` has for them. */
static enum err give_names(struct aof_writer *writer, struct aof_manifest *next, bool is_snapshot)
{
    const struct aof_location *location = &writer->location;
    int64_t first_kept = writer->is_listed ? writer->first_kept : next->increment_sequence + 1;
    struct aof_path base = aof_path(
        location, aof_manifest_add_base(next, location->stem, is_snapshot, first_kept)->name);
    enum err err =
        step(writer, disk_rename(location->disk, aof_writer_base_path(writer).text, base.text));
    if (!err && !writer->is_listed && writer->file != NULL) {
        struct aof_path path =
            aof_path(location, aof_manifest_add_increment(next, location->stem)->name);
        err = step(writer, disk_rename(location->disk, unlisted_path(writer).text, path.text));
        if (err) remove_quietly(writer, path.text);
    }
    if (err) remove_quietly(writer, base.text);
    return err;
}

enum err aof_writer_commit(struct aof_writer *writer, bool is_snapshot)
{
    ensure(writer->lock != NULL);
    if (writer->status.lacks_files) return ERR_NOT_FOUND;
    if (writer->status.is_broken || has_split_waiting(writer)) {
        ensure(writer->status.err != ERR_NONE);
        return writer->status.err;
    }
    uint64_t size = 0;
    enum err err = size_of(writer->location.disk, aof_writer_base_path(writer).text, &size);
    if (!err) err = aof_directory_rename_unlisted(&writer->location, &writer->manifest);
    if (err) return err;
    struct aof_manifest next = aof_manifest_copy(&writer->manifest);
    err = give_names(writer, &next, is_snapshot);
    aof_manifest_fini(err ? &next : &writer->manifest);
    if (err) return err;

    /* After a failed save either manifest may be on the disk: so there is no way back from here. */
    writer->manifest = next;
    writer->must_save_manifest = true;
    writer->size_before = size + (writer->is_listed ? writer->size_before - writer->size_split : 0);
    writer->status.base_size = size;
    writer->is_listed = writer->file != NULL;
    return ERR_NONE;
}

struct aof_manifest aof_writer_copy_manifest(const struct aof_writer *writer)
{
    if (writer->must_save_manifest) return (struct aof_manifest){ .parts = NULL };
    return aof_manifest_copy(&writer->manifest);
}

void aof_writer_end_rewrite(struct aof_writer *writer, bool removes)
{
    writer->is_reserve_lent = false;
    if (!removes || writer->must_save_manifest) return;
    size_t count = writer->manifest.count;
    aof_manifest_remove_history(&writer->manifest, &writer->location);
    writer->must_save_manifest = writer->manifest.count != count;
}
