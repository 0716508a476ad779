/* Finds the limits of the process's control groups, for cgroup v1 and v2. */
#ifndef EIR_OS_CGROUP_H
#define EIR_OS_CGROUP_H

#include "base/units.h"

#define CGROUP_NO_LIMIT UINT64_MAX

/* Returns the resource limit of the cgroup in `directory`, ignoring its parents, or
 * CGROUP_NO_LIMIT. */
typedef uint64_t cgroup_limit_fn(const char *directory, bool is_v2);

/* The lowest limit of the process's groups for a controller such as "memory", and of all their
 * parents. `root` is a prefix for /proc and /sys; it is "" except in tests. */
uint64_t cgroup_lowest_limit(const char *root, const char *controller, cgroup_limit_fn *limit_of);

/* Reads a limit from a cgroup file: returns the word at `index` as a number. Returns
 * CGROUP_NO_LIMIT unless the file has `count` words and that word is a positive number. So "max",
 * -1 and a missing file all mean no limit. */
uint64_t cgroup_number(const char *directory, const char *file, size_t index, size_t count);

#endif
