/* What --cluster recover would do: a pure function of what the nodes have answered. */
#ifndef EIR_TOOLS_CLUSTER_RECOVER_PLAN_H
#define EIR_TOOLS_CLUSTER_RECOVER_PLAN_H

#include "base/units.h"
#include "tools/client/members.h"

struct remote_node;

/* How far a node's data are. Valkey and earlier releases tell only the offset. */
struct data_position {
    bool exists, is_offset_only, has_diverged;
    int64_t epoch, restart_ms, offset;
    char history_id[MEMBER_ID_SIZE + 1];
};

struct recover_node {
    /* Its role in its own words; if it is absent, by the listing with the highest config epoch. */
    struct member member;
    char address[MEMBER_HOST_MAX + 8];
    bool answers;
    bool is_heard;      /* by a node that answers; or it runs, and refuses this tool */
    bool is_missed;     /* by a node that answers */
    bool is_stopped;    /* says the operator */
    bool was_recovered; /* it was sent CLUSTER RECOVER for its own shard */

    /* The rest holds only if it answers. */
    struct remote_node *server; /* owned */
    bool is_eir, is_witness, is_loading;
    bool is_ok; /* it knows of no slots that are refused */
    bool is_in_consensus, has_quorum, has_sync_copies;
    bool is_excluded; /* it says that the others have removed it, or do not admit it */
    bool is_forked;   /* it has seen two different metadata, so no quorum counts */
    bool lacks_lease; /* in classic mode */
    bool is_waiting;  /* its shard waits for data */
    time_ms wait_ms;  /* and serves by itself after so long; or TIME_NEVER */
    struct data_position position;
    int64_t key_count;
};

/* A shard that does not serve. */
struct recover_shard {
    const struct recover_node *primary;
    const struct recover_node *best; /* NULL: none of its nodes answers */
    time_ms heals_in_ms;             /* by itself; or TIME_NEVER */
};

enum recover_obstacle {
    RECOVER_POSSIBLE,
    RECOVER_NO_CLUSTER,
    RECOVER_NODE_LOADS,
    RECOVER_NODE_RUNS,      /* it would be given up, but only this tool cannot reach it */
    RECOVER_NETWORK_CUT,    /* nodes that answer do not hear each other */
    RECOVER_NODES_DISAGREE, /* a node has not heard of the last failover */
    RECOVER_NO_STEP,        /* the cluster does not serve, and no node or data are missing */
};

/* It borrows the nodes. */
struct recover_plan {
    bool serves;
    bool is_in_consensus, has_quorum;
    enum recover_obstacle obstacle;
    const struct recover_node *obstacle_node;
    /* No fence protects from the absent nodes, or they have a shard's only copies. */
    bool needs_stopped;
    struct recover_shard *shards; /* owned */
    size_t shard_count;
    struct slot_bitmap unassigned;
    const struct recover_node *taker; /* of those, and of shards without a node; or NULL */
};

void recover_plan_init(struct recover_plan *plan, const struct recover_node *nodes, size_t count);
void recover_plan_fini(struct recover_plan *plan);
bool recover_is_in_shard(const struct recover_node *node, const struct recover_node *primary);

#endif
