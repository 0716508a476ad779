/* The steps of writing a snapshot, for who spreads them over turns and threads.
 *
 *   keyspace -> picture -> drafter -> draft  |  press -> sink (a snapshot_file, a spool)
 *            the loop's thread               |  any one thread: compresses, sums, writes
 */
#ifndef EIR_PERSIST_SNAPSHOT_STEPS_H
#define EIR_PERSIST_SNAPSHOT_STEPS_H

#include "keyspace/snapshot_iterator.h"
#include "persist/chunks.h"
#include "persist/snapshot.h"

/* ---- snapshot_encode.c ---- */

struct snapshot_encoder;

/* Opens a picture of all keys, and needs the options no longer than this call. Readers go on
 * touching keys, so idle times are taken against `*wall_ms`, which is borrowed. */
struct snapshot_encoder *snapshot_encoder_create(struct keyspace *keyspace,
                                                 const struct snapshot_options *options,
                                                 const time_ms *wall_ms);
void snapshot_encoder_destroy(struct snapshot_encoder *encoder); /* NULL is allowed */
/* Adds about so many bytes to the draft; true when the last one is there. */
bool snapshot_encoder_read(struct snapshot_encoder *encoder, size_t bytes);
/* What is ready, to be taken from its front. Writes to the keyspace add to it as well. */
struct chunks *snapshot_encoder_chunks(struct snapshot_encoder *encoder);
/* Bytes that cannot join the draft before more is read: a large value is under way. */
size_t snapshot_encoder_deferred_size(const struct snapshot_encoder *encoder);
/* ERR_UNSUPPORTED once a value has come that the version has no form for. */
NODISCARD enum err snapshot_encoder_check(const struct snapshot_encoder *encoder,
                                          struct snapshot_error *error);
struct snapshot_iterator_progress snapshot_encoder_progress(const struct snapshot_encoder *encoder);

/* ---- snapshot_writer.c ---- */

struct snapshot_writer;

/* The sink is borrowed. */
struct snapshot_writer *snapshot_writer_create(struct sink *sink,
                                               const struct snapshot_options *options);
/* snapshot_writer_run shall call this every few kilobytes, unless it is hurried. */
void snapshot_writer_set_yield(struct snapshot_writer *writer, void (*give_way)(void));
/* For its sink, between the parts of a long write. */
void snapshot_writer_yield(struct snapshot_writer *writer);
void snapshot_writer_destroy(struct snapshot_writer *writer); /* NULL is allowed */
/* Empties the draft into the sink. In a hurry, strings are left uncompressed. */
NODISCARD enum err snapshot_writer_run(struct snapshot_writer *writer, struct chunks *chunks,
                                       bool is_hurried);
/* Behind the last draft. */
NODISCARD enum err snapshot_writer_end(struct snapshot_writer *writer);

/* ---- snapshot_file.c ---- */

/* A sink; the first write creates the file. */
struct snapshot_file {
    struct sink sink;
    struct disk *disk;              /* borrowed */
    char *name;                     /* owned; while it is written */
    char *final_name;               /* owned; NULL: it keeps its name */
    struct file *file;              /* owned */
    struct snapshot_writer *writer; /* borrowed: who writes to it, and gives way; may be NULL */
    uint64_t unsynced;
    bool syncs_at_end; /* only; else every few megabytes too */
};

/* Written as temp-<process id>.rdb, and renamed over `name` in the end. */
void snapshot_file_init(struct snapshot_file *file, struct disk *disk, const char *name,
                        long process_id);
/* Written under this name, which whoever asked for it renames or removes. */
void snapshot_file_init_in_place(struct snapshot_file *file, struct disk *disk, const char *name);
/* `err` says how writing went. Makes the file durable, or removes the temporary one and says why,
 * with what `error` holds already. */
NODISCARD enum err snapshot_file_end(struct snapshot_file *file, enum err err,
                                     struct snapshot_error *error);
void snapshot_file_fini(struct snapshot_file *file);

#endif
