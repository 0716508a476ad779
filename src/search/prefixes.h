/* The prefixes of the indexes of one database, so that a write costs only as much as the indexes
 * that cover its key, and a binary search. */
#ifndef EIR_SEARCH_PREFIXES_H
#define EIR_SEARCH_PREFIXES_H

#include "base/bytes.h"

struct catalog_entry;

struct index_prefix {
    struct catalog_entry *entry; /* borrowed */
    /* The nearest earlier prefix that this one begins with, or NULL. */
    const struct index_prefix *parent;
    size_t size;
    char text[];
};

/* All zero is empty, and so is one from which all have been removed. */
struct prefixes {
    struct index_prefix **items; /* owned, with the prefixes */
    size_t count, capacity;
};

/* Both take all prefixes of one index. */
void prefixes_add(struct prefixes *prefixes, const struct bytes *texts, size_t count,
                  struct catalog_entry *entry);
void prefixes_remove(struct prefixes *prefixes, const struct bytes *texts, size_t count,
                     const struct catalog_entry *entry);
/* Returns the longest prefix of the key, or NULL. Its parents are all the others, and no index is
 * among them twice. */
const struct index_prefix *prefixes_find(const struct prefixes *prefixes, struct bytes key);

#endif
