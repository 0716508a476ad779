/* primary-port: on every node it leads to the primary. That node serves the connection; any other
 * relays it, over a connection of its own (the hop) to the primary's client port. */
#ifndef EIR_NODE_RELAY_RELAY_H
#define EIR_NODE_RELAY_RELAY_H

#include "node/core/service.h"

struct relay_view {
    size_t relayed_count; /* clients whose bytes this node passes on */
    size_t waiting_count; /* connections that have no primary yet */
};
struct relay_view relay_look(const struct node *node);

/* While this node stops: replies are still on their way through it. */
bool relay_delays_stop(const struct node *node);

extern const struct service relay_service;     /* for CONNECTION_RELAYED */
extern const struct service relay_hop_service; /* for CONNECTION_RELAY */

#endif
