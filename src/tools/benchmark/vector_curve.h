/* The cost of a query against its recall, as EF_RUNTIME grows. */
#ifndef EIR_TOOLS_BENCHMARK_VECTOR_CURVE_H
#define EIR_TOOLS_BENCHMARK_VECTOR_CURVE_H

#include "tools/benchmark/vector_trial.h"

#define VECTOR_CURVE_POINTS_MAX 18

/* All zero is an empty curve. */
struct vector_curve {
    struct vector_point points[VECTOR_CURVE_POINTS_MAX];
    size_t count;
};

/* Returns the EF_RUNTIME of the next point, or 0 if the curve is complete. */
uint32_t vector_curve_next_ef(const struct vector_curve *curve);
/* Interpolates the CPU time of a query at this recall. Returns 0 if the curve does not reach it,
 * and the time of the first point if that is above it. */
double vector_curve_cpu_us(const struct vector_curve *curve, double recall);

#endif
