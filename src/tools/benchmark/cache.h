/* The scenario "cache": hit ratio and resident memory of a full cache whose value sizes shift. */
#ifndef EIR_TOOLS_BENCHMARK_CACHE_H
#define EIR_TOOLS_BENCHMARK_CACHE_H

#include "tools/benchmark/compare.h"

/* -d sets the mean value size of each phase, -n the reads in a phase, -r the number of keys. */
bool benchmark_cache(struct comparison *comparison);

#endif
