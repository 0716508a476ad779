/* The writer of the files of an active AOF. Any call may block on the disk, so the server makes
 * them one at a time, and all but aof_writer_try_append on the AOF's worker queue. Only a
 * background sync runs concurrently.
 *
 *     batches:  dropped      | syncing | written, kept | waiting
 *     file:     ==== synced =|======= unsynced ========|
 *
 * A batch is kept in memory until it is synced. After a failed sync the kernel may have dropped the
 * pages and marked them clean, so a second sync would succeed without making anything durable. The
 * writer therefore truncates the file and writes the kept batches again: to a new file, or by way
 * of a redo file (redo.h) if clients may have replies for them. If the caller has had batches
 * dropped to save memory, a failed sync breaks the AOF instead, which then needs a rewrite.
 *
 * Failed work stays pending, and every later aof_writer_flush retries it. The manifest on disk
 * always lists files that can be loaded. */
#ifndef EIR_PERSIST_AOF_WRITER_H
#define EIR_PERSIST_AOF_WRITER_H

#include "base/database_set.h"
#include "persist/aof/batch.h"
#include "persist/aof/manifest.h"

struct aof_writer;

/* The state of an AOF after loading. */
struct aof_loaded {
    struct aof_manifest manifest;
    struct file *lock;
    struct aof_tail tail; /* the size and fsync state of the last incremental AOF file, if any */
    uint64_t base_size;
    uint64_t size; /* the total size of the AOF's base file and all its incremental files */
    /* When the AOF's last records were written, some databases were pinned: each kept all its keys
     * in one slot. */
    bool has_pinned;
};

struct aof_flush {
    bool syncs;
    /* The flush begins a background fsync, even if all records are synced. The caller then gets it
     * from aof_writer_sync_begun. */
    bool begins_sync;
    /* After the flush, record in the AOF how much of it is synced (a #S line), unless the last such
     * line is up to date. */
    bool records_sync;
    bool records_time;  /* append a #S annotation (sync line) even if the last is up to date */
    bool drops_written; /* do not keep written records for a retry of fsync */
    int64_t wall_s;
    bool checks_files; /* force the once-per-second check that the AOF's files still exist */
};

struct aof_status {
    enum err err;     /* why the last flush failed */
    bool is_broken;   /* an fsync failed and its data were not kept; the AOF needs a rewrite */
    bool lacks_files; /* the AOF is broken because some of its files were removed */
    bool is_short;    /* the disk is full, except for the space that the AOF has reserved */
    bool is_unsynced; /* some AOF records are not yet synced to disk */
    bool is_sync_record_pending; /* the AOF still lacks the #S line that records its last fsync */
    /* When the oldest record was added, among the batches that wait to be written or are kept in
     * case their fsync fails. TIME_NEVER: those batches have no records. */
    time_ms oldest_ms;
    /* The same for the unsynced records that were written, and then dropped from memory. */
    time_ms oldest_dropped_ms;
    /* Bytes of the batches that wait to be written, or are written and kept in case their sync
     * fails. */
    uint64_t queued;
    /* The number of writes that have been passed to the kernel, in a file that a restart would
     * load. */
    uint64_t written_writes;
    uint64_t safe_writes;
    int64_t safe_offset;
    /* The replication offset that loading the AOF would reach after a power cut. A batch that adds
     * no records to the AOF advances this offset without a sync. */
    int64_t loadable_offset;
    uint64_t size;
    uint64_t base_size;
    uint64_t syncs;
    uint64_t failed_syncs;
};

/* Creates an AOF writer without touching any file. The names in `location` are copied. */
struct aof_writer *aof_writer_create(const struct aof_location *location, long process_id);
/* Tells the writer which databases are pinned. Call it before anything is written. */
void aof_writer_set_pinned(struct aof_writer *writer, const struct database_set *pinned);
void aof_writer_destroy(struct aof_writer *writer); /* frees the writer without writing to disk */
/* The AOF's location never changes, so any thread may call this function. */
const struct aof_location *aof_writer_location(const struct aof_writer *writer);
/* Returns a counter that increases whenever a sync returns. Any thread may call this, to tell a
 * slow disk from a hung one while a call makes several syncs. */
uint64_t aof_writer_steps(const struct aof_writer *writer);
struct aof_status aof_writer_status(const struct aof_writer *writer);

/* Locks the AOF (or takes ownership of `lock`) and reads the manifest, unless the writer is already
 * open. Recreates the AOF directory if it has vanished. `why`, for the error text, has
 * AOF_REASON_SIZE bytes. */
NODISCARD enum err aof_writer_open(struct aof_writer *writer, struct file *lock, char *why);
/* Instead of aof_writer_open: continues an AOF that was loaded. Adopts its manifest and lock. */
NODISCARD enum err aof_writer_resume(struct aof_writer *writer, struct aof_loaded *found);
/* Stops writing the AOF: leaves the current incremental file as it is, and drops all batches of
 * records. The next batch must start a new file, which is not part of the AOF until a base file is
 * committed. */
void aof_writer_stop(struct aof_writer *writer);
/* Stops writing the AOF, as aof_writer_stop does, and also releases the AOF's lock file. */
void aof_writer_close(struct aof_writer *writer);

void aof_writer_put(struct aof_writer *writer, struct aof_batch *batch);
void aof_writer_flush(struct aof_writer *writer, const struct aof_flush *flush);
/* Appends the batches queued by aof_writer_put, and makes no other system call. Returns false if
 * the flush needs more than that, or the write has failed; then call aof_writer_flush. */
bool aof_writer_try_append(struct aof_writer *writer, const struct aof_flush *flush);

/* ---- a background sync ----
 *
 * Records are appended while it runs. From the flush that begins it until aof_writer_sync_ended,
 * the writer may only append: of two concurrent syncs of one file, only one would see an error.
 * The exception is the final stop when the process exits. */

struct aof_sync {
    struct file *file; /* borrowed; the file to fsync; NULL: none is open, or the flush failed */
    uint64_t uncache_size; /* bytes to drop from the page cache; 0: none */
};

struct aof_sync aof_writer_sync_begun(const struct aof_writer *writer);
/* Performs a background sync of the AOF. Any thread may call it. */
NODISCARD enum err aof_sync_run(const struct aof_sync *sync);
/* Reports the result of a background fsync. After a failure, the next flush writes the affected
 * records again, so the caller should request an fsync with that flush. */
void aof_writer_sync_ended(struct aof_writer *writer, enum err err);

/* ---- a new base ---- */

/* Returns the path to which a rewrite writes the AOF's new base file. Any thread may call this. */
struct aof_path aof_writer_base_path(const struct aof_writer *writer);
/* Returns the disk space available for a new AOF base file, including the space that the AOF has
 * reserved. */
uint64_t aof_writer_room(const struct aof_writer *writer);
/* Checks that there are inodes and file descriptors for an AOF rewrite. Once a rewrite has asked
 * for a new incremental file, no record can be appended until that file exists. */
NODISCARD enum err aof_writer_try_files(const struct aof_writer *writer);
/* Releases the AOF's reserved disk space if the disk is nearly full, or lacks `size` bytes for a
 * new base. The space is not reserved again before aof_writer_end_rewrite. */
void aof_writer_make_room(struct aof_writer *writer, uint64_t size);
/* Completes an AOF rewrite: the new base file replaces everything written before the last batch of
 * records that started a new file. On an error nothing is replaced. The next flush saves the
 * manifest. */
NODISCARD enum err aof_writer_commit(struct aof_writer *writer, bool is_snapshot);
/* Returns a copy of the manifest, for the job that deletes the AOF files that a rewrite has
 * replaced. The copy is empty while the manifest on disk may still list those files as data. */
struct aof_manifest aof_writer_copy_manifest(const struct aof_writer *writer);
/* Call at the end of every AOF rewrite. With `removes`, drops the replaced files from the manifest,
 * and deletes those that still exist. */
void aof_writer_end_rewrite(struct aof_writer *writer, bool removes);

#endif
