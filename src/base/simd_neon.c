/* The loops of simd.h with NEON. */
#include "base/simd.h"

#if defined(__aarch64__)
#include "base/ensure.h"
#include "base/units.h"
#include <arm_neon.h>

#define LANES sizeof(uint8x16_t)

/* --- bits --- */

static uint64_t popcount(const uint8_t *bytes, size_t size)
{
    uint64x2_t sum = vdupq_n_u64(0);
    size_t at = 0;
    for (; at + 8 * LANES <= size; at += 8 * LANES) {
        /* The 8-bit counters cannot overflow: eight vectors add at most 64 to each. */
        uint8x16_t counts = vdupq_n_u8(0);
        for (size_t i = 0; i < 8; i++)
            counts = vaddq_u8(counts, vcntq_u8(vld1q_u8(bytes + at + i * LANES)));
        sum = vpadalq_u32(sum, vpaddlq_u16(vpaddlq_u8(counts)));
    }
    return vaddvq_u64(sum) + simd_scalar.popcount(bytes + at, size - at);
}

static size_t span(const uint8_t *bytes, size_t size, uint8_t value)
{
    uint8x16_t same = vdupq_n_u8(value);
    size_t at = 0;
    for (; at + 4 * LANES <= size; at += 4 * LANES) {
        uint8x16_t differs = vdupq_n_u8(0);
        for (size_t i = 0; i < 4; i++) differs |= vld1q_u8(bytes + at + i * LANES) ^ same;
        if (vmaxvq_u8(differs) != 0) break;
    }
    return at + simd_scalar.span(bytes + at, size - at, value);
}

static void combine(uint8_t *into, const uint8_t *a, const uint8_t *b, size_t size,
                    enum simd_operation operation)
{
    size_t end = size / LANES * LANES, at = 0;
    switch (operation) {
    case SIMD_AND:
        for (; at < end; at += LANES) vst1q_u8(into + at, vld1q_u8(a + at) & vld1q_u8(b + at));
        break;
    case SIMD_OR:
        for (; at < end; at += LANES) vst1q_u8(into + at, vld1q_u8(a + at) | vld1q_u8(b + at));
        break;
    case SIMD_XOR:
        for (; at < end; at += LANES) vst1q_u8(into + at, vld1q_u8(a + at) ^ vld1q_u8(b + at));
        break;
    case SIMD_NOT:
        for (; at < end; at += LANES) vst1q_u8(into + at, vmvnq_u8(vld1q_u8(a + at)));
        break;
    }
    simd_scalar.combine(into + end, a + end, b + end, size - end, operation);
}

/* --- sextets: interleaving loads and stores give each of the three bytes, and each of the four
 * sextets, a vector of its own --- */

static void sextets_max(uint8_t *unpacked, const uint8_t *packed, size_t count)
{
    uint8x16_t mask = vdupq_n_u8(SIMD_SEXTET_VALUES - 1);
    size_t i = 0;
    for (; i + 4 * LANES <= count; i += 4 * LANES, packed += 3 * LANES) {
        uint8x16x3_t bytes = vld3q_u8(packed);
        uint8x16x4_t all = vld4q_u8(unpacked + i);
        uint8x16_t second = vshrq_n_u8(bytes.val[0], 6) | vshlq_n_u8(bytes.val[1], 2);
        uint8x16_t third = vshrq_n_u8(bytes.val[1], 4) | vshlq_n_u8(bytes.val[2], 4);
        all.val[0] = vmaxq_u8(all.val[0], bytes.val[0] & mask);
        all.val[1] = vmaxq_u8(all.val[1], second & mask);
        all.val[2] = vmaxq_u8(all.val[2], third & mask);
        all.val[3] = vmaxq_u8(all.val[3], vshrq_n_u8(bytes.val[2], 2));
        vst4q_u8(unpacked + i, all);
    }
    simd_scalar.sextets_max(unpacked + i, packed, count - i);
}

static void sextets_pack(uint8_t *packed, const uint8_t *unpacked, size_t count)
{
    size_t i = 0;
    for (; i + 4 * LANES <= count; i += 4 * LANES, packed += 3 * LANES) {
        uint8x16x4_t all = vld4q_u8(unpacked + i);
        uint8x16x3_t bytes;
        bytes.val[0] = all.val[0] | vshlq_n_u8(all.val[1], 6);
        bytes.val[1] = vshrq_n_u8(all.val[1], 2) | vshlq_n_u8(all.val[2], 4);
        bytes.val[2] = vshrq_n_u8(all.val[2], 4) | vshlq_n_u8(all.val[3], 2);
        vst3q_u8(packed, bytes);
    }
    simd_scalar.sextets_pack(packed, unpacked + i, count - i);
}

/* The histogram is counted in blocks, because an 8-bit lane overflows after 255 vectors. */
#define BLOCK_SIZE (128 * LANES)

/* Adds a block's bytes to the histogram. As in simd_avx2.c, only the block's lowest values get
 * vector counters. NEON uses twice as many counters as AVX2: it has twice the registers, and no
 * cheap way to find the lanes that hold other values. */
static void count_block(const uint8_t *block, uint32_t *histogram)
{
    enum { VALUES = 16 };
    uint8x16_t least = vld1q_u8(block), sums[VALUES] = { { 0 } };
    for (size_t at = LANES; at < BLOCK_SIZE; at += LANES)
        least = vminq_u8(least, vld1q_u8(block + at));
    uint8_t first = MIN(vminvq_u8(least), (uint8_t)(SIMD_SEXTET_VALUES - VALUES));
    for (size_t at = 0; at < BLOCK_SIZE; at += LANES) {
        uint8x16_t values = vld1q_u8(block + at) - vdupq_n_u8(first);
        if (vmaxvq_u8(values) >= VALUES) {
            simd_scalar.sextets_histogram(block + at, LANES, histogram);
            continue;
        }
#pragma GCC unroll 16
        for (int value = 0; value < VALUES; value++) /* vceqq_u8 gives -1 in each equal lane */
            sums[value] -= vceqq_u8(values, vdupq_n_u8((uint8_t)value));
    }
#pragma GCC unroll 16
    for (int value = 0; value < VALUES; value++)
        histogram[first + value] += vaddlvq_u8(sums[value]);
}

static void sextets_histogram(const uint8_t *unpacked, size_t count,
                              uint32_t histogram[SIMD_SEXTET_VALUES])
{
    size_t i = 0;
    for (; i + BLOCK_SIZE <= count; i += BLOCK_SIZE) count_block(unpacked + i, histogram);
    simd_scalar.sextets_histogram(unpacked + i, count - i, histogram);
}

/* --- numbers --- */

static uint8x16_t is_below(uint8x16_t numbers, size_t width, int64_t value)
{
    if (width == 2) return (uint8x16_t)vcltq_s16((int16x8_t)numbers, vdupq_n_s16((int16_t)value));
    if (width == 4) return (uint8x16_t)vcltq_s32((int32x4_t)numbers, vdupq_n_s32((int32_t)value));
    return (uint8x16_t)vcltq_s64((int64x2_t)numbers, vdupq_n_s64(value));
}

static size_t count_below(const uint8_t *numbers, size_t count, size_t width, int64_t value)
{
    ensure(width == 2 || width == 4 || width == 8);
    int shift = __builtin_ctzll(width);
    size_t size = count << shift, at = 0, bytes_below = 0;
    for (; at + LANES <= size; at += LANES)
        bytes_below += vaddvq_u8(vshrq_n_u8(is_below(vld1q_u8(numbers + at), width, value), 7));
    size_t below = bytes_below >> shift;
    if (at == size) return below;
    return below + simd_scalar.count_below(numbers + at, (size - at) >> shift, width, value);
}

const struct simd simd_neon = {
    .name = "NEON",
    .popcount = popcount,
    .span = span,
    .combine = combine,
    .sextets_max = sextets_max,
    .sextets_pack = sextets_pack,
    .sextets_histogram = sextets_histogram,
    .count_below = count_below,
};
#endif
