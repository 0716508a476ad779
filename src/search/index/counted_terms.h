/* The latest counts of common terms' live documents, so that few queries have to repeat them. */
#ifndef EIR_SEARCH_INDEX_COUNTED_TERMS_H
#define EIR_SEARCH_INDEX_COUNTED_TERMS_H

#include "search/index/counted.h"
#include <string.h>

/* A count is used until one document has changed for so many that it has counted. */
#define DOCS_PER_CHANGE 1024

struct counted_term {
    const void *postings; /* only compared. Before its memory is reused, all its documents change */
    uint64_t change_count, doc_count;
};

/* All zero is empty. A term has one place, which it takes from any other. */
struct counted_terms {
    struct counted_term *items; /* owned */
    size_t count;
};

/* Follows the size of the index. Its counts are lost if it has to change its own. */
static inline void counted_terms_fit(struct counted_terms *terms, uint64_t record_count,
                                     size_t *bytes)
{
    size_t count = (size_t)MIN(record_count / DOCS_PER_CHANGE, (uint64_t)4096);
    size_t size = sizeof(*terms->items);
    if (count <= 2 * terms->count && 2 * count >= terms->count) return;
    terms->items = counted_resize(bytes, terms->items, terms->count * size, count * size);
    terms->count = count;
    if (count > 0) memset(terms->items, 0, count * size);
}

/* NULL if there is no place. */
static inline struct counted_term *counted_terms_place(const struct counted_terms *terms,
                                                       const void *postings)
{
    uint64_t hash = (uint64_t)(uintptr_t)postings * 0x9e3779b97f4a7c15 >> 32;
    return terms->count == 0 ? NULL : &terms->items[hash * terms->count >> 32];
}

#endif
