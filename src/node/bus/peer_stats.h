/* The other nodes' statistics, fetched over the bus while somebody has the status page open. */
#ifndef EIR_NODE_BUS_PEER_STATS_H
#define EIR_NODE_BUS_PEER_STATS_H

#include "base/units.h"
#include "cluster/codec/stats.h"

struct link;
struct node;
struct peer_events;

struct peer_stats {
    const struct node_stats *stats; /* borrowed until the next turn; NULL: unknown */
    time_ms age_ms;
    bool is_silent; /* it has left several questions unanswered */
};

/* Some nodes are asked soon, once. Call it whenever the statistics are shown. */
void peer_stats_refresh(struct node *node);
/* Asks all nodes if nobody has looked lately. False while their answers are worth waiting for. */
bool peer_stats_are_ready(struct node *node);
/* Of the known node with this index. */
struct peer_stats peer_stats_find(const struct node *node, size_t index);
/* Those of this node, and what the others have told. Borrowed until the next turn. */
const struct peer_events *peer_stats_events(struct node *node);

/* A bus message of a type that the cluster core does not know. */
void peer_stats_receive(struct node *node, struct link *link, struct bytes message);

extern const struct service peer_stats_service;

#endif
