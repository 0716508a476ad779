/* The faults and operator actions of random simulator runs in consensus mode. history.c lists them
 * in a table. */
#ifndef EIR_TESTS_SIM_GROUP_FAULTS_H
#define EIR_TESTS_SIM_GROUP_FAULTS_H

#include "base/prng.h"
#include "sim/history.h"

/* faults.c: faults and operator commands for runs with consensus. */
/* Returns the node that the fault would hit now. */
uint32_t fault_aim(struct sim *sim, const struct fault *fault);
void fault_crash_many(struct sim *sim, const struct fault *fault);
void fault_back_without_store(struct sim *sim, const struct fault *fault);
void fault_crash_voters(struct sim *sim, const struct fault *fault);
void fault_replace_voters(struct sim *sim, const struct fault *fault);
void fault_set_step_trap(struct sim *sim, const struct fault *fault);
void fault_cut_pairs(struct sim *sim, const struct fault *fault);
void fault_say_no(struct sim *sim, const struct fault *fault);
void fault_say_yes(struct sim *sim, const struct fault *fault);
void fault_downgrade(struct sim *sim, const struct fault *fault);
void fault_upgrade(struct sim *sim, const struct fault *fault);
void fault_begin_move(struct sim *sim, const struct fault *fault);
void fault_end_move(struct sim *sim, const struct fault *fault);
void fault_delete_slot(struct sim *sim, const struct fault *fault);
void fault_add_slot(struct sim *sim, const struct fault *fault);
void fault_replicate(struct sim *sim, const struct fault *fault);
void fault_abandon(struct sim *sim, const struct fault *fault);
void fault_set_copies(struct sim *sim, const struct fault *fault);

/* Faults that stall disks (stalls.c). */
void fault_stall_disks(struct sim *sim, const struct fault *fault);
void fault_end_stall(struct sim *sim, const struct fault *fault);

/* history.c: choosing a run's faults, and checking its outcome. */
void group_history_draw(struct history *history, uint64_t seed);
/* Turns on cluster-sync-copies in some simulation runs, depending on the seed. Call it after the
 * run's options and faults have been chosen. */
void group_history_draw_copies(struct history *history);
/* Adds a disk stall for some seeds; call it after the other faults are drawn. */
void group_history_draw_stall(struct history *history);
/* Sets cluster-sync-copies if this simulated run uses that option. Call it before the first
 * fault. */
void group_history_set_copies(struct sim *sim);
struct fault *group_history_draw_fault(struct history *history, struct prng *prng,
                                       enum fault_kind kind, time_ms at_ms);
/* Call when all faults have ended. Acts as the operator, and repairs the states from which the
 * nodes are not required to recover by themselves. */
void group_history_operate(struct sim *sim);
/* Call when the nodes agree on the slot owners. Checks that they come to agree on the rest of the
 * metadata, and then commit nothing more. */
void group_history_judge(const struct history *history, struct sim *sim);

#endif
