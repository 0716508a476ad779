/* An array in pages, so that growing it copies at most one of them. */
#ifndef EIR_SEARCH_VECTOR_PAGED_ARRAY_H
#define EIR_SEARCH_VECTOR_PAGED_ARRAY_H

#include "base/units.h"

#define CACHE_LINE_SIZE 64
/* The processor fetches the rest of a longer item by itself. */
#define ITEM_PREFETCH_MAX (2 * KIB)

struct paged_array {
    char **pages; /* owned; only a single page can be shorter than a whole one */
    size_t item_size;
    size_t page_item_count; /* of a whole page */
    uint64_t reciprocal;    /* 2^64 divided by that, rounded up */
    size_t capacity;        /* of all pages, in items */
    size_t bytes;
};

void paged_array_init(struct paged_array *array, size_t item_size);
/* Makes room for `count` items, or gives room back. It keeps those items, and may move them. New
 * ones are not initialized. An array that is fitted to 0 has no memory. */
void paged_array_fit(struct paged_array *array, size_t count);

/* The product divides exactly for 32 bits (Lemire and others, 2019), and faster than a division. */
static inline void *paged_array_at(const struct paged_array *array, uint32_t index)
{
    size_t page = (size_t)((unsigned __int128)array->reciprocal * index >> 64);
    return array->pages[page] + (index - page * array->page_item_count) * array->item_size;
}

/* Fetches an item into the cache. The number of steps does not depend on where the item begins,
 * which would be mispredicted. */
static inline __attribute__((always_inline)) void paged_array_prefetch(
    const struct paged_array *array, const void *item)
{
    size_t size = MIN(array->item_size, ITEM_PREFETCH_MAX);
    for (size_t at = 0; at < size; at += CACHE_LINE_SIZE)
        __builtin_prefetch((const char *)item + at);
    if (size % CACHE_LINE_SIZE != 0) __builtin_prefetch((const char *)item + size - 1);
}

#endif
