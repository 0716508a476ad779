/* The comparison of what a replica costs, and how far it is behind. */
#ifndef EIR_TOOLS_BENCHMARK_REPLICA_H
#define EIR_TOOLS_BENCHMARK_REPLICA_H

#include "tools/benchmark/compare.h"

/* -c, -P, -d and -r shape the SETs, --duration says how many seconds a round takes. */
bool benchmark_replica(struct comparison *comparison);

#endif
