/* The scenario "sweep": CPU time of many workloads, against the best of several peers. */
#ifndef EIR_TOOLS_BENCHMARK_SWEEP_H
#define EIR_TOOLS_BENCHMARK_SWEEP_H

#include "tools/benchmark/compare.h"

bool benchmark_sweep(struct comparison *comparison);

#endif
