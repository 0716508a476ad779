/* A Bloom filter as the value of a key: its filters, and where an item's bits are.
 *
 * Both kinds hash an item twice, and derive all its positions from those two numbers. So an item is
 * hashed once for all filters of a key. */
#include "base/ensure.h"
#include "base/hash.h"
#include "base/memory.h"
#include "base/murmur.h"
#include "types/bloom_inside.h"
#include "types/vacate.h"
#include "types/value_kind.h"

#define REDIS_SEED     UINT64_C(0xc6a4a7935bd1e995)
#define REDIS_SEED_OLD 0x9747b28cu
/* The largest prime below 2^64, by which valkey-bloom reduces all but its first two numbers. */
#define VALKEY_PRIME (UINT64_MAX - 58)

/* A rate of 2^-k takes k hashes, and the smallest double is 2^-1074. Rounding adds a few. */
#define HASH_COUNT_MAX 1100

/* A smaller filter is in the CPU's cache as a rule. */
#define PREFETCH_SIZE_MIN (256 * KIB)
/* Half of a full filter's bits are clear, so the search for an absent item mostly ends within this
 * many positions. */
#define PREFETCH_EARLIER 3
#define PREFETCH_MAX     24 /* cache lines for one item */

/* Freeing this many bytes counts as one allocation. */
#define FREE_UNIT (64 * KIB)
/* Larger bits have pages of their own, so moving them would gain nothing. */
#define VACATE_SIZE_MAX (16 * KIB)

const char bloom_fixed_seed[BLOOM_SEED_SIZE] = {
    '\x59', '\x0f', '\xf5', '\x22', '\xea', '\x78', '\x11', '\xda', '\xa7', '\x14', '\xd8',
    '\x09', '\x3b', '\x3e', '\x7b', '\xd9', '\x1d', '\x89', '\x8a', '\x73', '\x3e', '\x98',
    '\x88', '\x87', '\x30', '\x7f', '\x97', '\xcd', '\x28', '\x07', '\x33', '\x83',
};

/* The counts are atomic: keys are created on one thread, but freed on any. */
static struct module_totals totals[BLOOM_KIND_COUNT];

struct module_totals bloom_totals_read(enum bloom_kind kind)
{
    return (struct module_totals){ __atomic_load_n(&totals[kind].count, __ATOMIC_RELAXED),
                                   totals[kind].created };
}

/* ---- Creating ---- */

/* False also for what is not a number. */
static bool is_fraction(double value)
{
    return value > 0 && value < 1;
}

enum bloom_fault bloom_begin(const struct bloom_shape *shape, struct bloom **bloom)
{
    ensure(shape->kind < BLOOM_KIND_COUNT);
    if (!is_fraction(shape->rate) || !is_fraction(shape->ratio)) return BLOOM_MALFORMED;
    *bloom = memory_alloc(sizeof(**bloom));
    **bloom = (struct bloom){ .shape = *shape };
    totals[shape->kind].created++;
    __atomic_fetch_add(&totals[shape->kind].count, 1, __ATOMIC_RELAXED);
    return BLOOM_OK;
}

/* Whether all positions lie within the bits, and the work for an item is bounded. */
static bool is_usable(const struct bloom_filter *filter)
{
    if (filter->bit_count == 0 || (filter->bit_count - 1) / 8 >= filter->size) return false;
    if (filter->modulus_log2 >= 64 || UINT64_C(1) << filter->modulus_log2 > filter->bit_count)
        return false;
    if (filter->hash_count == 0 || filter->hash_count > HASH_COUNT_MAX) return false;
    /* Each item that is counted has set a bit. */
    return filter->capacity > 0 && filter->count <= MAX(filter->capacity, filter->bit_count);
}

enum bloom_fault bloom_append(struct bloom *bloom, const struct bloom_filter *filter,
                              const char *bits, const struct bloom_limits *limits)
{
    if (!is_usable(filter)) return BLOOM_MALFORMED;
    if (bloom->shape.kind == BLOOM_REDIS && !is_fraction(filter->rate)) return BLOOM_MALFORMED;
    struct bloom_sums before = bloom->sums;
    enum bloom_fault fault = bloom_sums_add(&bloom->sums, bloom->shape.kind, filter, limits);
    if (fault) return fault;

    uint64_t modulus =
        filter->modulus_log2 != 0 ? UINT64_C(1) << filter->modulus_log2 : filter->bit_count;
    struct bloom_bitmap bitmap = {
        .bits = bits == NULL ? memory_alloc_zero(filter->size)
                             : memcpy(memory_alloc(filter->size), bits, filter->size),
        .modulus = modulus,
        .reciprocal = UINT64_MAX / modulus,
        .offset = before.size,
        .filter = *filter,
    };
    bloom->bitmaps = memory_realloc(bloom->bitmaps, bloom->sums.filter_count * sizeof(bitmap));
    bloom->bitmaps[before.filter_count] = bitmap;
    bloom->bits_memory += memory_class(filter->size);
    return BLOOM_OK;
}

enum bloom_fault bloom_create(const struct bloom_shape *shape, uint64_t capacity,
                              const struct bloom_limits *limits, struct bloom **bloom)
{
    struct bloom_filter first;
    struct bloom *created = NULL;
    enum bloom_fault fault = bloom_plan(shape, 0, NULL, capacity, &first);
    if (!fault) fault = bloom_begin(shape, &created);
    if (!fault) fault = bloom_append(created, &first, NULL, limits);
    ensure(fault != BLOOM_MALFORMED);
    if (fault) bloom_destroy(created);
    *bloom = fault ? NULL : created;
    return fault;
}

enum bloom_fault bloom_grow(struct bloom *bloom, const struct bloom_limits *limits)
{
    uint64_t count = bloom->sums.filter_count;
    struct bloom_filter next;
    enum bloom_fault fault =
        bloom_plan(&bloom->shape, count, bloom_filter_at(bloom, count - 1), 0, &next);
    return fault ? fault : bloom_append(bloom, &next, NULL, limits);
}

void bloom_destroy(struct bloom *bloom)
{
    if (bloom == NULL) return;
    ensure(bloom->readers == NULL);
    __atomic_fetch_sub(&totals[bloom->shape.kind].count, 1, __ATOMIC_RELAXED);
    for (size_t i = 0; i < bloom->sums.filter_count; i++) memory_free(bloom->bitmaps[i].bits);
    memory_free(bloom->bitmaps);
    memory_free(bloom);
}

const struct bloom_shape *bloom_shape(const struct bloom *bloom)
{
    return &bloom->shape;
}

const struct bloom_sums *bloom_sums(const struct bloom *bloom)
{
    return &bloom->sums;
}

const struct bloom_filter *bloom_filter_at(const struct bloom *bloom, size_t index)
{
    ensure(index < bloom->sums.filter_count);
    return &bloom->bitmaps[index].filter;
}

/* ---- Items ---- */

struct item_hash {
    uint64_t first, second;
    bool is_valkey;
};

static inline struct item_hash hash_item(const struct bloom_shape *shape, struct bytes item)
{
    if (shape->kind == BLOOM_VALKEY) {
        struct hash_key keys[2];
        static_assert(sizeof(keys) == BLOOM_SEED_SIZE, "the seed is two keys, little-endian");
        memcpy(keys, shape->seed, sizeof(keys));
        return (struct item_hash){ hash_sized_bytes(&keys[0], item),
                                   hash_sized_bytes(&keys[1], item), true };
    }
    if (shape->flags & BLOOM_WIDE_HASH) {
        uint64_t first = murmur_64(REDIS_SEED, item);
        return (struct item_hash){ first, murmur_64(first, item), false };
    }
    uint32_t first = murmur_32(REDIS_SEED_OLD, item);
    return (struct item_hash){ first, murmur_32(first, item), false };
}

static inline uint64_t position_at(const struct bloom_bitmap *bitmap, struct item_hash hash,
                                   uint32_t index)
{
    uint64_t number = hash.first + index * hash.second;
    if (hash.is_valkey && index == 1) number = hash.second;
    if (hash.is_valkey && index > 1 && number >= VALKEY_PRIME) number -= VALKEY_PRIME;
    /* Barrett's reduction: the estimated quotient is right, or too small by one. */
    uint64_t quotient = (uint64_t)((unsigned __int128)number * bitmap->reciprocal >> 64);
    uint64_t rest = number - quotient * bitmap->modulus;
    return rest >= bitmap->modulus ? rest - bitmap->modulus : rest;
}

static inline bool is_set(const struct bloom_bitmap *bitmap, uint64_t position)
{
    return bitmap->bits[position / 8] >> position % 8 & 1;
}

/* Whether any of the first `count` filters has the item. Later filters hold more items, so the
 * search begins with them. */
static inline bool any_has(const struct bloom *bloom, size_t count, struct item_hash hash)
{
    while (count-- > 0) {
        const struct bloom_bitmap *bitmap = &bloom->bitmaps[count];
        uint32_t index = 0;
        while (is_set(bitmap, position_at(bitmap, hash, index)))
            if (++index == bitmap->filter.hash_count) return true;
    }
    return false;
}

bool bloom_contains(const struct bloom *bloom, struct bytes item)
{
    return any_has(bloom, bloom->sums.filter_count, hash_item(&bloom->shape, item));
}

/* Sets the item's bits in the filter at `index`. Returns whether any of them was clear. */
static bool set_bits(struct bloom *bloom, size_t index, struct item_hash hash)
{
    /* A store through `bits` could alias the bitmap, which would then be read for each position. */
    const struct bloom_bitmap bitmap = bloom->bitmaps[index];
    bool has_readers = bloom->readers != NULL;
    unsigned cleared = 0;
    for (uint32_t i = 0; i < bitmap.filter.hash_count; i++) {
        uint64_t position = position_at(&bitmap, hash, i);
        if (__builtin_expect(has_readers, 0) && !is_set(&bitmap, position))
            bloom_readers_before_set(bloom, index, position);
        unsigned mask = 1u << position % 8, byte = bitmap.bits[position / 8];
        cleared |= mask & ~byte;
        bitmap.bits[position / 8] = (uint8_t)(byte | mask);
    }
    return cleared != 0;
}

enum bloom_addition bloom_add(struct bloom *bloom, struct bytes item)
{
    struct item_hash hash = hash_item(&bloom->shape, item);
    size_t last = bloom->sums.filter_count - 1;
    struct bloom_filter *filter = &bloom->bitmaps[last].filter;
    if (filter->count >= filter->capacity)
        return any_has(bloom, last + 1, hash) ? BLOOM_PRESENT : BLOOM_MUST_GROW;
    if (any_has(bloom, last, hash) || !set_bits(bloom, last, hash)) return BLOOM_PRESENT;
    filter->count++;
    bloom->sums.count++;
    return BLOOM_ADDED;
}

void bloom_prefetch(const struct bloom *bloom, struct bytes item)
{
    if (bloom->sums.size < PREFETCH_SIZE_MIN) return;
    struct item_hash hash = hash_item(&bloom->shape, item);
    uint32_t left = PREFETCH_MAX, wanted = PREFETCH_MAX;
    for (size_t at = bloom->sums.filter_count; at-- > 0 && left > 0; wanted = PREFETCH_EARLIER) {
        const struct bloom_bitmap *bitmap = &bloom->bitmaps[at];
        uint32_t count = MIN(MIN(wanted, left), bitmap->filter.hash_count);
        for (uint32_t i = 0; i < count; i++)
            __builtin_prefetch(&bitmap->bits[position_at(bitmap, hash, i) / 8]);
        left -= count;
    }
}

/* ---- The bits as one text ---- */

/* The index of the filter that holds the byte at `offset`. */
static size_t index_of_offset(const struct bloom *bloom, uint64_t offset)
{
    ensure(offset < bloom->sums.size);
    size_t low = 0, high = bloom->sums.filter_count;
    while (high - low > 1) {
        size_t middle = (low + high) / 2;
        if (bloom->bitmaps[middle].offset <= offset)
            low = middle;
        else
            high = middle;
    }
    return low;
}

struct bytes bloom_bits_from(const struct bloom *bloom, uint64_t offset)
{
    if (offset >= bloom->sums.size) return BYTES_EMPTY;
    const struct bloom_bitmap *bitmap = &bloom->bitmaps[index_of_offset(bloom, offset)];
    return bytes_from(bytes_of(bitmap->bits, bitmap->filter.size), offset - bitmap->offset);
}

void bloom_overwrite(struct bloom *bloom, uint64_t offset, struct bytes bits)
{
    if (bits.size == 0) return;
    size_t index = index_of_offset(bloom, offset);
    struct bloom_bitmap *bitmap = &bloom->bitmaps[index];
    uint64_t start = offset - bitmap->offset;
    ensure(bits.size <= bitmap->filter.size - start);
    if (HAS_READERS(bloom->readers)) bloom_readers_before_overwrite(bloom, index, start, bits.size);
    memcpy(bitmap->bits + start, bits.data, bits.size);
}

/* ---- The callbacks of the value type ---- */

static void key_destroy(void *value)
{
    bloom_destroy(value);
}

static void *key_copy(const void *value)
{
    const struct bloom *bloom = value;
    struct bloom *copy = NULL;
    enum bloom_fault fault = bloom_begin(&bloom->shape, &copy);
    for (size_t i = 0; i < bloom->sums.filter_count && !fault; i++)
        fault = bloom_append(copy, &bloom->bitmaps[i].filter, (const char *)bloom->bitmaps[i].bits,
                             &BLOOM_LIMITS_WIDEST);
    ensure(!fault);
    return copy;
}

static size_t key_memory(const void *value, size_t samples)
{
    const struct bloom *bloom = value;
    return memory_class(sizeof(*bloom)) + bloom->bits_memory +
           memory_class(bloom->sums.filter_count * sizeof(*bloom->bitmaps));
}

static size_t key_free_effort(const void *value)
{
    const struct bloom *bloom = value;
    return 1 + bloom->sums.filter_count + bloom->sums.size / FREE_UNIT;
}

static const char *key_encoding(const void *value)
{
    return "raw";
}

static void *key_vacate(void *value, struct vacate *vacate)
{
    struct bloom *bloom = vacate_block(vacate, value);
    ensure(bloom->readers == NULL);
    if (bloom->sums.filter_count * sizeof(*bloom->bitmaps) <= VACATE_SIZE_MAX)
        bloom->bitmaps = vacate_block(vacate, bloom->bitmaps);
    for (size_t i; vacate_next(vacate, 0, bloom->sums.filter_count, &i);) {
        struct bloom_bitmap *bitmap = &bloom->bitmaps[i];
        if (bitmap->filter.size <= VACATE_SIZE_MAX)
            bitmap->bits = vacate_block(vacate, bitmap->bits);
        else
            vacate_count(vacate, false);
        vacate_done(vacate, 0, i);
    }
    return bloom;
}

static enum module_type key_module_type(const void *value)
{
    return bloom_module_type(bloom_shape(value)->kind);
}

const struct value_kind bloom_value_kind = {
    .name = "MBbloom--",
    .module_type = key_module_type,
    .destroy = key_destroy,
    .copy = key_copy,
    .memory = key_memory,
    .free_effort = key_free_effort,
    .encoding = key_encoding,
    .reader_open = bloom_reader_open,
    .reader_close = bloom_reader_close,
    .vacate = key_vacate,
};
