/* One server in the scenario "vectors": the ways to load, await and query it. A function that
 * returns false has told standard error why. */
#ifndef EIR_TOOLS_BENCHMARK_VECTOR_TRIAL_H
#define EIR_TOOLS_BENCHMARK_VECTOR_TRIAL_H

#include "tools/benchmark/search_trial.h"
#include "tools/benchmark/vector_set.h"

struct vector_trial {
    struct search_trial search;              /* first, for vector_trial_of */
    const struct benchmark_options *options; /* borrowed */
    const struct vector_set *set;            /* borrowed */
    /* A library behind a thin server, such as tools/hnswlib-server, has `library_cpu_ns` in INFO.
     * Only that time counts, and the library is only built and queried. */
    bool is_library;
    bool is_replaced; /* every tenth key has got the vector of another such key */
};

void vector_trial_init(struct vector_trial *trial, struct contestant *contestant,
                       const struct benchmark_options *options, const struct vector_set *set);
/* For the callbacks of search_trial.h. */
struct vector_trial *vector_trial_of(struct search_trial *search);
double vector_trial_cpu_s(struct vector_trial *trial);

bool vector_trial_load(struct vector_trial *trial);
bool vector_trial_create_index(struct vector_trial *trial);
/* Replaces a tenth of the vectors, at an even pace over --duration. */
bool vector_trial_replace(struct vector_trial *trial);

/* Waits until the index has all keys, and its graph all vectors, or at most until `end_ms`. */
bool vector_trial_await_graph(struct vector_trial *trial, time_ms end_ms);
/* Waits until the server has no work left. `busy_ms` becomes the last time that it worked. */
bool vector_trial_await_idle(struct vector_trial *trial, time_ms *busy_ms);

/* What all queries cost and found with one EF_RUNTIME. */
struct vector_point {
    uint32_t ef;
    double recall, cpu_us, rate;
};
bool vector_trial_query(struct vector_trial *trial, uint32_t ef, struct vector_point *point);

#endif
