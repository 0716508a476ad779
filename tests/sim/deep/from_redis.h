/* Simulated runs in which an Eir replica takes over from a Redis primary. There are other replicas
 * too, one of which acts as Valkey. */
#ifndef EIR_TESTS_DEEP_FROM_REDIS_H
#define EIR_TESTS_DEEP_FROM_REDIS_H

#include "history.h"

void from_redis_run(const struct history_plan *plan, struct history_result *result);

#endif
