/* Tells whether a local cluster serves with its replicas in sync (settled.c), and waits for that
 * (wait.c). */
#ifndef EIR_TOOLS_LOCAL_SETTLED_H
#define EIR_TOOLS_LOCAL_SETTLED_H

#include "tools/local/internal.h"

enum obstacle_kind {
    OBSTACLE_NONE,
    OBSTACLE_DATA,      /* a node is loading or copying its data, which may take long */
    OBSTACLE_SUCCESSOR, /* the only problem is that a replica could not take over */
    OBSTACLE_SHARD,     /* all nodes of a shard are missing; set only by settled_judge_node */
    OBSTACLE_OTHER,
};

struct obstacle {
    enum obstacle_kind kind;
    char text[100];
};

/* What keeps the cluster from being settled, or one node and its shard from being in sync. */
void settled_judge(struct local *local, struct obstacle *obstacle);
void settled_judge_node(struct local *local, const struct local_node *node,
                        struct obstacle *obstacle);
/* wait_for_formation, wait_until_settled and wait_for_sync reload cluster.json, so pointers to
 * nodes become invalid. wait_for_formation takes the local cluster's lock, and succeeds also if no
 * cluster appears. */
bool wait_for_formation(struct local *local);
bool wait_until_settled(struct local *local, const struct local_step *step);
/* Waits until each node of the range is in sync, or cannot get in sync because other nodes are
 * missing. Ends `step` with a line of output that says whether all are in sync. */
bool wait_for_sync(struct local *local, const struct local_step *step, struct node_range range);

#endif
