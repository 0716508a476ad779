/* The rules of idle leases (idle_lease.h). proxy_reports.c carries their messages. */
#include "node/publish/idle_lease.h"

#include "base/ensure.h"

void idle_lease_release(struct idle_lease *lease)
{
    ensure(lease->released <= lease->answered);
    lease->released = lease->answered;
    lease->held_until_ms = 0;
}

void idle_lease_take_answer(struct idle_lease *lease, const struct idle_report *report,
                            uint64_t own_run, time_ms now_ms)
{
    if (report->holder_run != own_run || report->answered > (uint64_t)now_ms) return;
    lease->answered = MAX(lease->answered, report->answered);
    /* The holder gives up a tenth of the lease, in case its clock is slower than the grantor's. */
    time_ms until_ms = (time_ms)report->answered + IDLE_LEASE_MS - IDLE_LEASE_MS / 10;
    if (!report->is_granted)
        idle_lease_release(lease);
    else if (report->answered > lease->released)
        lease->held_until_ms = MAX(lease->held_until_ms, until_ms);
}

void idle_lease_take_request(struct idle_lease *lease, const struct idle_report *report,
                             uint64_t run, bool is_idle, time_ms now_ms)
{
    /* The other process may still run, as after a copy of its files, and it alone can release. */
    if (run != lease->holder_run) {
        lease->formerly_bound_until_ms = MAX(lease->formerly_bound_until_ms, lease->bound_until_ms);
        lease->holder_run = run;
        lease->request = lease->granted_request = 0;
        lease->is_granted = false;
    }
    if (report->released >= lease->granted_request) lease->bound_until_ms = 0;
    if (report->request <= lease->request) return;
    lease->request = report->request;
    lease->is_granted = is_idle;
    if (!is_idle) return;
    lease->granted_request = report->request;
    lease->bound_until_ms = now_ms + IDLE_LEASE_MS;
}

struct idle_report idle_lease_report(const struct idle_lease *lease, uint64_t request)
{
    ensure(!lease->is_granted || lease->granted_request == lease->request);
    return (struct idle_report){ .request = request,
                                 .released = lease->released,
                                 .holder_run = lease->holder_run,
                                 .answered = lease->request,
                                 .is_granted = lease->is_granted };
}

bool idle_lease_revoke(struct idle_lease *lease)
{
    bool was_granted = lease->is_granted;
    lease->is_granted = false;
    return was_granted;
}

void idle_lease_forget_holder(struct idle_lease *lease)
{
    lease->is_granted = false;
    lease->bound_until_ms = 0;
}

time_ms idle_lease_revoked_until_ms(const struct idle_lease *lease)
{
    return MAX(lease->formerly_bound_until_ms, lease->is_granted ? 0 : lease->bound_until_ms);
}
