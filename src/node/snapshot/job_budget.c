/* The time budget of snapshot jobs. It has two balances that grow with time: one for work that may
 * delay clients, and one for work between requests. See job_budget.h. */
#include "node/snapshot/job_budget.h"

#include "base/ensure.h"

/* The most time spent on snapshots in a turn that runs no command. A newly arrived request may have
 * to wait this long. */
#define GAP_NS  10000
#define IDLE_NS 2000000 /* after so long without commands, the node counts as idle */
/* Snapshot jobs can save up at most this much time: enough for the share that they earn while the
 * loop sleeps for a millisecond. */
#define BALANCE_NS_MAX 1000000

void job_budget_init(struct job_budget *budget, uint64_t now_ns)
{
    *budget = (struct job_budget){ .since_ns = now_ns, .served_ns = now_ns };
}

static int64_t earned_ns(uint64_t others_ns, unsigned percent)
{
    ensure(percent < 100);
    return (int64_t)MIN(others_ns * percent / (100 - percent), (uint64_t)BALANCE_NS_MAX);
}

int64_t job_budget_begin(struct job_budget *budget, struct snapshot_job_shares shares,
                         uint64_t now_ns, bool has_commands)
{
    uint64_t others_ns = now_ns - budget->since_ns;
    budget->since_ns = now_ns;
    budget->has_commands = has_commands;
    /* While clients are busy, snapshots get a share of the event loop's time. An unused share is
     * not saved up, since spending it at once would cause a latency spike. */
    budget->due_ns = MIN(budget->due_ns, 0) + earned_ns(others_ns, shares.due_percent);
    budget->spare_ns += earned_ns(others_ns, shares.spare_percent);
    budget->spare_ns = MIN(budget->spare_ns, BALANCE_NS_MAX);
    if (has_commands) {
        budget->served_ns = now_ns;
        return budget->due_ns;
    }
    if (now_ns - budget->served_ns >= IDLE_NS) budget->spare_ns = BALANCE_NS_MAX;
    return MIN(budget->spare_ns, GAP_NS);
}

/* Charges a turn's snapshot work to the snapshot's time budget. If no client commands were delayed,
 * the resulting debt is capped. Without the cap, a minute of work on an idle server would have to
 * be repaid by pausing the snapshot for minutes once clients are busy. */
void job_budget_end(struct job_budget *budget, uint64_t now_ns)
{
    int64_t spent_ns = (int64_t)(now_ns - budget->since_ns);
    budget->since_ns = now_ns;
    budget->spare_ns = MAX(budget->spare_ns - spent_ns, -BALANCE_NS_MAX);
    budget->due_ns -= spent_ns;
    if (!budget->has_commands) budget->due_ns = MAX(budget->due_ns, -BALANCE_NS_MAX);
}

bool job_budget_rests(const struct job_budget *budget)
{
    return budget->spare_ns < 0;
}
