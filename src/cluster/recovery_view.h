/* What this node's shard waits for while it has no serving primary: for the health verdict, tools
 * and checkers. Only the nodes of a shard know that. */
#ifndef EIR_CLUSTER_RECOVERY_VIEW_H
#define EIR_CLUSTER_RECOVERY_VIEW_H

#include "cluster/codec/eir_messages.h"
#include "cluster/state/recovery_wait.h"

struct cluster;

/* A change of it comes with CLUSTER_CHANGED. */
struct recovery_wait cluster_recovery_wait(const struct cluster *cluster);
/* Of this node's data, as a recovery compares them. False while it loads its files. */
bool cluster_own_position(const struct cluster *cluster, struct position *position);

#endif
