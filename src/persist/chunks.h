/* Encoded chunks: snapshot bytes passed from the main thread to the snapshot writer's thread.
 *
 * The main thread only copies. It marks strings that may be compressed, and references long ones
 * instead of copying them. Chunks refer to nothing mutable, so any one thread may read and free
 * them. Their memory does not count toward maxmemory. */
#ifndef EIR_PERSIST_CHUNKS_H
#define EIR_PERSIST_CHUNKS_H

#include "base/output.h"

struct chunk_block;

/* A queue of encoded snapshot bytes. A zeroed struct is empty. */
struct chunks {
    struct chunk_block *first; /* owned; the first block of the queue */
    struct chunk_block *last;
    char *write; /* free space in the last block */
    char *write_end;
    size_t size; /* total bytes, including long strings that are referenced instead of copied */
};

enum chunk_kind {
    CHUNK_BYTES,       /* bytes that go into the snapshot as they are */
    CHUNK_STRING,      /* the content of an RDB string, without its length prefix */
    CHUNK_STRING_SIZE, /* a size_t: the length of an RDB string that follows in pieces */
    CHUNK_STRING_PIECE,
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

void chunks_append_marked(struct chunks *chunks, enum chunk_kind part, struct bytes bytes);
/* Appends bytes without copying them, and holds a reference to `shared`, which owns them. */
void chunks_append_shared(struct chunks *chunks, enum chunk_kind part, struct shared *shared,
                          struct bytes bytes);
/* Moves at least `size` bytes (or all) from the front of `from` to the end of `to`. */
void chunks_move(struct chunks *to, struct chunks *from, size_t size);

typedef void (*chunks_visit)(void *context, enum chunk_kind part, struct bytes bytes);
/* Passes each piece of the encoded snapshot bytes to `visit`, in order, and frees them. */
void chunks_consume(struct chunks *chunks, chunks_visit visit, void *context);

#endif
