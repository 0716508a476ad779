/* How much of the loop's time snapshots get, and in which turns.
 *
 *     nobody is served         all of it
 *     clients leave gaps       the spare share, in the gaps: behind the replies, not before them
 *     clients leave none       the due share: each turn is longer by that
 *
 * The usual shares leave most of the gaps empty, though snapshots last longer so. A loop that never
 * sleeps loses its right to take the core at once when a request comes, its thread is kept as busy,
 * and the two use up a container's quota of CPU, after which everybody stands still. */
#ifndef EIR_NODE_SNAPSHOT_JOB_BUDGET_H
#define EIR_NODE_SNAPSHOT_JOB_BUDGET_H

#include "base/units.h"

/* Of the time that passes; both are below 100. */
struct snapshot_job_shares {
    unsigned due_percent;
    unsigned spare_percent; /* the larger one: all work counts against both */
};

/* Times are ticks. */
struct job_budget {
    int64_t due_ns, spare_ns; /* negative: more than the share was taken */
    uint64_t since_ns;        /* the last call */
    uint64_t served_ns;       /* the last turn with commands */
    bool has_commands;        /* this turn */
};

void job_budget_init(struct job_budget *pace, uint64_t now_ns);
/* For how long this turn may begin slices; negative: it begins none. */
int64_t job_budget_begin(struct job_budget *pace, struct snapshot_job_shares shares,
                         uint64_t now_ns, bool has_commands);
void job_budget_end(struct job_budget *pace, uint64_t now_ns);
/* The loop shall sleep, for a millisecond or until somebody comes. */
bool job_budget_rests(const struct job_budget *pace);

#endif
