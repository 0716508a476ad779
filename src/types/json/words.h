/* Searching eight bytes of text at once. A result has the top bit set in the first byte that was
 * found; the bytes behind that one mean nothing. */
#ifndef EIR_TYPES_JSON_WORDS_H
#define EIR_TYPES_JSON_WORDS_H

#include "base/bytes.h"

#define WORD_SIZE 8
#define WORD_ONES UINT64_C(0x0101010101010101)

static inline uint64_t word_load(const char *at)
{
    _Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "the first byte is the lowest");
    uint64_t word;
    memcpy(&word, at, sizeof(word));
    return word;
}

/* `limit` is at most 128. */
static inline uint64_t word_below(uint64_t word, unsigned char limit)
{
    return (word - WORD_ONES * limit) & ~word & WORD_ONES * 0x80;
}

static inline uint64_t word_equal(uint64_t word, unsigned char byte)
{
    return word_below(word ^ WORD_ONES * byte, 1);
}

static inline int word_first(uint64_t found)
{
    return __builtin_ctzll(found) / 8;
}

#endif
