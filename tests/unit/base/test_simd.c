/* The vector loops against the scalar ones, at every length and alignment.
 *
 * Inputs also end at a page that may not be read, since sanitizers do not run on every machine. */
#include "base/prng.h"
#include "base/simd.h"
#include "base/units.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#define AREA_SIZE  (64 * KIB) /* the size of a test buffer; a multiple of every memory page size */
#define ALIGNMENTS 32
/* The limit of the tested input sizes: enough for more than two iterations of the widest vector
 * loop. */
#define SIZE_LIMIT 1100

#define expect(condition) ((condition) ? (void)0 : give_up(#condition, __LINE__))

static struct prng prng;
/* The current input has `size` bytes, which end `gap` bytes before an unreadable page. */
static size_t size, gap;
static uint8_t *first, *second, *result, *expected;

static void give_up(const char *condition, int line)
{
    printf("line %d: %s, with size %zu and gap %zu\n", line, condition, size, gap);
    exit(EXIT_FAILURE);
}

/* Maps an area that is followed by inaccessible memory, and returns the area's end. */
static uint8_t *area_create(void)
{
    uint8_t *area = mmap(NULL, 2 * AREA_SIZE, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    expect(area != MAP_FAILED && mprotect(area, AREA_SIZE, PROT_READ | PROT_WRITE) == 0);
    return area + AREA_SIZE;
}

static void fill(uint8_t *end, unsigned mask)
{
    for (uint8_t *at = end - AREA_SIZE; at < end; at++) *at = (uint8_t)(prng_next(&prng) & mask);
}

static uint8_t *in(uint8_t *end, size_t bytes)
{
    return end - gap - bytes;
}

/* Compares the result with the expected bytes, including the surrounding bytes, which must be
 * untouched. */
static bool results_are_equal(void)
{
    size_t reach = size + 2 * ALIGNMENTS;
    return memcmp(result - reach, expected - reach, reach) == 0;
}

static void at_every_length(size_t step, void (*check)(void))
{
    for (size = 0; size < SIZE_LIMIT; size += step)
        for (gap = 0; gap < ALIGNMENTS; gap++) check();
}

static void check_popcount(void)
{
    const uint8_t *bytes = in(first, size);
    expect(simd()->popcount(bytes, size) == simd_scalar.popcount(bytes, size));
}

static void check_span(void)
{
    uint8_t *bytes = in(first, size), value = gap % 2 == 0 ? 0 : UINT8_MAX;
    memset(bytes, value, size + gap);
    expect(simd()->span(bytes, size, value) == size);
    for (size_t at = gap; at < size; at += size == SIZE_LIMIT - 1 ? 1 : 97) {
        bytes[at] ^= (uint8_t)(1u << at % 8);
        expect(simd()->span(bytes, size, value) == at);
        expect(simd_scalar.span(bytes, size, value) == at);
        bytes[at] = value;
    }
}

static void check_combine(void)
{
    for (enum simd_operation operation = SIMD_AND; operation <= SIMD_NOT; operation++) {
        const uint8_t *a = in(first, size), *b = second - size;
        simd()->combine(in(result, size), a, b, size, operation);
        simd_scalar.combine(in(expected, size), a, b, size, operation);
        simd()->combine(in(result, size), in(result, size), a, size, operation);
        simd_scalar.combine(in(expected, size), in(expected, size), a, size, operation);
        expect(results_are_equal());
        simd()->combine(in(result, size), a, b, size, operation);
        simd_scalar.combine(in(expected, size), a, b, size, operation);
        expect(results_are_equal());
    }
}

/* Compares the vector and scalar loops for six-bit values. The input `first` may hold any bytes,
 * and `second` only bytes below 64. */
static void check_sextets(void)
{
    size_t packed_size = size / 4 * 3;
    memcpy(in(result, size), second - size, size);
    memcpy(in(expected, size), second - size, size);
    simd()->sextets_max(in(result, size), in(first, packed_size), size);
    simd_scalar.sextets_max(in(expected, size), in(first, packed_size), size);
    expect(results_are_equal());
    simd()->sextets_pack(in(result, packed_size), in(second, size), size);
    simd_scalar.sextets_pack(in(expected, packed_size), in(second, size), size);
    expect(results_are_equal());
}

static void check_histogram(void)
{
    uint32_t counts[SIMD_SEXTET_VALUES] = { 1 }, wanted[SIMD_SEXTET_VALUES] = { 1 };
    simd()->sextets_histogram(in(second, size), size, counts);
    simd_scalar.sextets_histogram(in(second, size), size, wanted);
    expect(memcmp(counts, wanted, sizeof(counts)) == 0);
}

/* Checks histograms for every possible lowest value, with three distributions above it: all values
 * equal, geometric as in a HyperLogLog, and uniform. */
static void check_histograms(void)
{
    for (unsigned round = 0; round < 3 * SIMD_SEXTET_VALUES; round++) {
        gap = round % ALIGNMENTS;
        size = 16384 - (size_t)(round % 5) * 4 * prng_below(&prng, 4096 / 5);
        for (uint8_t *at = in(second, size); at < second; at++) {
            uint64_t bits = prng_next(&prng) | (uint64_t)1 << 63;
            unsigned more[] = { 0, (unsigned)__builtin_ctzll(bits), (unsigned)(bits % 64) };
            *at = (uint8_t)MIN(round / 3 + more[round % 3], SIMD_SEXTET_VALUES - 1u);
        }
        check_histogram();
    }
}

static void check_count_below(void)
{
    for (size_t width = 2; width <= 8 && size <= 256; width *= 2) {
        size_t count = size / width;
        const uint8_t *numbers = in(first, count * width);
        uint64_t bits = prng_next(&prng);
        if (count > 0 && gap % 2 == 0) memcpy(&bits, numbers + bits % count * width, width);
        int64_t max = INT64_MAX >> (64 - 8 * width);
        int64_t values[] = { (int64_t)(bits << (64 - 8 * width)) >> (64 - 8 * width), max,
                             -max - 1 };
        for (size_t i = 0; i < 3; i++)
            expect(simd()->count_below(numbers, count, width, values[i]) ==
                   simd_scalar.count_below(numbers, count, width, values[i]));
    }
}

int main(void)
{
    prng_init(&prng, 1);
    first = area_create();
    second = area_create();
    result = area_create();
    expected = area_create();
    at_every_length(1, check_span);
    /* Set all bits of the input, to test popcount with the highest possible sums. */
    memset(first - AREA_SIZE, UINT8_MAX, AREA_SIZE);
    size = AREA_SIZE;
    gap = 0;
    expect(simd()->popcount(first - size, size) == 8 * size);
    fill(first, UINT8_MAX);
    fill(second, UINT8_MAX);
    at_every_length(1, check_popcount);
    at_every_length(1, check_combine);
    at_every_length(1, check_count_below);
    fill(second, SIMD_SEXTET_VALUES - 1);
    at_every_length(4, check_sextets);
    at_every_length(4, check_histogram);
    check_histograms();
    printf("%s agrees with the scalar code\n", simd()->name);
    return EXIT_SUCCESS;
}
