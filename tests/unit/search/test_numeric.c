/* The numbers of search, against 128-bit integers. */
#include "base/prng.h"
#include "search/numeric.h"
#include <math.h>

static const char *const texts[][2] = {
    { "-0", "0" },
    { "0.1", "0.10000000000000001" },
    { "1e17", "100000000000000000" },
    { "9007199254740993", "9007199254740993" },
    { "+009007199254740993.00", "9007199254740993" },
    { "9007199254740993.5", "9007199254740994" },
    { "9007199254740993e0", "9007199254740992" },
    { "-9223372036854775807", "-9223372036854775807" },
    { "18446744073709551615", "18446744073709551615" },
    { "18446744073709551617", "1.8446744073709552e+19" },
    { "1000000000000000000000000000000000000000000000", "9.9999999999999993e+44" },
    { "-inf", "-inf" },
};

TEST_LOOP(a_text_is_read_exactly_if_it_is_an_integer_of_64_bits, 0, COUNT_OF(texts))
{
    struct numeric number;
    char text[NUMBER_DOUBLE_MAX];
    ck_assert(numeric_parse(bytes_text(texts[_i][0]), &number));
    ck_assert(bytes_equal(numeric_print(number, 17, text), bytes_text(texts[_i][1])));
}

/* Near a power of two, where the distance between doubles changes. */
static __int128 draw_near(struct prng *prng, unsigned power, int sign)
{
    __int128 magnitude = ((__int128)1 << power) + (int)prng_below(prng, 6000) - 3000;
    return sign * MIN(magnitude, (__int128)UINT64_MAX);
}

TEST(integers_keep_their_value_and_their_order)
{
    struct prng prng;
    prng_init(&prng, 1);
    for (unsigned i = 0; i < 20000; i++) {
        int sign = i % 2 == 0 ? 1 : -1;
        __int128 a = draw_near(&prng, 52 + i % 13, sign), b = draw_near(&prng, 52 + i % 13, sign);
        struct numeric first = numeric_of_integer(a), second = numeric_of_integer(b);
        char packed[2][NUMERIC_PACKED_SIZE];
        numeric_pack(first, packed[0]);
        numeric_pack(second, packed[1]);
        int order = (a > b) - (a < b), byte_order = memcmp(packed[0], packed[1], sizeof(packed[0]));
        __int128 back;
        bool holds = numeric_compare(first, second) == order &&
                     (byte_order > 0) - (byte_order < 0) == order &&
                     (numeric_compare(numeric_just_above(first), second) <= 0) == (a < b) &&
                     (numeric_compare(numeric_just_below(first), second) >= 0) == (a > b) &&
                     numeric_to_integer(numeric_unpack(packed[0]), &back) && back == a;
        if (!holds) ck_abort_msg("pair %u", i);
    }
}

TEST(a_remainder_that_its_double_cannot_have_is_dropped)
{
    const struct numeric bounds[] = {
        { 5, 1 }, { 0.5, -1 }, { 0x1p53, -1 }, { 0x1p64, 1 }, { INFINITY, 1 }
    };
    for (size_t i = 0; i < COUNT_OF(bounds); i++) {
        char packed[NUMERIC_PACKED_SIZE];
        numeric_pack(bounds[i], packed);
        ck_assert(!numeric_is_valid(bounds[i]));
        ck_assert_int_eq(numeric_unpack(packed).remainder, 0);
    }
}
