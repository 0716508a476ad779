/* The numbers of search: every double, and every integer of 64 bits with either sign, exactly.
 *
 * A number is the double nearest to it and the integer that this double lacks. Rounding keeps the
 * order, so numbers compare by `real` first, and code that needs no exactness reads only that. Each
 * number has one form, whether it was written as an integer or not. */
#ifndef EIR_SEARCH_NUMERIC_H
#define EIR_SEARCH_NUMERIC_H

#include "base/number.h"

/* A double holds every integer below this. */
#define NUMERIC_LARGE_MIN 0x1p53

/* All zero is 0. */
struct numeric {
    double real;
    int32_t remainder; /* up to 1024 either way; 0 but for an integer that no double holds */
};

static inline struct numeric numeric_of_double(double real)
{
    return (struct numeric){ .real = real };
}

/* An integer outside the exact range becomes the nearest double. */
struct numeric numeric_of_integer(__int128 integer);
/* False: the number has a fraction, lies outside the exact range, or is NaN. */
bool numeric_to_integer(struct numeric number, __int128 *integer);

/* Takes what number_parse_double takes. Digits with a sign, leading zeros or a fraction of zeros
 * are an integer. -0 becomes 0. */
bool numeric_parse(struct bytes text, struct numeric *number);
/* Takes the text of a JSON number. */
struct numeric numeric_of_json(struct bytes text);
/* Prints an integer of the exact range in full, and any other number with so many significant
 * digits, as %g does. 17 digits read back the same. */
struct bytes numeric_print(struct numeric number, int digits, char text[NUMBER_DOUBLE_MAX]);

/* Returns -1, 0 or 1. Neither may be NaN. */
static inline int numeric_compare(struct numeric a, struct numeric b)
{
    if (a.real != b.real) return a.real < b.real ? -1 : 1;
    return (a.remainder > b.remainder) - (a.remainder < b.remainder);
}

/* These turn an exclusive bound into an inclusive one: no number lies between the argument and the
 * result. The result is only for comparing, since it may be no number itself. */
static inline struct numeric numeric_just_above(struct numeric bound)
{
    return (struct numeric){ bound.real, bound.remainder + 1 };
}

static inline struct numeric numeric_just_below(struct numeric bound)
{
    return (struct numeric){ bound.real, bound.remainder - 1 };
}

/* False for a bound that lies between two numbers. */
bool numeric_is_valid(struct numeric number);

/* These keys are in the order of the doubles. Both zeros have the same, and so have all NaNs. */
static inline uint64_t numeric_key_of_real(double real)
{
    uint64_t bits;
    real = real != real ? __builtin_nan("") : real + 0.0;
    memcpy(&bits, &real, sizeof(bits));
    return bits >> 63 ? ~bits : bits | (uint64_t)1 << 63;
}

static inline double numeric_real_of_key(uint64_t key)
{
    uint64_t bits = key >> 63 ? key & ~((uint64_t)1 << 63) : ~key;
    double real;
    memcpy(&real, &bits, sizeof(real));
    return real;
}

/* The remainder as an unsigned key of so many bits, in the same order. Bounds fit too. */
#define NUMERIC_REMAINDER_BITS 12
static inline uint32_t numeric_key_of_remainder(int32_t remainder)
{
    return (uint32_t)(remainder + (1 << (NUMERIC_REMAINDER_BITS - 1)));
}

static inline int32_t numeric_remainder_of_key(uint32_t key)
{
    return (int32_t)key - (1 << (NUMERIC_REMAINDER_BITS - 1));
}

/* Packed numbers are in order under memcmp, and equal numbers have equal bytes. The first
 * NUMERIC_REAL_SIZE bytes are the key of `real`, and the others that of the remainder, each with
 * its highest byte first. */
#define NUMERIC_REAL_SIZE   8
#define NUMERIC_PACKED_SIZE 10
void numeric_pack(struct numeric number, char bytes[NUMERIC_PACKED_SIZE]);
/* Any bytes give a valid number: a remainder that its double cannot have is dropped. */
struct numeric numeric_unpack(const char bytes[NUMERIC_PACKED_SIZE]);

#endif
