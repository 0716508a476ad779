/* Free lists of small blocks for the Lua allocator.
 *
 * Each run creates a few tables and strings, and the collector frees thousands at once, more than
 * the allocator's thread cache holds. Calling the allocator for each took a tenth of a short
 * script's time. */
#ifndef EIR_SCRIPT_SPARES_H
#define EIR_SCRIPT_SPARES_H

#include "base/memory.h"
#include <string.h>

/* Sizes of small Lua blocks are rounded up to a multiple of this. The allocator's size classes have
 * the same step, so the rounding wastes nothing. */
#define SPARE_STEP     16
#define SPARE_SIZE_MAX 128
#ifdef EIR_SYSTEM_MALLOC
#define SPARES_BYTES_MAX 0 /* cache no freed blocks, because a sanitizer must see every free */
#else
#define SPARES_BYTES_MAX (256 * KIB)
#endif

struct spares {
    /* The head of the free list for each block size. Each free block points to the next. */
    void *first[SPARE_SIZE_MAX / SPARE_STEP + 1];
    size_t bytes;
};

static inline size_t spare_size(size_t size)
{
    return (size + SPARE_STEP - 1) / SPARE_STEP * SPARE_STEP;
}

static inline void *spares_alloc(struct spares *spares, size_t size)
{
    if (size > SPARE_SIZE_MAX) return memory_alloc(size);
    size = spare_size(size);
    void **block = spares->first[size / SPARE_STEP];
    if (block == NULL) return memory_alloc(size);
    spares->first[size / SPARE_STEP] = *block;
    spares->bytes -= size;
    return block;
}

static inline void spares_free(struct spares *spares, void *block, size_t size)
{
    if (size <= SPARE_SIZE_MAX) size = spare_size(size);
    if (size > SPARE_SIZE_MAX || spares->bytes + size > SPARES_BYTES_MAX) {
        memory_free_sized(block, size);
        return;
    }
    *(void **)block = spares->first[size / SPARE_STEP];
    spares->first[size / SPARE_STEP] = block;
    spares->bytes += size;
}

/* Allocates, resizes or frees a block of Lua's memory. As in lua_Alloc, a size of 0 means no
 * block. */
static inline void *spares_resize(struct spares *spares, void *block, size_t before, size_t after)
{
    if (before > SPARE_SIZE_MAX && after > SPARE_SIZE_MAX) return memory_realloc(block, after);
    void *moved = after > 0 ? spares_alloc(spares, after) : NULL;
    if (block == NULL) return moved;
    if (moved != NULL) memcpy(moved, block, MIN(before, after));
    spares_free(spares, block, before);
    return moved;
}

static inline void spares_clear(struct spares *spares)
{
    for (size_t size = SPARE_STEP; size <= SPARE_SIZE_MAX; size += SPARE_STEP)
        while (spares->first[size / SPARE_STEP] != NULL)
            memory_free_sized(spares_alloc(spares, size), size);
}

#endif
