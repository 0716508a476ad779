/* Runs of the wide simulator in which nodes fail, and return late, empty or never
 * (outage/outage.h). */
#ifndef EIR_TESTS_SIM_OUTAGE_HISTORY_H
#define EIR_TESTS_SIM_OUTAGE_HISTORY_H

#include "sim/history.h"

void outage_history_draw(struct history *history);
struct outage_world outage_world_of(struct sim *sim);
struct outage_counts outage_history_play(const struct history *history, struct sim *sim);

#endif
