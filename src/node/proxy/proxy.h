/* proxy-port: serves a sharded cluster to clients that know no cluster. The node that a client has
 * reached forwards each request to its primary, over a connection of that client's own (a hop).
 * Every node of a cluster serves such hops. docs/internals/proxy.md has the reasons. */
#ifndef EIR_NODE_PROXY_PROXY_H
#define EIR_NODE_PROXY_PROXY_H

#include "node/core/service.h"

struct proxy_view {
    size_t client_count;
    size_t waiting_count; /* the number of clients whose request waits for an available primary */
    size_t opening_count; /* connections to nodes that are being opened, while clients wait */
    size_t hop_count;     /* this proxy's connections to members, subscription links included */
    size_t parked_count;  /* idle connections to members, kept for the next client */
    size_t probe_count;   /* connections opened to test whether a silent member still answers */
    size_t served_count;  /* connections from proxies whose requests this node runs */
};
struct proxy_view proxy_look(const struct node *node);

/* Whether this node serves clients of proxy-port. If not, the port must refuse connections: a load
 * balancer tries another node only then. */
bool proxy_is_open(const struct node *node);

/* For a stopping node that has handed its slots over: closes the hops that other nodes have opened
 * to it. Returns true while replies are still on their way through this node. */
bool proxy_prepare_stop(struct node *node);

extern const struct service proxy_service; /* handles connections accepted on proxy-port */
/* Handles the connections over which the proxy forwards requests (CONNECTION_HOP). */
extern const struct service proxy_hop_service;

#endif
