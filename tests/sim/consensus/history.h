/* One history of the consensus simulator: random faults, then healing and the check of progress. */
#ifndef EIR_TESTS_SIM_CONSENSUS_HISTORY_H
#define EIR_TESTS_SIM_CONSENSUS_HISTORY_H

#include "world.h"

struct history_plan {
    uint64_t seed;
    enum consensus_plant plant;
    bool keeps_lost_identity;
    bool is_traced;
};

struct history_result {
    enum invariant violated;
    char violation[200];
    uint64_t commits, terms, digest;
    /* A majority of the voters was lost for good, with their saved consensus state, so the run was
     * not required to make progress. */
    bool has_lost_majority;
};

struct history_result history_run(const struct history_plan *plan);

#endif
