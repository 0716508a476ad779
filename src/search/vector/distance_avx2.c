/* The sums of distances with AVX2 and FMA. Only these functions are compiled for it, so the program
 * still starts on a processor without it. */
#include "search/vector/distance_sums.h"

#if defined(__x86_64__)
#include <immintrin.h>

#define TARGET __attribute__((target("avx2,fma,f16c")))

typedef __m256 lanes;

TARGET DISTANCE_INLINE lanes load(enum vector_type type, const char *elements)
{
    if (vector_element_size(type) > 2) return _mm256_loadu_ps((const void *)elements);
    __m128i halves = _mm_loadu_si128((const void *)elements);
    if (type == VECTOR_FLOAT16) return _mm256_cvtph_ps(halves);
    /* BFLOAT16 is the upper half of a float. */
    return (lanes)_mm256_slli_epi32(_mm256_cvtepu16_epi32(halves), 16);
}

TARGET DISTANCE_INLINE lanes subtract(enum vector_type type, lanes x, lanes y)
{
    if (type != VECTOR_FLOAT64) return _mm256_sub_ps(x, y);
    return (lanes)_mm256_sub_pd((__m256d)x, (__m256d)y);
}

TARGET DISTANCE_INLINE lanes multiply_add(enum vector_type type, lanes x, lanes y, lanes z)
{
    if (type != VECTOR_FLOAT64) return _mm256_fmadd_ps(x, y, z);
    return (lanes)_mm256_fmadd_pd((__m256d)x, (__m256d)y, (__m256d)z);
}

TARGET DISTANCE_INLINE lanes add(enum vector_type type, lanes x, lanes y)
{
    if (type != VECTOR_FLOAT64) return _mm256_add_ps(x, y);
    return (lanes)_mm256_add_pd((__m256d)x, (__m256d)y);
}

TARGET DISTANCE_INLINE double add_lanes(enum vector_type type, lanes x)
{
    x = add(type, x, _mm256_permute2f128_ps(x, x, 1));
    if (type == VECTOR_FLOAT64) return ((__m256d)x)[0] + ((__m256d)x)[1];
    return (x[0] + x[1]) + (x[2] + x[3]);
}

#include "search/vector/distance_loop.h"

DISTANCE_SUMS(avx2, TARGET, sum_lanes);
#endif
