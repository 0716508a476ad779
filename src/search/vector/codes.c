/* Making codes. All three metrics become Euclidean distances: COSINE by scaling each vector to the
 * length 1, and IP by 1 - a.b = (|a - b|^2 + (1 - |a|^2) + (1 - |b|^2)) / 2. */
#include "search/vector/codes.h"

#include "base/memory.h"
#include "search/vector/distance_sums.h"
#include <math.h>

/* Beyond this square of a length, the sums of code_gap could overflow. */
#define SQUARE_MAX 1e30f
/* Rounding in code_gap counts as an error of this share of a square. */
#define ERROR_SHARE_MIN 1e-6f
/* Adding this to a small float rounds it, and leaves the integer in the low bits. */
#define ROUNDER 0x1.8p23f
/* The margin of an estimate, in standard deviations. */
#define MARGIN_DEVIATIONS 4

/* Every query makes a code, and compilers vectorize no sums of floats by themselves. */
#define LANE_COUNT 4
typedef float floats __attribute__((vector_size(4 * LANE_COUNT), aligned(4), may_alias));
typedef int32_t integers __attribute__((vector_size(4 * LANE_COUNT)));
typedef int8_t octets __attribute__((vector_size(LANE_COUNT), aligned(1), may_alias));

static float add_lanes(floats x)
{
    return (x[0] + x[1]) + (x[2] + x[3]);
}

void code_space_init(struct code_space *space, struct vector_space vectors)
{
    size_t count = (vectors.dimension + CODE_STEP - 1) / CODE_STEP * CODE_STEP;
    *space = (struct code_space){
        .vectors = vectors,
        .count = count,
        .size = sizeof(struct vector_code) + count,
        .factor = vectors.metric == METRIC_L2 ? 1 : 0.5f,
        .product = code_product_at(0),
        .center = memory_alloc_zero(count * sizeof(float)),
        .scratch = memory_alloc_zero(count * sizeof(float)),
    };
}

void code_space_fini(struct code_space *space)
{
    memory_free(space->center);
    memory_free(space->scratch);
}

/* Puts the vector into the scratch. Returns the factor that its metric applies to it, or 0 if it
 * can have no code. */
static float load(const struct code_space *space, struct vector vector)
{
    const struct vector_space *vectors = &space->vectors;
    if (vectors->type == VECTOR_FLOAT32) {
        memcpy(space->scratch, vector.elements, vectors->size);
    } else {
        for (size_t i = 0; i < vectors->dimension; i++)
            space->scratch[i] = (float)vector_element_at(vectors->type, vector.elements, i);
    }
    if (vectors->metric != METRIC_COSINE) return 1;
    return vector.square > 0 ? (float)(1 / sqrt(vector.square)) : 0;
}

void code_space_center(struct code_space *space, struct vector vector, size_t earlier_count)
{
    float factor = load(space, vector), square = 0;
    for (size_t i = 0; i < space->count; i++) square += space->scratch[i] * space->scratch[i];
    if (!(square <= SQUARE_MAX)) return;
    float share = 1 / (float)(earlier_count + 1);
    for (size_t i = 0; i < space->count; i++)
        space->center[i] += (factor * space->scratch[i] - space->center[i]) * share;
}

/* Subtracts the center from the scratch. Returns the largest magnitude that is left. */
static float center_scratch(const struct code_space *space, float factor, float *whole_square)
{
    floats *values = (floats *)space->scratch, squares = { 0 };
    const floats *center = (const floats *)space->center;
    integers largest = { 0 };
    for (size_t i = 0; i < space->count / LANE_COUNT; i++) {
        floats value = values[i] * factor;
        squares += value * value;
        values[i] = value - center[i];
        /* The bits of magnitudes are in the order of their values. */
        integers magnitude = (integers)values[i] & INT32_MAX, is_larger = magnitude > largest;
        largest = (magnitude & is_larger) | (largest & ~is_larger);
    }
    *whole_square = add_lanes(squares);
    int32_t bits = MAX(MAX(largest[0], largest[1]), MAX(largest[2], largest[3]));
    return float_of_bits((uint32_t)bits);
}

void code_write(const struct code_space *space, struct vector vector, struct vector_code *code)
{
    float factor = load(space, vector), whole_square;
    float largest = center_scratch(space, factor, &whole_square);
    if (factor == 0 || !(whole_square <= SQUARE_MAX) ||
        largest * largest * (float)space->count > SQUARE_MAX) {
        memset(code, 0, space->size);
        code->error = INFINITY;
        return;
    }
    /* A scale whose inverse is finite keeps each element within its range. */
    float scale = MAX(largest, 1e-30f) / CODE_ELEMENT_MAX, inverse = 1 / scale;
    const floats *values = (const floats *)space->scratch;
    floats errors = { 0 };
    for (size_t i = 0; i < space->count / LANE_COUNT; i++) {
        floats rounded = values[i] * inverse + ROUNDER;
        floats error = values[i] - (rounded - ROUNDER) * scale;
        errors += error * error;
        ((octets *)code->elements)[i] = __builtin_convertvector((integers)rounded, octets);
    }
    code->scale = scale;
    code->square =
        scale * scale * (float)space->product(code->elements, code->elements, space->count);
    code->error = add_lanes(errors) + ERROR_SHARE_MIN * code->square;
    code->offset = space->vectors.metric == METRIC_IP ? (1 - whole_square) / 2 : 0;
}

bool code_is_valid(const struct code_space *space, const struct vector_code *code)
{
    return code->scale >= 0 && code->scale * code->scale <= SQUARE_MAX / 16000 &&
           code->square >= 0 && code->square <= 2 * SQUARE_MAX && code->error >= 0 &&
           fabsf(code->offset) <= SQUARE_MAX &&
           memchr(code->elements, -CODE_ELEMENT_MAX - 1, space->count) == NULL;
}

/* The errors of the elements are as good as independent, so only a small share of the whole error
 * lies along the line between the two vectors. */
float code_margin(const struct code_space *space, const struct vector_code *a,
                  const struct vector_code *b, float distance)
{
    float error = a->error + b->error;
    if (isinf(error) || isinf(distance)) return INFINITY;
    float gap = MAX((distance - a->offset - b->offset) / space->factor, 0);
    float share = MIN(MARGIN_DEVIATIONS * MARGIN_DEVIATIONS / (float)space->vectors.dimension, 2);
    return space->factor * (2 * sqrtf(gap) * sqrtf(error * share) + 2 * error);
}
