/* The memory that the keys of a backup take on this node, and whether they fit into maxmemory. */
#ifndef EIR_NODE_RESTORE_FOOTPRINT_H
#define EIR_NODE_RESTORE_FOOTPRINT_H

#include "base/units.h"

/* The memory that a set of keys takes. All zero stands for no keys. */
struct footprint {
    uint64_t bytes;
    uint64_t volatile_bytes; /* how much of `bytes` is taken by unprotected keys with an expiry */
    uint64_t largest_bytes;  /* the memory of the largest key, with its value */
    uint64_t protected_bytes; /* how much is taken by keys of noeviction-databases */
};

/* A key of noeviction-databases is FOOTPRINT_PROTECTED, even if it has an expiry. */
enum footprint_key { FOOTPRINT_LASTING, FOOTPRINT_VOLATILE, FOOTPRINT_PROTECTED };

enum footprint_eviction { EVICTS_NO_KEY, EVICTS_VOLATILE_KEYS, EVICTS_ANY_KEY };

struct footprint_room {
    uint64_t limit_bytes; /* the node's maxmemory; 0: no limit */
    uint64_t base_bytes;  /* the node's memory use at startup */
    /* The node's memory use before the restore, including the keys that the backup will replace. */
    uint64_t used_bytes;
    enum footprint_eviction eviction;
};

void footprint_add(struct footprint *footprint, uint64_t bytes, enum footprint_key kind);
/* Returns the memory of the keys that may not be evicted. */
uint64_t footprint_kept_bytes(const struct footprint *footprint, enum footprint_eviction eviction);
/* Returns the least memory that the node takes, when it has evicted all that it may. */
uint64_t footprint_least_bytes(const struct footprint *footprint,
                               const struct footprint_room *room);
bool footprint_fits(const struct footprint *footprint, const struct footprint_room *room);

#endif
