/* The other nodes' statistics, fetched over the bus while somebody has the status page open. */
#ifndef EIR_NODE_BUS_PEER_STATS_H
#define EIR_NODE_BUS_PEER_STATS_H

#include "base/units.h"
#include "cluster/codec/stats.h"

struct link;
struct node;
struct peer_events;

struct peer_stats {
    /* The peer's statistics, borrowed until the next turn; NULL if they are unknown. */
    const struct node_stats *stats;
    const struct usage_report *usage; /* likewise; only primaries with slots are asked for it */
    time_ms age_ms;
    bool is_silent; /* the node has left several requests for statistics unanswered */
};

/* Schedules one round of requests that ask some nodes for their statistics. Call this whenever the
 * statistics are shown. */
void peer_stats_refresh(struct node *node);
/* Whether the status page can show the other nodes' statistics now. If they are stale, because the
 * page was not open lately, this asks the nodes, and returns false until they answer or a short
 * timeout passes. */
bool peer_stats_are_ready(struct node *node);
/* Returns the statistics of the known node with this index. */
struct peer_stats peer_stats_find(const struct node *node, size_t index);
/* Returns the events of this node and those that other nodes have told, borrowed until the next
 * turn. */
const struct peer_events *peer_stats_events(struct node *node);

/* Gives the maxmemory that this replica's primary has last told, and asks anew if that is old.
 * Returns false until the primary has answered. */
bool peer_stats_ask_primary_limit(struct node *node, uint64_t *maxmemory_bytes);

/* Takes a bus message of a type that the cluster core does not know. */
void peer_stats_receive(struct node *node, struct link *link, struct bytes message);

extern const struct service peer_stats_service;

#endif
