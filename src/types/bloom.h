/* A scalable Bloom filter, bit for bit as RedisBloom or valkey-bloom keeps it.
 *
 * A key is a list of filters, and has an item if any of them has all the item's bits. An item is
 * added to the last filter. When that is full, a larger one with a lower rate is appended. */
#ifndef EIR_TYPES_BLOOM_H
#define EIR_TYPES_BLOOM_H

#include "base/bytes.h"
#include "base/err.h"
#include "types/bloom_rules.h"
#include "types/module_type.h"

#define BLOOM_SEED_SIZE 32
/* valkey-bloom's seed without bf.bloom-use-random-seed. */
extern const char bloom_fixed_seed[BLOOM_SEED_SIZE];

/* RedisBloom multiplies the bits per item by this, to get the number of hashes. */
#define BLOOM_REDIS_LN2 0.693147180559945

/* RedisBloom's flags. A key of valkey-bloom's kind has none. */
enum bloom_flag {
    BLOOM_UNROUNDED = 1, /* sizes are not rounded to a power of two */
    BLOOM_WIDE_HASH = 4, /* MurmurHash64A; old keys have MurmurHash2 */
    BLOOM_NON_SCALING = 8,
};

/* What never changes in a key. */
struct bloom_shape {
    enum bloom_kind kind;
    uint32_t flags; /* enum bloom_flag */
    uint32_t expansion;
    double rate, ratio; /* as in bloom_parameters */
    char seed[BLOOM_SEED_SIZE];
};

/* One filter of a key, without its bits. */
struct bloom_filter {
    uint64_t size; /* of the bits, in bytes */
    uint64_t bit_count;
    uint64_t capacity, count;
    double rate;
    double bits_per_item; /* only RedisBloom stores this */
    uint32_t hash_count;
    uint8_t modulus_log2; /* old keys of RedisBloom use only this power of two of their bits */
};

/* Sums over the filters of a key. */
struct bloom_sums {
    uint64_t filter_count, size, capacity, count, hash_count;
};

enum bloom_fault {
    BLOOM_OK,
    BLOOM_FULL, /* the key does not scale */
    BLOOM_TOO_LARGE,
    BLOOM_NOT_STORABLE, /* no file format could hold the key */
    BLOOM_NO_MEMORY,
    BLOOM_TOO_MANY_HASHES,
    BLOOM_RATE_TOO_LOW,
    BLOOM_RATE_NOT_KEPT,
    BLOOM_CAPACITY_TOO_HIGH,
    BLOOM_MALFORMED,
    BLOOM_FAULT_COUNT
};

/* What a key may grow to. The sizes are those of bloom_size. */
struct bloom_limits {
    uint64_t size_max;       /* beyond it: BLOOM_TOO_LARGE */
    uint64_t memory_max;     /* beyond it: BLOOM_NO_MEMORY */
    uint64_t hash_count_max; /* of all filters together, which bounds the work for one item */
};
/* For data that a server has accepted before. */
#define BLOOM_LIMITS_WIDEST ((struct bloom_limits){ UINT64_MAX, UINT64_MAX, UINT64_MAX })
/* The limits for a client, apart from what maxmemory leaves. */
struct bloom_limits bloom_client_limits(const struct bloom_rules *rules, enum bloom_kind kind);

/* ---- Sizes (bloom_sizes.c) ---- */

static inline bool bloom_scales(const struct bloom_shape *shape)
{
    return shape->expansion > 0 && !(shape->flags & BLOOM_NON_SCALING);
}

/* What BF.INFO of the key's own module calls Size. */
uint64_t bloom_size(enum bloom_kind kind, const struct bloom_sums *sums);
/* The rate of the filter at `index` in a key of this shape. */
double bloom_rate_at(const struct bloom_shape *shape, uint64_t index);
/* The capacity that a key of this shape and first capacity can grow to, and what stops it. */
uint64_t bloom_capacity_max(const struct bloom_shape *shape, uint64_t capacity,
                            const struct bloom_limits *limits, enum bloom_fault *obstacle);

/* ---- Rates (bloom_rate.c) ---- */

/* Turns the rate and capacity that a client asks for into those of a new key that keeps that rate
 * however far it grows. The rate may fall, and the capacity rise. */
NODISCARD enum bloom_fault bloom_fit(struct bloom_shape *shape, uint64_t *capacity);

/* ---- A key ---- */

struct bloom;

/* Creates a key with one empty filter. */
NODISCARD enum bloom_fault bloom_create(const struct bloom_shape *shape, uint64_t capacity,
                                        const struct bloom_limits *limits, struct bloom **bloom);
/* For loaders: a key without filters, which bloom_append has to give one before any other use. */
NODISCARD enum bloom_fault bloom_begin(const struct bloom_shape *shape, struct bloom **bloom);
/* Checks a filter from outside and appends it. Its bits are all clear if `bits` is NULL. */
NODISCARD enum bloom_fault bloom_append(struct bloom *bloom, const struct bloom_filter *filter,
                                        const char *bits, const struct bloom_limits *limits);
void bloom_destroy(struct bloom *bloom); /* NULL is allowed */

const struct bloom_shape *bloom_shape(const struct bloom *bloom);
const struct bloom_sums *bloom_sums(const struct bloom *bloom);
const struct bloom_filter *bloom_filter_at(const struct bloom *bloom, size_t index);
struct module_totals bloom_totals_read(enum bloom_kind kind);

static inline enum module_type bloom_module_type(enum bloom_kind kind)
{
    return kind == BLOOM_REDIS ? MODULE_REDIS_BLOOM : MODULE_VALKEY_BLOOM;
}

bool bloom_contains(const struct bloom *bloom, struct bytes item);
enum bloom_addition { BLOOM_PRESENT, BLOOM_ADDED, BLOOM_MUST_GROW };
enum bloom_addition bloom_add(struct bloom *bloom, struct bytes item);
/* Appends the next filter, after BLOOM_MUST_GROW. */
NODISCARD enum bloom_fault bloom_grow(struct bloom *bloom, const struct bloom_limits *limits);
/* Asks the CPU for the cache lines of an item, if the key is too large to be in its cache. */
void bloom_prefetch(const struct bloom *bloom, struct bytes item);

/* The next two functions take an offset into the bits of all filters, one after the other. This one
 * borrows the bytes from there to the end of their filter; none beyond the last. */
struct bytes bloom_bits_from(const struct bloom *bloom, uint64_t offset);
/* `bits` must be no longer than bloom_bits_from at that offset. */
void bloom_overwrite(struct bloom *bloom, uint64_t offset, struct bytes bits);

#endif
