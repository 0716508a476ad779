/* Bloom filters: sizes and bits as the modules have them, rates, limits, and readers. */
#include "base/memory.h"
#include "base/murmur.h"
#include "base/prng.h"
#include "types/bloom_codec.h"
#include "types/bloom_reader.h"
#include "types/value.h"

#include <stdio.h>

static struct bloom_shape shape_of(enum bloom_kind kind, double rate, uint32_t expansion)
{
    struct bloom_shape shape = { .kind = kind, .rate = rate, .ratio = 0.5, .expansion = expansion };
    if (kind == BLOOM_REDIS) shape.flags = BLOOM_UNROUNDED | BLOOM_WIDE_HASH;
    if (kind == BLOOM_VALKEY) memcpy(shape.seed, bloom_fixed_seed, BLOOM_SEED_SIZE);
    return shape;
}

static struct bloom *create(struct bloom_shape shape, uint64_t capacity)
{
    struct bloom *bloom;
    ck_assert_int_eq(bloom_create(&shape, capacity, &BLOOM_LIMITS_WIDEST, &bloom), BLOOM_OK);
    return bloom;
}

static struct bytes item_of(const char *prefix, uint64_t number)
{
    static char text[40];
    return bytes_of(text, (size_t)snprintf(text, sizeof(text), "%s%ju", prefix, (uintmax_t)number));
}

static void add(struct bloom *bloom, struct bytes item)
{
    if (bloom_add(bloom, item) != BLOOM_MUST_GROW) return;
    ensure(bloom_grow(bloom, &BLOOM_LIMITS_WIDEST) == BLOOM_OK);
    ensure(bloom_add(bloom, item) == BLOOM_ADDED);
}

static void print_positions(const struct bloom *bloom, struct buffer *into)
{
    struct bytes bits = bloom_bits_from(bloom, 0);
    for (size_t at = 0; at < 8 * bits.size; at++)
        if (bits.data[at / 8] >> at % 8 & 1) buffer_printf(into, " %zu", at);
    buffer_append_byte(into, '\0');
}

/* These were seen in RedisBloom 8.8, and in the hash library of valkey-bloom. */
static const struct {
    enum bloom_kind kind;
    uint64_t capacity;
    double rate;
    uint64_t size;
    const char *item, *positions;
} samples[] = {
    { BLOOM_REDIS, 100, 0.01, 144, "apple", " 57 298 358 539 727 780 968 1021" },
    { BLOOM_REDIS, 100, 0.01, 144, "", " 138 223 366 451 536 764 849 1077" },
    { BLOOM_REDIS, 100, 0.01, 144, "a longer item, 23 bytes", " 56 68 432 444 456 820 832 844" },
    { BLOOM_VALKEY, 100, 0.01, 120, "apple", " 88 362 442 450 538 626 714" },
    { BLOOM_VALKEY, 100, 0.01, 120, "", " 38 238 418 580 598 618 798" },
    { BLOOM_VALKEY, 100, 0.01, 120, "a longer item, 23 bytes", " 230 330 378 734 786 834 860" },
    { BLOOM_VALKEY, 200, 0.005, 276, "apple", " 138 442 746 826 952 1090 1394 1698" },
    { BLOOM_VALKEY, 1000000, 0.001, 1797199, "apple",
      " 671266 979930 1944994 2253658 6397600 7068866 8342594 8651258 10233650 13466466" },
};

TEST_LOOP(an_item_has_the_bits_that_its_module_gives_it, 0, COUNT_OF(samples))
{
    struct bloom *bloom =
        create(shape_of(samples[_i].kind, samples[_i].rate, 2), samples[_i].capacity);
    struct buffer text = { 0 };
    ck_assert_uint_eq(bloom_sums(bloom)->size, samples[_i].size);
    ck_assert_int_eq(bloom_add(bloom, bytes_text(samples[_i].item)), BLOOM_ADDED);
    ck_assert_int_eq(bloom_add(bloom, bytes_text(samples[_i].item)), BLOOM_PRESENT);
    print_positions(bloom, &text);
    ck_assert_str_eq(text.data, samples[_i].positions);
    buffer_fini(&text);
    bloom_destroy(bloom);
}

TEST(an_old_key_of_redis_has_the_narrow_hash_and_a_power_of_two_of_bits)
{
    struct bloom_filter filter = { .size = 80, .bit_count = 640, .capacity = 9, .rate = 0.25 };
    filter.bits_per_item = 2.8;
    filter.hash_count = 2;
    filter.modulus_log2 = 9;
    struct bloom *bloom = NULL;
    ck_assert_int_eq(bloom_append_redis(&bloom, &(struct bloom_shape){ .expansion = 2 }, &filter,
                                        NULL, &BLOOM_LIMITS_WIDEST),
                     BLOOM_OK);
    uint32_t first = murmur_32(0x9747b28c, BYTES("apple"));
    uint32_t positions[] = { first % 512, (first + murmur_32(first, BYTES("apple"))) % 512 };
    char bits[80] = { 0 };
    for (size_t i = 0; i < 2; i++) bits[positions[i] / 8] |= (char)(1 << positions[i] % 8);
    add(bloom, BYTES("apple"));
    ck_assert(bytes_equal(bloom_bits_from(bloom, 0), bytes_of(bits, sizeof(bits))));
    bloom_destroy(bloom);
}

TEST(the_default_keys_have_the_sizes_that_their_modules_report)
{
    struct bloom_limits limits = bloom_client_limits(&value_rules_preset.bloom, BLOOM_VALKEY);
    struct bloom_shape shape = shape_of(BLOOM_VALKEY, 0.01, 2);
    enum bloom_fault obstacle;
    ck_assert_uint_eq(bloom_capacity_max(&shape, 100, &limits, &obstacle), 26214300);
    ck_assert_int_eq(obstacle, BLOOM_TOO_LARGE);
    for (enum bloom_kind kind = 0; kind < BLOOM_KIND_COUNT; kind++) {
        struct bloom *bloom = create(shape_of(kind, 0.01, 2), 100);
        ck_assert_uint_eq(bloom_size(kind, bloom_sums(bloom)), kind == BLOOM_REDIS ? 240 : 384);
        bloom_destroy(bloom);
    }
}

/* ---- Rates ---- */

/* So many false positives are expected in each measurement, which is then exact to about 7 %. */
#define EXPECTED_HITS 200

static const struct {
    double rate;
    uint64_t capacity;
    uint32_t expansion;
    uint64_t filter_count; /* that are filled */
} rates[] = {
    { 0.25, 5, 1, 20 },   { 0.25, 5000, 0, 1 }, { 0.1, 1, 2, 8 },      { 0.01, 100, 2, 7 },
    { 0.01, 1, 2, 7 },    { 0.01, 2, 1, 12 },   { 0.01, 20000, 0, 1 }, { 0.01, 2000, 4, 3 },
    { 0.001, 100, 2, 5 }, { 0.001, 3, 0, 1 },   { 0.001, 10, 1, 6 },   { 0.0001, 100, 2, 2 },
};

TEST_LOOP(no_item_is_missing_and_false_positives_keep_their_rate, 0, 2 * COUNT_OF(rates))
{
    size_t row = (size_t)_i / 2;
    struct bloom_shape shape = shape_of(_i % 2, rates[row].rate, rates[row].expansion);
    uint64_t capacity = rates[row].capacity, count = 0, found = 0;
    ck_assert_int_eq(bloom_fit(&shape, &capacity), BLOOM_OK);
    struct bloom *bloom = create(shape, capacity);
    const struct bloom_sums *sums = bloom_sums(bloom);
    while (sums->filter_count < rates[row].filter_count || sums->count < sums->capacity)
        add(bloom, item_of("in:", count++));
    for (uint64_t i = 0; i < count; i++) ensure(bloom_contains(bloom, item_of("in:", i)));
    for (uint64_t i = 0; i < (uint64_t)(EXPECTED_HITS / rates[row].rate); i++)
        found += bloom_contains(bloom, bytes_of(&i, sizeof(i)));
    ck_assert_uint_le(found, EXPECTED_HITS * 5 / 4);
    bloom_destroy(bloom);
}

TEST(a_key_that_keeps_its_rate_is_made_as_it_was_asked_for)
{
    static const uint64_t capacities[] = { 100, 1000, 1000000, 1000000000 };
    for (size_t i = 0; i < COUNT_OF(capacities); i++) {
        struct bloom_shape shape = shape_of(BLOOM_REDIS, 0.01, 2);
        uint64_t capacity = capacities[i];
        ck_assert_int_eq(bloom_fit(&shape, &capacity), BLOOM_OK);
        ck_assert_uint_eq(capacity, capacities[i]);
        ck_assert_double_eq(shape.rate, 0.01);
    }
}

TEST(the_rates_of_all_filters_add_up_to_the_requested_one_at_any_ratio)
{
    static const double ratios[] = { 0.01, 0.5, 0.9, 0.999 };
    for (size_t i = 0; i < COUNT_OF(ratios); i++) {
        struct bloom_shape shape = shape_of(BLOOM_VALKEY, 0.01, 1);
        uint64_t capacity = 10000;
        double sum = 0;
        shape.ratio = ratios[i];
        ck_assert_int_eq(bloom_fit(&shape, &capacity), BLOOM_OK);
        for (uint64_t index = 0; index < 10000; index++) sum += bloom_rate_at(&shape, index);
        ck_assert_double_le(sum, 0.0101);
    }
}

/* ---- Limits ---- */

TEST(a_filter_beyond_a_limit_takes_no_memory)
{
    struct bloom *bloom;
    memory_peak_reset();
    size_t before = memory_used();
    for (enum bloom_kind kind = 0; kind < BLOOM_KIND_COUNT; kind++) {
        struct bloom_shape shape = shape_of(kind, 0.01, 2);
        struct bloom_limits limits = bloom_client_limits(&value_rules_preset.bloom, kind);
        ck_assert_int_eq(bloom_create(&shape, 1 << 29, &limits, &bloom), BLOOM_TOO_LARGE);
        ck_assert_int_eq(bloom_create(&shape, INT64_MAX, &BLOOM_LIMITS_WIDEST, &bloom),
                         BLOOM_NOT_STORABLE);
        ck_assert_ptr_null(bloom);
        ck_assert_uint_eq(bloom_totals_read(kind).count, 0);
    }
    ck_assert_uint_lt(memory_peak(), before + MIB);
}

TEST_LOOP(a_key_that_cannot_grow_stays_as_it_was, 0, BLOOM_KIND_COUNT)
{
    struct bloom_limits limits = bloom_client_limits(&value_rules_preset.bloom, _i);
    struct bloom *bloom = create(shape_of(_i, 0.01, 1), 1);
    enum bloom_fault fault;
    while ((fault = bloom_grow(bloom, &limits)) == BLOOM_OK) continue;
    ck_assert_int_eq(fault, BLOOM_TOO_MANY_HASHES);
    ck_assert_uint_le(bloom_sums(bloom)->hash_count, limits.hash_count_max);
    ck_assert_uint_ge(bloom_sums(bloom)->filter_count, 350);
    while ((fault = bloom_grow(bloom, &BLOOM_LIMITS_WIDEST)) == BLOOM_OK) continue;
    ck_assert_int_eq(fault, BLOOM_RATE_TOO_LOW);
    struct bloom *copy = value_copy(VALUE_BLOOM, bloom);
    ck_assert_mem_eq(bloom_sums(copy), bloom_sums(bloom), sizeof(struct bloom_sums));
    bloom_destroy(copy);
    bloom_destroy(bloom);
}

/* ---- Payloads ---- */

/* Cuts a payload at each length, and sets each of its bytes to several values. What is accepted
 * must be usable. */
TEST_LOOP(a_damaged_payload_is_refused_or_usable, 0, BLOOM_KIND_COUNT)
{
    struct bloom_limits limits = { MIB, UINT64_MAX, UINT64_MAX };
    struct bloom *bloom = create(shape_of(_i, 0.01, 2), 2), *loaded;
    struct buffer payload = { 0 };
    for (uint64_t i = 0; i < 5; i++) add(bloom, item_of("", i));
    if (_i == BLOOM_REDIS) bloom_header_write(bloom, &payload);
    if (_i == BLOOM_VALKEY) bloom_payload_write(bloom, NULL, &payload);
    typeof(bloom_header_read) *read = _i == BLOOM_REDIS ? bloom_header_read : bloom_payload_read;
    size_t refused = 0;
    for (size_t at = 0; at < payload.size; at++) {
        ck_assert_int_eq(read(bytes_of(payload.data, at), &limits, &loaded), BLOOM_MALFORMED);
        char old = payload.data[at];
        for (int byte = 0; byte < 256; byte += 51) {
            payload.data[at] = (char)byte;
            refused += read(buffer_bytes(&payload), &limits, &loaded) != BLOOM_OK;
            if (loaded == NULL) continue;
            if (bloom_add(loaded, BYTES("new")) != BLOOM_MUST_GROW)
                ck_assert(bloom_contains(loaded, BYTES("new")));
            bloom_destroy(loaded);
        }
        payload.data[at] = old;
    }
    ck_assert_uint_gt(refused, payload.size);
    bloom_destroy(bloom);
    buffer_fini(&payload);
    ck_assert_uint_eq(bloom_totals_read(_i).count, 0);
}

/* ---- Readers ---- */

static void append_pages(const struct bloom *bloom, struct value_reader *reader,
                         struct bloom_walk *walk, size_t count, struct buffer *into)
{
    for (struct bytes page; count-- > 0 && (page = bloom_walk_next(bloom, reader, walk)).size > 0;)
        buffer_append(into, page);
}

TEST_LOOP(a_reader_yields_the_bits_of_its_moment, 0, 12)
{
    struct prng prng;
    struct buffer wanted = { 0 }, yielded = { 0 };
    struct bloom_walk walk = { 0 };
    size_t kept = 0;
    uint64_t next = 0;
    prng_init(&prng, (uint64_t)_i);
    struct bloom *bloom = create(shape_of(_i % 2, 0.01, 2), 10000);
    while (next < 12000) add(bloom, item_of("", next++));
    append_pages(bloom, NULL, &(struct bloom_walk){ 0 }, SIZE_MAX, &wanted);
    struct value_reader *reader = value_reader_open(VALUE_BLOOM, bloom, &kept);
    while (reader->left > 0) {
        for (uint64_t left = prng_below(&prng, _i < 6 ? 9000 : 90); left > 0; left--)
            add(bloom, item_of("", next++));
        if (_i % 3 == 0) {
            static const char zeros[9000];
            uint64_t offset = prng_below(&prng, bloom_sums(bloom)->size);
            size_t size = MIN(bloom_bits_from(bloom, offset).size, sizeof(zeros));
            bloom_overwrite(bloom, offset, bytes_of(zeros, size));
        }
        append_pages(reader->value, reader, &walk, 1, &yielded);
    }
    ck_assert(bytes_equal(buffer_bytes(&yielded), buffer_bytes(&wanted)));
    value_reader_close(VALUE_BLOOM, reader);
    ck_assert_uint_eq(kept, 0);
    bloom_destroy(bloom);
    buffer_fini(&wanted);
    buffer_fini(&yielded);
}

TEST(writes_beside_a_reader_copy_no_pages)
{
    struct bloom *bloom = create(shape_of(BLOOM_REDIS, 0.01, 2), 10000000);
    size_t kept = 0;
    struct value_reader *reader = value_reader_open(VALUE_BLOOM, bloom, &kept);
    /* These items set bits on every page of the filter's 13 MB. */
    for (uint64_t i = 0; i < 10000; i++) add(bloom, item_of("", i));
    ck_assert_uint_lt(kept, bloom_sums(bloom)->size / 30);
    value_reader_close(VALUE_BLOOM, reader);
    bloom_destroy(bloom);
}
