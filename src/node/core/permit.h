/* What the engine may run, slot by slot. */
#ifndef EIR_NODE_CORE_PERMIT_H
#define EIR_NODE_CORE_PERMIT_H

#include "base/units.h"
#include "engine/wait/reasons.h"

struct cluster_peer_view;
struct node;

void permit_init(struct node *node);
void permit_fini(struct node *node);
/* The host and port by which clients are told of a node. */
const char *permit_endpoint_host(const struct node *node, const struct cluster_peer_view *peer,
                                 bool is_ip6);
uint16_t permit_endpoint_port(const struct cluster_peer_view *peer, bool is_tls);
/* Reads views, states and the configuration again. */
void permit_refresh(struct node *node);
/* After a step of the cluster core: its state, the lease, whether it serves. */
void permit_refresh_cluster(struct node *node);
/* After a pause of the process, or a promotion: for a moment writes wait for the lease. */
void permit_await_lease(struct node *node);
/* wait_set and wait_lift for a reason with PAUSES_STREAM, of which the services must be told. */
void permit_pause(struct node *node, enum wait_reason reason, time_ms until_ms);
void permit_resume(struct node *node, enum wait_reason reason);
/* What changes without an event: good replicas. */
void permit_refresh_cheap(struct node *node);

#endif
