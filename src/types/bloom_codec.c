/* Reading and writing the binary forms of Bloom filters. All numbers are little-endian.
 *
 * RedisBloom's header:
 *
 *   | count 8 | filters 4 | flags 4 | expansion 4 |                        and for each filter:
 *   | size 8 | bits 8 | count 8 | rate 8 | bits per item 8 | hashes 4 | capacity 8 | log2 1 |
 *
 * valkey-bloom's bitmap, and its payload:
 *
 *   | 1 | size 8 | hashes 4 | seed 32 | bits |
 *
 *   | 1 | expansion 4 | rate 8 | ratio 8 | random seed 1 | filters 8 |     and for each filter:
 *   | length of the bitmap 8 | bitmap | count 8 | capacity 8 |
 */
#include "types/bloom_codec.h"

#include "base/ensure.h"
#include "types/bloom_reader.h"

#include <math.h>

#define HEADER_FILTER_SIZE  53
#define BITMAP_VERSION      1
#define PAYLOAD_HEAD_SIZE   30
#define PAYLOAD_FILTER_SIZE (24 + BLOOM_BITMAP_HEAD_SIZE)

static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "numbers are copied as they stand");

static void put_number(struct buffer *into, uint64_t number, size_t size)
{
    buffer_append(into, bytes_of(&number, size));
}

static void put_double(struct buffer *into, double number)
{
    buffer_append(into, bytes_of(&number, sizeof(number)));
}

/* Input that yields zeros once it has run out, so that only its end needs a check. */
struct bloom_input {
    struct bytes rest;
    bool is_short;
};

static struct bytes take_bytes(struct bloom_input *input, uint64_t size)
{
    input->is_short |= size > input->rest.size;
    if (input->is_short) return BYTES_EMPTY;
    struct bytes taken = bytes_of(input->rest.data, size);
    input->rest = bytes_from(input->rest, size);
    return taken;
}

static uint64_t take_number(struct bloom_input *input, size_t size)
{
    uint64_t number = 0;
    struct bytes taken = take_bytes(input, size);
    if (taken.size > 0) memcpy(&number, taken.data, taken.size);
    return number;
}

static double take_double(struct bloom_input *input)
{
    uint64_t bits = take_number(input, sizeof(bits));
    double number;
    memcpy(&number, &bits, sizeof(number));
    return number;
}

static enum bloom_fault finish(enum bloom_fault fault, struct bloom **bloom)
{
    if (!fault) return BLOOM_OK;
    bloom_destroy(*bloom);
    *bloom = NULL;
    return fault;
}

/* ---- RedisBloom ---- */

void bloom_header_write(const struct bloom *bloom, struct buffer *into)
{
    const struct bloom_sums *sums = bloom_sums(bloom);
    put_number(into, sums->count, 8);
    put_number(into, sums->filter_count, 4);
    put_number(into, bloom_shape(bloom)->flags, 4);
    put_number(into, bloom_shape(bloom)->expansion, 4);
    for (size_t i = 0; i < sums->filter_count; i++) {
        const struct bloom_filter *filter = bloom_filter_at(bloom, i);
        put_number(into, filter->size, 8);
        put_number(into, filter->bit_count, 8);
        put_number(into, filter->count, 8);
        put_double(into, filter->rate);
        put_double(into, filter->bits_per_item);
        put_number(into, filter->hash_count, 4);
        put_number(into, filter->capacity, 8);
        put_number(into, filter->modulus_log2, 1);
    }
}

enum bloom_fault bloom_append_redis(struct bloom **bloom, const struct bloom_shape *shape,
                                    const struct bloom_filter *filter, const char *bits,
                                    const struct bloom_limits *limits)
{
    /* RedisBloom's loader demands this, and would refuse a whole snapshot for one such key. */
    if (filter->hash_count != ceil(BLOOM_REDIS_LN2 * filter->bits_per_item)) return BLOOM_MALFORMED;
    enum bloom_fault fault = BLOOM_OK;
    if (*bloom == NULL) {
        struct bloom_shape whole = *shape;
        double requested = filter->rate / BLOOM_REDIS_RATIO;
        whole.kind = BLOOM_REDIS;
        whole.ratio = BLOOM_REDIS_RATIO;
        whole.rate = bloom_scales(shape) && requested < 1 ? requested : filter->rate;
        fault = bloom_begin(&whole, bloom);
    }
    return fault ? fault : bloom_append(*bloom, filter, bits, limits);
}

enum bloom_fault bloom_header_read(struct bytes header, const struct bloom_limits *limits,
                                   struct bloom **bloom)
{
    struct bloom_input input = { .rest = header };
    struct bloom_shape shape = { 0 };
    *bloom = NULL;
    (void)take_number(&input, 8); /* the key's count is the sum of those of its filters */
    uint64_t count = take_number(&input, 4);
    shape.flags = (uint32_t)take_number(&input, 4);
    shape.expansion = (uint32_t)take_number(&input, 4);
    if (input.is_short || count == 0 || input.rest.size != count * HEADER_FILTER_SIZE)
        return BLOOM_MALFORMED;

    enum bloom_fault fault = BLOOM_OK;
    while (!fault && input.rest.size > 0) {
        struct bloom_filter filter;
        filter.size = take_number(&input, 8);
        filter.bit_count = take_number(&input, 8);
        filter.count = take_number(&input, 8);
        filter.rate = take_double(&input);
        filter.bits_per_item = take_double(&input);
        filter.hash_count = (uint32_t)take_number(&input, 4);
        filter.capacity = take_number(&input, 8);
        filter.modulus_log2 = (uint8_t)take_number(&input, 1);
        fault = bloom_append_redis(bloom, &shape, &filter, NULL, limits);
    }
    return finish(fault, bloom);
}

/* ---- valkey-bloom ---- */

bool bloom_has_random_seed(const struct bloom *bloom)
{
    return memcmp(bloom_shape(bloom)->seed, bloom_fixed_seed, BLOOM_SEED_SIZE) != 0;
}

void bloom_bitmap_head_write(const struct bloom *bloom, size_t index, struct buffer *into)
{
    put_number(into, BITMAP_VERSION, 1);
    put_number(into, bloom_filter_at(bloom, index)->size, 8);
    put_number(into, bloom_filter_at(bloom, index)->hash_count, 4);
    buffer_append(into, bytes_of(bloom_shape(bloom)->seed, BLOOM_SEED_SIZE));
}

enum bloom_fault bloom_append_valkey(struct bloom **bloom, const struct bloom_stored *stored,
                                     struct bloom_filter filter, struct bytes bitmap,
                                     const struct bloom_limits *limits)
{
    struct bloom_input input = { .rest = bitmap };
    uint64_t version = take_number(&input, 1);
    filter.size = take_number(&input, 8);
    filter.hash_count = (uint32_t)take_number(&input, 4);
    struct bytes seed = take_bytes(&input, BLOOM_SEED_SIZE);
    if (input.is_short || version != BITMAP_VERSION || filter.size != input.rest.size)
        return BLOOM_MALFORMED;
    if (*bloom == NULL) {
        struct bloom_shape shape = stored->shape;
        shape.kind = BLOOM_VALKEY;
        memcpy(shape.seed, seed.data, seed.size);
        if (bloom_begin(&shape, bloom)) return BLOOM_MALFORMED;
        if (bloom_has_random_seed(*bloom) && !stored->has_random_seed) return BLOOM_MALFORMED;
    }
    /* An item is hashed once for all filters, so they must have one seed. */
    if (memcmp(bloom_shape(*bloom)->seed, seed.data, seed.size) != 0) return BLOOM_MALFORMED;
    /* A snapshot has only the count of the last filter, and takes the others to be exactly full.
     * The last one becomes such a filter when the key grows. */
    uint64_t index = bloom_sums(*bloom)->filter_count;
    if (filter.count > filter.capacity) return BLOOM_MALFORMED;
    if (index + 1 < stored->filter_count && filter.count < filter.capacity) return BLOOM_MALFORMED;
    filter.bit_count = 8 * filter.size;
    filter.rate = bloom_rate_at(bloom_shape(*bloom), index);
    return bloom_append(*bloom, &filter, input.rest.data, limits);
}

size_t bloom_payload_size(const struct bloom *bloom)
{
    const struct bloom_sums *sums = bloom_sums(bloom);
    return PAYLOAD_HEAD_SIZE + sums->filter_count * PAYLOAD_FILTER_SIZE + sums->size;
}

void bloom_payload_write(const struct bloom *bloom, struct value_reader *reader,
                         struct buffer *into)
{
    const struct bloom_shape *shape = bloom_shape(bloom);
    ensure(shape->kind == BLOOM_VALKEY);
    size_t end = into->size + bloom_payload_size(bloom);
    (void)buffer_reserve(into, bloom_payload_size(bloom));
    put_number(into, BLOOM_PAYLOAD_VERSION, 1);
    put_number(into, shape->expansion, 4);
    put_double(into, shape->rate);
    put_double(into, shape->ratio);
    put_number(into, bloom_has_random_seed(bloom), 1);
    put_number(into, bloom_sums(bloom)->filter_count, 8);
    struct bloom_walk walk = { 0 };
    for (size_t i = 0; i < bloom_sums(bloom)->filter_count; i++) {
        const struct bloom_filter *filter = bloom_filter_at(bloom, i);
        put_number(into, BLOOM_BITMAP_HEAD_SIZE + filter->size, 8);
        bloom_bitmap_head_write(bloom, i, into);
        while (walk.index == i) buffer_append(into, bloom_walk_next(bloom, reader, &walk));
        put_number(into, filter->count, 8);
        put_number(into, filter->capacity, 8);
    }
    ensure(into->size == end);
}

enum bloom_fault bloom_payload_read(struct bytes payload, const struct bloom_limits *limits,
                                    struct bloom **bloom)
{
    struct bloom_input input = { .rest = payload };
    struct bloom_stored stored = { 0 };
    *bloom = NULL;
    uint64_t version = take_number(&input, 1);
    stored.shape.expansion = (uint32_t)take_number(&input, 4);
    stored.shape.rate = take_double(&input);
    stored.shape.ratio = take_double(&input);
    stored.has_random_seed = take_number(&input, 1) != 0;
    stored.filter_count = take_number(&input, 8);
    if (version != BLOOM_PAYLOAD_VERSION || stored.filter_count == 0) return BLOOM_MALFORMED;

    enum bloom_fault fault = BLOOM_OK;
    for (uint64_t i = 0; i < stored.filter_count && !fault; i++) {
        struct bloom_filter filter = { 0 };
        struct bytes bitmap = take_bytes(&input, take_number(&input, 8));
        filter.count = take_number(&input, 8);
        filter.capacity = take_number(&input, 8);
        fault = input.is_short ? BLOOM_MALFORMED
                               : bloom_append_valkey(bloom, &stored, filter, bitmap, limits);
    }
    if (!fault && input.rest.size > 0) fault = BLOOM_MALFORMED;
    return finish(fault, bloom);
}
