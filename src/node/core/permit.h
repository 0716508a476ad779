/* The permit: the admission state by which the engine runs, redirects or refuses a request. */
#ifndef EIR_NODE_CORE_PERMIT_H
#define EIR_NODE_CORE_PERMIT_H

#include "base/units.h"
#include "engine/wait/reasons.h"

struct cluster_peer_view;
struct node;

void permit_init(struct node *node);
void permit_fini(struct node *node);
/* The host and port of a node as clients see them in redirects and cluster replies. */
const char *permit_endpoint_host(const struct node *node, const struct cluster_peer_view *peer,
                                 bool is_ip6);
uint16_t permit_endpoint_port(const struct cluster_peer_view *peer, bool is_tls);
/* Both as "host:port", for a client of this enum endpoint_kind. */
#define ENDPOINT_TEXT_MAX 320
void permit_print_endpoint(const struct node *node, const struct cluster_peer_view *peer, int kind,
                           char text[ENDPOINT_TEXT_MAX]);
/* Recomputes the permit from the cluster view, the replication state and the configuration. */
void permit_refresh(struct node *node);
/* After a cluster core step, updates the permit: cluster state, lease, whether this node serves. */
void permit_refresh_cluster(struct node *node);
/* Makes writes wait briefly for a lease instead of failing. Used after a stall or a promotion. */
void permit_await_lease(struct node *node);
/* Returns why this node answers CLUSTERDOWN, if the cause is in the node itself, such as a missing
 * lease. Otherwise returns NULL. The text is borrowed until the next step of the cluster core. */
const char *permit_why_not_serving(const struct node *node);
/* These set and lift a wait reason that pauses the replication stream, and tell the services. */
void permit_pause(struct node *node, enum wait_reason reason, time_ms until_ms);
void permit_resume(struct node *node, enum wait_reason reason);
/* Call in each turn. Updates the permit's time-dependent checks, like min-replicas-to-write. */
void permit_refresh_cheap(struct node *node);

#endif
