/* Finding keys that snapshots have twice, in memory that does not grow with their number.
 *
 * Each key is noted by a fingerprint of 112 bits. Those of more than about 200,000 keys go to a
 * temporary file, at 16 bytes each. */
#ifndef EIR_TOOLS_COMMON_DUPLICATES_H
#define EIR_TOOLS_COMMON_DUPLICATES_H

#include "base/bytes.h"
#include "base/err.h"

struct duplicates;

struct duplicates_found {
    uint64_t count;  /* surplus copies of keys: all but the first of each */
    size_t parts[2]; /* the two snapshots that hold one of the duplicate keys; may be equal */
    uint64_t fingerprint[2]; /* identifies one of the duplicate keys */
};

/* Creates a detector of duplicate keys. `table_size` is how many key fingerprints it compares at
 * once: a power of two, or 0 for the default. */
struct duplicates *duplicates_create(size_t table_size);
void duplicates_destroy(struct duplicates *duplicates); /* does nothing if given NULL */
void duplicates_add(struct duplicates *duplicates, size_t part_index, uint64_t db,
                    struct bytes key);
/* Searches for duplicates after the last key was added. An error comes from the temporary file. */
NODISCARD enum err duplicates_find(struct duplicates *duplicates, struct duplicates_found *found);
/* Whether `key` in database `db` is the duplicate key whose fingerprint duplicates_find has put in
 * `found`. */
bool duplicates_is_key(const struct duplicates *duplicates, const struct duplicates_found *found,
                       uint64_t db, struct bytes key);

#endif
