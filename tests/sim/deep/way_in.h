/* Histories in which the data of a standalone server move into a cluster of one shard. */
#ifndef EIR_TESTS_DEEP_WAY_IN_H
#define EIR_TESTS_DEEP_WAY_IN_H

#include "history.h"

void way_in_run(const struct history_plan *plan, struct history_result *result);

#endif
