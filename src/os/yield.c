/* Yielding the CPU during long work, within a budget.
 *
 * A thread that wakes on a busy CPU often waits for the scheduler's next tick, up to 4 ms. Without
 * yields, the snapshot thread delays the event loop in this way, and both delay local clients,
 * which causes most of the tail latency during a snapshot. Priorities (nice, SCHED_BATCH,
 * SCHED_IDLE) alone do not fix that, and a seccomp filter may forbid them.
 *
 * But a yield to a CPU-bound process gives the CPU away until the next tick, so a thread that
 * always yielded would get only 1 % of the CPU. Therefore the time lost in long yields is limited
 * by a budget that refills over time. */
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
    /* A thread may lose only a limited time by yielding the CPU, and that allowance refills
     * gradually. This is when it will be full again. */
    static thread_local uint64_t full_at_ns;
    uint64_t start_ns = clock_ticks();
    if (full_at_ns > start_ns + ALLOWANCE_MAX_NS * ALLOWANCE_PART) return;
    (void)sched_yield();
    uint64_t waited_ns = MIN(clock_ticks() - start_ns, ALLOWANCE_MAX_NS);
    if (waited_ns >= WAIT_LONG_NS)
        full_at_ns = MAX(full_at_ns, start_ns) + waited_ns * ALLOWANCE_PART;
}
