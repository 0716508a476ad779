/* Distances between vectors: each instruction set against the scalar code, and that against known
 * values. tools/builds runs this file for NEON too. */
#include "base/prng.h"
#include "search/limits.h"
#include "search/vector/code_products.h"
#include "search/vector/distance_sums.h"

#include <float.h>
#include <math.h>
#include <sys/mman.h>

#define AREA_SIZE  (64 * KIB) /* a multiple of every page size */
#define ALIGNMENTS 64
/* Two rounds of the widest loop, and every rest after them. */
#define DIMENSION_LIMIT 200

#define EACH_SET(set)                                                                              \
    const struct distance_sums *set;                                                               \
    for (size_t rank = 0; (set = distance_sums_at(rank)) != NULL; rank++)

/* Returns the end of an area that is followed by a page which may not be read. */
static char *area_create(void)
{
    char *area = mmap(NULL, 2 * AREA_SIZE, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    ck_assert(area != MAP_FAILED && mprotect(area, AREA_SIZE, PROT_READ | PROT_WRITE) == 0);
    return area + AREA_SIZE;
}

static void write_all(enum vector_type type, const double *values, size_t count, char *elements)
{
    for (size_t i = 0; i < count; i++)
        vector_element_write(type, values[i], elements + i * vector_element_size(type));
}

/* Small integers have exact sums in any order, so one lost or doubled element shows. */
TEST_LOOP(each_set_agrees_with_the_scalar_code_at_every_length_and_alignment, 0, VECTOR_TYPE_COUNT)
{
    struct prng prng;
    prng_init(&prng, 1);
    char *a_end = area_create(), *b_end = area_create();
    for (size_t count = 0; count <= DIMENSION_LIMIT; count++) {
        char x[DIMENSION_LIMIT * 8], y[DIMENSION_LIMIT * 8];
        size_t each = vector_element_size(_i), size = count * each;
        for (size_t at = 0; at < size; at += each) {
            double min = _i == VECTOR_UINT8 ? 0 : INT8_MIN;
            ck_assert(vector_element_write(_i, min + (double)prng_below(&prng, 256), x + at) &&
                      vector_element_write(_i, min + (double)prng_below(&prng, 256), y + at));
        }
        double product = distance_scalar.products[_i](x, y, count);
        double difference = distance_scalar.squared_differences[_i](x, y, count);
        for (size_t gap = 0; gap < ALIGNMENTS; gap++) {
            const char *a = memcpy(a_end - gap - size, x, size);
            const char *b = memcpy(b_end - gap * (count | 1) % ALIGNMENTS - size, y, size);
            EACH_SET(set)
            {
                if (set == &distance_scalar) continue;
                if (set->products[_i](a, b, count) != product ||
                    set->squared_differences[_i](a, b, count) != difference)
                    ck_abort_msg("%s differs: %zu elements, gap %zu", set->name, count, gap);
            }
        }
    }
}

TEST_LOOP(fractions_differ_only_by_rounding, 0, VECTOR_INT8)
{
    enum { COUNT = 1539 };
    static char a[COUNT * 8], b[COUNT * 8];
    struct prng prng;
    prng_init(&prng, 2);
    for (size_t at = 0; at < COUNT * vector_element_size(_i); at += vector_element_size(_i)) {
        vector_element_write(_i, (double)prng_below(&prng, 1u << 31) / 3e9, a + at);
        vector_element_write(_i, (double)prng_below(&prng, 1u << 31) / 3e9, b + at);
    }
    double slack = _i == VECTOR_FLOAT64 ? 1e-13 : 2e-6;
    double product = distance_scalar.products[_i](a, b, COUNT);
    double difference = distance_scalar.squared_differences[_i](a, b, COUNT);
    EACH_SET(set)
    {
        ck_assert_double_eq_tol(set->products[_i](a, b, COUNT), product, slack * product);
        ck_assert_double_eq_tol(set->squared_differences[_i](a, b, COUNT), difference,
                                slack * difference);
    }
}

TEST(the_longest_vectors_of_integers_have_exact_sums)
{
    static char lowest[SEARCH_DIMENSION_MAX], highest[SEARCH_DIMENSION_MAX];
    const size_t count = SEARCH_DIMENSION_MAX;
    EACH_SET(set)
    {
        memset(lowest, 0x80, count);
        memset(highest, 0x7f, count);
        ck_assert(set->squared_differences[VECTOR_INT8](lowest, highest, count) == 65025.0 * count);
        ck_assert(set->products[VECTOR_INT8](lowest, highest, count) == -16256.0 * count);
        memset(highest, 0xff, count);
        ck_assert(set->products[VECTOR_UINT8](highest, highest, count) == 65025.0 * count);
    }
}

TEST(the_fastest_set_is_chosen)
{
    const char *expected = "scalar";
#if defined(__x86_64__)
    if (__builtin_cpu_supports("avx2") && __builtin_cpu_supports("fma"))
        expected = __builtin_cpu_supports("avx512f") ? "avx512" : "avx2";
#elif defined(__aarch64__)
    expected = "neon";
#endif
    ck_assert_str_eq(distance_sums_at(0)->name, expected);
    ck_assert(vector_space_of(VECTOR_FLOAT16, METRIC_IP, 3).sum ==
              distance_sums_at(0)->products[VECTOR_FLOAT16]);
}

static uint16_t narrowed(enum vector_type type, double value)
{
    uint16_t bits;
    vector_element_write(type, value, (char *)&bits);
    return bits;
}

TEST_LOOP(every_number_of_16_bits_is_read_written_and_rounded, VECTOR_BFLOAT16, VECTOR_FLOAT16 + 1)
{
    uint16_t infinity = _i == VECTOR_FLOAT16 ? 0x7c00 : 0x7f80;
    uint16_t ones[16] = { narrowed(_i, 1) };
    ck_assert_uint_eq(ones[0], _i == VECTOR_FLOAT16 ? 0x3c00 : 0x3f80);
    for (unsigned bits = 0; bits <= UINT16_MAX; bits++) {
        uint16_t elements[16] = { (uint16_t)bits }, next = (uint16_t)(bits + 1);
        double value = vector_element_at(_i, (char *)elements, 0);
        bool is_finite = (bits & infinity) != infinity;
        if (!isfinite(value) == is_finite ||
            vector_is_finite(_i, bytes_of(elements, 2)) != is_finite)
            ck_abort_msg("%x is misjudged", bits);
        if (!is_finite) continue;
        if (narrowed(_i, value) != bits) ck_abort_msg("%x is not written back", bits);
        EACH_SET(set)
        {
            if (set->products[_i]((char *)elements, (char *)ones, 16) != value)
                ck_abort_msg("%s misreads %x", set->name, bits);
        }
        if ((next & infinity) == infinity) continue;
        elements[1] = next;
        double middle = (value + vector_element_at(_i, (char *)elements, 1)) / 2;
        if (narrowed(_i, middle) != (bits % 2 == 0 ? bits : next) ||
            narrowed(_i, middle * (1 - 1e-12)) != bits ||
            narrowed(_i, middle * (1 + 1e-12)) != next)
            ck_abort_msg("what lies above %x is rounded wrongly", bits);
    }
    ck_assert_uint_eq(narrowed(_i, 1e300), infinity);
    ck_assert_uint_eq(narrowed(VECTOR_FLOAT16, 65519.9), 0x7bff);
    ck_assert_uint_eq(narrowed(VECTOR_FLOAT16, 65520), 0x7c00);
}

TEST_LOOP(an_infinity_is_found_at_every_place, 0, VECTOR_INT8)
{
    static const double largest[VECTOR_TYPE_COUNT] = { FLT_MAX, DBL_MAX, 0x1.fep127, 65504 };
    size_t each = vector_element_size(_i);
    char elements[9 * 8];
    for (size_t size = each; size <= 9 * each; size += each) {
        vector_element_write(_i, -largest[_i], elements + size - each);
        ck_assert(vector_is_finite(_i, bytes_of(elements, size)));
        for (size_t at = 0; at < size; at += each) {
            vector_element_write(_i, INFINITY, elements + at);
            ck_assert(!vector_is_finite(_i, bytes_of(elements, size)));
            vector_element_write(_i, -largest[_i], elements + at);
        }
    }
}

/* The pair is padded with zeros to `dimension`, up to 16, so that it can reach the vector loops. */
static double distance(enum vector_type type, enum vector_metric metric, const double a[2],
                       const double b[2], size_t dimension)
{
    char x[16 * 8] = { 0 }, y[16 * 8] = { 0 };
    write_all(type, a, 2, x);
    write_all(type, b, 2, y);
    struct vector_space space = vector_space_of(type, metric, dimension);
    int64_t work = 0;
    double result = vector_distance(&space, (struct vector){ x, vector_square(&space, x) },
                                    (struct vector){ y, vector_square(&space, y) }, &work);
    ck_assert_int_lt(work, 0);
    return result;
}

static const struct {
    enum vector_type type;
    enum vector_metric metric;
    double a[2], b[2], distance;
} known[] = {
    { VECTOR_FLOAT32, METRIC_L2, { 1, 0 }, { 4, 4 }, 25 },
    { VECTOR_INT8, METRIC_L2, { -128, 0 }, { 127, 1 }, 65026 },
    { VECTOR_UINT8, METRIC_IP, { 255, 2 }, { 200, 3 }, -51005 },
    { VECTOR_INT8, METRIC_COSINE, { -1, 0 }, { 3, 4 }, 1 + 0.6f },
    { VECTOR_UINT8, METRIC_COSINE, { 0, 0 }, { 3, 4 }, 1 },
    { VECTOR_FLOAT16, METRIC_L2, { 60000, 0 }, { -60000, 0 }, 1.44e10f },
    { VECTOR_BFLOAT16, METRIC_IP, { 1, 2 }, { 3, 0.5 }, -3 },
    { VECTOR_FLOAT32, METRIC_COSINE, { 1, 0 }, { 3, 4 }, 1 - 0.6f },
    { VECTOR_FLOAT64, METRIC_COSINE, { 1, 0 }, { 3, 4 }, 1 - 0.6 },
    { VECTOR_FLOAT32, METRIC_COSINE, { 0.1, 0.7 }, { 0.1, 0.7 }, 0 },
    { VECTOR_FLOAT64, METRIC_COSINE, { 0.1, 0.7 }, { -0.1, -0.7 }, 2 },
    /* A vector of zeros has no direction. */
    { VECTOR_FLOAT32, METRIC_COSINE, { 0, -0.0 }, { 3, 4 }, 1 },
    { VECTOR_FLOAT16, METRIC_COSINE, { 0, 0 }, { 0, 0 }, 1 },
    /* The squares of these overflow or vanish. */
    { VECTOR_FLOAT32, METRIC_COSINE, { 0x3p120, 0x4p120 }, { 0x1p-149, 0 }, 1 - 0.6f },
    { VECTOR_FLOAT64, METRIC_COSINE, { 1e300, 0 }, { -1e-300, 0 }, 2 },
    { VECTOR_FLOAT32, METRIC_IP, { 3e38, 3e38 }, { 3e38, -3e38 }, 1 },
    { VECTOR_FLOAT32, METRIC_IP, { 3e38, 0 }, { 3e38, 0 }, -INFINITY },
    { VECTOR_FLOAT32, METRIC_L2, { 3e38, 0 }, { -3e38, 0 }, INFINITY },
    { VECTOR_FLOAT32, METRIC_L2, { INFINITY, 0 }, { INFINITY, 0 }, INFINITY },
    { VECTOR_FLOAT32, METRIC_COSINE, { INFINITY, 0 }, { 1, 0 }, INFINITY },
};

TEST_LOOP(a_known_pair_has_its_distance, 0, COUNT_OF(known))
{
    for (size_t dimension = 2; dimension <= 16; dimension += 14)
        ck_assert_double_eq(
            distance(known[_i].type, known[_i].metric, known[_i].a, known[_i].b, dimension),
            known[_i].distance);
}

TEST(a_sum_that_overflows_both_ways_is_not_nan)
{
    const double a[] = { 1e300, 1e300 }, b[] = { 1e300, -1e300 };
    ck_assert(!isnan(distance(VECTOR_FLOAT64, METRIC_IP, a, b, 2)));
    ck_assert(!isnan(distance(VECTOR_FLOAT64, METRIC_IP, a, b, 16)));
}

/* Returns the plane's product with the elements. */
static int32_t plane_fill(uint8_t *plane, const int8_t *elements, size_t size, bool is_extreme,
                          struct prng *prng)
{
    int32_t product = 0;
    memset(plane, 0, size);
    for (size_t i = 0; i < 2 * size; i++) {
        int factor = is_extreme ? 15 : (int)prng_below(prng, 16);
        plane[i % size] |= (uint8_t)(factor << i / size * 4);
        product += elements[i] * factor;
    }
    return product;
}

TEST(each_product_of_codes_is_exact_at_every_length)
{
    struct prng prng;
    prng_init(&prng, 1);
    int8_t *elements_end = (int8_t *)area_create() - ELEMENTS_PADDING;
    uint8_t *plane_ends[LANE_COUNT];
    for (size_t i = 0; i < LANE_COUNT; i++) plane_ends[i] = (uint8_t *)area_create();
    memset(elements_end, 99, ELEMENTS_PADDING);
    for (size_t size = PLANE_STEP; size <= 16384; size += size < 256 ? PLANE_STEP : size) {
        for (int is_extreme = 0; is_extreme < 2; is_extreme++) {
            int8_t *elements = elements_end - 2 * size;
            for (size_t i = 0; i < 2 * size; i++)
                elements[i] = (int8_t)(is_extreme ? -127 : prng_between(&prng, -127, 127));
            const uint8_t *planes[LANE_COUNT];
            int32_t wanted[LANE_COUNT];
            for (size_t i = 0; i < LANE_COUNT; i++) {
                planes[i] = plane_ends[i] - size;
                wanted[i] = plane_fill(plane_ends[i] - size, elements, size, is_extreme, &prng);
            }
            for (size_t rank = 0; code_products_at(rank) != NULL; rank++) {
                integer_lanes products = code_products_at(rank)(elements, planes, size);
                for (size_t i = 0; i < LANE_COUNT; i++) ck_assert_int_eq(products[i], wanted[i]);
            }
        }
    }
}
