/* The stages of writing a snapshot, for callers that spread them over event loop iterations and
 * threads.
 *
 *   keyspace -> iterator -> encoder -> chunks  |  writer -> sink (a snapshot_file, a spool)
 *                main thread                   |  any one thread: compresses, checksums, writes */
#ifndef EIR_PERSIST_SNAPSHOT_STEPS_H
#define EIR_PERSIST_SNAPSHOT_STEPS_H

#include "keyspace/snapshot_iterator.h"
#include "persist/chunks.h"
#include "persist/snapshot.h"

/* ---- snapshot_encode.c ---- */

struct snapshot_encoder;

/* Creates a snapshot encoder, with a point-in-time iterator over all keys. `options` is used only
 * during this call. Clients keep updating the keys' access times meanwhile, so idle times are
 * computed from the running clock `*wall_ms`, which is borrowed. */
struct snapshot_encoder *snapshot_encoder_create(struct keyspace *keyspace,
                                                 const struct snapshot_options *options,
                                                 const time_ms *wall_ms);
void snapshot_encoder_destroy(struct snapshot_encoder *encoder); /* `encoder` may be NULL */
/* Encodes about `bytes` more bytes. Returns true when all keys are encoded. */
bool snapshot_encoder_read(struct snapshot_encoder *encoder, size_t bytes);
/* Returns the queue of encoded snapshot chunks, which the caller takes from the front. Writes to
 * the keyspace can also add chunks to it. */
struct chunks *snapshot_encoder_chunks(struct snapshot_encoder *encoder);
/* Returns how many encoded bytes of other keys are held back until the large value that is being
 * encoded in pieces is complete. */
size_t snapshot_encoder_deferred_size(const struct snapshot_encoder *encoder);
/* Returns ERR_UNSUPPORTED once a value was found that the RDB version cannot represent. */
NODISCARD enum err snapshot_encoder_check(const struct snapshot_encoder *encoder,
                                          struct snapshot_error *error);
struct snapshot_iterator_progress snapshot_encoder_progress(const struct snapshot_encoder *encoder);

/* ---- snapshot_writer.c ---- */

struct snapshot_writer;

/* Creates a snapshot writer, which borrows the sink. */
struct snapshot_writer *snapshot_writer_create(struct sink *sink,
                                               const struct snapshot_options *options);
/* Sets a function that snapshot_writer_run calls every few kilobytes, unless its `is_urgent` is
 * true. */
void snapshot_writer_set_yield(struct snapshot_writer *writer, void (*yield)(void));
/* Calls the writer's yield function, so that the code that stores the snapshot can give up the CPU
 * between the parts of a long write. */
void snapshot_writer_yield(struct snapshot_writer *writer);
void snapshot_writer_destroy(struct snapshot_writer *writer); /* `writer` may be NULL */
/* Writes the snapshot data in `chunks` to the sink, and consumes it. `is_urgent`: no
 * compression. */
NODISCARD enum err snapshot_writer_run(struct snapshot_writer *writer, struct chunks *chunks,
                                       bool is_urgent);
/* Writes the end of the snapshot. Call it after the last chunks. */
NODISCARD enum err snapshot_writer_end(struct snapshot_writer *writer);

/* ---- snapshot_file.c ---- */

/* A sink that writes a snapshot to a file. The first write creates the file. */
struct snapshot_file {
    struct sink sink;
    struct disk *disk; /* borrowed; the file system that the snapshot is written to */
    char *name;        /* owned; the name that the snapshot file has while it is being written */
    char *final_name;  /* the finished file's name; owned; NULL: no rename */
    struct file *file; /* owned; the open file that the snapshot is written to */
    /* The snapshot writer, used here only to yield the CPU during a long write. It is borrowed, and
     * may be NULL. */
    struct snapshot_writer *writer;
    uint64_t unsynced;
    bool syncs_at_end; /* true: sync the file only at its end; false: also every few megabytes */
};

/* The snapshot is written as temp-<process id>.rdb, and renamed over `name` in the end. */
void snapshot_file_init(struct snapshot_file *file, struct disk *disk, const char *name,
                        long process_id);
/* The snapshot is written directly under `name`. The caller renames or removes the file. */
void snapshot_file_init_in_place(struct snapshot_file *file, struct disk *disk, const char *name);
/* Finishes a snapshot file; `err` is the result of writing it. On success, makes the file durable.
 * Otherwise removes the temporary file and adds the reason to `error`. */
NODISCARD enum err snapshot_file_end(struct snapshot_file *file, enum err err,
                                     struct snapshot_error *error);
void snapshot_file_fini(struct snapshot_file *file);

#endif
