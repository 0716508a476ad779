/* The benchmark scenario "sweep": compares Eir's CPU time on many workloads with the best of
 * several other servers. */
#ifndef EIR_TOOLS_BENCHMARK_SWEEP_H
#define EIR_TOOLS_BENCHMARK_SWEEP_H

#include "tools/benchmark/compare.h"

bool benchmark_sweep(struct comparison *comparison);

#endif
