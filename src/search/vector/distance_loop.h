/* The one loop of all instruction sets. The file that includes it has defined TARGET, the type of a
 * register (`lanes`), and these functions, in which a register holds doubles for FLOAT64 and floats
 * for the other types:
 *
 *   load(type, elements)          a register of elements, converted
 *   subtract(type, x, y)          x - y
 *   multiply_add(type, x, y, z)   x * y + z
 *   add(type, x, y)               x + y
 *   add_lanes(type, x)            the sum of all lanes */
#ifndef EIR_SEARCH_VECTOR_DISTANCE_LOOP_H
#define EIR_SEARCH_VECTOR_DISTANCE_LOOP_H

#include "search/limits.h"
#include "search/vector/distance_sums.h"

/* Integers have the same sum in any order, so the compiler vectorizes this loop by itself. */
TARGET DISTANCE_INLINE double sum_integers(enum vector_type type, bool of_differences,
                                           const char *a, const char *b, size_t count)
{
    static_assert(SEARCH_DIMENSION_MAX <= INT32_MAX / (UINT8_MAX * UINT8_MAX));
    int32_t sum = 0;
    for (size_t i = 0; i < count; i++) {
        int16_t x = vector_integer_at(type, a, i), y = vector_integer_at(type, b, i);
        if (of_differences) x = y = (int16_t)(x - y);
        sum += x * y;
    }
    return sum;
}

TARGET DISTANCE_INLINE lanes accumulate(enum vector_type type, bool of_differences, const char *a,
                                        const char *b, lanes sum)
{
    lanes x = load(type, a), y = load(type, b);
    if (of_differences) x = y = subtract(type, x, y);
    return multiply_add(type, x, y, sum);
}

TARGET DISTANCE_INLINE double sum_lanes(enum vector_type type, bool of_differences, const char *a,
                                        const char *b, size_t count)
{
    if (vector_has_integers(type)) return sum_integers(type, of_differences, a, b, count);
    const size_t width = sizeof(lanes) / (type == VECTOR_FLOAT64 ? sizeof(double) : sizeof(float));
    const size_t step = width * vector_element_size(type);
    /* Four sums are independent of each other, so their additions overlap in the processor. */
    lanes first = { 0 }, second = { 0 }, third = { 0 }, fourth = { 0 };
    for (; count >= 4 * width; count -= 4 * width, a += 4 * step, b += 4 * step) {
        first = accumulate(type, of_differences, a, b, first);
        second = accumulate(type, of_differences, a + step, b + step, second);
        third = accumulate(type, of_differences, a + 2 * step, b + 2 * step, third);
        fourth = accumulate(type, of_differences, a + 3 * step, b + 3 * step, fourth);
    }
    for (; count >= width; count -= width, a += step, b += step)
        first = accumulate(type, of_differences, a, b, first);
    lanes sum = add(type, add(type, first, second), add(type, third, fourth));
    return add_lanes(type, sum) + sum_elements(type, of_differences, a, b, count);
}

#endif
