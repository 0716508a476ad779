/* The memory in use, and the size of the node that the planner goes by. */
#include "node/core/load_limit.h"

#include "base/memory.h"
#include "cluster/view.h"
#include "node/core/state.h"
#include "repl/backlog.h"

/* The share of the machine's memory that counts as available for data. The rest is for buffers and
 * fragmentation. */
#define LIMIT_PERCENT 70
/* The planner keeps at most this part of the limit free for the backlog. With more, a small node
 * could not even take the slots of one that is fuller. */
#define BACKLOG_PART 3

uint64_t load_used_bytes(const struct node *node)
{
    size_t (*simulated)(void) = node->options.snapshot_memory;
    return simulated != NULL ? simulated() : memory_lasting();
}

static bool has_any_replica(const struct cluster *cluster)
{
    for (size_t i = 0; i < cluster_peer_count(cluster); i++)
        if (cluster_peer_primary(cluster, i) >= 0) return true;
    return false;
}

/* A spare counts a backlog too. It gets its replica only after this report. */
uint64_t load_planned_bytes(const struct node *node)
{
    bool is_simulated = node->options.snapshot_memory != NULL; /* and has no backlog in it */
    bool has_backlog = !is_simulated && has_any_replica(node->cluster);
    if (!has_backlog) return load_used_bytes(node);
    size_t planned_max = (size_t)(load_limit_bytes(node) / BACKLOG_PART);
    return load_used_bytes(node) + backlog_growth_left(node->backlog, planned_max);
}

uint64_t load_machine_limit_bytes(const struct node *node)
{
    if (node->options.memory_total == 0) return INT64_MAX;
    if (node->options.is_contained) return container_data_limit(node->options.memory_total);
    return (uint64_t)node->options.memory_total / 100 * LIMIT_PERCENT;
}

uint64_t load_limit_bytes(const struct node *node)
{
    size_t limit = node_memory_limit(node);
    return limit > 0 ? limit : load_machine_limit_bytes(node);
}
