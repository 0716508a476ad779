/* The prefixes of all indexes, so that a write costs only as much as the indexes that cover its
 * key, and a binary search. */
#ifndef EIR_SEARCH_PREFIXES_H
#define EIR_SEARCH_PREFIXES_H

#include "base/bytes.h"

struct catalog_entry;

struct index_prefix {
    uint32_t db;
    struct bytes text;           /* borrowed */
    struct catalog_entry *entry; /* borrowed */
    /* The nearest earlier prefix that this one begins with, or NULL. */
    const struct index_prefix *parent;
};

/* All zero is empty. */
struct prefixes {
    struct index_prefix *items; /* owned */
    size_t count, capacity;
    bool is_sorted;
};

void prefixes_fini(struct prefixes *prefixes); /* it is empty afterwards */
void prefixes_add(struct prefixes *prefixes, uint32_t db, struct bytes text,
                  struct catalog_entry *entry);
/* Must follow the last prefixes_add. */
void prefixes_sort(struct prefixes *prefixes);
/* Returns the longest prefix of the key, or NULL. Its parents are all the others. */
const struct index_prefix *prefixes_find(const struct prefixes *prefixes, uint32_t db,
                                         struct bytes key);

#endif
