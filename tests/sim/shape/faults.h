/* Operator commands and faults that the simulator picks only if the cluster has a shape: a declared
 * number of shards and replicas. They are listed in the table in ../history.c. */
#ifndef EIR_TESTS_SIM_SHAPE_FAULTS_H
#define EIR_TESTS_SIM_SHAPE_FAULTS_H

#include "sim/history.h"

/* Each fault_* function (faults.c) applies one operator command or failure to the simulated
 * cluster. */
void fault_scale(struct sim *sim, const struct fault *fault);
void fault_raise_options(struct sim *sim, const struct fault *fault);
void fault_drain(struct sim *sim, const struct fault *fault);
void fault_undrain(struct sim *sim, const struct fault *fault);
void fault_pin(struct sim *sim, const struct fault *fault);
void fault_unpin(struct sim *sim, const struct fault *fault);
void fault_pause_plan(struct sim *sim, const struct fault *fault);
void fault_resume_plan(struct sim *sim, const struct fault *fault);
void fault_skew(struct sim *sim, const struct fault *fault);
void fault_limit_memory(struct sim *sim, const struct fault *fault);
void fault_lose_zone(struct sim *sim, const struct fault *fault);

/* history.c: choosing a run's options and operator commands, and checking its outcome. */
void shape_history_draw_options(struct sim_options *options, uint64_t seed);
void shape_history_draw_orders(struct history *history);
/* Checks, after all faults are healed, that the planner stops taking steps, and reaches the wanted
 * numbers of shards and replicas once nothing hinders it. The callback `has_settled` makes any
 * other repairs that need an operator. */
void shape_history_judge(const struct history *history, struct sim *sim, sim_condition has_settled);

#endif
