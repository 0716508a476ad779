/* Joining nodes into a cluster: the steps that create and add-node share. */
#ifndef EIR_TOOLS_CLUSTER_JOIN_H
#define EIR_TOOLS_CLUSTER_JOIN_H

#include "tools/cluster/view.h"

/* Checks that the node knows no other node and has no slots or keys. Prints an error if not. */
bool join_is_empty(struct remote_node *server);
/* Sends CLUSTER MEET for `newcomer` to `member`. */
bool join_meet(struct remote_node *member, struct remote_node *newcomer);
/* Waits until every node of the view knows `count` nodes and all agree, printing a dot per second
 * unless `is_quiet`. After `timeout_ms` without progress, prints the lagging nodes and fails. */
bool join_wait(struct view *view, size_t count, time_ms timeout_ms, bool is_quiet);
/* Sends CLUSTER REPLICATE, retrying until the replica knows its primary. */
bool join_replicate(struct remote_node *replica, const char *primary_id);

#endif
