/* The layout of a Bloom filter, which only the files types/bloom*.c see. */
#ifndef EIR_TYPES_BLOOM_INSIDE_H
#define EIR_TYPES_BLOOM_INSIDE_H

#include "types/bloom.h"
#include "types/value_reader.h"

/* A filter with its bits. Bit b is bit b % 8, from the lowest, of byte b / 8. */
struct bloom_bitmap {
    uint8_t *bits;       /* owned */
    uint64_t modulus;    /* positions are below this */
    uint64_t reciprocal; /* UINT64_MAX / modulus, which replaces a division for each position */
    uint64_t offset;     /* the sum of the sizes of the filters before this one */
    struct bloom_filter filter;
};

struct bloom {
    struct bloom_bitmap *bitmaps; /* owned; sums.filter_count of them */
    struct value_reader *readers;
    struct bloom_sums sums;
    size_t bits_memory; /* what the allocator has given for all bits */
    struct bloom_shape shape;
};

/* ---- bloom_sizes.c ---- */

/* A lookup tests at most so many bits, which takes about 0.1 ms. At the default rate this allows
 * 354 filters. */
#define BLOOM_CLIENT_HASH_COUNT_MAX 65536

/* Plans the filter that follows `last`, or with NULL the first one, which has `capacity`. */
NODISCARD enum bloom_fault bloom_plan(const struct bloom_shape *shape, uint64_t index,
                                      const struct bloom_filter *last, uint64_t capacity,
                                      struct bloom_filter *next);
/* Adds a filter to the sums, unless the key would then pass a limit. */
NODISCARD enum bloom_fault bloom_sums_add(struct bloom_sums *sums, enum bloom_kind kind,
                                          const struct bloom_filter *filter,
                                          const struct bloom_limits *limits);

/* ---- bloom_reader.c ---- */

struct value_reader *bloom_reader_open(void *value);
void bloom_reader_close(struct value_reader *reader);
/* Tells the readers that a clear bit of the filter at `index` is about to be set. */
void bloom_readers_before_set(struct bloom *bloom, size_t index, uint64_t position);
/* The same for `size` bytes from `start` in that filter, which are about to be overwritten. */
void bloom_readers_before_overwrite(struct bloom *bloom, size_t index, uint64_t start, size_t size);

#endif
