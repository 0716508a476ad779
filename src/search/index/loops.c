/* The loops of loops.h, in plain C and with AVX2. Only the latter are compiled for it, so the
 * program still starts on a processor without it. */
#include "search/index/loops.h"

#include <float.h>

/* ---- Scalar ---- */

static void sum_packed_scalar(struct packed numbers, uint32_t count, uint32_t step, uint32_t *sums)
{
    uint32_t sum = 0;
    for (uint32_t i = 0; i < count; i++) sums[i] = sum += (uint32_t)packed_at(numbers, i) + step;
}

static uint32_t count_below_scalar(const uint32_t *offsets, uint32_t count, uint32_t bound)
{
    if (count == 0) return 0;
    uint32_t low = 0;
    for (; count > 1; count -= count / 2) low += offsets[low + count / 2] < bound ? count / 2 : 0;
    return low + (offsets[low] < bound);
}

static uint32_t find_scalar(struct offset_run sought, uint32_t shift, struct offset_run among,
                            uint8_t *sought_places, uint8_t *among_places)
{
    uint32_t count = 0;
    for (uint32_t i = sought.start; i < sought.end && among.start < among.end; i++) {
        uint32_t offset = sought.offsets[i] + shift;
        uint32_t at = among.start + count_below_scalar(among.offsets + among.start,
                                                       among.end - among.start - 1, offset);
        sought_places[count] = (uint8_t)i;
        among_places[count] = (uint8_t)at;
        count += among.offsets[at] == offset;
    }
    return count;
}

/* Most words have few bits or none, so the empty ones are skipped by a mask, and the first bits of
 * the others are written whether they are there or not. That leaves few branches to mispredict. */
__attribute__((always_inline)) static inline uint32_t list_bits_loop(
    struct bit_run *run, uint32_t *restrict offsets, uint32_t count_max,
    uint64_t (*find_filled)(const uint64_t *words, uint32_t count))
{
    const uint64_t *words = run->words, last_bit = (uint64_t)1 << 63;
    uint64_t first_mask = UINT64_MAX << run->skipped;
    uint32_t count = 0;
    for (uint32_t start = 0; start < run->count; start += 64) {
        uint64_t filled = find_filled(words + start, MIN(run->count - start, 64u));
        for (; filled != 0; filled &= filled - 1) {
            uint32_t at = start + (uint32_t)__builtin_ctzll(filled);
            uint64_t bits = words[at] & (at == 0 ? first_mask : UINT64_MAX);
            uint32_t end = count + (uint32_t)__builtin_popcountll(bits);
            if (end > count_max) {
                run->count = at;
                return count;
            }
            do {
#pragma GCC unroll 4
                for (unsigned i = 0; i < 4; i++, bits &= bits - 1)
                    offsets[count++] = 64 * at + (uint32_t)__builtin_ctzll(bits | last_bit);
            } while (bits != 0);
            count = end;
        }
    }
    return count;
}

static inline uint64_t find_filled_scalar(const uint64_t *words, uint32_t count)
{
    uint64_t filled = 0;
    for (uint32_t i = 0; i < count; i++) filled |= (uint64_t)(words[i] != 0) << i;
    return filled;
}

static uint32_t list_bits_scalar(struct bit_run *run, uint32_t *offsets, uint32_t count_max)
{
    return list_bits_loop(run, offsets, count_max, find_filled_scalar);
}

static void share_scalar(const struct share_rule *rule, double *values, const double *lengths,
                         uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        double norm = rule->saturation * values[i] + (rule->base + rule->per_length * lengths[i]);
        double share = (rule->scale * values[i] / norm + rule->lead) * rule->weight;
        values[i] = (float)(share < FLT_MAX ? share : FLT_MAX);
    }
}

static uint32_t select_scalar(const double *values, uint32_t count, double min, uint8_t *places)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < count; i++) {
        places[kept] = (uint8_t)i;
        kept += values[i] >= min;
    }
    return kept;
}

static const struct index_loops loops_scalar = { sum_packed_scalar, count_below_scalar,
                                                 find_scalar,       list_bits_scalar,
                                                 share_scalar,      select_scalar };

/* ---- AVX2 ---- */

#if defined(__x86_64__)
#include <immintrin.h>

/* Without FMA, which would round shares otherwise than the scalar loop does. */
#define AVX2 __attribute__((target("avx2,bmi,bmi2,popcnt")))

/* A number of so many bits lies within four bytes, wherever in a byte it begins. */
#define SHUFFLED_BITS_MAX 25

AVX2 static inline __m256i load(const uint32_t *offsets)
{
    return _mm256_loadu_si256((const void *)offsets);
}

AVX2 static inline uint32_t lane_bits(__m256i lanes)
{
    return (uint32_t)_mm256_movemask_ps(_mm256_castsi256_ps(lanes));
}

/* Each half of a vector takes four numbers of a group from a load of its own. */
AVX2 static void sum_packed_avx2(struct packed numbers, uint32_t count, uint32_t step,
                                 uint32_t *sums)
{
    if (numbers.bits > SHUFFLED_BITS_MAX) {
        sum_packed_scalar(numbers, count, step, sums);
        return;
    }
    int bits = (int)numbers.bits, odd = bits % 2 * 4;
    __m256i starts = _mm256_add_epi32(
        _mm256_mullo_epi16(_mm256_setr_epi32(0, 1, 2, 3, 0, 1, 2, 3), _mm256_set1_epi32(bits)),
        _mm256_setr_epi32(0, 0, 0, 0, odd, odd, odd, odd));
    __m256i bytes = _mm256_add_epi32(
        _mm256_mullo_epi32(_mm256_srli_epi32(starts, 3), _mm256_set1_epi32(0x01010101)),
        _mm256_set1_epi32(0x03020100));
    __m256i shifts = _mm256_and_si256(starts, _mm256_set1_epi32(7));
    __m256i mask = _mm256_set1_epi32((1 << bits) - 1), steps = _mm256_set1_epi32((int)step);
    __m256i before = _mm256_setzero_si256();
    const uint8_t *at = numbers.data;
    for (uint32_t i = 0; i < count; i += 8, at += bits) {
        __m256i x = _mm256_loadu2_m128i((const void *)(at + bits / 2), (const void *)at);
        x = _mm256_and_si256(_mm256_srlv_epi32(_mm256_shuffle_epi8(x, bytes), shifts), mask);
        x = _mm256_add_epi32(x, steps);
        x = _mm256_add_epi32(x, _mm256_slli_si256(x, 4));
        x = _mm256_add_epi32(x, _mm256_slli_si256(x, 8));
        __m256i halves = _mm256_shuffle_epi32(x, 0xff);
        __m256i swapped = _mm256_permute2x128_si256(halves, halves, 1);
        x = _mm256_add_epi32(x, _mm256_blend_epi32(_mm256_setzero_si256(), swapped, 0xf0));
        _mm256_storeu_si256((void *)(sums + i), _mm256_add_epi32(x, before));
        before = _mm256_add_epi32(before, _mm256_add_epi32(halves, swapped));
    }
}

/* A search has two levels, neither with a branch: the first offset of each sixteen, and then those
 * sixteen. The first pivot is left out, since anything below it is sought in its group too. */
AVX2 static inline __m256i pivots_of(const uint32_t *offsets, uint32_t count)
{
    int pivots[8];
#pragma GCC unroll 8
    for (uint32_t i = 1; i < 8; i++)
        pivots[i] = (int)(offsets[16 * i < count ? 16 * i : 0] | (16 * i < count ? 0 : INT32_MAX));
    return _mm256_setr_epi32(INT32_MAX, pivots[1], pivots[2], pivots[3], pivots[4], pivots[5],
                             pivots[6], pivots[7]);
}

/* Returns the place at which the group of the sought offset begins. */
AVX2 static inline uint32_t group_of(__m256i pivots, __m256i sought)
{
    return 16 * (8 - (uint32_t)_mm_popcnt_u32(lane_bits(_mm256_cmpgt_epi32(pivots, sought))));
}

AVX2 static uint32_t count_below_avx2(const uint32_t *offsets, uint32_t count, uint32_t bound)
{
    if (count == 0) return 0;
    __m256i sought = _mm256_set1_epi32((int)bound);
    uint32_t start = group_of(pivots_of(offsets, count), sought);
    uint32_t below = lane_bits(_mm256_cmpgt_epi32(sought, load(offsets + start))) |
                     lane_bits(_mm256_cmpgt_epi32(sought, load(offsets + start + 8))) << 8;
    return start + (uint32_t)_mm_popcnt_u32(_bzhi_u32(below, count - start));
}

AVX2 static uint32_t find_avx2(struct offset_run sought, uint32_t shift, struct offset_run among,
                               uint8_t *sought_places, uint8_t *among_places)
{
    const uint32_t *offsets = among.offsets + among.start;
    uint32_t among_count = among.end - among.start, count = 0;
    if (among_count == 0) return 0;
    __m256i pivots = pivots_of(offsets, among_count), shifts = _mm256_set1_epi32((int)shift);
    for (uint32_t i = sought.start; i < sought.end; i++) {
        __m256i offset = _mm256_add_epi32(_mm256_set1_epi32((int)sought.offsets[i]), shifts);
        uint32_t start = group_of(pivots, offset);
        uint32_t equal = lane_bits(_mm256_cmpeq_epi32(offset, load(offsets + start))) |
                         lane_bits(_mm256_cmpeq_epi32(offset, load(offsets + start + 8))) << 8;
        equal = _bzhi_u32(equal, among_count - start);
        sought_places[count] = (uint8_t)i;
        among_places[count] = (uint8_t)(among.start + start + _tzcnt_u32(equal));
        count += equal != 0;
    }
    return count;
}

AVX2 static inline uint64_t find_filled_avx2(const uint64_t *words, uint32_t count)
{
    if (count < 64) return find_filled_scalar(words, count);
    uint64_t empty = 0;
    for (uint32_t i = 0; i < 64; i += 4) {
        __m256i zeros = _mm256_cmpeq_epi64(_mm256_loadu_si256((const void *)(words + i)),
                                           _mm256_setzero_si256());
        empty |= (uint64_t)_mm256_movemask_pd(_mm256_castsi256_pd(zeros)) << i;
    }
    return ~empty;
}

AVX2 static uint32_t list_bits_avx2(struct bit_run *run, uint32_t *offsets, uint32_t count_max)
{
    return list_bits_loop(run, offsets, count_max, find_filled_avx2);
}

AVX2 static void share_avx2(const struct share_rule *rule, double *values, const double *lengths,
                            uint32_t count)
{
    const struct share_rule own = *rule;
    for (uint32_t i = 0; i < count; i += 4) {
        __m256i mask =
            _mm256_cmpgt_epi64(_mm256_set1_epi64x(count - i), _mm256_setr_epi64x(0, 1, 2, 3));
        __m256d value = _mm256_maskload_pd(values + i, mask);
        __m256d length = _mm256_maskload_pd(lengths + i, mask);
        __m256d norm = own.saturation * value + (own.base + own.per_length * length);
        __m256d share = (own.scale * value / norm + own.lead) * own.weight;
        share = _mm256_cvtps_pd(_mm256_cvtpd_ps(_mm256_min_pd(share, _mm256_set1_pd(FLT_MAX))));
        if (count - i >= 4)
            _mm256_storeu_pd(values + i, share);
        else
            for (uint32_t lane = 0; lane < count - i; lane++) values[i + lane] = share[lane];
    }
}

AVX2 static uint32_t select_avx2(const double *values, uint32_t count, double min, uint8_t *places)
{
    uint32_t kept = 0, i = 0;
    __m256d mins = _mm256_set1_pd(min);
    while (count - i >= 4) {
        uint64_t bits = 0;
        uint32_t first = i;
        for (; count - i >= 4 && i - first < 64; i += 4) {
            __m256d passes = _mm256_cmp_pd(_mm256_loadu_pd(values + i), mins, _CMP_GE_OQ);
            bits |= (uint64_t)_mm256_movemask_pd(passes) << (i - first);
        }
        for (; bits != 0; bits &= bits - 1) places[kept++] = (uint8_t)(first + _tzcnt_u64(bits));
    }
    for (; i < count; i++)
        if (values[i] >= min) places[kept++] = (uint8_t)i;
    return kept;
}

static const struct index_loops loops_avx2 = { sum_packed_avx2, count_below_avx2, find_avx2,
                                               list_bits_avx2,  share_avx2,       select_avx2 };
#endif

const struct index_loops *index_loops_at(size_t rank)
{
#if defined(__x86_64__)
    bool has_avx2 = __builtin_cpu_supports("avx2") && __builtin_cpu_supports("bmi") &&
                    __builtin_cpu_supports("bmi2") && __builtin_cpu_supports("popcnt");
    if (has_avx2 && rank-- == 0) return &loops_avx2;
#endif
    return rank == 0 ? &loops_scalar : NULL;
}
