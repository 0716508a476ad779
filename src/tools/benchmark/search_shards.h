/* The scenario "search-shards": what it costs that an index is spread over three shards. */
#ifndef EIR_TOOLS_BENCHMARK_SEARCH_SHARDS_H
#define EIR_TOOLS_BENCHMARK_SEARCH_SHARDS_H

#include "tools/benchmark/compare.h"

bool benchmark_search_shards(struct comparison *comparison);

#endif
