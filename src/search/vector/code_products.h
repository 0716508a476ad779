/* The dot product of a code's elements and a plane of another code (codes.h), by the vector
 * instructions that this processor has. It is a sum of integers, so all sets give one result. */
#ifndef EIR_SEARCH_VECTOR_CODE_PRODUCTS_H
#define EIR_SEARCH_VECTOR_CODE_PRODUCTS_H

#include "base/units.h"

/* The size of a plane is a multiple of this. */
#define PLANE_STEP 4
/* So many bytes after the elements may be read. */
#define ELEMENTS_PADDING 64

/* Byte i of the plane has the unsigned factor of element i in its low four bits, and that of
 * element size + i in the others. */
typedef int32_t (*code_product)(const int8_t *elements, const uint8_t *plane, size_t size);

/* Returns the loops that this processor can run, the fastest for rank 0. NULL follows the last. */
code_product code_product_at(size_t rank);

#endif
