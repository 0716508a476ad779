/* The memory available to this process: that of the host, or the limit of its container. */
#ifndef EIR_OS_MEMORY_LIMIT_H
#define EIR_OS_MEMORY_LIMIT_H

#include "base/units.h"

/* Returns the lowest memory limit of this process's control groups, or `installed` if that is
 * lower. `root` is a prefix for /proc and /sys; it is "" except in tests. */
size_t memory_limit(const char *root, size_t installed);

#endif
