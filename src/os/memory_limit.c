/* The memory limit of the process's control groups. */
#include "os/memory_limit.h"

#include "os/cgroup.h"

static uint64_t memory_of(const char *directory, bool is_v2)
{
    /* Without a limit, cgroup v1 reports a number near 2^63, which exceeds any machine's memory. */
    if (!is_v2) return cgroup_number(directory, "memory.limit_in_bytes", 0, 1);
    uint64_t max = cgroup_number(directory, "memory.max", 0, 1);
    /* Above memory.high the process is not killed, but throttled almost to a halt. */
    uint64_t high = cgroup_number(directory, "memory.high", 0, 1);
    return MIN(max, high);
}

size_t memory_limit(const char *root, size_t installed)
{
    uint64_t limit = cgroup_lowest_limit(root, "memory", memory_of);
    return limit < installed ? (size_t)limit : installed;
}
