/* The loops of simd.h with AVX2. Only these functions are compiled for it, so the program still
 * starts on a processor without it. */
#include "base/simd.h"

#if defined(__x86_64__)
#include "base/ensure.h"
#include "base/units.h"
#include <immintrin.h>

#define AVX2   __attribute__((target("avx2,popcnt")))
#define INLINE inline __attribute__((always_inline))
#define LANES  sizeof(__m256i)

AVX2 static INLINE __m256i load(const uint8_t *bytes)
{
    return _mm256_loadu_si256((const void *)bytes);
}

AVX2 static INLINE void store(uint8_t *bytes, __m256i vector)
{
    _mm256_storeu_si256((void *)bytes, vector);
}

/* Adds up each group of eight neighbouring bytes, which gives four sums. */
AVX2 static INLINE __m256i add_bytes(__m256i bytes)
{
    return _mm256_sad_epu8(bytes, _mm256_setzero_si256());
}

AVX2 static INLINE uint64_t add_words(__m256i words)
{
    __m128i sum = _mm_add_epi64(_mm256_castsi256_si128(words), _mm256_extracti128_si256(words, 1));
    return (uint64_t)_mm_cvtsi128_si64(sum) + (uint64_t)_mm_extract_epi64(sum, 1);
}

/* --- bits --- */

/* Counts set bits by looking up each half byte in a table. */
AVX2 static INLINE __m256i count_bits(__m256i bytes)
{
    __m256i table =
        _mm256_broadcastsi128_si256(_mm_setr_epi8(0, 1, 1, 2, 1, 2, 2, 3, 1, 2, 2, 3, 2, 3, 3, 4));
    __m256i mask = _mm256_set1_epi8(0x0f);
    __m256i low = _mm256_shuffle_epi8(table, bytes & mask);
    __m256i high = _mm256_shuffle_epi8(table, _mm256_srli_epi16(bytes, 4) & mask);
    return add_bytes(_mm256_add_epi8(low, high));
}

/* A carry-save adder: adds two rows of bits to *sum, and returns the carries. */
AVX2 static INLINE __m256i add_bits(__m256i *sum, __m256i a, __m256i b)
{
    __m256i odd = a ^ b, carries = (a & b) | (odd & *sum);
    *sum ^= odd;
    return carries;
}

AVX2 static INLINE __m256i add_four(__m256i *ones, __m256i *twos, const uint8_t *bytes)
{
    __m256i first = add_bits(ones, load(bytes), load(bytes + LANES));
    __m256i second = add_bits(ones, load(bytes + 2 * LANES), load(bytes + 3 * LANES));
    return add_bits(twos, first, second);
}

/* The Harley-Seal method: adders reduce sixteen vectors to one, and only that one is counted.
 * Muła, Kurz and Lemire, "Faster Population Counts Using AVX2 Instructions", 2018. */
AVX2 static uint64_t popcount(const uint8_t *bytes, size_t size)
{
    if (size < 16 * LANES) return simd_scalar.popcount(bytes, size);
    __m256i ones = { 0 }, twos = { 0 }, fours = { 0 }, eights = { 0 }, sixteens = { 0 };
    size_t at = 0;
    for (; at + 16 * LANES <= size; at += 16 * LANES) {
        __m256i a = add_four(&ones, &twos, bytes + at);
        __m256i b = add_four(&ones, &twos, bytes + at + 4 * LANES);
        __m256i first = add_bits(&fours, a, b);
        a = add_four(&ones, &twos, bytes + at + 8 * LANES);
        b = add_four(&ones, &twos, bytes + at + 12 * LANES);
        sixteens += count_bits(add_bits(&eights, first, add_bits(&fours, a, b)));
    }
    __m256i sum = (sixteens << 4) + (count_bits(eights) << 3) + (count_bits(fours) << 2) +
                  (count_bits(twos) << 1) + count_bits(ones);
    uint64_t count = add_words(sum);
    return count + simd_scalar.popcount(bytes + at, size - at);
}

AVX2 static size_t span(const uint8_t *bytes, size_t size, uint8_t value)
{
    __m256i same = _mm256_set1_epi8((char)value);
    size_t at = 0;
    for (; at + 4 * LANES <= size; at += 4 * LANES) {
        const uint8_t *here = bytes + at;
        __m256i differs = (load(here) ^ same) | (load(here + LANES) ^ same) |
                          (load(here + 2 * LANES) ^ same) | (load(here + 3 * LANES) ^ same);
        if (!_mm256_testz_si256(differs, differs)) break;
    }
    return at + simd_scalar.span(bytes + at, size - at, value);
}

AVX2 static void combine(uint8_t *into, const uint8_t *a, const uint8_t *b, size_t size,
                         enum simd_operation operation)
{
    size_t end = size / LANES * LANES, at = 0;
    switch (operation) {
    case SIMD_AND:
        for (; at < end; at += LANES) store(into + at, load(a + at) & load(b + at));
        break;
    case SIMD_OR:
        for (; at < end; at += LANES) store(into + at, load(a + at) | load(b + at));
        break;
    case SIMD_XOR:
        for (; at < end; at += LANES) store(into + at, load(a + at) ^ load(b + at));
        break;
    case SIMD_NOT:
        for (; at < end; at += LANES) store(into + at, ~load(a + at));
        break;
    }
    simd_scalar.combine(into + end, a + end, b + end, size - end, operation);
}

/* --- sextets: 32 of them take 24 bytes --- */

/* Unpacks 24 bytes into 32 six-bit values. The second load of 16 bytes starts at byte 8, so that it
 * does not read past byte 23. */
AVX2 static INLINE __m256i unpack(const uint8_t *packed)
{
    __m256i bytes =
        _mm256_inserti128_si256(_mm256_castsi128_si256(_mm_loadu_si128((const void *)packed)),
                                _mm_loadu_si128((const void *)(packed + 8)), 1);
    /* Every three input bytes hold four six-bit HyperLogLog registers. Shuffle them into two 16-bit
     * words: one with the first and second byte, one with the second and third. */
    __m256i order = _mm256_setr_epi8(0, 1, 1, 2, 3, 4, 4, 5, 6, 7, 7, 8, 9, 10, 10, 11, 4, 5, 5, 6,
                                     7, 8, 8, 9, 10, 11, 11, 12, 13, 14, 14, 15);
    __m256i words = _mm256_shuffle_epi8(bytes, order);
    /* Each 16-bit word holds two six-bit HyperLogLog registers, but in every second word they start
     * at bit 4. Shift those words right, so that all have their registers in the low twelve
     * bits. */
    words = _mm256_blend_epi16(words, _mm256_srli_epi16(words, 4), 0xaa);
    return (words & _mm256_set1_epi16(0x003f)) |
           (_mm256_slli_epi16(words, 2) & _mm256_set1_epi16(0x3f00));
}

AVX2 static void sextets_max(uint8_t *unpacked, const uint8_t *packed, size_t count)
{
    size_t i = 0;
    for (; i + LANES <= count; i += LANES, packed += 24)
        store(unpacked + i, _mm256_max_epu8(load(unpacked + i), unpack(packed)));
    simd_scalar.sextets_max(unpacked + i, packed, count - i);
}

AVX2 static void sextets_pack(uint8_t *packed, const uint8_t *unpacked, size_t count)
{
    __m256i order = _mm256_broadcastsi128_si256(
        _mm_setr_epi8(0, 1, 2, 4, 5, 6, 8, 9, 10, 12, 13, 14, -1, -1, -1, -1));
    __m256i halves = _mm256_setr_epi32(0, 1, 2, 4, 5, 6, 3, 7);
    size_t i = 0;
    for (; i + LANES <= count; i += LANES, packed += 24) {
        /* Multiplying and adding joins four six-bit values into 24 bits: first neighbours with the
         * factors 1 and 64, then their sums with 1 and 4096. */
        __m256i pairs = _mm256_maddubs_epi16(load(unpacked + i), _mm256_set1_epi16(0x4001));
        __m256i words = _mm256_madd_epi16(pairs, _mm256_set1_epi32(0x10000001));
        __m256i bytes = _mm256_permutevar8x32_epi32(_mm256_shuffle_epi8(words, order), halves);
        _mm_storeu_si128((void *)packed, _mm256_castsi256_si128(bytes));
        _mm_storel_epi64((void *)(packed + 16), _mm256_extracti128_si256(bytes, 1));
    }
    simd_scalar.sextets_pack(packed, unpacked + i, count - i);
}

/* The histogram is counted in blocks, because an 8-bit lane overflows after 255 vectors. */
#define BLOCK_SIZE (128 * LANES)

AVX2 static INLINE uint8_t least_of(const uint8_t *block)
{
    __m256i least = load(block);
    for (size_t at = LANES; at < BLOCK_SIZE; at += LANES)
        least = _mm256_min_epu8(least, load(block + at));
    uint8_t lanes[LANES], value = UINT8_MAX;
    store(lanes, least);
    for (size_t i = 0; i < LANES; i++) value = MIN(value, lanes[i]);
    return value;
}

/* Adds a block of HyperLogLog registers to the histogram of their values. Almost all values are
 * near the block's minimum, since each higher value is half as frequent. So the eight values from
 * the minimum up are counted with vector instructions, and the few others one by one. */
AVX2 static INLINE void count_block(const uint8_t *block, uint32_t *histogram)
{
    enum { VALUES = 8 };
    uint8_t first = MIN(least_of(block), (uint8_t)(SIMD_SEXTET_VALUES - VALUES));
    __m256i base = _mm256_set1_epi8((char)first), sums[VALUES] = { { 0 } };
    uint32_t others[BLOCK_SIZE / LANES];
    for (size_t i = 0; i < BLOCK_SIZE / LANES; i++) {
        __m256i values = _mm256_sub_epi8(load(block + i * LANES), base);
        __m256i is_other = _mm256_cmpgt_epi8(values, _mm256_set1_epi8(VALUES - 1));
        others[i] = (uint32_t)_mm256_movemask_epi8(is_other);
#pragma GCC unroll 8
        /* The comparison gives -1 for each equal byte, so subtracting its result counts the
         * matches. */
        for (int value = 0; value < VALUES; value++)
            sums[value] = _mm256_sub_epi8(sums[value],
                                          _mm256_cmpeq_epi8(values, _mm256_set1_epi8((char)value)));
    }
#pragma GCC unroll 8
    for (int value = 0; value < VALUES; value++)
        histogram[first + value] += (uint32_t)add_words(add_bytes(sums[value]));
    for (size_t i = 0; i < BLOCK_SIZE / LANES; i += 2)
        for (uint64_t left = others[i] | (uint64_t)others[i + 1] << LANES; left != 0;
             left &= left - 1)
            histogram[block[i * LANES + (size_t)__builtin_ctzll(left)] % SIMD_SEXTET_VALUES]++;
}

AVX2 static void sextets_histogram(const uint8_t *unpacked, size_t count,
                                   uint32_t histogram[SIMD_SEXTET_VALUES])
{
    size_t i = 0;
    for (; i + BLOCK_SIZE <= count; i += BLOCK_SIZE) count_block(unpacked + i, histogram);
    simd_scalar.sextets_histogram(unpacked + i, count - i, histogram);
}

/* --- numbers --- */

AVX2 static INLINE __m256i is_below(__m256i numbers, size_t width, int64_t value)
{
    if (width == 2) return _mm256_cmpgt_epi16(_mm256_set1_epi16((int16_t)value), numbers);
    if (width == 4) return _mm256_cmpgt_epi32(_mm256_set1_epi32((int32_t)value), numbers);
    return _mm256_cmpgt_epi64(_mm256_set1_epi64x(value), numbers);
}

AVX2 static size_t count_below(const uint8_t *numbers, size_t count, size_t width, int64_t value)
{
    ensure(width == 2 || width == 4 || width == 8);
    int shift = __builtin_ctzll(width);
    size_t size = count << shift, at = 0, bytes_below = 0;
    for (; at + LANES <= size; at += LANES) {
        int mask = _mm256_movemask_epi8(is_below(load(numbers + at), width, value));
        bytes_below += (size_t)__builtin_popcount((unsigned)mask);
    }
    size_t below = bytes_below >> shift;
    if (at == size) return below;
    return below + simd_scalar.count_below(numbers + at, (size - at) >> shift, width, value);
}

const struct simd simd_avx2 = {
    .name = "AVX2",
    .popcount = popcount,
    .span = span,
    .combine = combine,
    .sextets_max = sextets_max,
    .sextets_pack = sextets_pack,
    .sextets_histogram = sextets_histogram,
    .count_below = count_below,
};
#endif
