/* Distances from the sums of distance_sums.h. The vector loops add in the precision of the result,
 * where finite elements can overflow or vanish. Such rare pairs are computed again, carefully. */
#include "search/vector/distance_sums.h"

#include "base/ensure.h"
#include <math.h>

/* Between these squares of lengths, a float neither overflows in a dot product nor loses digits. */
#define SQUARE_MIN     1e-30
#define SQUARE_MAX     1e30
#define SQUARE_EXTREME (-1.0) /* stands for any other square but 0 */

/* Without vector instructions, so many elements take a unit of work. */
#define ELEMENTS_PER_WORK 2

DISTANCE_SUMS(scalar, , sum_elements);

const struct distance_sums *distance_sums_at(size_t rank)
{
#if defined(__x86_64__)
    /* __builtin_cpu_supports also checks that the kernel saves the registers. A hypervisor may hide
     * F16C and still offer AVX2. */
    bool has_avx2 = __builtin_cpu_supports("avx2") && __builtin_cpu_supports("fma") &&
                    __builtin_cpu_supports("f16c");
    if (has_avx2 && __builtin_cpu_supports("avx512f") && rank-- == 0) return &distance_avx512;
    if (has_avx2 && rank-- == 0) return &distance_avx2;
#elif defined(__aarch64__)
    if (rank-- == 0) return &distance_neon;
#endif
    return rank == 0 ? &distance_scalar : NULL;
}

/* --- elements --- */

/* An element is NaN or infinite if all bits of its exponent are set. Adding the lowest of those
 * bits then carries into the sign's place, for all elements of a word at once. */
bool vector_is_finite(enum vector_type type, struct bytes vector)
{
    static const uint64_t exponents[VECTOR_TYPE_COUNT] = {
        [VECTOR_FLOAT32] = 0x7f8000007f800000,
        [VECTOR_FLOAT64] = 0x7ff0000000000000,
        [VECTOR_BFLOAT16] = 0x7f807f807f807f80,
        [VECTOR_FLOAT16] = 0x7c007c007c007c00,
    };
    if (vector_has_integers(type)) return true;
    ensure(vector.size % vector_element_size(type) == 0);
    uint64_t mask = exponents[type], lowest = mask & ~(mask << 1), signs = mask + lowest;
    uint64_t word, carries = 0;
    size_t at = 0;
    for (; at + sizeof(word) <= vector.size; at += sizeof(word)) {
        memcpy(&word, vector.data + at, sizeof(word));
        carries |= (word & mask) + lowest;
    }
    word = 0;
    if (at < vector.size) memcpy(&word, vector.data + at, vector.size - at);
    carries |= (word & mask) + lowest;
    return (carries & signs) == 0;
}

/* Rounds to a type of 16 bits, ties to even. Going by way of a float would round twice. */
static uint16_t narrow(double value, int fraction_bits)
{
    int bias = (1 << (14 - fraction_bits)) - 1;
    unsigned sign = signbit(value) ? 0x8000 : 0;
    unsigned infinity = (unsigned)(2 * bias + 1) << fraction_bits;
    int exponent = MAX(ilogb(value), 1 - bias);
    if (exponent > bias) return (uint16_t)(sign | infinity);
    /* The leading one of a normal number is added to the exponent, and so is a carry. */
    unsigned digits = (unsigned)rint(ldexp(fabs(value), fraction_bits - exponent));
    return (uint16_t)(sign | (((unsigned)(exponent + bias - 1) << fraction_bits) + digits));
}

bool vector_element_write(enum vector_type type, double value, char *element)
{
    ensure(!isnan(value));
    if (vector_has_integers(type)) {
        double min = type == VECTOR_INT8 ? INT8_MIN : 0;
        if (value != trunc(value) || value < min || value > min + UINT8_MAX) return false;
        *element = (char)(int)value;
    } else if (type == VECTOR_FLOAT64) {
        memcpy(element, &value, sizeof(value));
    } else if (type == VECTOR_FLOAT32) {
        float single = (float)value;
        memcpy(element, &single, sizeof(single));
    } else {
        uint16_t bits = narrow(value, type == VECTOR_FLOAT16 ? 10 : 7);
        memcpy(element, &bits, sizeof(bits));
    }
    return true;
}

/* --- distances --- */

struct vector_space vector_space_of(enum vector_type type, enum vector_metric metric,
                                    size_t dimension)
{
    ensure(dimension > 0);
    const struct distance_sums *sums = distance_sums_at(0);
    return (struct vector_space){
        .type = type,
        .metric = metric,
        .dimension = dimension,
        .size = dimension * vector_element_size(type),
        .sum = metric == METRIC_L2 ? sums->squared_differences[type] : sums->products[type],
    };
}

static double largest_magnitude(const struct vector_space *space, const char *elements)
{
    double largest = 0;
    for (size_t i = 0; i < space->dimension; i++) {
        double magnitude = fabs(vector_element_at(space->type, elements, i));
        largest = MAX(largest, magnitude);
    }
    return largest;
}

double vector_square(const struct vector_space *space, const char *elements)
{
    if (space->metric != METRIC_COSINE) return 0;
    double square = space->sum(elements, elements, space->dimension);
    if (square >= SQUARE_MIN && square <= SQUARE_MAX) return square;
    return largest_magnitude(space, elements) == 0 ? 0 : SQUARE_EXTREME;
}

/* A cosine does not depend on the lengths, so each vector is first scaled to about 1. */
static double scaled_cosine(const struct vector_space *space, const char *a, const char *b)
{
    double a_scale = largest_magnitude(space, a), b_scale = largest_magnitude(space, b);
    double product = 0, a_square = 0, b_square = 0;
    for (size_t i = 0; i < space->dimension; i++) {
        double x = vector_element_at(space->type, a, i) / a_scale;
        double y = vector_element_at(space->type, b, i) / b_scale;
        product += x * y;
        a_square += x * x;
        b_square += y * y;
    }
    return product / sqrt(a_square * b_square);
}

static double cosine(const struct vector_space *space, struct vector a, struct vector b,
                     int64_t *work)
{
    if (a.square == 0 || b.square == 0) return 0;
    if (a.square != SQUARE_EXTREME && b.square != SQUARE_EXTREME)
        return space->sum(a.elements, b.elements, space->dimension) / sqrt(a.square * b.square);
    *work -= (int64_t)(space->dimension / ELEMENTS_PER_WORK);
    return scaled_cosine(space, a.elements, b.elements);
}

static double dot_product(const struct vector_space *space, struct vector a, struct vector b,
                          int64_t *work)
{
    double product = space->sum(a.elements, b.elements, space->dimension);
    if (isfinite(product)) return product;
    *work -= (int64_t)(space->dimension / ELEMENTS_PER_WORK);
    return distance_scalar.products[space->type](a.elements, b.elements, space->dimension);
}

static double rounded(const struct vector_space *space, double value)
{
    return space->type == VECTOR_FLOAT64 ? value : (float)value;
}

double vector_distance(const struct vector_space *space, struct vector a, struct vector b,
                       int64_t *work)
{
    *work -= (int64_t)(1 + space->size / VECTOR_READ_BYTES_PER_WORK);
    double distance;
    if (space->metric == METRIC_L2) {
        distance = space->sum(a.elements, b.elements, space->dimension);
    } else if (space->metric == METRIC_IP) {
        distance = 1 - rounded(space, dot_product(space, a, b, work));
    } else {
        /* Rounding must not make a vector nearer to another one than to itself. */
        distance = 1 - rounded(space, cosine(space, a, b, work));
        distance = distance < 0 ? 0 : distance > 2 ? 2 : distance;
    }
    /* Doubles can overflow in both directions within one sum. Such a pair comes last. */
    return isnan(distance) ? INFINITY : rounded(space, distance);
}
