/* The dot product of two codes (codes.h), by the vector instructions that this processor has. It is
 * a sum of integers, so all instruction sets give the same result. */
#ifndef EIR_SEARCH_VECTOR_CODE_PRODUCTS_H
#define EIR_SEARCH_VECTOR_CODE_PRODUCTS_H

#include "base/units.h"

/* A code's count of elements is a multiple of this. */
#define CODE_STEP 16
/* No element is -128, so each can be negated, and two products fit into 16 bits. */
#define CODE_ELEMENT_MAX 127

typedef int32_t (*code_product)(const int8_t *a, const int8_t *b, size_t count);

/* Returns the loops that this processor can run, the fastest for rank 0. NULL follows the last. */
code_product code_product_at(size_t rank);

#endif
