/* The sizes of Bloom filters, and their limits.
 *
 * A primary sends only the items, so a replica has to compute the same sizes, also if it is the
 * real module. Therefore each formula has the module's own constants and order of operations. */
#include "base/ensure.h"
#include "types/bloom_inside.h"

#include <float.h>
#include <math.h>

/* A snapshot holds a filter as one string of under 4 GiB. BF.LOAD holds a whole key so. */
#define STORED_SIZE_MAX ((UINT64_C(1) << 32) - 1024)
/* valkey-bloom reaches about 600,000 filters within its default memory limit. */
#define FILTER_COUNT_MAX (UINT64_C(1) << 22)
/* The sums of capacities and counts are replied as signed integers. */
#define CAPACITY_MAX (UINT64_C(1) << 62)
/* At its defaults, valkey-bloom refuses a snapshot that has a larger key. */
#define VALKEY_SIZE_MAX (128 * MIB)
/* RedisBloom has no limit. Without maxmemory a filter gets that of a string, so that one short
 * command cannot exhaust the machine's memory. */
#define REDIS_SIZE_MAX (512 * MIB)

static uint64_t size_max_of(const struct bloom_rules *rules, enum bloom_kind kind)
{
    if (rules->size_max != 0) return rules->size_max;
    if (kind == BLOOM_VALKEY) return VALKEY_SIZE_MAX;
    return MAX(rules->maxmemory, (uint64_t)REDIS_SIZE_MAX);
}

struct bloom_limits bloom_client_limits(const struct bloom_rules *rules, enum bloom_kind kind)
{
    return (struct bloom_limits){ .size_max = size_max_of(rules, kind),
                                  .memory_max = UINT64_MAX,
                                  .hash_count_max = BLOOM_CLIENT_HASH_COUNT_MAX };
}

/* The constants are the sizes of each module's own structures. */
uint64_t bloom_size(enum bloom_kind kind, const struct bloom_sums *sums)
{
    if (kind == BLOOM_REDIS) return 32 + 64 * sums->filter_count + sums->size;
    uint64_t slots = sums->filter_count <= 1 ? 1 : 4;
    while (slots < sums->filter_count) slots *= 2;
    return 48 + 8 * slots + 208 * sums->filter_count + sums->size;
}

/* The power is computed by multiplications, since the result of pow differs between libraries. */
double bloom_rate_at(const struct bloom_shape *shape, uint64_t index)
{
    /* RedisBloom begins with half the rate, so that the rates of all filters add up to it. */
    if (shape->kind == BLOOM_REDIS && bloom_scales(shape)) index++;
    double power = 1;
    for (double square = shape->ratio; index > 0; index /= 2, square *= square)
        if (index % 2 == 1) power *= square;
    return shape->rate * power;
}

/* An old key may ask for sizes that are powers of two. Its new filters do not get them: each filter
 * has its own modulus, so RedisBloom reads them all the same. */
static enum bloom_fault size_as_redis(struct bloom_filter *filter)
{
    if (filter->rate <= 0) return BLOOM_RATE_TOO_LOW;
    filter->bits_per_item = -log(filter->rate) / 0.480453013918201;
    double bits = (double)filter->capacity * filter->bits_per_item;
    if (bits > 8.0 * (double)STORED_SIZE_MAX) return BLOOM_NOT_STORABLE;
    filter->size = (MAX((uint64_t)bits, UINT64_C(1)) + 63) / 64 * 8;
    filter->hash_count = (uint32_t)ceil(BLOOM_REDIS_LN2 * filter->bits_per_item);
    return BLOOM_OK;
}

static enum bloom_fault size_as_valkey(struct bloom_filter *filter)
{
    if (filter->rate <= DBL_MIN) return BLOOM_RATE_TOO_LOW;
    double items = (double)filter->capacity;
    double size = ceil(items * log(filter->rate) / (-8 * (M_LN2 * M_LN2)));
    if (size > (double)STORED_SIZE_MAX) return BLOOM_NOT_STORABLE;
    filter->size = (uint64_t)size;
    filter->hash_count = (uint32_t)MAX(round(8 * size / items * M_LN2), 1.0);
    return BLOOM_OK;
}

enum bloom_fault bloom_plan(const struct bloom_shape *shape, uint64_t index,
                            const struct bloom_filter *last, uint64_t capacity,
                            struct bloom_filter *next)
{
    *next = (struct bloom_filter){ .capacity = capacity, .rate = bloom_rate_at(shape, index) };
    if (last != NULL) {
        if (!bloom_scales(shape)) return BLOOM_FULL;
        if (last->capacity > CAPACITY_MAX / shape->expansion) return BLOOM_CAPACITY_TOO_HIGH;
        next->capacity = last->capacity * shape->expansion;
        /* RedisBloom stores the rate of each filter, and not the requested one. */
        if (shape->kind == BLOOM_REDIS) next->rate = last->rate * shape->ratio;
    }
    ensure(next->capacity > 0);
    ensure(next->rate < 1);
    enum bloom_fault fault =
        shape->kind == BLOOM_REDIS ? size_as_redis(next) : size_as_valkey(next);
    next->bit_count = 8 * next->size;
    return fault;
}

enum bloom_fault bloom_sums_add(struct bloom_sums *sums, enum bloom_kind kind,
                                const struct bloom_filter *filter,
                                const struct bloom_limits *limits)
{
    if (filter->size > STORED_SIZE_MAX) return BLOOM_NOT_STORABLE;
    if (filter->capacity > CAPACITY_MAX - sums->capacity) return BLOOM_CAPACITY_TOO_HIGH;
    struct bloom_sums after = { .filter_count = sums->filter_count + 1,
                                .size = sums->size + filter->size,
                                .capacity = sums->capacity + filter->capacity,
                                .count = sums->count + filter->count,
                                .hash_count = sums->hash_count + filter->hash_count };
    uint64_t size = bloom_size(kind, &after);
    if (size > limits->size_max) return BLOOM_TOO_LARGE;
    if (kind == BLOOM_VALKEY && size > STORED_SIZE_MAX) return BLOOM_NOT_STORABLE;
    if (after.hash_count > limits->hash_count_max || after.filter_count > FILTER_COUNT_MAX)
        return BLOOM_TOO_MANY_HASHES;
    if (size > limits->memory_max) return BLOOM_NO_MEMORY;
    *sums = after;
    return BLOOM_OK;
}

uint64_t bloom_capacity_max(const struct bloom_shape *shape, uint64_t capacity,
                            const struct bloom_limits *limits, enum bloom_fault *obstacle)
{
    struct bloom_sums sums = { 0 };
    struct bloom_filter last = { 0 }, next;
    for (*obstacle = BLOOM_OK; *obstacle == BLOOM_OK; last = next) {
        uint64_t index = sums.filter_count;
        *obstacle = bloom_plan(shape, index, index == 0 ? NULL : &last, capacity, &next);
        if (*obstacle == BLOOM_OK) *obstacle = bloom_sums_add(&sums, shape->kind, &next, limits);
    }
    return sums.capacity;
}
