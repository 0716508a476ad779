/* Distances between vectors, by the vector instructions that this processor has. */
#ifndef EIR_SEARCH_DISTANCE_H
#define EIR_SEARCH_DISTANCE_H

#include "base/units.h"

/* Elements are little-endian, and need no alignment. */
enum vector_type { VECTOR_FLOAT32, VECTOR_FLOAT64, VECTOR_BFLOAT16, VECTOR_FLOAT16 };
enum vector_metric { METRIC_L2, METRIC_IP, METRIC_COSINE };

static inline size_t vector_element_size(enum vector_type type)
{
    return type == VECTOR_FLOAT64 ? 8 : type == VECTOR_FLOAT32 ? 4 : 2;
}

#endif
