/* A small set of processes, as a plain value: an actual or a requested in-sync set. */
#ifndef EIR_CLUSTER_CONSENSUS_PROCESSES_H
#define EIR_CLUSTER_CONSENSUS_PROCESSES_H

#include "cluster/codec/types.h"

/* The most processes in an in-sync set, and so the highest cluster-sync-copies. */
#define IN_SYNC_MAX 16

/* Identifies one process of a node. A node that restarts keeps its id, but is another process. */
struct process {
    struct node_id node;
    uint64_t incarnation; /* a number that differs at every start of the node; never 0 */
};

/* An unordered set of processes. All zero is the empty set. */
struct processes {
    unsigned count;
    /* The set's processes. The array is large enough for the union of two in-sync sets. */
    struct process items[2 * IN_SYNC_MAX];
};

/* Returns the process in `set` that has this node id, or NULL if there is none. */
const struct process *processes_find_node(const struct processes *set, const struct node_id *node);
bool processes_have(const struct processes *set, const struct process *process);
bool processes_equal(const struct processes *a, const struct processes *b);
/* Adds the process to the set, unless it is there already. The set must not be full. */
void processes_add(struct processes *set, const struct process *process);
void processes_remove_node(struct processes *set, const struct node_id *node);

#endif
