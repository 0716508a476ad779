/* The comparison of how long one waits beside many who send much. */
#ifndef EIR_TOOLS_BENCHMARK_FAIRNESS_H
#define EIR_TOOLS_BENCHMARK_FAIRNESS_H

#include "tools/benchmark/compare.h"

/* -c says how many load, -P how long their pipelines are, --duration how many seconds a round. */
bool benchmark_fairness(struct comparison *comparison);

#endif
