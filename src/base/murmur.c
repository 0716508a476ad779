/* MurmurHash2 and MurmurHash64A, from their published description. Words are little-endian, like
 * every host that we build for. */
#include "base/murmur.h"

/* The last bytes of a text, which are too few for a word. */
static uint64_t rest_from(struct bytes bytes, size_t at)
{
    uint64_t word = 0;
    for (size_t i = bytes.size; i-- > at;) word = word << 8 | (uint8_t)bytes.data[i];
    return word;
}

uint32_t murmur_32(uint32_t seed, struct bytes bytes)
{
    const uint32_t factor = 0x5bd1e995;
    uint32_t hash = seed ^ (uint32_t)bytes.size;
    size_t at = 0;
    for (uint32_t word; at + sizeof(word) <= bytes.size; at += sizeof(word)) {
        memcpy(&word, bytes.data + at, sizeof(word));
        word *= factor;
        hash = hash * factor ^ (word ^ word >> 24) * factor;
    }
    if (at < bytes.size) hash = (hash ^ (uint32_t)rest_from(bytes, at)) * factor;
    hash = (hash ^ hash >> 13) * factor;
    return hash ^ hash >> 15;
}

uint64_t murmur_64(uint64_t seed, struct bytes bytes)
{
    const uint64_t factor = 0xc6a4a7935bd1e995;
    uint64_t hash = seed ^ bytes.size * factor;
    size_t at = 0;
    for (uint64_t word; at + sizeof(word) <= bytes.size; at += sizeof(word)) {
        memcpy(&word, bytes.data + at, sizeof(word));
        word *= factor;
        hash = (hash ^ (word ^ word >> 47) * factor) * factor;
    }
    if (at < bytes.size) hash = (hash ^ rest_from(bytes, at)) * factor;
    hash = (hash ^ hash >> 47) * factor;
    return hash ^ hash >> 47;
}
