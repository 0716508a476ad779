/* Histories of the wide simulator that are an outage (outage/outage.h). */
#ifndef EIR_TESTS_SIM_OUTAGE_HISTORY_H
#define EIR_TESTS_SIM_OUTAGE_HISTORY_H

#include "sim/history.h"

void outage_history_draw(struct history *history);
struct outage_counts outage_history_play(const struct history *history, struct sim *sim);

#endif
