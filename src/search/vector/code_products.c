/* The loops of code_products.h. */
#include "search/vector/code_products.h"

static int32_t product_from(const int8_t *elements, const uint8_t *plane, size_t size, size_t at)
{
    int32_t sum = 0;
    for (; at < size; at++)
        sum += elements[at] * (plane[at] & 15) + elements[size + at] * (plane[at] >> 4);
    return sum;
}

static integer_lanes products_scalar(const int8_t *elements,
                                     const uint8_t *const planes[LANE_COUNT], size_t size)
{
    integer_lanes products = { 0 };
    for (size_t i = 0; i < LANE_COUNT; i++)
        products[i] = product_from(elements, planes[i], size, 0);
    return products;
}

#if defined(__x86_64__)
#include <immintrin.h>

#define AVX2 __attribute__((target("avx2")))
#define VNNI __attribute__((target("avx512bw,avx512vnni")))

AVX2 static inline __m256i load_avx2(const void *bytes)
{
    return _mm256_loadu_si256(bytes);
}

/* Each lane of 16 bits gets four products, which come to 7,680 at most. */
AVX2 static inline __m256i add_avx2(__m256i sums, __m256i low, __m256i high, __m256i factors)
{
    __m256i mask = _mm256_set1_epi8(15);
    low = _mm256_maddubs_epi16(_mm256_and_si256(factors, mask), low);
    high = _mm256_maddubs_epi16(_mm256_and_si256(_mm256_srli_epi16(factors, 4), mask), high);
    return _mm256_add_epi32(sums,
                            _mm256_madd_epi16(_mm256_add_epi16(low, high), _mm256_set1_epi16(1)));
}

/* Adds the products from byte `at` on to each plane's sums, and returns their totals. */
AVX2 static inline __attribute__((always_inline)) integer_lanes finish_avx2(
    const int8_t *elements, const uint8_t *const *planes, size_t size, size_t at, __m256i *sums)
{
    for (; size - at >= 32; at += 32) {
        __m256i low = load_avx2(elements + at), high = load_avx2(elements + size + at);
        for (size_t i = 0; i < LANE_COUNT; i++)
            sums[i] = add_avx2(sums[i], low, high, load_avx2(planes[i] + at));
    }
    __m256i left = _mm256_set1_epi32((int)(size - at));
    if (at == 0) {
        __m256i mask = _mm256_cmpgt_epi32(left, _mm256_setr_epi32(0, 4, 8, 12, 16, 20, 24, 28));
        __m256i low = load_avx2(elements), high = load_avx2(elements + size);
        for (size_t i = 0; i < LANE_COUNT; i++)
            sums[i] =
                add_avx2(sums[i], low, high, _mm256_maskload_epi32((const void *)planes[i], mask));
    } else if (at < size) {
        /* Even a masked load waits for each cache line that it spans, and nothing has fetched the
         * one after a plane. So this load ends with the plane, and overlaps the last one. */
        __m256i mask = _mm256_cmpgt_epi32(left, _mm256_setr_epi32(28, 24, 20, 16, 12, 8, 4, 0));
        __m256i low = _mm256_and_si256(load_avx2(elements + size - 32), mask);
        __m256i high = _mm256_and_si256(load_avx2(elements + 2 * size - 32), mask);
        for (size_t i = 0; i < LANE_COUNT; i++)
            sums[i] = add_avx2(sums[i], low, high, load_avx2(planes[i] + size - 32));
    }
    static_assert(LANE_COUNT == 4);
    __m256i halves =
        _mm256_hadd_epi32(_mm256_hadd_epi32(sums[0], sums[1]), _mm256_hadd_epi32(sums[2], sums[3]));
    return (integer_lanes)_mm_add_epi32(_mm256_castsi256_si128(halves),
                                        _mm256_extracti128_si256(halves, 1));
}

AVX2 static integer_lanes products_avx2(const int8_t *elements,
                                        const uint8_t *const planes[LANE_COUNT], size_t size)
{
    __m256i sums[LANE_COUNT] = {};
    return finish_avx2(elements, planes, size, 0, sums);
}

VNNI static integer_lanes products_vnni(const int8_t *elements,
                                        const uint8_t *const planes[LANE_COUNT], size_t size)
{
    __m512i sums[LANE_COUNT] = {}, mask = _mm512_set1_epi8(15);
    size_t at = 0;
    for (; size - at >= 64; at += 64) {
        __m512i low = _mm512_loadu_si512(elements + at);
        __m512i high = _mm512_loadu_si512(elements + size + at);
        for (size_t i = 0; i < LANE_COUNT; i++) {
            __m512i factors = _mm512_loadu_si512(planes[i] + at);
            sums[i] = _mm512_dpbusd_epi32(sums[i], _mm512_and_si512(factors, mask), low);
            sums[i] = _mm512_dpbusd_epi32(
                sums[i], _mm512_and_si512(_mm512_srli_epi16(factors, 4), mask), high);
        }
    }
    __m256i halves[LANE_COUNT];
    for (size_t i = 0; i < LANE_COUNT; i++)
        halves[i] = _mm256_add_epi32(_mm512_castsi512_si256(sums[i]),
                                     _mm512_extracti64x4_epi64(sums[i], 1));
    return finish_avx2(elements, planes, size, at, halves);
}

#elif defined(__aarch64__)
#include <arm_neon.h>

static int32_t product_neon(const int8_t *elements, const uint8_t *plane, size_t size)
{
    int32x4_t sums = vdupq_n_s32(0);
    size_t at = 0;
    for (; at + 16 <= size; at += 16) {
        uint8x16_t factors = vld1q_u8(plane + at);
        int8x16_t low = vreinterpretq_s8_u8(vandq_u8(factors, vdupq_n_u8(15)));
        int8x16_t high = vreinterpretq_s8_u8(vshrq_n_u8(factors, 4));
        int8x16_t x = vld1q_s8(elements + at), y = vld1q_s8(elements + size + at);
        int16x8_t products = vmlal_high_s8(vmull_s8(vget_low_s8(x), vget_low_s8(low)), x, low);
        products = vmlal_high_s8(vmlal_s8(products, vget_low_s8(y), vget_low_s8(high)), y, high);
        sums = vpadalq_s16(sums, products);
    }
    return vaddvq_s32(sums) + product_from(elements, plane, size, at);
}

static integer_lanes products_neon(const int8_t *elements, const uint8_t *const planes[LANE_COUNT],
                                   size_t size)
{
    integer_lanes products = { 0 };
    for (size_t i = 0; i < LANE_COUNT; i++) products[i] = product_neon(elements, planes[i], size);
    return products;
}
#endif

code_products code_products_at(size_t rank)
{
#if defined(__x86_64__)
    bool has_vnni = __builtin_cpu_supports("avx512bw") && __builtin_cpu_supports("avx512vnni");
    if (has_vnni && rank-- == 0) return products_vnni;
    if (__builtin_cpu_supports("avx2") && rank-- == 0) return products_avx2;
#elif defined(__aarch64__)
    if (rank-- == 0) return products_neon;
#endif
    return rank == 0 ? products_scalar : NULL;
}
