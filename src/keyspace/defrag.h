/* Compaction: keys move off memory that is to be vacated (base/slabs.h says which). */
#ifndef EIR_KEYSPACE_DEFRAG_H
#define EIR_KEYSPACE_DEFRAG_H

#include "keyspace/keyspace.h"
#include "types/vacate.h"

/* Far more keys than a bucket has: it holds fifteen on average just before it splits. */
#define DEFRAG_LARGE_MAX 64

/* A key whose value takes more than one step. It is remembered by its hash, because it may move to
 * another bucket or be deleted in between. */
struct defrag_large {
    uint64_t hash;
    bool is_moved; /* some allocation of it has been */
};

/* A place among all keys; all zero is the first. Keys that come while the walk is under way may be
 * left out. */
struct defrag_walk {
    uint32_t db;
    uint32_t slot;
    size_t bucket;
    /* The keys of the bucket before it that are not finished. The cursor is in the last one. */
    struct defrag_large large[DEFRAG_LARGE_MAX];
    size_t large_count;
    struct vacate_cursor cursor;
};

struct defrag_counts {
    uint64_t moved, left;           /* blocks of memory */
    uint64_t keys_moved, keys_left; /* keys of which one was moved, or none */
};

/* Looks at about `count` allocations and adds to the counts. False when all were looked at.
 * Pointers to entries and into values are not valid any more, except those of snapshots. */
bool keyspace_defrag_step(struct keyspace *keyspace, struct defrag_walk *walk, size_t count,
                          struct defrag_counts *counts);

#endif
