/* The number of CPUs that the process can keep busy without being throttled. */
#include "os/cpu_limit.h"

#include "os/cgroup.h"
#include <sched.h>

/* How many cpu_set_t make up the affinity mask. The kernel refuses a mask with fewer bits than it
 * has CPUs, and supports up to 8,192 CPUs. */
#define CPU_SETS (8192 / CPU_SETSIZE)

/* Returns the CPU limit of a control group, which may run for `quota` microseconds in every
 * `period`. */
static uint64_t cpus_of(const char *directory, bool is_v2)
{
    uint64_t quota = is_v2 ? cgroup_number(directory, "cpu.max", 0, 2)
                           : cgroup_number(directory, "cpu.cfs_quota_us", 0, 1);
    uint64_t period = is_v2 ? cgroup_number(directory, "cpu.max", 1, 2)
                            : cgroup_number(directory, "cpu.cfs_period_us", 0, 1);
    if (quota == CGROUP_NO_LIMIT || period == CGROUP_NO_LIMIT) return CGROUP_NO_LIMIT;
    return quota / period;
}

unsigned cpu_limit(const char *root)
{
    cpu_set_t sets[CPU_SETS];
    if (sched_getaffinity(0, sizeof(sets), sets) < 0) return 1;
    uint64_t allowed = (uint64_t)CPU_COUNT_S(sizeof(sets), sets);
    uint64_t quota = cgroup_lowest_limit(root, "cpu", cpus_of);
    uint64_t limit = MIN(allowed, quota);
    return limit > 0 ? (unsigned)limit : 1;
}
