/* The data of the scenario "vectors": vectors, queries, and the true neighbours of each query. A
 * function that returns false has told standard error why. */
#ifndef EIR_TOOLS_BENCHMARK_VECTOR_SET_H
#define EIR_TOOLS_BENCHMARK_VECTOR_SET_H

#include "tools/benchmark/options.h"
#include "tools/benchmark/vector_file.h"

#define VECTOR_SET_NEIGHBOURS 10
#define VECTOR_SET_COUNT_MIN  100

enum vector_set_metric { VECTOR_SET_L2, VECTOR_SET_IP, VECTOR_SET_COSINE };

struct vector_set {
    struct vector_file base, queries, truth;
    enum vector_set_metric metric;
    const char *path; /* borrowed: of `base` */
};

/* Reads the files that the options name. Call vector_set_fini also after a failure. */
bool vector_set_init(struct vector_set *set, const struct benchmark_options *options);
void vector_set_fini(struct vector_set *set);
/* Keeps only the first `count` vectors, and finds the true neighbours among those. */
void vector_set_shrink(struct vector_set *set, size_t count);

const char *vector_set_metric_name(const struct vector_set *set);
/* Whether a vector is among the true neighbours of a query, or as near as the last of them. */
bool vector_set_is_neighbour(const struct vector_set *set, size_t query, size_t vector);

#endif
