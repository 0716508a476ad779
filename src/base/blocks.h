/* Growable blocks, for data that is received or built incrementally.
 *
 * A long block has its own pages. Growing it remaps them and copies nothing, and the kernel can
 * back it with huge pages; without those, page faults cost more than all other work on a long
 * value. A shorter block comes from the allocator. The size alone determines which kind a block is,
 * so any thread that knows the size may free it. */
#ifndef EIR_BASE_BLOCKS_H
#define EIR_BASE_BLOCKS_H

#include "base/units.h"

/* Whether a block of the given size has its own pages. */
bool block_is_long(size_t size);
/* Rounds a size up to a valid block size. block_resize and block_free accept only such sizes. */
size_t block_size(size_t wanted);
/* Like block_size, for a block that will grow further. Rounds to whole huge pages, because a
 * partial huge page at the end of a block stays backed by small pages once it is touched. */
size_t block_size_growing(size_t wanted);
void *block_resize(void *block, size_t before, size_t after) __attribute__((returns_nonnull));
void block_free(void *block, size_t size);

#endif
