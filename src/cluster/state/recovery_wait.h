/* Why a shard that has lost its primary's process does not serve yet. */
#ifndef EIR_CLUSTER_STATE_RECOVERY_WAIT_H
#define EIR_CLUSTER_STATE_RECOVERY_WAIT_H

#include "cluster/codec/message.h"

enum recovery_reason {
    RECOVERY_NONE,           /* the primary serves, or an ordinary election replaces it */
    RECOVERY_NEEDS_QUORUM,   /* most voters are missing, and no wait times out without them */
    RECOVERY_AWAITS_LOADING, /* `node` loads its files */
    RECOVERY_AWAITS_NODE,    /* `node` is not heard, and may have newer data */
    RECOVERY_DATA_LOST,      /* all nodes are heard or gone, and none has the data */
    RECOVERY_NO_FAILOVER,    /* `node` has the best copy, and may not take over */
    RECOVERY_PROMOTES,       /* `node` has the best copy, and is being promoted */
    RECOVERY_REASON_COUNT
};

struct recovery_wait {
    enum recovery_reason reason;
    struct node_id node; /* none if the reason names no node */
    time_ms until_ms;    /* when the shard stops waiting (monotonic), or TIME_NEVER */
};

#endif
