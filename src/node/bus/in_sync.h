/* The service that keeps a primary's in-sync set up to date, and tells the engine whether
 * synchronous commands may run. */
#ifndef EIR_NODE_BUS_IN_SYNC_H
#define EIR_NODE_BUS_IN_SYNC_H

#include "node/core/service.h"

/* Returns how many nodes of this shard's in-sync set are present. A primary counts those that are
 * connected and answer; a replica cannot tell, and returns the size of the set. */
unsigned in_sync_present_copies(const struct node *node);

extern const struct service in_sync_service;

#endif
