/* A draft: bytes of a snapshot on their way from the keyspace to the thread that finishes them.
 *
 * The loop's thread only copies. Strings that may be compressed are marked, long ones are not even
 * copied; a draft refers to nothing that can change, so any one thread may read and free it. Its
 * memory is no data, and does not count for maxmemory. */
#ifndef EIR_PERSIST_CHUNKS_H
#define EIR_PERSIST_CHUNKS_H

#include "base/output.h"

struct draft_sheet;

/* All zero is an empty one. */
struct draft {
    struct draft_sheet *first; /* owned */
    struct draft_sheet *last;
    char *write; /* the room that is left in the last sheet */
    char *write_end;
    size_t size; /* of all bytes, those referred to as well */
};

enum draft_part {
    DRAFT_BYTES,  /* final */
    DRAFT_STRING, /* the text of an RDB string, without its length */
};

void draft_fini(struct draft *draft);

/* Slow path of draft_append. */
void draft_grow(struct draft *draft, size_t size);

static inline void draft_append(struct draft *draft, struct bytes bytes)
{
    if (bytes.size == 0) return;
    if ((size_t)(draft->write_end - draft->write) < bytes.size) draft_grow(draft, bytes.size);
    memcpy(draft->write, bytes.data, bytes.size);
    draft->write += bytes.size;
    draft->size += bytes.size;
}

void draft_append_string(struct draft *draft, struct bytes text);
/* Takes a reference. */
void draft_append_shared(struct draft *draft, enum draft_part part, struct shared *shared,
                         struct bytes bytes);
/* The front of `from`, at least `size` bytes if it has so many, goes to the end of `to`. */
void draft_move(struct draft *to, struct draft *from, size_t size);

typedef void (*draft_visit)(void *context, enum draft_part part, struct bytes bytes);
/* Shows all parts in their order, and frees them. */
void draft_consume(struct draft *draft, draft_visit visit, void *context);

#endif
