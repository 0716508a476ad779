/* Types for the state that the cluster core shows through view.h: slot states, the write guarantee,
 * counters. */
#ifndef EIR_CLUSTER_STATE_STATUS_H
#define EIR_CLUSTER_STATE_STATUS_H

#include "cluster/codec/message.h"

enum slot_state { SLOT_STABLE, SLOT_MIGRATING, SLOT_IMPORTING };

enum cluster_mode {
    MODE_CLASSIC,
    MODE_PREPARING, /* the nodes are switching to consensus mode */
    MODE_CONSENSUS,
};

enum cluster_guarantee {
    /* Enough voters run Eir, so a replaced primary stops serving before its successor starts. */
    GUARANTEE_LEASE,
    /* Too many voters run Valkey, which ignores leases. They could elect a new primary while the
     * old one still serves. */
    GUARANTEE_CLASSIC,
    GUARANTEE_NONE, /* with fewer than three voters, no successor to a primary can be elected */
};

/* Why this node took the place of its primary. */
enum takeover_reason {
    TAKEOVER_CRASH,   /* the primary evidently crashed; for example, its host refused connections */
    TAKEOVER_SILENCE, /* heartbeat timeout */
    TAKEOVER_STOP,    /* the primary shut down gracefully */
    TAKEOVER_ORDER,   /* an operator sent CLUSTER FAILOVER */
    TAKEOVER_LOST_DATA, /* the primary came back without its data */
    TAKEOVER_REASON_COUNT
};

struct cluster_counters {
    uint64_t takeovers[TAKEOVER_REASON_COUNT];
    uint64_t sent[MESSAGE_TYPE_COUNT];
    uint64_t received[MESSAGE_TYPE_COUNT];
};

#endif
