/* The digits that a double is printed with. */
#ifndef EIR_BASE_DECIMAL_H
#define EIR_BASE_DECIMAL_H

#include "base/bytes.h"

#define DECIMAL_DIGITS_MAX 20

/* Significant digits without point or trailing zeros; value = 0.d1d2d3... x 10^exponent. */
struct decimal {
    char digits[DECIMAL_DIGITS_MAX];
    int count;
    int exponent;
};

/* Of a positive, finite value: digits that read back as the same, as few as possible but for rare
 * cases. */
void decimal_of(double value, struct decimal *decimal);

/* What printf's "%.*f" gives, several times as fast, for 1 to 17 places. Returns the length; there
 * is no terminator. The largest double has 309 digits before the point. */
#define DECIMAL_FIXED_MAX 330
size_t decimal_print_fixed(double value, unsigned places, char text[DECIMAL_FIXED_MAX]);
/* Likewise what "%.*g" gives, for 1 to 14 digits. */
size_t decimal_print_general(double value, unsigned digits, char text[DECIMAL_FIXED_MAX]);

#endif
