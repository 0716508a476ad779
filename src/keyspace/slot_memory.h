/* The memory that keys take, measured in steps between which they may change. */
#ifndef EIR_KEYSPACE_SLOT_MEMORY_H
#define EIR_KEYSPACE_SLOT_MEMORY_H

#include "keyspace/keyspace.h"

/* The progress of measuring a slot's memory. It starts as all zero except for `slot`, and holds no
 * pointer into the keyspace. */
struct slot_memory_walk {
    uint32_t slot;
    uint32_t db;
    size_t bucket;
    uint64_t bytes;     /* memory measured so far, including the slot's hash tables */
    uint64_t key_count; /* the number of keys measured so far */
};

/* Continues to measure a slot's memory. Returns true when all databases are done, and false when
 * the work budget `effort` is used up. Each key and each sampled element of a collection costs one
 * unit. */
bool keyspace_measure_slot(const struct keyspace *keyspace, struct slot_memory_walk *walk,
                           int64_t *effort);

/* The progress of measuring all keys. It starts as all zero, and holds no pointer either. */
struct key_memory_walk {
    uint32_t db;
    uint32_t slot;
    size_t bucket;
};

struct key_memory {
    uint32_t db;
    struct bytes name; /* borrowed */
    uint64_t bytes;    /* including the key's share of its hash table */
    bool has_expiry;
};

/* Returns the effort that it has spent. It must not change the keyspace. */
typedef int64_t (*key_memory_visit)(void *context, const struct key_memory *key);

/* Like keyspace_measure_slot, but visits each key of all slots that are not hidden, also without a
 * cluster. A table that grows or shrinks meanwhile has a few keys visited twice or not at all. */
bool keyspace_measure_keys(const struct keyspace *keyspace, struct key_memory_walk *walk,
                           int64_t *effort, key_memory_visit visit, void *context);

#endif
