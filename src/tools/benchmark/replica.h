/* The scenario "replica": a replica's CPU cost and lag. */
#ifndef EIR_TOOLS_BENCHMARK_REPLICA_H
#define EIR_TOOLS_BENCHMARK_REPLICA_H

#include "tools/benchmark/compare.h"

/* -c, -P, -d and -r configure the SETs; --duration sets the seconds per round. */
bool benchmark_replica(struct comparison *comparison);

#endif
