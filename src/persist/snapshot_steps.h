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

struct drafter;

/* Opens a picture of all keys, and needs the options no longer than this call. Readers go on
 * touching keys, so idle times are taken against `*wall_ms`, which is borrowed. */
struct drafter *drafter_create(struct keyspace *keyspace, const struct snapshot_options *options,
                               const time_ms *wall_ms);
void drafter_destroy(struct drafter *drafter); /* NULL is allowed */
/* Adds about so many bytes to the draft; true when the last one is there. */
bool drafter_read(struct drafter *drafter, size_t bytes);
/* What is ready, to be taken from its front. Writes to the keyspace add to it as well. */
struct draft *drafter_draft(struct drafter *drafter);
/* Bytes that cannot join the draft before more is read: a large value is under way. */
size_t drafter_aside(const struct drafter *drafter);
/* ERR_UNSUPPORTED once a value has come that the version has no form for. */
NODISCARD enum err drafter_check(const struct drafter *drafter, struct snapshot_error *error);
struct picture_progress drafter_progress(const struct drafter *drafter);

/* ---- snapshot_writer.c ---- */

struct press;

/* The sink is borrowed. */
struct press *press_create(struct sink *sink, const struct snapshot_options *options);
/* press_run shall call this every few kilobytes, unless it is hurried. */
void press_set_give_way(struct press *press, void (*give_way)(void));
/* For its sink, between the parts of a long write. */
void press_give_way(struct press *press);
void press_destroy(struct press *press); /* NULL is allowed */
/* Empties the draft into the sink. In a hurry, strings are left uncompressed. */
NODISCARD enum err press_run(struct press *press, struct draft *draft, bool is_hurried);
/* Behind the last draft. */
NODISCARD enum err press_end(struct press *press);

/* ---- snapshot_file.c ---- */

/* A sink; the first write creates the file. */
struct snapshot_file {
    struct sink sink;
    struct disk *disk;   /* borrowed */
    char *name;          /* owned; while it is written */
    char *final_name;    /* owned; NULL: it keeps its name */
    struct file *file;   /* owned */
    struct press *press; /* borrowed: who writes to it, and gives way; may be NULL */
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
