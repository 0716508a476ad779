/* Histories of an active cluster and its standby. sites.h lists their invariants. */
#ifndef EIR_TESTS_DEEP_STANDBY_H
#define EIR_TESTS_DEEP_STANDBY_H

#include "history.h"

bool standby_story_is_valid(const char *story);
void standby_history_run(const struct history_plan *plan, struct history_result *result);

#endif
