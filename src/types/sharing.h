/* A block of memory that a live stream may share with frozen copies of it (stream_freeze).
 *
 * A shared block is never written. The live stream replaces it by a copy first, and the old block
 * counts as snapshot memory from then on. The counts are not atomic, so the live stream must not be
 * freed on another thread while it has frozen copies. */
#ifndef EIR_TYPES_SHARING_H
#define EIR_TYPES_SHARING_H

#include "base/memory.h"

/* The first member of a block from memory_alloc. All zero: the block has one owner. */
struct sharing {
    uint32_t other_owners : 31;
    uint32_t is_kept : 1; /* only frozen copies own the block */
};

static inline bool sharing_is_shared(const struct sharing *block)
{
    return __builtin_expect(block->other_owners > 0, 0);
}

/* One owner gives the block up. The last one frees it. */
static inline void sharing_release(struct sharing *block, bool is_owner_frozen)
{
    if (!sharing_is_shared(block)) {
        if (block->is_kept) memory_waits(MEMORY_SNAPSHOTS, -(int64_t)memory_usable(block));
        memory_free(block);
        return;
    }
    block->other_owners--;
    if (is_owner_frozen) return;
    block->is_kept = true;
    memory_waits(MEMORY_SNAPSHOTS, (int64_t)memory_usable(block));
}

#endif
