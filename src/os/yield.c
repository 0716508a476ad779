/* Giving way, as long as the others give the core back soon.
 *
 * A thread that wakes on a busy core often has to wait for the scheduler's next tick, up to 4 ms.
 * That befell the loop behind the snapshot thread, and local clients behind either, and was most of
 * the tail of latencies during a snapshot. Priorities alone do not cure it (nice, SCHED_BATCH and
 * SCHED_IDLE were tried), and cannot be changed under a seccomp filter.
 *
 * But a neighbour that computes keeps the core until the tick each time that it is offered, which
 * would leave us a hundredth. So long waits are paid from an allowance that fills with time. */
#include "os/yield.h"

#include "os/clock.h"
#include <sched.h>

#define WAIT_LONG_NS     1000000
#define ALLOWANCE_MAX_NS 50000000
#define ALLOWANCE_PART   4 /* of the time that passes */

void thread_yield(void)
{
    static _Thread_local uint64_t full_at_ns; /* when the allowance is whole again */
    uint64_t start_ns = clock_ticks();
    if (full_at_ns > start_ns + ALLOWANCE_MAX_NS * ALLOWANCE_PART) return;
    (void)sched_yield();
    uint64_t waited_ns = MIN(clock_ticks() - start_ns, ALLOWANCE_MAX_NS);
    if (waited_ns >= WAIT_LONG_NS)
        full_at_ns = MAX(full_at_ns, start_ns) + waited_ns * ALLOWANCE_PART;
}
