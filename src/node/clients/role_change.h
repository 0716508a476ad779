/* In standalone client mode, a node closes its clients' connections when its role changes. */
#ifndef EIR_NODE_CLIENTS_ROLE_CHANGE_H
#define EIR_NODE_CLIENTS_ROLE_CHANGE_H

#include "node/core/service.h"

extern const struct service role_change_service;

#endif
