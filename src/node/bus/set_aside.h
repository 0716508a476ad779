/* Keeps the data of a node that its cluster has removed or given up, before they are replaced. */
#ifndef EIR_NODE_BUS_SET_ASIDE_H
#define EIR_NODE_BUS_SET_ASIDE_H

#include "node/core/service.h"

extern const struct service set_aside_service;

#endif
