/* Chooses the points of a curve, and interpolates between them. */
#include "tools/benchmark/vector_curve.h"

#include <math.h>

#define RECALL_ENOUGH 0.995
/* One miss in this many rows stands in for none, whose logarithm would be infinite. */
#define ROWS_MAX 20000

uint32_t vector_curve_next_ef(const struct vector_curve *curve)
{
    size_t count = curve->count;
    if (count == VECTOR_CURVE_POINTS_MAX) return 0;
    if (count > 0 && curve->points[count - 1].recall >= RECALL_ENOUGH) return 0;
    return (count % 2 == 0 ? 10u : 14u) << (count / 2); /* 10, 14, 20, 28 ... 3584 */
}

static double log_misses(double recall)
{
    return log(MAX(1 - recall, 1.0 / ROWS_MAX));
}

/* The logarithms of the time and of the share of misses lie nearly on a line. */
double vector_curve_cpu_us(const struct vector_curve *curve, double recall)
{
    for (size_t i = 0; i < curve->count; i++) {
        const struct vector_point *above = &curve->points[i];
        if (above->recall < recall) continue;
        if (i == 0) return above->cpu_us;
        const struct vector_point *below = above - 1;
        double share = (log_misses(recall) - log_misses(below->recall)) /
                       (log_misses(above->recall) - log_misses(below->recall));
        return below->cpu_us * pow(above->cpu_us / below->cpu_us, share);
    }
    return 0;
}
