/* Whether a primary is to be replaced, and if not, why not (liveness/verdict.c). */
#ifndef EIR_CLUSTER_STATE_FAILOVER_VERDICT_H
#define EIR_CLUSTER_STATE_FAILOVER_VERDICT_H

#include "base/units.h"

enum failover_obstacle {
    FAILOVER_DUE, /* no obstacle: the primary is to be replaced */
    FAILOVER_PRIMARY_ANSWERS,
    FAILOVER_NO_REPLICA,
    FAILOVER_NO_SUCCESSOR,
    FAILOVER_REPLICA_BEHIND,
    FAILOVER_LINK_OPEN,
    FAILOVER_SILENCE_TIMEOUT,
    FAILOVER_TOO_FEW_REPORTS,
    FAILOVER_OBSTACLE_COUNT
};

struct failover_verdict {
    enum failover_obstacle obstacle;
    /* The monotonic time at which the obstacle to a failover ends by itself, or TIME_NEVER. */
    time_ms until_ms;
    const char *text; /* static; the reason, worded to follow "The primary is not replaced:" */
};

#endif
