/* What this node's shard waits for while it has no serving primary: for the health verdict, tools
 * and checkers. Only the nodes of a shard know that. */
#ifndef EIR_CLUSTER_RECOVERY_VIEW_H
#define EIR_CLUSTER_RECOVERY_VIEW_H

#include "cluster/codec/eir_messages.h"
#include "cluster/state/recovery_wait.h"

struct cluster;

/* Returns what the recovery of this node's shard waits for. When that changes, the cluster core
 * emits CLUSTER_CHANGED. */
struct recovery_wait cluster_recovery_wait(const struct cluster *cluster);
/* Gives the position of this node's data, as a recovery compares it. Returns false while the node
 * loads its files. */
bool cluster_own_position(const struct cluster *cluster, struct position *position);
/* Whether this process has started from the AOF of one that crashed, and nothing suggests that the
 * AOF lacks a write which that one had acknowledged. */
bool cluster_has_loaded_whole_aof(const struct cluster *cluster);

#endif
