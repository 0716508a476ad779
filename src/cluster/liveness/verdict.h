/* Whether a primary is to be replaced (docs/internals/design.md, 8). */
#ifndef EIR_CLUSTER_LIVENESS_VERDICT_H
#define EIR_CLUSTER_LIVENESS_VERDICT_H

#include "cluster/state/failover_verdict.h"
#include "cluster/state/peer.h"

struct failover_facts {
    bool has_crashed;
    bool is_silent; /* the primary has not answered for half a heartbeat timeout */
    /* Whether the primary is already suspected, or marked FAIL. If it is neither, failover_decide
     * says whether this node should start to suspect it. */
    bool is_suspected, is_failed;
    /* The current time, and when the primary's heartbeat timeout and node timeout expire. */
    time_ms now_ms, silence_due_ms, timeout_due_ms;
    /* The replication offsets in the primary's last heartbeat. */
    struct heartbeat_offsets named;
    /* The primary's last known replication offset. It is used if the primary's last heartbeat
     * carried no offset. */
    uint64_t known_offset;
    /* The next fields describe the best of the primary's reachable replicas that may take over. */
    bool has_replica, is_link_open;
    uint64_t replica_offset;
};

struct failover_verdict failover_decide(const struct failover_facts *facts);
/* Returns the offset that a replica needs to be up to date with a primary whose process has
 * ended. */
uint64_t failover_offset_needed(const struct failover_facts *facts);
/* Whether the candidate must leave the failover to another replica for now: it is not up to date,
 * the other has more data, and the primary's last heartbeat is less than a node timeout old. */
bool failover_awaits_sibling(const struct cluster *cluster, const struct peer *primary,
                             const struct node_id *candidate, uint64_t offset);
/* Gathers all facts for the failover decision, except is_suspected and is_failed. */
struct failover_facts failover_facts_of(const struct cluster *cluster, const struct peer *primary);
/* Decides whether the primary is to be replaced. While there is an obstacle, it asks the replicas
 * for fresh facts. */
struct failover_verdict failover_review(struct cluster *cluster, const struct peer *primary,
                                        const struct failover_facts *facts);

#endif
