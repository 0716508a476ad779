/* The service that keeps a primary's in-sync set up to date, and tells the engine whether
 * synchronous commands may run. */
#ifndef EIR_NODE_BUS_IN_SYNC_H
#define EIR_NODE_BUS_IN_SYNC_H

#include "node/core/service.h"

/* The in-sync copies of this node's shard. A primary counts those that are connected and answer; a
 * replica knows only the size of the set. */
unsigned in_sync_present_copies(const struct node *node);

extern const struct service in_sync_service;

#endif
