/* The AOF writer. writer.h has a diagram.
 *
 * A loader tolerates damage only at the end of the last increment. That dictates the order in
 * `advance`: a file is complete and synced before the manifest lists the next one, and the manifest
 * is saved before the next one receives a record. */
#include "persist/aof/writer.h"

#include "base/ensure.h"
#include "persist/aof/directory.h"
#include "persist/aof/lock.h"
#include "persist/aof/redo.h"
#include "persist/aof/reserve.h"
#include "persist/entry_commands.h"
#include <stdio.h>

/* Small pieces of AOF data are gathered in a buffer of this size, which fits the CPU cache, and
 * written with one call. */
#define STAGE_SIZE (128 * KIB)
/* AOF data that are already on disk are dropped from the page cache in steps of this size. Cached
 * pages count against a container's memory limit, and later writes are cheaper if they reuse freed
 * pages. */
#define UNCACHE_STEP (4 * MIB)

/* The end of the AOF's incremental file, and the replication position that loading the file up to
 * there would give. */
struct file_end {
    struct aof_tail tail;
    bool has_records; /* this process has written records to the file */
    bool has_pinned;  /* this process has recorded in the file which databases are pinned */
    char id[AOF_ID_SIZE];
    struct data_epoch epoch;
    /* The last annotation on the replication stream's origin that this process wrote to this AOF
     * file says that it comes from Redis. */
    bool is_of_redis;
    char heartbeat[AOF_HEARTBEAT_MAX];
    int64_t offset;
    int64_t records_offset; /* the replication offset of the last AOF batch that had records */
    uint64_t writes;
};

/* The part of the AOF that a background fsync is making durable right now. Writes made after that
 * fsync began are tracked in struct aof_writer instead. */
struct syncing {
    /* The file being synced; NULL: no sync is running. This struct owns it once the writer no
     * longer appends to it. */
    struct file *file;
    struct file_end end;
    struct list batches; /* owned; the batches of AOF records that the running sync covers */
    bool has_dropped;
    time_ms dropped_ms;
};

struct aof_writer {
    struct aof_location location; /* where the AOF's files are; the names in it are owned */
    long process_id;
    struct database_set pinned;
    /* Each AOF file must list the pinned databases in a PINNED_RECORD, because some are or were
     * pinned. */
    bool must_name_pinned;
    struct file *lock; /* the AOF's lock file; owned; NULL while the writer is closed */
    struct aof_manifest manifest;
    struct aof_reserve reserve;
    int64_t reserve_filled_s;
    bool is_reserve_lent; /* the AOF's reserved disk space was released for an AOF rewrite */
    int64_t files_checked_s;

    struct file *file; /* owned; the file being appended to; NULL: the writer is stopped */
    bool is_listed;    /* the open file is in the manifest; otherwise it has a temporary name */
    struct file_end end;
    struct file_end good; /* the end of the file at the last sync that succeeded */
    struct list kept;     /* owned; written batches, kept in case their sync fails */
    /* Some batches of AOF records were freed before they were synced, so they cannot be written
     * again if the sync fails. */
    bool has_dropped;
    time_ms dropped_ms;    /* with `has_dropped`: when the oldest such record was added */
    struct list waiting;   /* owned; batches of AOF records that wait to be written */
    bool is_dirty;         /* some AOF records are unsynced, and no fsync in progress covers them */
    bool has_acknowledged; /* clients may have got replies to writes that are not fsynced yet */
    struct syncing syncing;
    bool has_redo_file;
    struct buffer stage;
    /* Set during aof_writer_try_append: the writer may append to the AOF, but make no other system
     * call. */
    bool only_appends;

    /* The writer's pending work, which is done in the order of these flags. */
    bool must_cut;
    bool must_redo;
    bool must_leave_file;
    bool must_save_manifest;

    uint64_t size_before; /* the AOF's size, not counting the open incremental file */
    uint64_t size_split;  /* the size of the AOF files that the running rewrite will replace */
    /* The sequence number of the first incremental file that the next AOF base file does not
     * replace. */
    int64_t first_kept;
    struct aof_status status;
    uint64_t steps; /* atomic; counts returned syncs, to show that the disk makes progress */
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

void aof_writer_set_pinned(struct aof_writer *writer, const struct database_set *pinned)
{
    writer->pinned = *pinned;
    writer->must_name_pinned = !database_set_is_empty(pinned);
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
    /* aof_writer_close deletes the open AOF file if the manifest does not list it. No file should
     * be deleted here, so mark it as listed. The next start cleans up. */
    writer->is_listed = true;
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

/* Wraps every call that syncs, and counts it, so that another thread can tell a slow disk from a
 * hung one. */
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
    status.oldest_dropped_ms = writer->has_dropped ? writer->dropped_ms : TIME_NEVER;
    if (writer->syncing.file != NULL && writer->syncing.has_dropped)
        status.oldest_dropped_ms = MIN(status.oldest_dropped_ms, writer->syncing.dropped_ms);
    status.size = writer->size_before + writer->end.tail.size;
    return status;
}

static void note_dropped(struct aof_writer *writer, time_ms since_ms)
{
    writer->dropped_ms = writer->has_dropped ? MIN(writer->dropped_ms, since_ms) : since_ms;
    writer->has_dropped = true;
}

/* ---- opening and closing ------------------------------------------------------------------ */

static void remove_quietly(const struct aof_writer *writer, const char *path)
{
    /* A failure to remove the file is harmless, because no manifest names the file. */
    enum err ignored = disk_remove(writer->location.disk, path);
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

/* Marks the AOF as broken if one of its files was removed or replaced. Appending to such a file
 * still succeeds, so the files must be looked up by name. */
static void check_files(struct aof_writer *writer, bool has_failed)
{
    if (!writer->is_listed || (writer->must_save_manifest && !has_failed)) return;
    if (!is_file_replaced(writer) &&
        !aof_directory_lacks_files(&writer->location, &writer->manifest))
        return;
    writer->status.is_broken = writer->status.lacks_files = true;
    /* Files of the AOF are gone, so do not save the manifest, which would still list them. */
    writer->must_save_manifest = false;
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
        /* Without a manifest, the AOF directory may have just been created. Sync its entry in the
         * parent directory, or a power cut could lose it with all its files. */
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
    writer->must_name_pinned |= found->has_pinned;
    writer->status.base_size = found->base_size;
    writer->size_before = found->size;
    const struct aof_location *location = &writer->location;
    /* Sync the AOF directory now and the incremental file later: a killed process may have left
     * directory entries and records that are not yet durable. */
    enum err err = disk_sync_name(location->disk, aof_manifest_path(location).text);
    const struct aof_part *last = aof_manifest_last_increment(&writer->manifest);
    writer->must_leave_file = last == NULL;
    if (err || last == NULL) return err;

    writer->size_before -= MIN(found->size, found->tail.size);
    writer->end.tail = found->tail;
    writer->is_dirty = true;
    note_dropped(writer, TIME_NEVER);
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
    writer->is_listed = writer->is_dirty = writer->has_dropped = writer->has_acknowledged = false;
    writer->must_cut = writer->must_leave_file = false;
    writer->must_redo = writer->has_redo_file = false;
    writer->status.is_broken = writer->status.lacks_files = writer->status.is_sync_record_pending =
        false;
    writer->status.err = ERR_NONE;
    writer->status.safe_offset = -1;
    writer->status.loadable_offset = 0;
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

/* ---- an append: written completely, or truncated again --------------------------------------- */

struct append {
    struct aof_writer *writer;
    struct file *file; /* borrowed; the AOF file to append to */
    struct file_end end;
    bool is_offset_due; /* the AOF next needs a line with the replication offset (annotations.h) */
    enum err err;
};

static void append_write(struct append *append)
{
    struct buffer *stage = &append->writer->stage;
    if (!append->err && stage->size > 0)
        append->err = file_append(append->file, buffer_bytes(stage));
    buffer_clear(stage);
}

static void append_bytes(struct append *append, struct bytes bytes)
{
    struct buffer *stage = &append->writer->stage;
    while (bytes.size > 0 && !append->err) {
        if (stage->size >= STAGE_SIZE) append_write(append);
        struct bytes part = bytes_of(bytes.data, MIN(bytes.size, STAGE_SIZE - stage->size));
        aof_tail_add(&append->end.tail, part);
        buffer_append(stage, part);
        bytes = bytes_from(bytes, part.size);
    }
}

/* Appends a SELECT, unless the batch begins with one: the selected database does not carry over to
 * the next AOF file or process. */
static void append_select(struct append *append, const struct aof_batch *batch)
{
    struct bytes own = BYTES("*2\r\n$6\r\nSELECT\r\n");
    struct bytes first = aof_batch_piece(batch, 0);
    if (first.size >= own.size && memcmp(first.data, own.data, own.size) == 0) return;
    char line[AOF_ANNOTATION_MAX];
    struct buffer select = { 0 };
    entry_commands_write_select((uint32_t)batch->db_before, &select);
    append_bytes(append, buffer_bytes(&select));
    append_bytes(append, aof_annotation_offset(line, batch->offset_before));
    buffer_fini(&select);
}

static void append_pinned(struct append *append)
{
    struct buffer record = { 0 };
    entry_commands_write_pinned(&append->writer->pinned, &record);
    append_bytes(append, buffer_bytes(&record));
    buffer_fini(&record);
    append->end.has_pinned = true;
}

static void append_batch(struct append *append, const struct aof_batch *batch)
{
    char line[AOF_ANNOTATION_MAX];
    if (append->writer->must_name_pinned && !append->end.has_pinned) append_pinned(append);
    if (memcmp(append->end.id, batch->id, AOF_ID_SIZE) == 0)
        ensure(batch->offset_before == append->end.offset);
    else
        append_bytes(append,
                     aof_annotation_id(line, batch->id, batch->offset_before, batch->db_before));
    memcpy(append->end.id, batch->id, AOF_ID_SIZE);
    /* Write the annotation #R:1 ("these writes come from Redis") before the records, so that it is
     * there even if the batch is only partly written. */
    if (batch->is_of_redis && !append->end.is_of_redis)
        append_bytes(append, aof_annotation_redis(line, true));
    if (batch->size > 0 && !append->end.has_records && batch->db_before >= 0)
        append_select(append, batch);
    append->end.has_records |= batch->size > 0;
    for (size_t i = 0; i < batch->count; i++) append_bytes(append, aof_batch_piece(batch, i));
    /* Write the annotation with a new data epoch after the batch's records. Otherwise a crash in
     * the middle of the batch would leave an AOF that claims the new epoch but lacks its data. */
    if (!data_epoch_equal(&append->end.epoch, &batch->epoch))
        append_bytes(append, aof_annotation_epoch(line, &batch->epoch));
    append->end.epoch = batch->epoch;
    if (strcmp(append->end.heartbeat, batch->heartbeat) != 0) {
        append_bytes(append, aof_annotation_heartbeat(line, batch->heartbeat));
        memcpy(append->end.heartbeat, batch->heartbeat, AOF_HEARTBEAT_MAX);
    }
    if (!batch->is_of_redis && append->end.is_of_redis)
        append_bytes(append, aof_annotation_redis(line, false));
    append->end.is_of_redis = batch->is_of_redis;
    append->end.offset = batch->offset;
    if (batch->size > 0) append->end.records_offset = batch->offset;
    append->end.writes = batch->writes;
    append->is_offset_due = batch->size > 0 || batch->offset != batch->offset_before;
}

static void append_offset(struct append *append)
{
    char line[AOF_ANNOTATION_MAX];
    if (append->is_offset_due)
        append_bytes(append, aof_annotation_write_end(line, &append->end.tail, append->end.offset));
}

static void append_sync_line(struct append *append, int64_t wall_s)
{
    char line[AOF_ANNOTATION_MAX];
    buffer_append(&append->writer->stage,
                  aof_annotation_sync(line, &append->end.tail, append->end.offset, wall_s));
}

static enum err cut(struct aof_writer *writer)
{
    enum err err = file_truncate(writer->file, writer->end.tail.size);
    writer->must_cut = err != ERR_NONE;
    return err;
}

static enum err append_finish(struct append *append)
{
    append_write(append);
    if (!append->err)
        append->writer->end = append->end;
    else if (append->writer->only_appends)
        append->writer->must_cut = true;
    else
        (void)cut(append->writer);
    return append->err;
}

/* Merges batches where possible. A single client produces one batch per command, and separate
 * batches would take ten times their size in memory. */
static void keep(struct aof_writer *writer, struct aof_batch *batch)
{
    struct list *kept = &writer->kept;
    list_remove(&batch->link);
    if (list_is_empty(kept) ||
        !aof_batch_absorb(CONTAINER_OF(kept->head.previous, struct aof_batch, link), batch))
        list_append(kept, &batch->link);
}

/* Writes the waiting batches, up to the first one that starts a new file. */
static enum err write_waiting(struct aof_writer *writer, bool syncs, int64_t wall_s)
{
    ensure(!writer->must_cut);
    struct append append = { .writer = writer, .file = writer->file, .end = writer->end };
    bool is_dirty = writer->is_dirty;
    LIST_EACH(&writer->waiting, struct aof_batch, batch, link)
    {
        if (batch->begins_file || append.err) break;
        append_offset(&append);
        append_batch(&append, batch);
        is_dirty |= batch->size > 0;
    }
    if (syncs && is_dirty)
        append_sync_line(&append, wall_s);
    else
        append_offset(&append);
    enum err err = append_finish(&append);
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
    struct append append = { .writer = writer, .file = writer->file, .end = writer->end };
    append_sync_line(&append, wall_s);
    enum err err = append_finish(&append);
    if (!err) writer->status.is_sync_record_pending = false;
    return err;
}

/* ---- writing acknowledged records again: see redo.h ---------------------------------------- */

/* Appends to `file` the batches of records that were written to the AOF since its last successful
 * sync. Repeated calls write the same bytes. */
static struct append append_kept(struct aof_writer *writer, struct file *file)
{
    ensure(!writer->has_dropped);
    struct append append = { .writer = writer, .file = file, .end = writer->good };
    /* After a failed fsync the AOF is truncated, and the unsynced batches are written again. Some
     * annotations are lost that way, so a loader could compute a wrong replication offset. Clear
     * the remembered replication id to force a new #ID line, which states the offset. */
    memset(append.end.id, 0, AOF_ID_SIZE);
    LIST_EACH(&writer->kept, struct aof_batch, batch, link)
    {
        append_batch(&append, batch);
        append_offset(&append);
    }
    append_write(&append);
    ensure(append.end.offset == writer->end.offset);
    return append;
}

static enum err save_redo(struct aof_writer *writer)
{
    struct file *file = NULL;
    enum err err =
        aof_redo_create(&writer->location, &writer->manifest, writer->good.tail.size, &file);
    if (!err) err = append_kept(writer, file).err;
    file_close(file);
    if (err) remove_quietly(writer, aof_redo_path(&writer->location).text);
    writer->has_redo_file = !err;
    return err;
}

/* After a failed sync, truncates the increment and writes its unsynced records again. They are
 * first copied to a temporary file, the redo file. A retry must not rewrite that copy, because the
 * increment may be truncated already. */
static enum err redo(struct aof_writer *writer)
{
    enum err err = writer->has_redo_file ? ERR_NONE : save_redo(writer);
    if (!err) err = file_truncate(writer->file, writer->good.tail.size);
    if (err) return err;
    writer->must_cut = false;
    struct append append = append_kept(writer, writer->file);
    if (append.err) return append.err;
    writer->end = append.end;
    writer->must_redo = writer->has_redo_file = false;
    remove_quietly(writer, aof_redo_path(&writer->location).text);
    return ERR_NONE;
}

/* ---- syncs -------------------------------------------------------------------------------- */

static void sync_failed(struct aof_writer *writer)
{
    writer->status.failed_syncs++;
    writer->status.is_broken = writer->has_dropped || !writer->is_listed;
    if (writer->status.is_broken) return;
    if (writer->has_acknowledged) {
        /* After a failed sync the records are written again at once, because the kernel may evict
         * the pages that it has failed to write. */
        writer->must_redo = true;
        (void)redo(writer);
        return;
    }
    list_prepend_all(&writer->waiting, &writer->kept);
    writer->end = writer->good;
    writer->is_dirty = false;
    writer->must_leave_file = true;
    /* Truncate the file immediately. Otherwise a later process could read the bytes whose sync has
     * failed from the page cache, and append to them. */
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

/* Marks the AOF writes that the background fsync was to cover as unsynced again. */
static void take_back_syncing(struct aof_writer *writer)
{
    if (writer->syncing.file != writer->file) return;
    list_prepend_all(&writer->kept, &writer->syncing.batches);
    if (writer->syncing.has_dropped) note_dropped(writer, writer->syncing.dropped_ms);
    writer->is_dirty = writer->has_acknowledged = true;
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
    writer->is_dirty = writer->has_dropped = writer->has_acknowledged = false;
    batches_drop(writer, &writer->kept);
    return ERR_NONE;
}

static void begin_sync(struct aof_writer *writer)
{
    struct syncing *syncing = &writer->syncing;
    ensure(syncing->file == NULL && list_is_empty(&syncing->batches));
    syncing->file = writer->file;
    syncing->end = writer->end;
    syncing->has_dropped = writer->has_dropped;
    syncing->dropped_ms = writer->dropped_ms;
    list_prepend_all(&syncing->batches, &writer->kept);
    writer->is_dirty = writer->has_dropped = writer->has_acknowledged = false;
}

struct aof_sync aof_writer_sync_begun(const struct aof_writer *writer)
{
    if (writer->syncing.file == NULL) return (struct aof_sync){ .file = NULL };
    return sync_of(writer, &writer->syncing.end.tail);
}

static void publish_synced(struct aof_writer *writer)
{
    if (!writer->is_listed) return;
    writer->status.safe_offset = writer->good.offset;
    writer->status.loadable_offset = writer->good.records_offset;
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
        publish_synced(writer);
    }
    syncing->file = NULL;
}

/* Batches without records need no sync: losing their annotations loses no data. */
static void mark_safe(struct aof_writer *writer)
{
    ensure(!writer->is_dirty);
    batches_drop(writer, &writer->kept);
    writer->good.offset = writer->end.offset;
    writer->good.writes = writer->end.writes;
    publish_synced(writer);
}

/* ---- switching files ------------------------------------------------------------------------- */

/* Creates an incremental AOF file, and fsyncs its header line before any record is written. The
 * header thus survives a power cut, even if none of the lines that mark later fsyncs does. It lets
 * the loader attribute a half-written record to the power cut. */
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
                                     .records_offset = next->offset_before,
                                     .writes = writer->end.writes };
    memcpy(writer->end.id, next->id, AOF_ID_SIZE);
    aof_tail_add(&writer->end.tail, head);
    writer->good = writer->end;
    writer->must_leave_file = writer->status.is_sync_record_pending = false;
    return ERR_NONE;
}

/* Switches to a new incremental AOF file after a disk error. If the current file is new and has no
 * record yet, it is reused instead, so that a disk failing for a day does not leave one file per
 * attempt. That file was truncated, so new records do not go to cached pages that the error has
 * affected. */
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

static enum err do_pending_work(struct aof_writer *writer)
{
    enum err err = writer->must_cut ? cut(writer) : ERR_NONE;
    if (!err && writer->must_redo) err = redo(writer);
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
    enum err err = do_pending_work(writer);
    while (!err && has_split_waiting(writer)) {
        if (writer->file != NULL) err = write_waiting(writer, true, flush->wall_s);
        if (!err) err = split_at(writer, LIST_FIRST(&writer->waiting, struct aof_batch, link));
        if (!err) err = do_pending_work(writer);
    }
    if (err || writer->file == NULL) return err;

    bool is_syncing = writer->syncing.file == writer->file;
    err = write_waiting(writer, flush->syncs || flush->begins_sync, flush->wall_s);
    if (!err && flush->syncs && (writer->is_dirty || is_syncing)) err = sync_file(writer);
    if (err) return err;
    if (writer->is_listed) writer->status.written_writes = writer->end.writes;
    writer->has_acknowledged = writer->is_dirty;
    if (flush->begins_sync && !is_syncing) {
        begin_sync(writer);
    } else if (!writer->is_dirty) {
        if (!is_syncing) mark_safe(writer);
    } else if (flush->drops_written) {
        note_dropped(writer, oldest_of(&writer->kept));
        batches_drop(writer, &writer->kept);
    }
    bool needs_line =
        flush->records_time || (flush->records_sync && writer->status.is_sync_record_pending);
    return needs_line ? write_sync_line(writer, flush->wall_s) : ERR_NONE;
}

void aof_writer_put(struct aof_writer *writer, struct aof_batch *batch)
{
    ensure(writer->lock != NULL);
    /* Valkey cannot read an AOF that records the list of pinned databases. So a new AOF file omits
     * the list if it is empty, and a rewrite then leaves files that Valkey can read. */
    if (batch->begins_file && writer->end.has_pinned)
        writer->must_name_pinned = !database_set_is_empty(&writer->pinned);
    writer->status.queued += batch->size;
    list_append(&writer->waiting, &batch->link);
}

static uint64_t bytes_waiting(const struct aof_writer *writer)
{
    if (writer->must_redo) return writer->status.queued;
    uint64_t size = 0;
    LIST_EACH(&writer->waiting, struct aof_batch, batch, link) size += batch->size;
    return size;
}

void aof_writer_flush(struct aof_writer *writer, const struct aof_flush *flush)
{
    if (writer->lock == NULL || writer->status.is_broken) return;
    /* Retry a failed AOF flush once immediately, so that clients never see a transient error. */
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

static bool has_other_work(const struct aof_writer *writer, const struct aof_flush *flush)
{
    if (flush->syncs || flush->begins_sync || flush->checks_files) return true;
    if (writer->file == NULL || writer->syncing.file != NULL) return true;
    if (writer->status.err || writer->status.is_broken || writer->reserve.is_short) return true;
    /* No batch can be waiting to be written again: that happens only after an error, and this
     * function has already returned if there was an error. */
    ensure(!writer->must_redo);
    return writer->must_cut || writer->must_leave_file || writer->must_save_manifest ||
           has_split_waiting(writer);
}

bool aof_writer_try_append(struct aof_writer *writer, const struct aof_flush *flush)
{
    if (has_other_work(writer, flush)) return false;
    writer->only_appends = true;
    enum err err = advance(writer, flush);
    writer->only_appends = false;
    return !err;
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

enum err aof_writer_try_files(const struct aof_writer *writer)
{
    /* Create three trial files, because an AOF rewrite will need three: an increment, a manifest
     * and a base. */
    static const char *const suffixes[] = { "try1", "try2", "try3" };
    /* This check keeps a rewrite that lacks inodes or descriptors from blocking appends to a
     * working AOF. If there is no working AOF, there is nothing to protect, so skip the check. */
    if (!writer->is_listed || writer->status.err) return ERR_NONE;
    struct file *files[COUNT_OF(suffixes)] = { NULL };
    enum err err = ERR_NONE;
    for (size_t i = 0; i < COUNT_OF(suffixes) && !err; i++) {
        struct aof_path path = aof_temporary_path(&writer->location, suffixes[i]);
        err = disk_open(writer->location.disk, path.text, DISK_CREATE, &files[i]);
    }
    for (size_t i = 0; i < COUNT_OF(suffixes) && files[i] != NULL; i++) {
        file_close(files[i]);
        remove_quietly(writer, aof_temporary_path(&writer->location, suffixes[i]).text);
    }
    /* This check is only for inodes and file descriptors. A lack of free disk blocks is no error
     * here, because the AOF has reserved disk space for that case. */
    bool lacks_blocks = err == ERR_NO_SPACE && writer->reserve.is_short;
    return lacks_blocks ? ERR_NONE : err;
}

void aof_writer_make_room(struct aof_writer *writer, uint64_t size)
{
    uint64_t room = disk_room(writer->location.disk, writer->location.directory).free;
    if (room >= size && !writer->reserve.is_short) return;
    /* Make room for the new AOF base file by releasing all of the AOF's reserved disk space.
     * Releasing only a part might not be enough, because `size` is an estimate. */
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

/* Renames the files of an AOF rewrite to the names that they have in the new manifest `next`. */
static enum err rename_files(struct aof_writer *writer, struct aof_manifest *next, bool is_snapshot)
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
    err = rename_files(writer, &next, is_snapshot);
    aof_manifest_fini(err ? &next : &writer->manifest);
    if (err) return err;

    /* From here on, the switch to the new AOF base is final, even if saving the manifest fails:
     * after such a failure the disk may hold either the old or the new manifest. */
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
