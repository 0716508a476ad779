/* The time budget of snapshot jobs: how much of the event loop they get, and in which turns.
 *
 *     no client is served      all of it
 *     clients leave gaps       the spare share, in the gaps: after the replies, not before them
 *     clients leave none       the due share: each turn is longer by that
 *
 * The usual shares leave most gaps unused, although snapshots then take longer. The scheduler stops
 * favouring a loop that never sleeps when a request arrives. The worker would be just as busy, and
 * the two would use up a container's CPU quota, after which the whole process is throttled. */
#ifndef EIR_NODE_SNAPSHOT_JOB_BUDGET_H
#define EIR_NODE_SNAPSHOT_JOB_BUDGET_H

#include "base/units.h"

/* The percentages of elapsed time that a snapshot job gets: `due_percent` even if that delays
 * clients, and `spare_percent` in the gaps between requests. Both are below 100. */
struct snapshot_job_shares {
    unsigned due_percent;
    /* The percentage of time for snapshot work between requests. It exceeds due_percent, the
     * percentage that may delay clients, because all snapshot work counts against both. */
    unsigned spare_percent;
};

/* The time budget of a snapshot job. Its timestamps come from the shell's nanosecond clock,
 * `ticks`. */
struct job_budget {
    /* The time that the snapshot job may still use: `due_ns` for work that may delay clients,
     * `spare_ns` for work between requests. A negative value means that it has used too much. */
    int64_t due_ns, spare_ns;
    uint64_t since_ns;  /* when the time budget for snapshot work was last updated */
    uint64_t served_ns; /* the time of the last turn in which commands ran */
    bool has_commands;  /* commands have run in this turn */
};

void job_budget_init(struct job_budget *budget, uint64_t now_ns);
/* For how long this turn may start slices of snapshot work; negative: it starts none. */
int64_t job_budget_begin(struct job_budget *budget, struct snapshot_job_shares shares,
                         uint64_t now_ns, bool has_commands);
void job_budget_end(struct job_budget *budget, uint64_t now_ns);
/* Whether snapshot jobs pause, so that the event loop may sleep for 1 ms or until a request. */
bool job_budget_rests(const struct job_budget *budget);

#endif
