/* Saves a node's data before they are replaced, if its cluster has removed it or resumed without
 * it. */
#ifndef EIR_NODE_BUS_SET_ASIDE_H
#define EIR_NODE_BUS_SET_ASIDE_H

#include "node/core/service.h"

extern const struct service set_aside_service;

#endif
