/* What each slot costs: counted for the slots of this node, or of its primary. */
#ifndef EIR_NODE_BUS_SLOT_STATS_H
#define EIR_NODE_BUS_SLOT_STATS_H

#include "base/units.h"

struct cluster;

/* Whose slots they are: the place of this node, or of its primary, among the peers. */
ptrdiff_t slot_stats_owner(const struct cluster *cluster);

extern const struct service slot_stats_service;

#endif
