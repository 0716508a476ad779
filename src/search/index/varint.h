/* Numbers in groups of seven bits, the lowest first (LEB128). Only an index's own memory is read
 * this way, so nothing is checked. */
#ifndef EIR_SEARCH_INDEX_VARINT_H
#define EIR_SEARCH_INDEX_VARINT_H

#include "base/units.h"

#define VARINT_SIZE_MAX 10

/* Returns the end of what was written. */
static inline uint8_t *varint_write(uint8_t *at, uint64_t value)
{
    for (; value >= 0x80; value >>= 7) *at++ = (uint8_t)(value | 0x80);
    *at++ = (uint8_t)value;
    return at;
}

static inline uint64_t varint_read(const uint8_t **at)
{
    uint64_t byte = *(*at)++, value = byte & 0x7f;
    for (unsigned shift = 7; byte >= 0x80; shift += 7) {
        byte = *(*at)++;
        value |= (byte & 0x7f) << shift;
    }
    return value;
}

#endif
