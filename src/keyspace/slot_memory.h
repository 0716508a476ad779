/* The memory that the keys of one slot take, measured in steps between which they may change. */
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

#endif
