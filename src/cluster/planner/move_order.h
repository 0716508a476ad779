/* The order of the moves that empty the leaving shards, so that each move fits. */
#ifndef EIR_CLUSTER_PLANNER_MOVE_ORDER_H
#define EIR_CLUSTER_PLANNER_MOVE_ORDER_H

#include "cluster/planner/internal.h"

/* `targets` has a shard for each slot, and none that leaves. This narrows it to the moves that must
 * come first: all other slots get their owners. The staying shards make room only with the slots in
 * `movable`. If that is NULL they use any, and a slot may get a leaving shard, to wait there.
 * False: no order was found, and `targets` is unchanged. */
bool move_order_narrow(const struct census *census, uint16_t *targets,
                       const struct slot_set *movable);

#endif
