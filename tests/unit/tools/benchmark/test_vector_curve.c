/* The points of a curve of time against recall, and the time between them. */
#include "tools/benchmark/vector_curve.h"

TEST(the_time_at_a_recall_lies_between_its_neighbours)
{
    /* The misses fall to a quarter twice, and the time is four times as long each time. */
    struct vector_curve curve = { { { 10, 0.68, 5 }, { 14, 0.92, 20 }, { 20, 0.98, 80 } }, 3 };
    ck_assert_double_eq_tol(vector_curve_cpu_us(&curve, 0.96), 40, 1e-9);
    ck_assert_double_eq_tol(vector_curve_cpu_us(&curve, 0.92), 20, 1e-9);
    ck_assert_double_eq(vector_curve_cpu_us(&curve, 0.5), 5);
    ck_assert_double_eq(vector_curve_cpu_us(&curve, 0.99), 0);
    curve.points[curve.count++] = (struct vector_point){ 28, 1, 100 };
    ck_assert_double_gt(vector_curve_cpu_us(&curve, 0.99), 80);
    ck_assert_double_lt(vector_curve_cpu_us(&curve, 0.99), 100);
}

TEST(a_curve_ends_at_a_high_recall_or_when_it_is_full)
{
    struct vector_curve curve = { 0 };
    for (uint32_t ef, before = 0; (ef = vector_curve_next_ef(&curve)) != 0; before = ef) {
        ck_assert_uint_gt(ef, before);
        curve.points[curve.count++] = (struct vector_point){ ef, 0.99 };
    }
    ck_assert_uint_eq(curve.count, VECTOR_CURVE_POINTS_MAX);
    curve = (struct vector_curve){ { { 10, 0.996 } }, 1 };
    ck_assert_uint_eq(vector_curve_next_ef(&curve), 0);
}
