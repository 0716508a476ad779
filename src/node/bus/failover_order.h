/* FAILOVER in standalone client mode: has the cluster core ask the chosen replica to take over. */
#ifndef EIR_NODE_BUS_FAILOVER_ORDER_H
#define EIR_NODE_BUS_FAILOVER_ORDER_H

#include "node/core/service.h"

extern const struct service failover_order_service;

#endif
