/* Saves a node's data if its cluster has removed it, and has the cluster report the writes that a
 * full sync has discarded. */
#ifndef EIR_NODE_BUS_SET_ASIDE_H
#define EIR_NODE_BUS_SET_ASIDE_H

#include "node/core/service.h"

extern const struct service set_aside_service;

#endif
