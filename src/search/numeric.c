/* Reading, printing and packing the numbers of search. */
#include "search/numeric.h"

#include "types/json/text.h"
#include <math.h>
#include <stdio.h>

static bool is_in_exact_range(__int128 integer)
{
    return integer >= -(__int128)UINT64_MAX && integer <= UINT64_MAX;
}

struct numeric numeric_of_integer(__int128 integer)
{
    double real = integer == (int64_t)integer ? (double)(int64_t)integer : (double)integer;
    if (fabs(real) < NUMERIC_LARGE_MIN || !is_in_exact_range(integer))
        return numeric_of_double(real);
    return (struct numeric){ real, (int32_t)(integer - (__int128)real) };
}

bool numeric_to_integer(struct numeric number, __int128 *integer)
{
    if (!(fabs(number.real) <= 0x1p64) || number.real != trunc(number.real)) return false;
    *integer = fabs(number.real) < 0x1p63 ? (int64_t)number.real : (__int128)number.real;
    *integer += number.remainder;
    return is_in_exact_range(*integer);
}

/* Takes the text of a number. False: it has a fraction or an exponent, or needs more than 64 bits.
 */
static bool parse_integer(struct bytes text, __int128 *integer)
{
    size_t at = text.data[0] == '-' || text.data[0] == '+';
    __int128 sum = 0;
    for (; at < text.size && text.data[at] >= '0' && text.data[at] <= '9'; at++) {
        sum = 10 * sum + (text.data[at] - '0');
        if (sum > UINT64_MAX) return false;
    }
    if (at < text.size && text.data[at] == '.')
        for (at++; at < text.size && text.data[at] == '0';) at++;
    *integer = text.data[0] == '-' ? -sum : sum;
    return at == text.size;
}

bool numeric_parse(struct bytes text, struct numeric *number)
{
    double real;
    if (!number_parse_double(text, &real)) return false;
    __int128 integer;
    bool is_large_integer = fabs(real) >= NUMERIC_LARGE_MIN && parse_integer(text, &integer);
    *number = is_large_integer ? numeric_of_integer(integer) : numeric_of_double(real + 0.0);
    return true;
}

struct numeric numeric_of_json(struct bytes text)
{
    struct numeric number = numeric_of_double(json_numeric_of(text).real + 0.0);
    if (fabs(number.real) >= NUMERIC_LARGE_MIN) numeric_parse(text, &number);
    return number;
}

struct bytes numeric_print(struct numeric number, int digits, char text[NUMBER_DOUBLE_MAX])
{
    if (isnan(number.real)) return BYTES("nan");
    __int128 integer;
    if (!numeric_to_integer(number, &integer))
        return bytes_of(text,
                        (size_t)snprintf(text, NUMBER_DOUBLE_MAX, "%.*g", digits, number.real));
    size_t size = 0;
    if (integer < 0) text[size++] = '-';
    size += number_print_unsigned((uint64_t)(integer < 0 ? -integer : integer), text + size);
    return bytes_of(text, size);
}

bool numeric_is_valid(struct numeric number)
{
    __int128 integer;
    return number.remainder == 0 || (numeric_to_integer(number, &integer) &&
                                     numeric_of_integer(integer).real == number.real);
}

void numeric_pack(struct numeric number, char bytes[NUMERIC_PACKED_SIZE])
{
    uint64_t key = numeric_key_of_real(number.real);
    for (size_t i = 0; i < NUMERIC_REAL_SIZE; i++)
        bytes[i] = (char)(key >> 8 * (NUMERIC_REAL_SIZE - 1 - i));
    uint32_t remainder = numeric_key_of_remainder(number.remainder);
    bytes[NUMERIC_REAL_SIZE] = (char)(remainder >> 8);
    bytes[NUMERIC_REAL_SIZE + 1] = (char)remainder;
}

struct numeric numeric_unpack(const char bytes[NUMERIC_PACKED_SIZE])
{
    const uint8_t *at = (const uint8_t *)bytes;
    uint64_t key = 0;
    for (size_t i = 0; i < NUMERIC_REAL_SIZE; i++) key = key << 8 | *at++;
    struct numeric number = { numeric_real_of_key(key),
                              numeric_remainder_of_key((uint32_t)at[0] << 8 | at[1]) };
    if (!numeric_is_valid(number)) number.remainder = 0;
    return number;
}
