/* Distances between vectors, by the vector instructions that this processor has. */
#ifndef EIR_SEARCH_VECTOR_DISTANCE_H
#define EIR_SEARCH_VECTOR_DISTANCE_H

#include "base/bytes.h"

/* Elements are little-endian, and need no alignment. */
enum vector_type {
    VECTOR_FLOAT32,
    VECTOR_FLOAT64,
    VECTOR_BFLOAT16,
    VECTOR_FLOAT16,
    VECTOR_INT8,
    VECTOR_UINT8,
};
enum vector_metric { METRIC_L2, METRIC_IP, METRIC_COSINE };

static inline bool vector_has_integers(enum vector_type type)
{
    return type == VECTOR_INT8 || type == VECTOR_UINT8;
}

static inline size_t vector_element_size(enum vector_type type)
{
    if (vector_has_integers(type)) return 1;
    return type == VECTOR_FLOAT64 ? 8 : type == VECTOR_FLOAT32 ? 4 : 2;
}

/* Whether no element is NaN or infinite. Only such vectors have meaningful distances. */
bool vector_is_finite(enum vector_type type, struct bytes vector);
/* Writes the nearest number that the type has, which is infinite if `value` is too large. False: a
 * type of integers lacks it. Rounding would turn a vector of floats into zeros, unnoticed. */
bool vector_element_write(enum vector_type type, double value, char *element);

typedef double (*distance_sum)(const char *a, const char *b, size_t dimension);

/* How the vectors of one field are compared. */
struct vector_space {
    enum vector_type type;
    enum vector_metric metric;
    size_t dimension;
    size_t size;      /* of a vector, in bytes */
    distance_sum sum; /* the loop for this type, metric and processor */
};

struct vector_space vector_space_of(enum vector_type type, enum vector_metric metric,
                                    size_t dimension);

struct vector {
    const char *elements; /* borrowed */
    double square;        /* from vector_square */
};

/* What COSINE needs to know of a vector's length, so that it is computed only once. */
double vector_square(const struct vector_space *space, const char *elements);

/* Reading so many bytes from main memory takes a unit of work. */
#define VECTOR_READ_BYTES_PER_WORK 256

/* L2 is the sum of the squared differences, IP is 1 less the dot product, and COSINE is 1 less the
 * cosine, or 1 if a vector is all zero. The result has single precision, except for FLOAT64. It is
 * never NaN, so that distances have a total order. Subtracts its cost from `work` (limits.h). */
double vector_distance(const struct vector_space *space, struct vector a, struct vector b,
                       int64_t *work);

#endif
