/* Doubles with a fixed number of decimal places, by exact integer arithmetic. */
#include "base/decimal.h"

#include "base/ensure.h"
#include <math.h>
#include <stdio.h>

#define MANTISSA_BITS 53
#define PLACES_MAX    17
/* A mantissa times 10^17 has at most 110 bits, so every shift of 112 or more rounds it to zero. */
#define SHIFT_MAX 112

/* Returns mantissa / 2^shift * scale, rounded to the nearest integer, with ties to even. */
static uint64_t scale_fraction(uint64_t mantissa, unsigned shift, uint64_t scale)
{
    unsigned __int128 product = (unsigned __int128)mantissa * scale;
    unsigned __int128 half = (unsigned __int128)1 << (shift - 1);
    unsigned __int128 rest = product & (2 * half - 1);
    uint64_t scaled = (uint64_t)(product >> shift);
    return scaled + (rest > half || (rest == half && scaled % 2 == 1));
}

size_t decimal_print_fixed(double value, unsigned places, char text[DECIMAL_FIXED_MAX])
{
    ensure(places >= 1 && places <= PLACES_MAX);
    if (!(fabs(value) < 0x1p63)) /* the value is too large for int64_t, or is NaN */
        return (size_t)snprintf(text, DECIMAL_FIXED_MAX, "%.*f", (int)places, value);

    uint64_t scale = 1;
    for (unsigned i = 0; i < places; i++) scale *= 10;
    uint64_t whole = (uint64_t)fabs(value);
    int exponent;
    uint64_t mantissa = (uint64_t)(frexp(fabs(value) - (double)whole, &exponent) * 0x1p53);
    unsigned shift = (unsigned)MIN(MANTISSA_BITS - exponent, SHIFT_MAX);
    uint64_t fraction = scale_fraction(mantissa, shift, scale);
    if (fraction == scale) {
        whole++;
        fraction = 0;
    }

    char room[1 + 19 + 1 + PLACES_MAX]; /* the number's text, written backwards from the end */
    char *end = room + sizeof(room), *at = end;
    for (unsigned i = 0; i < places; i++, fraction /= 10) *--at = (char)('0' + fraction % 10);
    *--at = '.';
    do {
        *--at = (char)('0' + whole % 10);
        whole /= 10;
    } while (whole > 0);
    if (signbit(value)) *--at = '-';
    memcpy(text, at, (size_t)(end - at));
    return (size_t)(end - at);
}
