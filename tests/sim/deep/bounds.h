/* Tracks which data a restarted primary may give up, under any fault, according to the table of
 * recovery (docs/internals/elections.md). */
#ifndef EIR_TESTS_DEEP_BOUNDS_H
#define EIR_TESTS_DEEP_BOUNDS_H

#include "internal.h"
#include "sim/outage/outage.h"

struct outage_settings bounds_settings(const struct deep *deep);
/* Call this before each turn of a node. Once a restarted primary need not wait for absent nodes any
 * longer, this tells the checker of writes that the absent nodes' data may be lost. */
void bounds_observe(struct deep *deep, unsigned who);

#endif
