/* Adds the link to the other site to a node's statistics for the status page. */
#ifndef EIR_NODE_STANDBY_STATS_H
#define EIR_NODE_STANDBY_STATS_H

#include "node/core/service.h"

extern const struct service standby_stats_service;

#endif
