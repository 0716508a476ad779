/* Idle leases: how a node with subscribers knows that a peer has acknowledged no PUBLISH before it
 * crashed. docs/internals/proxy.md has the design. This code is pure.
 *
 * The holder asks, and a peer that has not published for a while grants. To publish again the
 * grantor revokes, and holds back its reply until the holder has released the lease, or until that
 * has run out. The holder counts from its request and the grantor from its grant, so the holder's
 * lease ends first. A request is named by its time on the holder's clock.
 *
 * Each report repeats the whole state. So reports may be lost, or overtake each other. */
#ifndef EIR_NODE_PUBLISH_IDLE_LEASE_H
#define EIR_NODE_PUBLISH_IDLE_LEASE_H

#include "cluster/codec/proxy_report.h"

/* A lease must outlast the pause between two requests, which a resting cron stretches to 700 ms,
 * and then the time that it takes to prove a crash. But a PUBLISH may wait this long for a holder
 * that hangs. */
#define IDLE_LEASE_MS 2000
/* How often the holder asks within the time of one lease. */
#define IDLE_LEASE_REQUESTS 4

/* Both directions between this node and one peer. All zero is the state at the start. */
struct idle_lease {
    /* This node as the holder: */
    uint64_t answered; /* the last request that the peer has answered */
    uint64_t released; /* this node relies on no grant for this request, or for an earlier one */
    time_ms held_until_ms;

    /* This node as the grantor: */
    uint64_t holder_run;
    uint64_t request;         /* the last request of that process */
    uint64_t granted_request; /* the last one that was granted */
    bool is_granted;          /* `request` is granted, and not revoked */
    time_ms bound_until_ms;
    time_ms formerly_bound_until_ms; /* to another process with the peer's id */
};

/* Takes the holder's part of the peer's report. `own_run` identifies this process. */
void idle_lease_take_answer(struct idle_lease *lease, const struct idle_report *report,
                            uint64_t own_run, time_ms now_ms);
/* Takes the grantor's part of a report from the process `run`. `is_idle`: this node has published
 * nothing for IDLE_LEASE_MS. */
void idle_lease_take_request(struct idle_lease *lease, const struct idle_report *report,
                             uint64_t run, bool is_idle, time_ms now_ms);
/* Returns what to tell the peer. `request` is this node's last request, or 0. */
struct idle_report idle_lease_report(const struct idle_lease *lease, uint64_t request);

static inline bool idle_lease_is_held(const struct idle_lease *lease, time_ms now_ms)
{
    return now_ms < lease->held_until_ms;
}

/* Gives up the lease that this node holds. */
void idle_lease_release(struct idle_lease *lease);
/* Revokes this node's grant. Returns true if the peer must be told. */
bool idle_lease_revoke(struct idle_lease *lease);
/* Frees this node of its grants, because the peer's process has ended. */
void idle_lease_forget_holder(struct idle_lease *lease);
/* Returns until when a revoked grant keeps this node from acknowledging a PUBLISH, or 0. */
time_ms idle_lease_revoked_until_ms(const struct idle_lease *lease);

#endif
