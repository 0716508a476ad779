/* What --cluster recover would do: a pure function of what the nodes have answered. */
#ifndef EIR_TOOLS_CLUSTER_RECOVER_PLAN_H
#define EIR_TOOLS_CLUSTER_RECOVER_PLAN_H

#include "base/position.h"
#include "base/units.h"
#include "tools/client/members.h"

struct remote_node;

struct recover_node {
    /* The node's entry in its own list of cluster members. If the node does not answer, this is the
     * entry for it with the highest config epoch in the other nodes' lists. */
    struct member member;
    char address[MEMBER_HOST_MAX + 8];
    bool answers;
    /* This node is known to run: a node that answers the tool hears it on the bus, or it has
     * refused the tool itself. */
    bool is_heard;
    bool is_missed;     /* some node that answers this tool has no contact with this node */
    bool is_stopped;    /* the operator has named this node in --cluster-stopped */
    bool was_recovered; /* this node was sent CLUSTER RECOVER for its own shard */

    /* The remaining fields are valid only if the node answers this tool's queries. */
    struct remote_node *server; /* owned; the tool's connection to the node */
    bool is_eir, is_witness, is_loading;
    bool is_ok; /* the node knows of no slots whose requests are refused */
    bool is_in_consensus, has_quorum, has_sync_copies;
    bool is_excluded; /* the node says that the others have removed it, or do not admit it */
    /* The node has seen conflicting metadata, so the recovery plan treats the cluster as having no
     * quorum. */
    bool is_forked;
    bool lacks_lease; /* the node has no lease, in classic mode */
    bool is_waiting;  /* the node's shard waits for data */
    time_ms wait_ms;  /* time until the node's shard recovers without an operator; or TIME_NEVER */
    struct position position; /* Valkey and earlier releases report only the offset */
    int64_t key_count;
};

/* What --cluster recover knows about a shard that is not serving its slots. */
struct recover_shard {
    const struct recover_node *primary;
    const struct recover_node *best; /* the node with the newest data; NULL if none answers */
    time_ms heals_in_ms; /* the time until the shard serves again without help, or TIME_NEVER */
};

enum recover_obstacle {
    RECOVER_POSSIBLE,
    RECOVER_NO_CLUSTER,
    RECOVER_NODE_LOADS,
    RECOVER_NODE_RUNS, /* a node that recovery would give up seems to run, but cannot be queried */
    RECOVER_NETWORK_CUT,    /* some nodes answer this tool, but cannot reach each other */
    RECOVER_NODES_DISAGREE, /* a node has not heard of the last failover */
    /* The cluster does not serve, but no node or data are missing, so this tool has nothing to
     * fix. */
    RECOVER_NO_STEP,
};

/* The plan of --cluster recover. It borrows the node descriptions from which it was made. */
struct recover_plan {
    bool serves;
    bool is_in_consensus, has_quorum;
    enum recover_obstacle obstacle;
    const struct recover_node *obstacle_node;
    /* The operator must confirm that the unreachable nodes are stopped, because the voters cannot
     * keep them from serving, or because only they have some shard's data. */
    bool needs_stopped;
    struct recover_shard *shards; /* owned; the shards to recover */
    size_t shard_count;
    struct slot_bitmap unassigned;
    /* The node that gets the unassigned slots and those of lost shards, or NULL. */
    const struct recover_node *taker;
};

void recover_plan_init(struct recover_plan *plan, const struct recover_node *nodes, size_t count);
void recover_plan_fini(struct recover_plan *plan);
bool recover_is_in_shard(const struct recover_node *node, const struct recover_node *primary);

#endif
