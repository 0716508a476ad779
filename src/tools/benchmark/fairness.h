/* The scenario "fairness": latency of a light client under heavy load from others. */
#ifndef EIR_TOOLS_BENCHMARK_FAIRNESS_H
#define EIR_TOOLS_BENCHMARK_FAIRNESS_H

#include "tools/benchmark/compare.h"

/* -c sets the number of loading clients, -P their pipeline length, --duration the seconds per
 * round. */
bool benchmark_fairness(struct comparison *comparison);

#endif
