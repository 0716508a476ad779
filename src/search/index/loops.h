/* The inner loops of a query, by the vector instructions that this processor has. All sets of loops
 * give the same results, bit for bit. */
#ifndef EIR_SEARCH_INDEX_LOOPS_H
#define EIR_SEARCH_INDEX_LOOPS_H

#include "base/units.h"
#include <endian.h>
#include <string.h>

/* Numbers of `bits` bits each, the lowest bit first. They come in groups of eight, and 16 bytes
 * beyond the last group may be read. */
struct packed {
    const uint8_t *data;
    unsigned bits; /* at most 57 */
};

static inline size_t packed_size(size_t count, unsigned bits)
{
    return (count + 7) / 8 * bits;
}

static inline uint64_t packed_at(struct packed numbers, size_t index)
{
    uint64_t word;
    size_t bit = index * numbers.bits;
    memcpy(&word, numbers.data + bit / 8, sizeof(word));
    return le64toh(word) >> bit % 8 & (((uint64_t)1 << numbers.bits) - 1);
}

/* The offsets of a batch at the places from `start` to before `end`. */
struct offset_run {
    const uint32_t *offsets;
    uint32_t start, end;
};

struct bit_run {
    const uint64_t *words;
    uint32_t count;   /* of the words */
    unsigned skipped; /* so many bits of the first word do not count */
};

/* Every scorer gives a term of frequency f, in a document of this length, the share
 * (scale * f / (saturation * f + base + per_length * length) + lead) * weight. */
struct share_rule {
    double scale, saturation, base, per_length, lead, weight;
};

struct index_loops {
    /* Writes the running sums of the numbers, to each of which `step` is added. It writes whole
     * groups of eight. */
    void (*sum_packed)(struct packed numbers, uint32_t count, uint32_t step, uint32_t *sums);
    uint32_t (*count_below)(const uint32_t *offsets, uint32_t count, uint32_t bound);
    /* Seeks each offset, with `shift` added, among the others. Writes the places of each that is
     * found on both sides, and returns their number. It may write one place more. */
    uint32_t (*find)(struct offset_run sought, uint32_t shift, struct offset_run among,
                     uint8_t *sought_places, uint8_t *among_places);
    /* Writes the offsets of the set bits of as many whole words as `count_max` has room for, and
     * returns their number. It sets the run's count to those words, and may write 4 offsets more.
     */
    uint32_t (*list_bits)(struct bit_run *run, uint32_t *offsets, uint32_t count_max);
    /* Turns frequencies into shares, of single precision. */
    void (*share)(const struct share_rule *rule, double *values, const double *lengths,
                  uint32_t count);
    /* Writes the places of the values that are at least `min`, and returns their number. */
    uint32_t (*select)(const double *values, uint32_t count, double min, uint8_t *places);
};

/* Returns the sets that this processor can run, the fastest at rank 0, and the scalar one last.
 * NULL follows that. */
const struct index_loops *index_loops_at(size_t rank);

#endif
