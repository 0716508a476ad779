/* Sums memory or CPU time by database, hash tag, prefix and so on, in bounded memory. */
#ifndef EIR_NODE_CORE_USAGE_TALLY_H
#define EIR_NODE_CORE_USAGE_TALLY_H

#include "base/hash.h"
#include "base/heavy_hitters.h"
#include "base/usage.h"

/* A report has so many rows of each kind for memory, and as many for CPU time. */
#define TALLY_ROWS_MAX 100u

enum tally_unit { TALLY_BYTES, TALLY_NS_PER_S };

struct usage_tally {
    enum tally_unit unit;
    struct hash_key hash_key;
    struct heavy_hitters kinds[USAGE_KIND_COUNT];
};

struct tallied {
    uint32_t db;
    uint64_t amount;
    bool is_unevictable;
};

void tally_init(struct usage_tally *tally, enum tally_unit unit, struct hash_key hash_key);
void tally_fini(struct usage_tally *tally);
void tally_add(struct usage_tally *tally, enum usage_kind kind, struct bytes name,
               const struct tallied *tallied);
/* Adds to the key's hash tag, to its prefixes and to the key. Returns how many those are. */
size_t tally_add_key(struct usage_tally *tally, struct bytes key, const struct tallied *tallied);
/* Adds the largest sums to the report as rows, and leaves the tally empty. */
void tally_take_rows(struct usage_tally *tally, struct usage_report *report);

#endif
