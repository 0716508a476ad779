/* The reasons why a shard is not serving yet after its primary has stopped or restarted. */
#ifndef EIR_CLUSTER_STATE_RECOVERY_WAIT_H
#define EIR_CLUSTER_STATE_RECOVERY_WAIT_H

#include "cluster/codec/message.h"

enum recovery_reason {
    RECOVERY_NONE, /* no recovery wait: the primary serves, or an ordinary election replaces it */
    /* Most voters are missing. The shard's recovery waits for them, and none of its waits times out
     * meanwhile. */
    RECOVERY_NEEDS_QUORUM,
    RECOVERY_AWAITS_LOADING, /* the shard waits until `node` has loaded its data files */
    RECOVERY_AWAITS_NODE, /* the shard waits for `node`, which is silent and may have newer data */
    RECOVERY_DATA_LOST, /* each node of the shard has answered or is gone, and none has its data */
    RECOVERY_NO_FAILOVER, /* `node` has the shard's best data, but is not allowed to take over */
    RECOVERY_PROMOTES,    /* `node` has the shard's best data, and is being promoted */
    RECOVERY_REASON_COUNT
};

struct recovery_wait {
    enum recovery_reason reason;
    struct node_id node; /* the node that `reason` is about; unset if it is about no node */
    time_ms until_ms;    /* the monotonic time when the shard's recovery wait ends, or TIME_NEVER */
};

#endif
