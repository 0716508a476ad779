/* The loops under distance.h. Each instruction set is a table of functions. They add in different
 * orders, so their results differ by rounding, but none depends on alignment, and none reads beyond
 * its vectors. */
#ifndef EIR_SEARCH_VECTOR_DISTANCE_SUMS_H
#define EIR_SEARCH_VECTOR_DISTANCE_SUMS_H

#include "search/vector/distance.h"

#define VECTOR_TYPE_COUNT 6

struct distance_sums {
    const char *name;
    distance_sum products[VECTOR_TYPE_COUNT];            /* by enum vector_type */
    distance_sum squared_differences[VECTOR_TYPE_COUNT]; /* likewise */
};

/* Returns the tables that this processor can run, the fastest for rank 0. NULL follows the last. */
const struct distance_sums *distance_sums_at(size_t rank);

/* Plain C in double precision: the reference of the tests, and the remedy for an overflow. */
extern const struct distance_sums distance_scalar;
#if defined(__x86_64__)
extern const struct distance_sums distance_avx2, distance_avx512;
#elif defined(__aarch64__)
extern const struct distance_sums distance_neon;
#endif

#define DISTANCE_INLINE static inline __attribute__((always_inline))

DISTANCE_INLINE float float_of_bits(uint32_t bits)
{
    float value;
    memcpy(&value, &bits, sizeof(value));
    return value;
}

/* FLOAT16 has a sign, 5 bits of exponent with a bias of 15, and 10 bits of fraction. */
DISTANCE_INLINE float float_of_half(uint16_t half)
{
    uint32_t sign = (uint32_t)(half & 0x8000) << 16;
    uint32_t rest = half & 0x7fff;
    if (rest < 0x400) return (sign != 0 ? -0x1p-24f : 0x1p-24f) * (float)rest; /* subnormal */
    uint32_t bias_change = rest >= 0x7c00 ? 255 - 31 : 127 - 15;
    return float_of_bits(sign | ((rest << 13) + (bias_change << 23)));
}

DISTANCE_INLINE int16_t vector_integer_at(enum vector_type type, const char *elements, size_t index)
{
    return (int16_t)(type == VECTOR_INT8 ? (int8_t)elements[index] : (uint8_t)elements[index]);
}

DISTANCE_INLINE double vector_element_at(enum vector_type type, const char *elements, size_t index)
{
    if (vector_has_integers(type)) return vector_integer_at(type, elements, index);
    if (type == VECTOR_FLOAT64) {
        double value;
        memcpy(&value, elements + index * sizeof(value), sizeof(value));
        return value;
    }
    if (type == VECTOR_FLOAT32) {
        float value;
        memcpy(&value, elements + index * sizeof(value), sizeof(value));
        return value;
    }
    uint16_t bits;
    memcpy(&bits, elements + index * sizeof(bits), sizeof(bits));
    return type == VECTOR_FLOAT16 ? float_of_half(bits) : float_of_bits((uint32_t)bits << 16);
}

/* Sums element by element. The vector loops use it for what does not fill a register. */
DISTANCE_INLINE double sum_elements(enum vector_type type, bool of_differences, const char *a,
                                    const char *b, size_t count)
{
    double sum = 0;
    for (size_t i = 0; i < count; i++) {
        double x = vector_element_at(type, a, i), y = vector_element_at(type, b, i);
        sum += of_differences ? (x - y) * (x - y) : x * y;
    }
    return sum;
}

/* Defines a table whose functions are copies of `sum`, which has the parameters of sum_elements.
 * Each copy is compiled for constant first arguments, so its loop has no branches on them. */
/* clang-format off */
#define DISTANCE_SUMS_OF_TYPE(target, sum, type, suffix)                                           \
    target static double products_##suffix(const char *a, const char *b, size_t count)             \
    { return sum(type, false, a, b, count); }                                                      \
    target static double differences_##suffix(const char *a, const char *b, size_t count)          \
    { return sum(type, true, a, b, count); }

#define DISTANCE_SUMS(set, target, sum)                                                            \
    DISTANCE_SUMS_OF_TYPE(target, sum, VECTOR_FLOAT32, f32)                                        \
    DISTANCE_SUMS_OF_TYPE(target, sum, VECTOR_FLOAT64, f64)                                        \
    DISTANCE_SUMS_OF_TYPE(target, sum, VECTOR_BFLOAT16, bf16)                                      \
    DISTANCE_SUMS_OF_TYPE(target, sum, VECTOR_FLOAT16, f16)                                        \
    DISTANCE_SUMS_OF_TYPE(target, sum, VECTOR_INT8, i8)                                            \
    DISTANCE_SUMS_OF_TYPE(target, sum, VECTOR_UINT8, u8)                                           \
    const struct distance_sums distance_##set = {                                                  \
        .name = #set,                                                                              \
        .products = { products_f32, products_f64, products_bf16, products_f16, products_i8,        \
                      products_u8 },                                                               \
        .squared_differences = { differences_f32, differences_f64, differences_bf16,               \
                                 differences_f16, differences_i8, differences_u8 },                \
    }
/* clang-format on */

#endif
