/* Loops over bytes that vector instructions speed up: AVX2 on x86-64, NEON on 64-bit ARM.
 *
 * Each instruction set is a table of functions, and all tables give the same results for every
 * length and alignment. No function reads or writes beyond the sizes that it is given. */
#ifndef EIR_BASE_SIMD_H
#define EIR_BASE_SIMD_H

#include <stddef.h>
#include <stdint.h>

enum simd_operation { SIMD_AND, SIMD_OR, SIMD_XOR, SIMD_NOT /* inverts the first operand */ };

#define SIMD_SEXTET_VALUES 64

struct simd {
    const char *name;
    /* The number of bits that are set. */
    uint64_t (*popcount)(const uint8_t *bytes, size_t size);
    /* Counts the leading bytes that equal `value`. */
    size_t (*span)(const uint8_t *bytes, size_t size, uint8_t value);
    /* into = a OPERATION b. `into` may be `a` or `b`, but overlaps them in no other way. */
    void (*combine)(uint8_t *into, const uint8_t *a, const uint8_t *b, size_t size,
                    enum simd_operation operation);

    /* Sextets are numbers of six bits. Packed, four stand in three bytes, the first in the lowest
     * bits; unpacked, each has a byte. `count` is of sextets, and a multiple of four. */
    void (*sextets_max)(uint8_t *unpacked, const uint8_t *packed, size_t count);
    void (*sextets_pack)(uint8_t *packed, const uint8_t *unpacked, size_t count);
    /* Adds to `histogram` how often each value from 0 to 63 occurs in the `count` bytes of
     * `unpacked`. */
    void (*sextets_histogram)(const uint8_t *unpacked, size_t count,
                              uint32_t histogram[SIMD_SEXTET_VALUES]);

    /* Counts the signed little-endian numbers that are below `value`. Each has `width` bytes (2, 4
     * or 8), and `value` must fit that width. */
    size_t (*count_below)(const uint8_t *numbers, size_t count, size_t width, int64_t value);
};

/* Returns the fastest implementation of the vector loops that this processor can run. */
const struct simd *simd(void);

/* The loops in plain C. The vector implementations call them for the bytes that do not fill a
 * vector, and tests use them as the reference. */
extern const struct simd simd_scalar;
#if defined(__x86_64__)
extern const struct simd simd_avx2;
#elif defined(__aarch64__)
extern const struct simd simd_neon;
#endif

#endif
