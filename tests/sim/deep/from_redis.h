/* Histories in which a replica of Redis takes over, beside siblings and an older node. */
#ifndef EIR_TESTS_DEEP_FROM_REDIS_H
#define EIR_TESTS_DEEP_FROM_REDIS_H

#include "history.h"

void from_redis_run(const struct history_plan *plan, struct history_result *result);

#endif
