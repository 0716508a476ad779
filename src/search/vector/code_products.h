/* The dot products of a code's elements and planes of other codes (codes.h), by the vector
 * instructions that this processor has. They are sums of integers, so all sets give one result. */
#ifndef EIR_SEARCH_VECTOR_CODE_PRODUCTS_H
#define EIR_SEARCH_VECTOR_CODE_PRODUCTS_H

#include "base/units.h"

/* The size of a plane is a multiple of this. */
#define PLANE_STEP 4
/* So many bytes after the elements may be read. */
#define ELEMENTS_PADDING 32

/* So many planes are multiplied at once. With short vectors, a call for each and the sum of its
 * lanes would cost more than the products. */
#define LANE_COUNT 4
typedef int32_t integer_lanes __attribute__((vector_size(4 * LANE_COUNT)));

/* Byte i of a plane has the unsigned factor of element i in its low four bits, and that of
 * element size + i in the others. */
typedef integer_lanes (*code_products)(const int8_t *elements,
                                       const uint8_t *const planes[LANE_COUNT], size_t size);

/* Returns the loops that this processor can run, the fastest for rank 0. NULL follows the last. */
code_products code_products_at(size_t rank);

#endif
