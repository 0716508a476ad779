/* Growable blocks: chooses between pages and the allocator by size, and moves a block when it
 * crosses that size. */
#include "base/blocks.h"

#include "base/ensure.h"
#include "base/memory.h"
#include <string.h>

#define LARGE_PAGE     ((size_t)(2 * MIB))
#define LONG_MIN_BYTES LARGE_PAGE
/* A page size for rounding. It is a multiple of the base page size on every system. */
#define PAGE_BYTES ((size_t)(64 * KIB))

bool block_is_long(size_t size)
{
    return memory_has_pages() && size >= LONG_MIN_BYTES;
}

size_t block_size(size_t wanted)
{
    return block_is_long(wanted) ? (wanted + PAGE_BYTES - 1) / PAGE_BYTES * PAGE_BYTES
                                 : memory_class(wanted);
}

size_t block_size_growing(size_t wanted)
{
    return block_is_long(wanted) ? (wanted + LARGE_PAGE - 1) / LARGE_PAGE * LARGE_PAGE
                                 : memory_class(wanted);
}

void *block_resize(void *block, size_t before, size_t after)
{
    ensure(after > 0);
    if (block_is_long(before) && block_is_long(after))
        return memory_pages_resize(block, before, after);
    if (!block_is_long(before) && !block_is_long(after)) return memory_realloc(block, after);

    void *moved = block_is_long(after) ? memory_pages_resize(NULL, 0, after) : memory_alloc(after);
    if (before > 0) memcpy(moved, block, MIN(before, after));
    block_free(block, before);
    return moved;
}

void block_free(void *block, size_t size)
{
    if (!block_is_long(size)) {
        memory_free_sized(block, size);
        return;
    }
    memory_pages_resize(block, size, 0);
}
