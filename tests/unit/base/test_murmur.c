/* MurmurHash2 against the check values that its author has published. */
#include "base/murmur.h"

/* The published check hashes the texts 0, 0 1, 0 1 2 and so on, each with another seed, and then
 * hashes the results. */
static uint32_t check_value(size_t width)
{
    uint8_t text[256], results[256 * sizeof(uint64_t)];
    for (size_t size = 0; size < sizeof(text); size++) {
        uint32_t seed = (uint32_t)(sizeof(text) - size);
        text[size] = (uint8_t)size;
        uint64_t hash = width == 4 ? murmur_32(seed, bytes_of(text, size))
                                   : murmur_64(seed, bytes_of(text, size));
        memcpy(results + size * width, &hash, width);
    }
    struct bytes all = bytes_of(results, sizeof(text) * width);
    return width == 4 ? murmur_32(0, all) : (uint32_t)murmur_64(0, all);
}

TEST(both_widths_give_their_published_check_values)
{
    ck_assert_uint_eq(check_value(4), 0x27864c1e);
    ck_assert_uint_eq(check_value(8), 0x1f0d3804);
}
