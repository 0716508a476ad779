/* What the engine may run, slot by slot. */
#ifndef EIR_NODE_CORE_PERMIT_H
#define EIR_NODE_CORE_PERMIT_H

#include "base/units.h"

struct cluster_peer_view;
struct endpoint;
struct node;

/* What the engine's `struct permit` borrows, and when writes go on. */
struct loans {
    struct slot_route *routes;  /* owned; NULL without a cluster */
    struct endpoint *endpoints; /* owned */
    size_t endpoint_count;
    char *not_serving;       /* owned */
    unsigned voters;         /* when the lease was last looked at */
    bool was_leased;         /* then */
    uint64_t lapses;         /* of the lease: it ran out, and came back */
    time_ms paused_until_ms; /* by FAILOVER or the cluster core; 0: not */
};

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
/* Writes wait until then; 0: they go on. */
void permit_pause(struct node *node, time_ms until_ms);
/* After a stop began or ended to hold them. */
void permit_pause_refresh(struct node *node);
/* What changes without an event: good replicas. */
void permit_refresh_cheap(struct node *node);

#endif
