/* The scenario "snapshot": what it costs to write to one large key during BGSAVE. */
#ifndef EIR_TOOLS_BENCHMARK_SNAPSHOT_H
#define EIR_TOOLS_BENCHMARK_SNAPSHOT_H

#include "tools/benchmark/compare.h"

/* -t selects the types, -r sets the number of members, --rounds the number of saves. */
bool benchmark_snapshot(struct comparison *comparison);

#endif
