/* The loops of simd.h in plain C. */
#include "base/simd.h"

#include "base/ensure.h"
#include <string.h>

static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "numbers are loaded as they stand");

#define SEXTET_MASK (SIMD_SEXTET_VALUES - 1u)

static uint64_t word_at(const uint8_t *bytes)
{
    uint64_t word;
    memcpy(&word, bytes, sizeof(word));
    return word;
}

static inline __attribute__((always_inline)) uint64_t count_words(const uint8_t *bytes, size_t size)
{
    uint64_t count = 0;
    size_t at = 0;
    for (; at + 8 <= size; at += 8) count += (uint64_t)__builtin_popcountll(word_at(bytes + at));
    for (; at < size; at++) count += (uint64_t)__builtin_popcount(bytes[at]);
    return count;
}

#if defined(__x86_64__)
/* Counts bits with the POPCNT instruction, for machines without AVX2. Most of them have POPCNT, but
 * baseline x86-64 does not guarantee it, so the caller checks at run time. */
__attribute__((target("popcnt"))) static uint64_t count_by_popcnt(const uint8_t *bytes, size_t size)
{
    return count_words(bytes, size);
}
#endif

static uint64_t popcount(const uint8_t *bytes, size_t size)
{
#if defined(__x86_64__)
    if (__builtin_cpu_supports("popcnt")) return count_by_popcnt(bytes, size);
#endif
    return count_words(bytes, size);
}

static size_t span(const uint8_t *bytes, size_t size, uint8_t value)
{
    uint64_t word = value * (UINT64_MAX / UINT8_MAX);
    size_t at = 0;
    while (at + 8 <= size && word_at(bytes + at) == word) at += 8;
    while (at < size && bytes[at] == value) at++;
    return at;
}

static uint64_t apply(uint64_t a, uint64_t b, enum simd_operation operation)
{
    switch (operation) {
    case SIMD_AND: return a & b;
    case SIMD_OR: return a | b;
    case SIMD_XOR: return a ^ b;
    case SIMD_NOT: return ~a;
    }
    ensure_unreachable();
}

static void combine(uint8_t *into, const uint8_t *a, const uint8_t *b, size_t size,
                    enum simd_operation operation)
{
    size_t at = 0;
    for (; at + 8 <= size; at += 8) {
        uint64_t word = apply(word_at(a + at), word_at(b + at), operation);
        memcpy(into + at, &word, sizeof(word));
    }
    for (; at < size; at++) into[at] = (uint8_t)apply(a[at], b[at], operation);
}

static void sextets_max(uint8_t *unpacked, const uint8_t *packed, size_t count)
{
    ensure(count % 4 == 0);
    for (size_t i = 0; i < count; i += 4, packed += 3) {
        uint32_t word = packed[0] | (uint32_t)packed[1] << 8 | (uint32_t)packed[2] << 16;
        for (size_t j = 0; j < 4; j++) {
            uint8_t value = word >> 6 * j & SEXTET_MASK;
            unpacked[i + j] = value > unpacked[i + j] ? value : unpacked[i + j];
        }
    }
}

static void sextets_pack(uint8_t *packed, const uint8_t *unpacked, size_t count)
{
    ensure(count % 4 == 0);
    for (size_t i = 0; i < count; i += 4, packed += 3) {
        uint32_t word = unpacked[i] | (uint32_t)unpacked[i + 1] << 6 |
                        (uint32_t)unpacked[i + 2] << 12 | (uint32_t)unpacked[i + 3] << 18;
        memcpy(packed, &word, 3);
    }
}

static void sextets_histogram(const uint8_t *unpacked, size_t count,
                              uint32_t histogram[SIMD_SEXTET_VALUES])
{
    for (size_t i = 0; i < count; i++) histogram[unpacked[i] & SEXTET_MASK]++;
}

static size_t count_below(const uint8_t *numbers, size_t count, size_t width, int64_t value)
{
    ensure(width == 2 || width == 4 || width == 8);
    size_t below = 0;
    for (size_t i = 0; i < count; i++, numbers += width) {
        int16_t narrow;
        int32_t middle;
        memcpy(&narrow, numbers, sizeof(narrow));
        int64_t number = narrow;
        if (width == sizeof(middle)) {
            memcpy(&middle, numbers, sizeof(middle));
            number = middle;
        }
        if (width == sizeof(number)) number = (int64_t)word_at(numbers);
        below += number < value;
    }
    return below;
}

const struct simd simd_scalar = {
    .name = "scalar",
    .popcount = popcount,
    .span = span,
    .combine = combine,
    .sextets_max = sextets_max,
    .sextets_pack = sextets_pack,
    .sextets_histogram = sextets_histogram,
    .count_below = count_below,
};
