/* The loops of code_products.h. */
#include "search/vector/code_products.h"

static int32_t product_from(const int8_t *elements, const uint8_t *plane, size_t size, size_t at)
{
    int32_t sum = 0;
    for (; at < size; at++)
        sum += elements[at] * (plane[at] & 15) + elements[size + at] * (plane[at] >> 4);
    return sum;
}

static int32_t product_scalar(const int8_t *elements, const uint8_t *plane, size_t size)
{
    return product_from(elements, plane, size, 0);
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
AVX2 static inline __m256i products_avx2(const int8_t *elements, size_t size, __m256i factors)
{
    __m256i mask = _mm256_set1_epi8(15);
    __m256i low = _mm256_and_si256(factors, mask);
    __m256i high = _mm256_and_si256(_mm256_srli_epi16(factors, 4), mask);
    return _mm256_add_epi16(_mm256_maddubs_epi16(low, load_avx2(elements)),
                            _mm256_maddubs_epi16(high, load_avx2(elements + size)));
}

AVX2 static inline __m256i add_wide_avx2(__m256i sums, __m256i products)
{
    return _mm256_add_epi32(sums, _mm256_madd_epi16(products, _mm256_set1_epi16(1)));
}

AVX2 static int32_t product_avx2(const int8_t *elements, const uint8_t *plane, size_t size)
{
    __m256i sums = _mm256_setzero_si256();
    size_t left = size;
    for (; left >= 64; left -= 64, elements += 64, plane += 64)
        sums = add_wide_avx2(
            sums, _mm256_add_epi16(products_avx2(elements, size, load_avx2(plane)),
                                   products_avx2(elements + 32, size, load_avx2(plane + 32))));
    if (left >= 32) {
        sums = add_wide_avx2(sums, products_avx2(elements, size, load_avx2(plane)));
        left -= 32, elements += 32, plane += 32;
    }
    if (left > 0) {
        __m256i mask = _mm256_cmpgt_epi32(_mm256_set1_epi32((int)left),
                                          _mm256_setr_epi32(0, 4, 8, 12, 16, 20, 24, 28));
        sums = add_wide_avx2(
            sums, products_avx2(elements, size, _mm256_maskload_epi32((const void *)plane, mask)));
    }
    __m128i sum = _mm_add_epi32(_mm256_castsi256_si128(sums), _mm256_extracti128_si256(sums, 1));
    sum = _mm_add_epi32(sum, _mm_srli_si128(sum, 8));
    return _mm_cvtsi128_si32(_mm_add_epi32(sum, _mm_srli_si128(sum, 4)));
}

VNNI static int32_t product_vnni(const int8_t *elements, const uint8_t *plane, size_t size)
{
    __m512i low = _mm512_setzero_si512(), high = low, mask = _mm512_set1_epi8(15);
    for (size_t at = 0; at < size; at += 64) {
        __mmask64 lanes = size - at >= 64 ? UINT64_MAX : ((uint64_t)1 << (size - at)) - 1;
        __m512i factors = _mm512_maskz_loadu_epi8(lanes, plane + at);
        low = _mm512_dpbusd_epi32(low, _mm512_and_si512(factors, mask),
                                  _mm512_loadu_si512(elements + at));
        high = _mm512_dpbusd_epi32(high, _mm512_and_si512(_mm512_srli_epi16(factors, 4), mask),
                                   _mm512_loadu_si512(elements + size + at));
    }
    return _mm512_reduce_add_epi32(_mm512_add_epi32(low, high));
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
#endif

code_product code_product_at(size_t rank)
{
#if defined(__x86_64__)
    bool has_vnni = __builtin_cpu_supports("avx512bw") && __builtin_cpu_supports("avx512vnni");
    if (has_vnni && rank-- == 0) return product_vnni;
    if (__builtin_cpu_supports("avx2") && rank-- == 0) return product_avx2;
#elif defined(__aarch64__)
    if (rank-- == 0) return product_neon;
#endif
    return rank == 0 ? product_scalar : NULL;
}
