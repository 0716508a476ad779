/* The first capacity and rate of a new key, chosen so that it keeps the rate that was asked for.
 *
 * The modules' formulas alone do not keep it. The rates of valkey-bloom's filters add up to more
 * than the first one. And both modules derive all positions of an item from two numbers, so a
 * filter of m bits has up to 1/m false positives on top of its rate, however many hashes it has.
 * Sizes and hashes must stay the modules' own, which leaves only the two parameters to change. */
#include "types/bloom_inside.h"

#include <math.h>

/* How far the estimated rate may exceed the requested one: in an average key, and in an unlucky
 * one. */
#define TOLERANCE_AVERAGE 1.1
#define TOLERANCE_UNLUCKY 1.25
/* The bits that are set vary from key to key. The estimate allows for so many standard
 * deviations. */
#define DEVIATIONS 3
/* How often the rate is halved in order to keep the requested capacity. Each halving costs a hash
 * and 1.44 bits for every item, also in later filters, whereas a larger capacity costs only once.
 */
#define HALVINGS_MAX             8
#define HALVINGS_NON_SCALING_MAX 64
/* A request for a small filter must not take a node's memory by surprise. So its size is raised to
 * this at most, or to twice what was asked for. */
#define RAISED_SIZE_MAX (128 * MIB)

/* The false positives that come from deriving all positions from two numbers. An absent item may
 * have a step that repeats a few positions, or the start and step of an item that was added.
 *
 * The sums wrap around at 2^64, which breaks most such patterns, unless the number of bits is a
 * power of two or a small multiple of one. In that case the positions of one item may also fill a
 * whole cycle. The constants bound what simulations gave for 8 to 80 hashes. They are
 * generous for valkey-bloom, whose second position is outside the pattern. */
static double rate_of_patterns(const struct bloom_filter *filter)
{
    double bits = (double)filter->bit_count, hashes = filter->hash_count;
    double odd_factor = (double)(filter->bit_count >> __builtin_ctzll(filter->bit_count));
    double patterns = MIN(6 / hashes + 1.2 / odd_factor, 1.4);
    if (odd_factor < 2 * hashes) patterns += 0.5 * hashes * hashes / bits;
    return patterns / bits;
}

/* The rate of a full filter with independent positions, and how much higher it is in an unlucky
 * key. */
static double rate_when_full(const struct bloom_filter *filter, double *excess)
{
    double bits = (double)filter->bit_count, hashes = filter->hash_count;
    double load = hashes * (double)filter->capacity / bits;
    /* An item that is a false positive is not counted, so those that are set more bits. */
    load /= 1 - MIN(pow(-expm1(-load), hashes) / hashes, 0.9);
    double clear = exp(-load);
    double deviation = sqrt(MAX(clear * (1 - (1 + load) * clear), 0.0) / bits);
    double rate = pow(1 - clear, hashes);
    *excess = pow(MIN(1 - clear + DEVIATIONS * deviation, 1.0), hashes) - rate;
    return rate;
}

/* Whether a key keeps the rate however far it grows. The limit on its size is left out, because an
 * operator may raise it. */
static bool keeps_rate(const struct bloom_shape *shape, uint64_t capacity, double wanted)
{
    const struct bloom_limits limits = { UINT64_MAX, UINT64_MAX, BLOOM_CLIENT_HASH_COUNT_MAX };
    struct bloom_sums sums = { 0 };
    struct bloom_filter last = { 0 }, next;
    double rate = 0, spread = 0;
    for (uint64_t index = 0;; index++, last = next) {
        if (bloom_plan(shape, index, index == 0 ? NULL : &last, capacity, &next) ||
            bloom_sums_add(&sums, shape->kind, &next, &limits))
            return index > 0;
        double excess;
        rate += rate_when_full(&next, &excess) + rate_of_patterns(&next);
        spread = hypot(spread, excess);
        if (rate > TOLERANCE_AVERAGE * wanted || rate + spread > TOLERANCE_UNLUCKY * wanted)
            return false;
    }
}

/* Halves the rate of the shape until a key keeps the wanted one. False leaves it unchanged. */
static bool lower_rate(struct bloom_shape *shape, uint64_t capacity, double wanted,
                       unsigned halvings_max)
{
    struct bloom_shape tried = *shape;
    for (unsigned i = 0; i <= halvings_max; i++, tried.rate /= 2) {
        if (!keeps_rate(&tried, capacity, wanted)) continue;
        *shape = tried;
        return true;
    }
    return false;
}

enum bloom_fault bloom_fit(struct bloom_shape *shape, uint64_t *capacity)
{
    double wanted = shape->rate;
    bool scales = bloom_scales(shape);
    /* RedisBloom's own formula begins with a share of the rate, and valkey-bloom's does not. */
    if (shape->kind == BLOOM_VALKEY && scales) shape->rate *= 1 - shape->ratio;
    struct bloom_filter first;
    enum bloom_fault fault = bloom_plan(shape, 0, NULL, *capacity, &first);
    if (fault) return fault;
    if (lower_rate(shape, *capacity, wanted, scales ? HALVINGS_MAX : HALVINGS_NON_SCALING_MAX))
        return BLOOM_OK;

    uint64_t size_max = MAX(2 * first.size, (uint64_t)RAISED_SIZE_MAX);
    do {
        *capacity += 1 + *capacity / 4;
        if (bloom_plan(shape, 0, NULL, *capacity, &first) || first.size > size_max)
            return BLOOM_RATE_NOT_KEPT;
    } while (!lower_rate(shape, *capacity, wanted, 1));
    return BLOOM_OK;
}
