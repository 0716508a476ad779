/* Allocation for the parts of an index, which add what they take to a sum of the caller's. So the
 * size of an index is known at all times, without a walk. */
#ifndef EIR_SEARCH_INDEX_COUNTED_H
#define EIR_SEARCH_INDEX_COUNTED_H

#include "base/slabs.h"

static inline void *counted_alloc(size_t *bytes, size_t size)
{
    *bytes += slabs_class(size);
    return slabs_alloc(size);
}

static inline void counted_free(size_t *bytes, void *block, size_t size)
{
    *bytes -= slabs_class(size);
    slabs_free(block, size);
}

/* A size of 0 stands for no block, which is NULL. */
static inline void *counted_resize(size_t *bytes, void *block, size_t before, size_t after)
{
    if (before == after) return block;
    if (before == 0) return counted_alloc(bytes, after);
    if (after == 0) {
        counted_free(bytes, block, before);
        return NULL;
    }
    *bytes += slabs_class(after) - slabs_class(before);
    return slabs_resize(block, before, after);
}

#endif
