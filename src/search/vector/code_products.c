/* The loops of code_products.h. x86 multiplies only an unsigned byte by a signed one, so its loops
 * move the sign of one factor to the other. */
#include "search/vector/code_products.h"

static int32_t product_scalar(const int8_t *a, const int8_t *b, size_t count)
{
    int32_t sum = 0;
    for (size_t i = 0; i < count; i++) sum += a[i] * b[i];
    return sum;
}

#if defined(__x86_64__)
#include <immintrin.h>

#define AVX2 __attribute__((target("avx2")))
#define VNNI __attribute__((target("avx512bw,avx512vnni")))

AVX2 static inline __m256i add_products_avx2(__m256i sums, __m256i x, __m256i y)
{
    __m256i pairs = _mm256_maddubs_epi16(_mm256_abs_epi8(x), _mm256_sign_epi8(y, x));
    return _mm256_add_epi32(sums, _mm256_madd_epi16(pairs, _mm256_set1_epi16(1)));
}

AVX2 static int32_t product_avx2(const int8_t *a, const int8_t *b, size_t count)
{
    __m256i sums = _mm256_setzero_si256();
    for (; count >= 32; count -= 32, a += 32, b += 32)
        sums = add_products_avx2(sums, _mm256_loadu_si256((const void *)a),
                                 _mm256_loadu_si256((const void *)b));
    if (count > 0)
        sums = add_products_avx2(sums, _mm256_zextsi128_si256(_mm_loadu_si128((const void *)a)),
                                 _mm256_zextsi128_si256(_mm_loadu_si128((const void *)b)));
    __m128i sum = _mm_add_epi32(_mm256_castsi256_si128(sums), _mm256_extracti128_si256(sums, 1));
    sum = _mm_add_epi32(sum, _mm_srli_si128(sum, 8));
    return _mm_cvtsi128_si32(_mm_add_epi32(sum, _mm_srli_si128(sum, 4)));
}

VNNI static inline __m512i add_products_vnni(__m512i sums, __m512i x, __m512i y)
{
    y = _mm512_mask_sub_epi8(y, _mm512_movepi8_mask(x), _mm512_setzero_si512(), y);
    return _mm512_dpbusd_epi32(sums, _mm512_abs_epi8(x), y);
}

VNNI static int32_t product_vnni(const int8_t *a, const int8_t *b, size_t count)
{
    __m512i first = _mm512_setzero_si512(), second = first;
    for (; count >= 128; count -= 128, a += 128, b += 128) {
        first = add_products_vnni(first, _mm512_loadu_si512(a), _mm512_loadu_si512(b));
        second = add_products_vnni(second, _mm512_loadu_si512(a + 64), _mm512_loadu_si512(b + 64));
    }
    if (count >= 64) {
        first = add_products_vnni(first, _mm512_loadu_si512(a), _mm512_loadu_si512(b));
        count -= 64, a += 64, b += 64;
    }
    if (count > 0) {
        __mmask64 mask = ((uint64_t)1 << count) - 1;
        second = add_products_vnni(second, _mm512_maskz_loadu_epi8(mask, a),
                                   _mm512_maskz_loadu_epi8(mask, b));
    }
    return _mm512_reduce_add_epi32(_mm512_add_epi32(first, second));
}

#elif defined(__aarch64__)
#include <arm_neon.h>

static int32_t product_neon(const int8_t *a, const int8_t *b, size_t count)
{
    int32x4_t sums = vdupq_n_s32(0);
    for (size_t i = 0; i < count; i += CODE_STEP) {
        int8x16_t x = vld1q_s8(a + i), y = vld1q_s8(b + i);
        sums = vpadalq_s16(sums, vmlal_high_s8(vmull_s8(vget_low_s8(x), vget_low_s8(y)), x, y));
    }
    return vaddvq_s32(sums);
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
