/* An arena: pieces of memory that are cut from a few blocks, and all freed together. */
#ifndef EIR_BASE_ARENA_H
#define EIR_BASE_ARENA_H

#include "base/units.h"

#define ARENA_ALIGNMENT ((size_t)8)

/* All zero is empty. */
struct arena {
    struct arena_block *blocks; /* owned; the newest first */
    char *room;
    size_t room_size;
    size_t bytes; /* that the blocks take from the allocator */
};

void arena_fini(struct arena *arena); /* empty again */

/* For the two functions below, when the room is too small for a piece. */
size_t arena_block_size(const struct arena *arena, size_t piece_size);
void *arena_grow(struct arena *arena, size_t piece_size) __attribute__((returns_nonnull));

/* Even an empty piece has an address of its own. */
static inline size_t arena_piece_size(size_t size)
{
    return size == 0 ? ARENA_ALIGNMENT : (size + ARENA_ALIGNMENT - 1) & ~(ARENA_ALIGNMENT - 1);
}

/* How much arena_alloc would add to `bytes`, so that a caller can check its limit first. */
static inline size_t arena_growth(const struct arena *arena, size_t size)
{
    size = arena_piece_size(size);
    return size <= arena->room_size ? 0 : arena_block_size(arena, size);
}

/* The memory is not zeroed. */
static inline void *arena_alloc(struct arena *arena, size_t size)
{
    size = arena_piece_size(size);
    if (size > arena->room_size) return arena_grow(arena, size);
    arena->room += size;
    arena->room_size -= size;
    return arena->room - size;
}

#endif
