/* The sums of distances with AVX-512. Only these functions are compiled for it, so the program
 * still starts on a processor without it. */
#include "search/vector/distance_sums.h"

#if defined(__x86_64__)
#include <immintrin.h>

#define TARGET __attribute__((target("avx512f")))

typedef __m512 lanes;

TARGET DISTANCE_INLINE lanes load(enum vector_type type, const char *elements)
{
    if (vector_element_size(type) > 2) return _mm512_loadu_ps((const void *)elements);
    __m256i halves = _mm256_loadu_si256((const void *)elements);
    if (type == VECTOR_FLOAT16) return _mm512_cvtph_ps(halves);
    /* BFLOAT16 is the upper half of a float. */
    return (lanes)_mm512_slli_epi32(_mm512_cvtepu16_epi32(halves), 16);
}

TARGET DISTANCE_INLINE lanes subtract(enum vector_type type, lanes x, lanes y)
{
    if (type != VECTOR_FLOAT64) return _mm512_sub_ps(x, y);
    return (lanes)_mm512_sub_pd((__m512d)x, (__m512d)y);
}

TARGET DISTANCE_INLINE lanes multiply_add(enum vector_type type, lanes x, lanes y, lanes z)
{
    if (type != VECTOR_FLOAT64) return _mm512_fmadd_ps(x, y, z);
    return (lanes)_mm512_fmadd_pd((__m512d)x, (__m512d)y, (__m512d)z);
}

TARGET DISTANCE_INLINE lanes add(enum vector_type type, lanes x, lanes y)
{
    if (type != VECTOR_FLOAT64) return _mm512_add_ps(x, y);
    return (lanes)_mm512_add_pd((__m512d)x, (__m512d)y);
}

TARGET DISTANCE_INLINE double add_lanes(enum vector_type type, lanes x)
{
    return type == VECTOR_FLOAT64 ? _mm512_reduce_add_pd((__m512d)x) : _mm512_reduce_add_ps(x);
}

#include "search/vector/distance_loop.h"

DISTANCE_SUMS(avx512, TARGET, sum_lanes);
#endif
