/* The memory in use and its limit, which the planner and the health report both go by. */
#include "node/core/load_limit.h"

#include "base/memory.h"
#include "node/core/state.h"

/* The share of the machine's memory that counts as available for data. The rest is for buffers and
 * fragmentation. */
#define LIMIT_PERCENT 70

uint64_t load_used_bytes(const struct node *node)
{
    size_t (*simulated)(void) = node->options.snapshot_memory;
    return simulated != NULL ? simulated() : memory_lasting();
}

uint64_t load_machine_limit_bytes(const struct node *node)
{
    if (node->options.memory_total == 0) return INT64_MAX;
    return (uint64_t)node->options.memory_total / 100 * LIMIT_PERCENT;
}

uint64_t load_limit_bytes(const struct node *node)
{
    int64_t limit = node->config->maxmemory_bytes;
    return limit > 0 ? (uint64_t)limit : load_machine_limit_bytes(node);
}
