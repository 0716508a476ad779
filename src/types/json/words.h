/* Searching several bytes of text at once: sixteen with SSE2, else the eight of a word. */
#ifndef EIR_TYPES_JSON_WORDS_H
#define EIR_TYPES_JSON_WORDS_H

#include "base/bytes.h"

#define WORD_SIZE 8

static inline uint64_t word_load(const char *at)
{
    static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "the first byte is the lowest");
    uint64_t word;
    memcpy(&word, at, sizeof(word));
    return word;
}

/* string_span counts the bytes before the first quote, backslash or control byte, up to SPAN_MAX.
 * XOR with 2 turns a quote into 0x20 and keeps control bytes below that, so one comparison finds
 * both. */
#ifdef __SSE2__
#include <emmintrin.h>

#define SPAN_MAX 16

static inline __attribute__((always_inline)) unsigned string_span(const char *at)
{
    __m128i bytes = _mm_loadu_si128((const void *)at);
    __m128i flipped = _mm_xor_si128(bytes, _mm_set1_epi8(2));
    __m128i is_low = _mm_cmpeq_epi8(_mm_min_epu8(flipped, _mm_set1_epi8(' ')), flipped);
    __m128i stops = _mm_or_si128(is_low, _mm_cmpeq_epi8(bytes, _mm_set1_epi8('\\')));
    return (unsigned)__builtin_ctz((unsigned)_mm_movemask_epi8(stops) | 1u << SPAN_MAX);
}
#else
#define SPAN_MAX  WORD_SIZE
#define WORD_ONES UINT64_C(0x0101010101010101)

/* Finds the first byte of `word` that is less than `limit`, and sets that byte's top bit in the
 * result. Later bytes of the result are meaningless. */
static inline uint64_t word_below(uint64_t word, unsigned char limit)
{
    return (word - WORD_ONES * limit) & ~word & WORD_ONES * 0x80;
}

static inline unsigned string_span(const char *at)
{
    uint64_t word = word_load(at);
    uint64_t stops =
        word_below(word ^ WORD_ONES * 2, ' ' + 1) | word_below(word ^ WORD_ONES * '\\', 1);
    return stops == 0 ? SPAN_MAX : (unsigned)__builtin_ctzll(stops) / 8;
}
#endif

#endif
