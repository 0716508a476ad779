/* The scenario "search": what an index costs, each figure relative to work without one. */
#ifndef EIR_TOOLS_BENCHMARK_SEARCH_H
#define EIR_TOOLS_BENCHMARK_SEARCH_H

#include "tools/benchmark/compare.h"

/* -r sets the number of hashes, and a tenth of it that of the vectors. -t selects hashes or
 * vectors, -n sets the queries of a round, and --rounds the rounds. */
bool benchmark_search(struct comparison *comparison);

#endif
