/* Digits of doubles by Grisu2: "Printing Floating-Point Numbers Quickly and Accurately with
 * Integers", Florian Loitsch, 2010.
 *
 * The value and the borders of what reads back as it are multiplied by a power of ten that brings
 * them into reach of 64 bits; then digits are taken until the rest lies within the borders. In one
 * of about a thousand cases there is a shorter text, or a nearer one of the same length. Valkey
 * prints these digits, so these are what clients compare. */
#include "base/decimal.h"

#include "base/ensure.h"
#include <math.h>
#include <stdio.h>

struct wide {
    uint64_t digits;
    int exponent; /* of two */
};

/* Powers of ten from -348 to 340 in steps of eight, their digits rounded to 64 bits. */
static const struct wide powers[] = {
    /* clang-format off */
    { 0xfa8fd5a0081c0288, -1220 }, { 0xbaaee17fa23ebf76, -1193 },
    { 0x8b16fb203055ac76, -1166 }, { 0xcf42894a5dce35ea, -1140 },
    { 0x9a6bb0aa55653b2d, -1113 }, { 0xe61acf033d1a45df, -1087 },
    { 0xab70fe17c79ac6ca, -1060 }, { 0xff77b1fcbebcdc4f, -1034 },
    { 0xbe5691ef416bd60c, -1007 }, { 0x8dd01fad907ffc3c, -980 },
    { 0xd3515c2831559a83, -954 }, { 0x9d71ac8fada6c9b5, -927 },
    { 0xea9c227723ee8bcb, -901 }, { 0xaecc49914078536d, -874 },
    { 0x823c12795db6ce57, -847 }, { 0xc21094364dfb5637, -821 },
    { 0x9096ea6f3848984f, -794 }, { 0xd77485cb25823ac7, -768 },
    { 0xa086cfcd97bf97f4, -741 }, { 0xef340a98172aace5, -715 },
    { 0xb23867fb2a35b28e, -688 }, { 0x84c8d4dfd2c63f3b, -661 },
    { 0xc5dd44271ad3cdba, -635 }, { 0x936b9fcebb25c996, -608 },
    { 0xdbac6c247d62a584, -582 }, { 0xa3ab66580d5fdaf6, -555 },
    { 0xf3e2f893dec3f126, -529 }, { 0xb5b5ada8aaff80b8, -502 },
    { 0x87625f056c7c4a8b, -475 }, { 0xc9bcff6034c13053, -449 },
    { 0x964e858c91ba2655, -422 }, { 0xdff9772470297ebd, -396 },
    { 0xa6dfbd9fb8e5b88f, -369 }, { 0xf8a95fcf88747d94, -343 },
    { 0xb94470938fa89bcf, -316 }, { 0x8a08f0f8bf0f156b, -289 },
    { 0xcdb02555653131b6, -263 }, { 0x993fe2c6d07b7fac, -236 },
    { 0xe45c10c42a2b3b06, -210 }, { 0xaa242499697392d3, -183 },
    { 0xfd87b5f28300ca0e, -157 }, { 0xbce5086492111aeb, -130 },
    { 0x8cbccc096f5088cc, -103 }, { 0xd1b71758e219652c, -77 },
    { 0x9c40000000000000, -50 }, { 0xe8d4a51000000000, -24 },
    { 0xad78ebc5ac620000, 3 }, { 0x813f3978f8940984, 30 },
    { 0xc097ce7bc90715b3, 56 }, { 0x8f7e32ce7bea5c70, 83 },
    { 0xd5d238a4abe98068, 109 }, { 0x9f4f2726179a2245, 136 },
    { 0xed63a231d4c4fb27, 162 }, { 0xb0de65388cc8ada8, 189 },
    { 0x83c7088e1aab65db, 216 }, { 0xc45d1df942711d9a, 242 },
    { 0x924d692ca61be758, 269 }, { 0xda01ee641a708dea, 295 },
    { 0xa26da3999aef774a, 322 }, { 0xf209787bb47d6b85, 348 },
    { 0xb454e4a179dd1877, 375 }, { 0x865b86925b9bc5c2, 402 },
    { 0xc83553c5c8965d3d, 428 }, { 0x952ab45cfa97a0b3, 455 },
    { 0xde469fbd99a05fe3, 481 }, { 0xa59bc234db398c25, 508 },
    { 0xf6c69a72a3989f5c, 534 }, { 0xb7dcbf5354e9bece, 561 },
    { 0x88fcf317f22241e2, 588 }, { 0xcc20ce9bd35c78a5, 614 },
    { 0x98165af37b2153df, 641 }, { 0xe2a0b5dc971f303a, 667 },
    { 0xa8d9d1535ce3b396, 694 }, { 0xfb9b7cd9a4a7443c, 720 },
    { 0xbb764c4ca7a44410, 747 }, { 0x8bab8eefb6409c1a, 774 },
    { 0xd01fef10a657842c, 800 }, { 0x9b10a4e5e9913129, 827 },
    { 0xe7109bfba19c0c9d, 853 }, { 0xac2820d9623bf429, 880 },
    { 0x80444b5e7aa7cf85, 907 }, { 0xbf21e44003acdd2d, 933 },
    { 0x8e679c2f5e44ff8f, 960 }, { 0xd433179d9c8cb841, 986 },
    { 0x9e19db92b4e31ba9, 1013 }, { 0xeb96bf6ebadf77d9, 1039 },
    { 0xaf87023b9bf0ee6b, 1066 },
    /* clang-format on */
};
#define POWER_FIRST -348
#define POWER_STEP  8

#define FRACTION_BITS 52
#define HIDDEN_BIT    ((uint64_t)1 << FRACTION_BITS)
#define EXPONENT_BIAS (1023 + FRACTION_BITS)

static struct wide wide_of(double value)
{
    uint64_t bits;
    memcpy(&bits, &value, sizeof(bits));
    uint64_t fraction = bits & (HIDDEN_BIT - 1);
    int exponent = (int)(bits >> FRACTION_BITS & 0x7ff);
    if (exponent == 0) return (struct wide){ fraction, 1 - EXPONENT_BIAS };
    return (struct wide){ fraction | HIDDEN_BIT, exponent - EXPONENT_BIAS };
}

static struct wide wide_normalize(struct wide value)
{
    int shift = __builtin_clzll(value.digits);
    return (struct wide){ value.digits << shift, value.exponent - shift };
}

/* The upper half of the product, rounded. */
static struct wide wide_multiply(struct wide a, struct wide b)
{
    unsigned __int128 product = (unsigned __int128)a.digits * b.digits;
    uint64_t high = (uint64_t)(product >> 64);
    uint64_t is_half = (uint64_t)(product >> 63) & 1;
    return (struct wide){ high + is_half, a.exponent + b.exponent + 64 };
}

/* The middles between the value and its neighbours, with the exponent of the upper one. */
static void borders_of(struct wide value, struct wide *lower, struct wide *upper)
{
    *upper = wide_normalize((struct wide){ (value.digits << 1) + 1, value.exponent - 1 });
    /* Below a power of two the neighbours are twice as near. */
    unsigned shift = value.digits == HIDDEN_BIT ? 2 : 1;
    *lower = (struct wide){ (value.digits << shift) - 1, value.exponent - (int)shift };
    lower->digits <<= lower->exponent - upper->exponent;
    lower->exponent = upper->exponent;
}

/* The power that brings a number of this exponent between 2^-60 and 2^-32; *ten is which. */
static struct wide power_for(int exponent, int *ten)
{
    /* An estimate that is not too high: a product below 2^-86. */
    double lowest = -(exponent + 87) * 0.30102999566398114; /* log10(2) */
    size_t i = lowest > POWER_FIRST ? (size_t)((lowest - POWER_FIRST) / POWER_STEP) : 0;
    while (i + 1 < COUNT_OF(powers) && exponent + powers[i].exponent + 64 < -60) i++;
    *ten = POWER_FIRST + POWER_STEP * (int)i;
    return powers[i];
}

/* Moves the last digit towards the value, as long as the text stays within the borders. */
static void round_last(struct decimal *decimal, uint64_t delta, uint64_t rest, uint64_t unit,
                       uint64_t distance)
{
    while (rest < distance && delta - rest >= unit &&
           (rest + unit < distance || distance - rest > rest + unit - distance)) {
        decimal->digits[decimal->count - 1]--;
        rest += unit;
    }
}

static void put_digit(struct decimal *decimal, uint64_t digit)
{
    ensure(decimal->count < DECIMAL_DIGITS_MAX);
    if (digit > 0 || decimal->count > 0) decimal->digits[decimal->count++] = (char)('0' + digit);
}

/* Digits of the upper border until the rest is within `delta`; returns how many places of ten are
 * left behind them. */
static int digits_of(struct wide value, struct wide upper, uint64_t delta, struct decimal *decimal)
{
    unsigned shift = (unsigned)-upper.exponent;
    uint64_t one = (uint64_t)1 << shift;
    uint64_t distance = upper.digits - value.digits;
    uint64_t whole = upper.digits >> shift, fraction = upper.digits & (one - 1);
    int places = 10;
    for (uint64_t divisor = 1000000000; places > 0; divisor /= 10) {
        put_digit(decimal, whole / divisor);
        whole %= divisor;
        places--;
        uint64_t rest = (whole << shift) + fraction;
        if (rest > delta) continue;
        round_last(decimal, delta, rest, divisor << shift, distance);
        return places;
    }
    for (uint64_t unit = 10;; unit *= 10) {
        fraction *= 10;
        delta *= 10;
        put_digit(decimal, fraction >> shift);
        fraction &= one - 1;
        places--;
        if (fraction >= delta) continue;
        round_last(decimal, delta, fraction, one, distance * unit);
        return places;
    }
}

void decimal_of(double value, struct decimal *decimal)
{
    struct wide exact = wide_of(value), lower, upper;
    int ten;
    ensure(value > 0);
    borders_of(exact, &lower, &upper);
    struct wide power = power_for(upper.exponent, &ten);
    upper = wide_multiply(upper, power);
    lower = wide_multiply(lower, power);
    struct wide scaled = wide_multiply(wide_normalize(exact), power);
    upper.digits--; /* the products are off by one at most */
    lower.digits++;
    decimal->count = 0;
    int places = digits_of(scaled, upper, upper.digits - lower.digits, decimal);
    decimal->exponent = decimal->count + places - ten;
    while (decimal->count > 1 && decimal->digits[decimal->count - 1] == '0') decimal->count--;
}

size_t decimal_print_general(double value, unsigned digits, char text[DECIMAL_FIXED_MAX])
{
    static const double tens[] = { 1e-4, 1e-3, 1e-2, 1e-1, 1e0, 1e1,  1e2,  1e3,  1e4,
                                     1e5,  1e6,  1e7,  1e8,  1e9, 1e10, 1e11, 1e12, 1e13 };
    ensure(digits >= 1 && digits <= 14);
    unsigned passed = 0;
    while (passed < digits + 4 && fabs(value) >= tens[passed]) passed++;
    /* These have an exponent, or no places. */
    if (passed == 0 || passed == digits + 4)
        return (size_t)snprintf(text, DECIMAL_FIXED_MAX, "%.*g", (int)digits, value);
    size_t size = decimal_print_fixed(value, digits + 4 - passed, text);
    while (text[size - 1] == '0') size--;
    return size - (text[size - 1] == '.');
}
