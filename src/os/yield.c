/* Yielding the CPU during long work, within a budget.
 *
 * A thread that wakes on a busy CPU often waits for the scheduler's next tick, up to 4 ms. This
 * happened to the event loop behind the snapshot thread, and to local clients behind both, and
 * caused most of the tail latency during a snapshot. Priorities alone do not fix it (nice,
 * SCHED_BATCH and SCHED_IDLE were tried), and cannot be changed under a seccomp filter.
 *
 * However, a CPU-bound neighbour keeps the CPU until the next tick after every yield, which would
 * leave this thread 1 % of it. So long waits are charged to an allowance that refills over time. */
#include "os/yield.h"

#include "os/clock.h"
#include <sched.h>

#define WAIT_LONG_NS     1000000
#define ALLOWANCE_MAX_NS 50000000
/* A thread has a budget for time lost to long waits in sched_yield. The budget refills by
 * 1/ALLOWANCE_PART of the elapsed time. */
#define ALLOWANCE_PART 4

void thread_yield(void)
{
    /* When this thread's budget for time lost by yielding will have refilled completely. */
    static _Thread_local uint64_t full_at_ns;
    uint64_t start_ns = clock_ticks();
    if (full_at_ns > start_ns + ALLOWANCE_MAX_NS * ALLOWANCE_PART) return;
    (void)sched_yield();
    uint64_t waited_ns = MIN(clock_ticks() - start_ns, ALLOWANCE_MAX_NS);
    if (waited_ns >= WAIT_LONG_NS)
        full_at_ns = MAX(full_at_ns, start_ns) + waited_ns * ALLOWANCE_PART;
}
