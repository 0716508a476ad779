/* The bits of a Bloom filter, a page at a time. */
#ifndef EIR_TYPES_BLOOM_READER_H
#define EIR_TYPES_BLOOM_READER_H

#include "types/bloom.h"

struct value_reader;

#define BLOOM_PAGE_SIZE ((size_t)8192)

/* Where the next page begins. All zero is the start of a key. */
struct bloom_walk {
    size_t index;   /* of the filter */
    uint64_t start; /* within that filter */
};

/* Yields the next page, which lies within one filter; empty after the last. With a reader, `bloom`
 * must be the reader's value, and the bits are those of the time when it opened. They are borrowed
 * until the next call or write. */
struct bytes bloom_walk_next(const struct bloom *bloom, struct value_reader *reader,
                             struct bloom_walk *walk);

#endif
