/* Codes: vectors in eight bits for each element (scalar quantization), by which a graph is walked.
 *
 * A code describes a vector's difference from the center of its field, with a scale of its own. So
 * no range is trained that later vectors could leave. It also records its error, and so each
 * estimate of a distance knows whether it can be trusted. */
#ifndef EIR_SEARCH_VECTOR_CODES_H
#define EIR_SEARCH_VECTOR_CODES_H

#include "search/vector/code_products.h"
#include "search/vector/distance.h"

/* An estimate counts only if the codes lie four times as far apart as their errors reach. */
#define CODE_TRUST_SQUARED 16

struct vector_code {
    float scale;  /* of the elements */
    float square; /* of the length of the scaled elements */
    float error;  /* the square of their distance from the vector; infinite: there is no code */
    float offset; /* the vector's own share of an IP distance; 0 for the other metrics */
    int8_t elements[];
};

struct code_space {
    struct vector_space vectors;
    size_t count; /* of a code's elements, with zeros at the end */
    size_t size;  /* of a code, in bytes */
    float factor; /* turns the square of a Euclidean distance into the metric's distance */
    code_product product;
    float *center;  /* owned; `count` of them */
    float *scratch; /* owned; as many */
};

void code_space_init(struct code_space *space, struct vector_space vectors);
void code_space_fini(struct code_space *space);
/* Moves the center to the mean of the `earlier_count` vectors that it has seen, and this one. */
void code_space_center(struct code_space *space, struct vector vector, size_t earlier_count);

/* `code` has room for space->size bytes. */
void code_write(const struct code_space *space, struct vector vector, struct vector_code *code);
/* Whether these bytes from a file could have come from code_write. */
bool code_is_valid(const struct code_space *space, const struct vector_code *code);

/* The square of the Euclidean distance of two codes. */
static inline float code_gap(const struct code_space *space, const struct vector_code *a,
                             const struct vector_code *b)
{
    float product = (float)space->product(a->elements, b->elements, space->count);
    return a->square + b->square - 2 * a->scale * b->scale * product;
}

/* An estimate's error grows with the gap. By IP that can exceed the whole product, if one vector is
 * much longer than the other. The offsets tell the lengths. */
static inline bool code_gap_is_trusted(const struct code_space *space, const struct vector_code *a,
                                       const struct vector_code *b, float gap)
{
    float error = CODE_TRUST_SQUARED * (a->error + b->error);
    return gap > error && (space->vectors.metric != METRIC_IP ||
                           gap * error < (1 - 2 * a->offset) * (1 - 2 * b->offset));
}

/* The estimate of what vector_distance would return. */
static inline float code_distance(const struct code_space *space, const struct vector_code *a,
                                  const struct vector_code *b, float gap)
{
    return space->factor * gap + a->offset + b->offset;
}

/* The true distance is very unlikely to lie further below the estimate `distance` than this. */
float code_margin(const struct code_space *space, const struct vector_code *a,
                  const struct vector_code *b, float distance);

#endif
