/* The scenario "proxy": what a GET costs the process that forwards it. */
#ifndef EIR_TOOLS_BENCHMARK_PROXY_H
#define EIR_TOOLS_BENCHMARK_PROXY_H

#include "tools/benchmark/compare.h"

bool benchmark_proxy(struct comparison *comparison);

#endif
