/* Decides which replicas a primary reports as a health problem because they send no
 * acknowledgements. This code is pure. */
#ifndef EIR_NODE_BUS_REPLICA_ACKS_H
#define EIR_NODE_BUS_REPLICA_ACKS_H

#include "cluster/health.h"
#include "repl/primary.h"

/* The shortest timeout after which a replica is reported for not acknowledging. Replicas
 * acknowledge only once a second, so a shorter silence is no sign of trouble. */
#define ACK_TIMEOUT_MIN_MS 3000

struct replica_ack {
    struct node_id id;
    size_t index;     /* the replica's last known index in the list of cluster nodes */
    time_ms acked_ms; /* when the replica last acknowledged, or became this node's replica */
    /* When the replica was last seen without PROBLEM_NOT_REPLICATING. That problem is logged only
     * once this time is more than ACK_TIMEOUT_MIN_MS ago. */
    time_ms excused_ms;
    bool is_named; /* the replica has sent its node id on a replication link */
    bool is_syncing, is_overdue, is_logged;
};

/* What a node remembers of its replicas' acknowledgements. It is all zero at the start. */
struct replica_acks {
    struct replica_ack items[UNACKED_MAX];
    unsigned count;
    /* The replicas that this node's primary last reported as not acknowledging its writes. */
    struct unacked_replicas inherited;
    bool is_owner;
    time_ms role_ms; /* when this node last began or ceased to own slots */
    time_ms reviewed_ms;
};

struct ack_facts {
    const struct health_facts *health;
    time_ms node_timeout_ms;
    /* This node serves requests. If it does not, missing acknowledgements may be its own fault, and
     * not the replicas'. */
    bool is_serving;
    int64_t offset; /* this primary's current replication offset */
    const struct follower_view *links;
    size_t link_count;
};

/* Updates `report`, the list of replicas that do not acknowledge. It holds the previous result. */
void replica_acks_review(struct replica_acks *acks, const struct ack_facts *facts,
                         struct unacked_replicas *report);

#endif
