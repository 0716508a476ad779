/* A draft: bytes of a snapshot on their way from the keyspace to the thread that finishes them.
 *
 * The loop's thread only copies. Strings that may be compressed are marked, long ones are not even
 * copied; a draft refers to nothing that can change, so any one thread may read and free it. Its
 * memory is no data, and does not count for maxmemory. */
#ifndef EIR_PERSIST_CHUNKS_H
#define EIR_PERSIST_CHUNKS_H

#include "base/output.h"

struct chunk_block;

/* All zero is an empty one. */
struct chunks {
    struct chunk_block *first; /* owned */
    struct chunk_block *last;
    char *write; /* the room that is left in the last sheet */
    char *write_end;
    size_t size; /* of all bytes, those referred to as well */
};

enum chunk_kind {
    CHUNK_BYTES,  /* final */
    CHUNK_STRING, /* the text of an RDB string, without its length */
};

void chunks_fini(struct chunks *chunks);

/* Slow path of chunks_append. */
void chunks_grow(struct chunks *chunks, size_t size);

static inline void chunks_append(struct chunks *chunks, struct bytes bytes)
{
    if (bytes.size == 0) return;
    if ((size_t)(chunks->write_end - chunks->write) < bytes.size) chunks_grow(chunks, bytes.size);
    memcpy(chunks->write, bytes.data, bytes.size);
    chunks->write += bytes.size;
    chunks->size += bytes.size;
}

void chunks_append_string(struct chunks *chunks, struct bytes text);
/* Takes a reference. */
void chunks_append_shared(struct chunks *chunks, enum chunk_kind part, struct shared *shared,
                          struct bytes bytes);
/* The front of `from`, at least `size` bytes if it has so many, goes to the end of `to`. */
void chunks_move(struct chunks *to, struct chunks *from, size_t size);

typedef void (*chunks_visit)(void *context, enum chunk_kind part, struct bytes bytes);
/* Shows all parts in their order, and frees them. */
void chunks_consume(struct chunks *chunks, chunks_visit visit, void *context);

#endif
