/* The files of a running append log. Everything here may wait for the disk, so a server calls it
 * from the log's lane, one call after the other. Only a background sync runs beside these calls.
 *
 *     batches:  dropped      | syncing | written, kept | waiting
 *     file:     ==== synced =|======= unsynced ========|
 *
 * A batch is kept until it is synced. After a failed sync the system may have thrown the pages away
 * and calls them clean, so that a second sync would succeed and mean nothing: the file is cut back,
 * and what was kept goes to a new one.
 *
 * Whatever fails stays to be done, and each later aof_writer_flush tries it again. At every moment
 * the manifest on the disk names files that load. */
#ifndef EIR_PERSIST_AOF_WRITER_H
#define EIR_PERSIST_AOF_WRITER_H

#include "persist/aof/batch.h"
#include "persist/aof/manifest.h"

struct aof_writer;

/* A log as its loader leaves it. */
struct aof_loaded {
    struct aof_manifest manifest;
    struct file *lock;
    struct aof_tail tail; /* of the last increment, if there is one */
    uint64_t base_size;
    uint64_t size; /* of the base and all increments */
};

struct aof_flush {
    bool syncs;
    bool begins_sync;   /* a background sync: see aof_writer_sync_begun */
    bool records_sync;  /* a sync line afterwards, unless the last one says all there is to say */
    bool records_time;  /* a sync line in any case */
    bool drops_written; /* no sync is to be expected soon: what is written is not kept */
    int64_t wall_s;
    bool checks_files; /* now, and not only once a second */
};

struct aof_status {
    enum err err;     /* why the last flush did not get through */
    bool is_broken;   /* a sync failed, and what it lost was not kept: only a new base helps */
    bool lacks_files; /* it is broken because somebody has removed some */
    bool is_short;    /* the disk is full but for the reserve */
    bool is_unsynced; /* there are records that no sync has covered */
    bool is_sync_record_pending; /* see records_sync */
    time_ms oldest_ms; /* of the batches that are kept or wait; TIME_NEVER: none has records */
    uint64_t queued;   /* their bytes */
    uint64_t written_writes; /* in the kernel's hands, and in a file that a start would load */
    uint64_t safe_writes;
    int64_t safe_offset;
    uint64_t size;
    uint64_t base_size;
    uint64_t syncs;
    uint64_t failed_syncs;
};

/* Touches no file. Names are copied. */
struct aof_writer *aof_writer_create(const struct aof_location *location, long process_id);
void aof_writer_destroy(struct aof_writer *writer); /* writes nothing */
/* Never changes: any thread may ask. */
const struct aof_location *aof_writer_location(const struct aof_writer *writer);
/* Rises whenever the disk has answered a sync. Any thread may ask: a call may make several syncs,
 * and a slow disk is not a dead one. */
uint64_t aof_writer_steps(const struct aof_writer *writer);
struct aof_status aof_writer_status(const struct aof_writer *writer);

/* Takes the lock (or adopts `lock`) and reads the manifest, if there is one and this was not done
 * before; makes the directory again if it has vanished. `why` has AOF_REASON_SIZE. */
NODISCARD enum err aof_writer_open(struct aof_writer *writer, struct file *lock, char *why);
/* In place of that: goes on with a log that was loaded. Adopts manifest and lock. */
NODISCARD enum err aof_writer_resume(struct aof_writer *writer, struct aof_loaded *found);
/* Leaves the increment as it is and drops all batches. The next one must begin a file, which is
 * part of no log until a base is committed. */
void aof_writer_stop(struct aof_writer *writer);
/* The same, and lets go of the lock. */
void aof_writer_close(struct aof_writer *writer);

void aof_writer_put(struct aof_writer *writer, struct aof_batch *batch);
void aof_writer_flush(struct aof_writer *writer, const struct aof_flush *flush);

/* ---- a background sync ----
 *
 * Records are appended while it runs. From the flush that begins it until aof_writer_sync_ended,
 * the writer must be asked for nothing else: of two syncs of one file, only one hears of an error.
 * The exception is the last stop of a process that ends. */

struct aof_sync {
    struct file *file;     /* borrowed; NULL: there was nothing to sync, or the flush failed */
    uint64_t uncache_size; /* 0: nothing */
};

struct aof_sync aof_writer_sync_begun(const struct aof_writer *writer);
/* On any thread. */
NODISCARD enum err aof_sync_run(const struct aof_sync *sync);
/* After an error the next flush should sync: it writes the records again. */
void aof_writer_sync_ended(struct aof_writer *writer, enum err err);

/* ---- a new base ---- */

/* Where it is to be written. Any thread may ask. */
struct aof_path aof_writer_base_path(const struct aof_writer *writer);
/* What the disk has for it, with the reserve. */
uint64_t aof_writer_room(const struct aof_writer *writer);
/* Spends the reserve as far as a base of this size needs it, until the history is forgotten. */
void aof_writer_make_room(struct aof_writer *writer, uint64_t size);
/* It takes the place of all that came before the last batch that began a file. An error: it does
 * not. The manifest is saved by the next flush. */
NODISCARD enum err aof_writer_commit(struct aof_writer *writer, bool is_snapshot);
/* For whoever removes the history; empty while the manifest on the disk may still need it. */
struct aof_manifest aof_writer_copy_manifest(const struct aof_writer *writer);
/* The end of every rewrite. `removes`: history goes, from the disk too where it is still there. */
void aof_writer_end_rewrite(struct aof_writer *writer, bool removes);

#endif
