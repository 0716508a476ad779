/* Making codes. All three metrics become Euclidean distances: COSINE by scaling each vector to the
 * length 1, and IP by 1 - a.b = (|a - b|^2 + (1 - |a|^2) + (1 - |b|^2)) / 2. */
#include "search/vector/codes.h"

#include "base/memory.h"
#include "search/vector/distance_sums.h"
#include <math.h>

/* Beyond this square of a length, the sums of a gap could overflow. */
#define SQUARE_MAX 1e30f
/* Rounding in a gap counts as an error of this share of a square. */
#define ERROR_SHARE_MIN 1e-6f
/* Adding this to a small float rounds it, and leaves the integer in the low bits. */
#define ROUNDER 0x1.8p23f
/* The margin of an estimate, in standard deviations. */
#define MARGIN_DEVIATIONS 4
/* A code's count of elements is a multiple of this. */
#define CODE_STEP 16

/* Every query makes a code, and compilers vectorize no sums of floats by themselves. */
typedef int8_t octet_lanes __attribute__((vector_size(LANE_COUNT), aligned(1), may_alias));

static float add_lanes(float_lanes x)
{
    return (x[0] + x[1]) + (x[2] + x[3]);
}

void code_space_init(struct code_space *space, struct vector_space vectors)
{
    size_t count = (vectors.dimension + CODE_STEP - 1) / CODE_STEP * CODE_STEP;
    *space = (struct code_space){
        .vectors = vectors,
        .count = count,
        .size = sizeof(struct vector_code) + count + ELEMENTS_PADDING,
        .plane_size = (vectors.dimension + 2 * PLANE_STEP - 1) / (2 * PLANE_STEP) * PLANE_STEP,
        /* A gap that is trusted by the coarse plane must be so by both. */
        .error_share =
            MAX(1 / (float)vectors.dimension, (float)CODE_TRUST_SQUARED / COARSE_TRUST_SQUARED),
        .factor = vectors.metric == METRIC_L2 ? 1 : 0.5f,
        .products = code_products_at(0),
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
    float_lanes *values = (float_lanes *)space->scratch, squares = { 0 };
    const float_lanes *center = (const float_lanes *)space->center;
    integer_lanes largest = { 0 };
    for (size_t i = 0; i < space->count / LANE_COUNT; i++) {
        float_lanes value = values[i] * factor;
        squares += value * value;
        values[i] = value - center[i];
        /* The bits of magnitudes are in the order of their values. */
        integer_lanes magnitude = (integer_lanes)values[i] & INT32_MAX;
        integer_lanes is_larger = magnitude > largest;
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
    const float_lanes *values = (const float_lanes *)space->scratch;
    float_lanes errors = { 0 };
    for (size_t i = 0; i < space->count / LANE_COUNT; i++) {
        float_lanes rounded = values[i] * inverse + ROUNDER;
        float_lanes error = values[i] - (rounded - ROUNDER) * scale;
        errors += error * error;
        ((octet_lanes *)code->elements)[i] =
            __builtin_convertvector((integer_lanes)rounded, octet_lanes);
    }
    code->scale = scale;
    int32_t sum = 0, square = 0;
    for (size_t i = 0; i < space->count; i++) {
        sum += code->elements[i];
        square += code->elements[i] * code->elements[i];
    }
    memset(code->elements + space->count, 0, ELEMENTS_PADDING);
    code->sum = sum;
    code->square = scale * scale * (float)square;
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

/* An element e is taken for g = (e | 15) - 7.5 by the coarse plane. The gap from a point p is then
 * |p - g|^2 - |e - g|^2, but for a term that is 0 on average for bell-shaped data. The plane's
 * square is the part of this that does not depend on p. */
void code_split(const struct code_space *space, const struct vector_code *code,
                struct coarse_plane *restrict coarse, struct fine_plane *restrict fine)
{
    size_t size = space->plane_size;
    int32_t square = 0;
    for (size_t i = 0; i < 2 * size; i++)
        square +=
            code->elements[i] * (int16_t)(2 * (code->elements[i] | 15) - 15 - code->elements[i]);
    *coarse =
        (struct coarse_plane){ code->scale, code->offset,
                               isinf(code->error) ? -INFINITY
                                                  : code->scale * code->scale * (float)square };
    *fine = (struct fine_plane){ code->square, code->error };
    for (size_t i = 0; i < size; i++) {
        uint8_t first = (uint8_t)(code->elements[i] + 128);
        uint8_t second = (uint8_t)(code->elements[size + i] + 128);
        coarse->bits[i] = (uint8_t)(first >> 4 | (second & 0xf0));
        fine->bits[i] = (uint8_t)((first & 15) | second << 4);
    }
}

void code_join(const struct code_space *space, const struct coarse_plane *coarse,
               const struct fine_plane *fine, struct vector_code *restrict code)
{
    size_t size = space->plane_size;
    int32_t sum = 0;
    for (size_t i = 0; i < size; i++) {
        uint8_t first = (uint8_t)(coarse->bits[i] << 4 | (fine->bits[i] & 15));
        uint8_t second = (uint8_t)((coarse->bits[i] & 0xf0) | fine->bits[i] >> 4);
        code->elements[i] = (int8_t)(first - 128);
        code->elements[size + i] = (int8_t)(second - 128);
        sum += first + second;
    }
    memset(code->elements + 2 * size, 0, space->count - 2 * size + ELEMENTS_PADDING);
    *code = (struct vector_code){ sum - 256 * (int32_t)size, coarse->scale, fine->square,
                                  fine->error, coarse->offset };
}

/* The errors of the elements are as good as independent, so only a small share of the whole error
 * lies along the line between the two vectors. */
float code_margin(const struct code_space *space, float gap, float error)
{
    if (isinf(error) || isinf(gap)) return INFINITY;
    float share = MIN(MARGIN_DEVIATIONS * MARGIN_DEVIATIONS / (float)space->vectors.dimension, 2);
    return 2 * sqrtf(MAX(gap, 0)) * sqrtf(error * share) + 2 * error;
}
