/* The benchmark scenario "scripts", which measures the cost of EVALSHA. */
#ifndef EIR_TOOLS_BENCHMARK_SCRIPTS_H
#define EIR_TOOLS_BENCHMARK_SCRIPTS_H

#include "tools/benchmark/compare.h"

bool benchmark_scripts(struct comparison *comparison);

#endif
