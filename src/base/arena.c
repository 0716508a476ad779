/* The blocks of an arena. They grow with it, so a small arena stays small, and a large one has few
 * blocks to free. */
#include "base/arena.h"

#include "base/ensure.h"
#include "base/memory.h"

/* The first block holds a usual query, or its plan. */
#define BLOCK_SIZE_MIN ((size_t)(2 * KIB))
#define BLOCK_SIZE_MAX ((size_t)(256 * KIB))

struct arena_block {
    struct arena_block *next; /* owned */
    alignas(ARENA_ALIGNMENT) char data[];
};

/* A large piece gets a block of its own, and leaves the room to small ones. So the room that is
 * given up for a new block is less than a quarter of that block. */
size_t arena_block_size(const struct arena *arena, size_t piece_size)
{
    size_t usual = MIN(BLOCK_SIZE_MIN + arena->bytes / 2, BLOCK_SIZE_MAX);
    if (usual == BLOCK_SIZE_MIN && piece_size <= usual / 4) return usual; /* a class already */
    return memory_class(piece_size > usual / 4 ? sizeof(struct arena_block) + piece_size : usual);
}

void *arena_grow(struct arena *arena, size_t piece_size)
{
    size_t size = arena_block_size(arena, piece_size);
    ensure(size >= sizeof(struct arena_block) + piece_size);
    struct arena_block *block = memory_alloc(size);
    block->next = arena->blocks;
    arena->blocks = block;
    arena->bytes += size;
    size_t rest = size - sizeof(*block) - piece_size;
    if (rest > arena->room_size) {
        arena->room = block->data + piece_size;
        arena->room_size = rest;
    }
    return block->data;
}

void arena_fini(struct arena *arena)
{
    for (struct arena_block *block = arena->blocks, *next; block != NULL; block = next) {
        next = block->next;
        memory_free(block);
    }
    *arena = (struct arena){ 0 };
}
