/* Per-slot statistics, which are counted for the slots of this node's shard. */
#ifndef EIR_NODE_BUS_SLOT_STATS_H
#define EIR_NODE_BUS_SLOT_STATS_H

#include "base/units.h"

struct cluster;

/* Returns the peer index of the owner of this shard's slots: this node, or its primary. */
ptrdiff_t slot_stats_owner(const struct cluster *cluster);

extern const struct service slot_stats_service;

#endif
