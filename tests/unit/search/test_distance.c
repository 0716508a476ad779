/* Distances between vectors. */
#include "search/distance.h"

TEST(each_type_has_its_size)
{
    ck_assert_uint_eq(vector_element_size(VECTOR_FLOAT64), 8);
    ck_assert_uint_eq(vector_element_size(VECTOR_BFLOAT16), 2);
}
