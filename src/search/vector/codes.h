/* Codes: vectors in eight bits for each element (scalar quantization), by which a graph is walked.
 *
 * A code describes a vector's difference from the center of its field, with a scale of its own. So
 * no range is trained that later vectors could leave. It also records its error, and so each
 * estimate of a distance knows whether it can be trusted.
 *
 * A graph keeps each code in two *planes*. The coarse one has the high four bits of the elements,
 * and is enough for most estimates. */
#ifndef EIR_SEARCH_VECTOR_CODES_H
#define EIR_SEARCH_VECTOR_CODES_H

#include "search/vector/code_products.h"
#include "search/vector/distance.h"

/* An estimate counts only if the codes lie four times as far apart as their errors reach. */
#define CODE_TRUST_SQUARED 16
/* An estimate from the coarse plane counts only if its standard deviation is below a 40th of it. */
#define COARSE_TRUST_SQUARED (4 * 40 * 40)
#define CODE_ELEMENT_MAX     127

typedef float float_lanes __attribute__((vector_size(4 * LANE_COUNT), aligned(4), may_alias));

struct vector_code {
    int32_t sum;  /* of the elements */
    float scale;  /* of the elements */
    float square; /* of the length of the scaled elements */
    float error;  /* the square of their distance from the vector; infinite: there is no code */
    float offset; /* the vector's own share of an IP distance; 0 for the other metrics */
    int8_t elements[];
};

/* Both planes are of the elements plus 128, and are laid out as code_products.h says. */
struct coarse_plane {
    float scale, offset;
    float square; /* what makes an estimate from this plane right on average; -INFINITY: no code */
    uint8_t bits[];
};

struct fine_plane {
    float square, error;
    uint8_t bits[];
};

struct code_space {
    struct vector_space vectors;
    size_t count;      /* of a code's elements, with zeros at the end */
    size_t size;       /* of a code and the padding after it, in bytes */
    size_t plane_size; /* of the bits of a plane */
    float factor;      /* turns the square of a Euclidean distance into the metric's distance */
    float error_share; /* of a code's error, that the variance of a coarse gap counts */
    code_products products;
    float *center;  /* owned; `count` of them */
    float *scratch; /* owned; as many */
};

void code_space_init(struct code_space *space, struct vector_space vectors);
void code_space_fini(struct code_space *space);
/* Moves the center to the mean of the `earlier_count` vectors that it has seen, and this one. */
void code_space_center(struct code_space *space, struct vector vector, size_t earlier_count);

/* `code` has room for space->size bytes. */
void code_write(const struct code_space *space, struct vector vector, struct vector_code *code);

/* A file has so many bytes of a code, from this offset on. */
#define CODE_STORED_FROM offsetof(struct vector_code, scale)
static inline size_t code_stored_size(const struct code_space *space)
{
    return sizeof(struct vector_code) - CODE_STORED_FROM + space->count;
}

/* Whether these bytes from a file could have come from code_write. */
bool code_is_valid(const struct code_space *space, const struct vector_code *code);
/* It does not need the code's sum. */
void code_split(const struct code_space *space, const struct vector_code *code,
                struct coarse_plane *coarse, struct fine_plane *fine);
void code_join(const struct code_space *space, const struct coarse_plane *coarse,
               const struct fine_plane *fine, struct vector_code *code);

/* ---- Estimates. A *gap* is the square of the Euclidean distance of two codes ---- */

/* The gaps from one code to some others, with one in each lane. */
struct code_gaps {
    float_lanes gap;
    float_lanes distance;     /* the estimate of what vector_distance would return */
    integer_lanes is_trusted; /* -1 or 0 */
    /* Of the errors of a coarse gap's two ends along any line, or a little more. */
    float_lanes variance;
};

#define EACH_LANE(planes, member)                                                                  \
    { (planes)[0]->member, (planes)[1]->member, (planes)[2]->member, (planes)[3]->member }

static inline integer_lanes code_coarse_products(const struct code_space *space,
                                                 const struct vector_code *a,
                                                 const struct coarse_plane *const *b)
{
    const uint8_t *bits[LANE_COUNT] = EACH_LANE(b, bits);
    return 16 * space->products(a->elements, bits, space->plane_size) - 128 * a->sum;
}

/* By IP, the offset of a code tells the square of its vector's length. */
#define CODE_LENGTH_SQUARED(offset) (1 - 2 * (offset))

/* An estimate's error grows with the gap. By IP that can exceed the whole product, if one vector is
 * much longer than the other. */
static inline struct code_gaps code_judge(const struct code_space *space,
                                          const struct vector_code *a,
                                          const struct coarse_plane *const *b, float_lanes gap,
                                          float_lanes gap_min)
{
    float_lanes offset = EACH_LANE(b, offset);
    struct code_gaps gaps = { gap, space->factor * gap + a->offset + offset, gap > gap_min };
    if (space->vectors.metric == METRIC_IP)
        gaps.is_trusted &=
            gap * gap_min < CODE_LENGTH_SQUARED(a->offset) * CODE_LENGTH_SQUARED(offset);
    return gaps;
}

/* It takes the low four bits of each element to be 7.5. */
static inline struct code_gaps code_coarse_gaps(const struct code_space *space,
                                                const struct vector_code *a,
                                                const struct coarse_plane *const *b)
{
    float_lanes product = __builtin_convertvector(code_coarse_products(space, a, b), float_lanes);
    float_lanes scale = EACH_LANE(b, scale), square = EACH_LANE(b, square);
    float_lanes gap = a->square + square - a->scale * scale * (2 * product + 15 * (float)a->sum);
    float_lanes variance = scale * scale * (16 * 16 / 12.0f) + a->error * space->error_share;
    struct code_gaps gaps = code_judge(space, a, b, gap, COARSE_TRUST_SQUARED * variance);
    gaps.variance = variance;
    return gaps;
}

static inline struct code_gaps code_fine_gaps(const struct code_space *space,
                                              const struct vector_code *a,
                                              const struct coarse_plane *const *coarse,
                                              const struct fine_plane *const *fine)
{
    const uint8_t *bits[LANE_COUNT] = EACH_LANE(fine, bits);
    integer_lanes product = code_coarse_products(space, a, coarse) +
                            space->products(a->elements, bits, space->plane_size);
    float_lanes scale = EACH_LANE(coarse, scale);
    float_lanes square = EACH_LANE(fine, square), error = EACH_LANE(fine, error);
    float_lanes gap =
        a->square + square - 2 * a->scale * scale * __builtin_convertvector(product, float_lanes);
    return code_judge(space, a, coarse, gap, CODE_TRUST_SQUARED * (a->error + error));
}

/* The true gap is very unlikely to lie further below an estimate than this. `error` is the sum of
 * those of the two ends. */
float code_margin(const struct code_space *space, float gap, float error);

#endif
