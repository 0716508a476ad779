/* An array in pages of a few megabytes. Growing it copies at most one page, and the kernel can back
 * each with huge pages, which matters to whoever reads items at random. */
#ifndef EIR_SEARCH_VECTOR_PAGED_ARRAY_H
#define EIR_SEARCH_VECTOR_PAGED_ARRAY_H

#include "base/units.h"

struct paged_array {
    char **pages; /* owned; only a single page can be shorter than a whole one */
    size_t item_size;
    unsigned shift;  /* a whole page has 2^shift items */
    size_t capacity; /* of all pages, in items */
    size_t bytes;
};

/* A whole page has at most `page_size_max` bytes, and more than half as many. */
void paged_array_init(struct paged_array *array, size_t item_size, size_t page_size_max);
/* Makes room for `count` items, or gives room back. It keeps those items, and may move them. New
 * ones are not initialized. An array that is fitted to 0 has no memory. */
void paged_array_fit(struct paged_array *array, size_t count);

static inline void *paged_array_at(const struct paged_array *array, size_t index)
{
    size_t within = index & (((size_t)1 << array->shift) - 1);
    return array->pages[index >> array->shift] + within * array->item_size;
}

#endif
