/* The scenario "vectors": speed against recall of an HNSW index, and what it costs to keep. */
#ifndef EIR_TOOLS_BENCHMARK_VECTORS_H
#define EIR_TOOLS_BENCHMARK_VECTORS_H

#include "tools/benchmark/compare.h"

/* -r limits the vectors and -n the queries. -t selects from the parts after the queries. */
bool benchmark_vectors(struct comparison *comparison);

#endif
