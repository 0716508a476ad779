/* The time budget of snapshot jobs, kept as two balances that grow with time. See job_budget.h. */
#include "node/snapshot/job_budget.h"

#include "base/ensure.h"

#define GAP_NS   10000   /* work in a turn without commands; a new request waits so long */
#define ALONE_NS 2000000 /* after so long without commands, the node counts as idle */
/* The cap holds what a sleep of one millisecond earns. A longer turn or wait earns no more. */
#define BALANCE_NS_MAX 1000000

void job_budget_init(struct job_budget *pace, uint64_t now_ns)
{
    *pace = (struct job_budget){ .since_ns = now_ns, .served_ns = now_ns };
}

static int64_t earned_ns(uint64_t others_ns, unsigned percent)
{
    ensure(percent < 100);
    return (int64_t)MIN(others_ns * percent / (100 - percent), (uint64_t)BALANCE_NS_MAX);
}

int64_t job_budget_begin(struct job_budget *pace, struct snapshot_job_shares shares,
                         uint64_t now_ns, bool has_commands)
{
    uint64_t others_ns = now_ns - pace->since_ns;
    pace->since_ns = now_ns;
    pace->has_commands = has_commands;
    /* An unused due share is not carried over, since spending it at once would be a latency
     * spike. */
    pace->due_ns = MIN(pace->due_ns, 0) + earned_ns(others_ns, shares.due_percent);
    pace->spare_ns += earned_ns(others_ns, shares.spare_percent);
    pace->spare_ns = MIN(pace->spare_ns, BALANCE_NS_MAX);
    if (has_commands) {
        pace->served_ns = now_ns;
        return pace->due_ns;
    }
    if (now_ns - pace->served_ns >= ALONE_NS) pace->spare_ns = BALANCE_NS_MAX;
    return MIN(pace->spare_ns, GAP_NS);
}

/* A deficit is capped unless the work delayed replies. Otherwise the work of an idle minute would
 * stop the snapshot for the following busy minutes. */
void job_budget_end(struct job_budget *pace, uint64_t now_ns)
{
    int64_t spent_ns = (int64_t)(now_ns - pace->since_ns);
    pace->since_ns = now_ns;
    pace->spare_ns = MAX(pace->spare_ns - spent_ns, -BALANCE_NS_MAX);
    pace->due_ns -= spent_ns;
    if (!pace->has_commands) pace->due_ns = MAX(pace->due_ns, -BALANCE_NS_MAX);
}

bool job_budget_rests(const struct job_budget *pace)
{
    return pace->spare_ns < 0;
}
