/* Worker queues for tests: a node's jobs wait here until the test runs them. */
#ifndef EIR_TESTS_LIB_C_JOBS_H
#define EIR_TESTS_LIB_C_JOBS_H

#include "node/node.h"

/* Call it after each node_turn. Takes ownership of the jobs that the node submitted. */
static inline void jobs_gather(struct list *jobs, const struct node_effects *effects)
{
    for (size_t i = 0; i < effects->count; i++)
        if (effects->items[i].type == NODE_RUN) list_append(jobs, &effects->items[i].work->link);
}

/* Runs the oldest job; `input` must be passed to the next node_turn. Returns false if there is
 * none. */
static inline bool jobs_run_next(struct list *jobs, struct node_input *input)
{
    struct node_job *job = LIST_FIRST(jobs, struct node_job, link);
    if (job == NULL) return false;
    list_remove(&job->link);
    job->run(job);
    *input = (struct node_input){ .type = NODE_RAN, .work = job };
    return true;
}

/* Drops all jobs, as if the process were killed. Call it before node_destroy. */
static inline void jobs_drop(struct list *jobs)
{
    for (struct node_job *job; (job = LIST_FIRST(jobs, struct node_job, link)) != NULL;) {
        list_remove(&job->link);
        job->destroy(job);
    }
}

#endif
