/* The recent events of all nodes, merged for the status page. They travel with the statistics. */
#ifndef EIR_NODE_BUS_PEER_EVENTS_H
#define EIR_NODE_BUS_PEER_EVENTS_H

#include "base/buffer.h"
#include "base/event_record.h"
#include "cluster/codec/types.h"

#define PEER_EVENTS_MAX 100

struct events;

struct peer_event {
    struct node_id reporter;
    struct event_record *record; /* owned; the event that the node `reporter` has told of */
};

/* A zeroed struct is an empty list of events. */
struct peer_events {
    /* The peer's events, oldest first. The extra element gives space during an insertion. */
    struct peer_event items[PEER_EVENTS_MAX + 1];
    size_t count;
};

/* Appends the latest of a node's events whose ids are above `known_id`, and its last failover. */
void peer_events_write(const struct events *events, uint64_t known_id, struct buffer *into);
/* Merges the event records that peer_events_write made, stopping at a malformed one. Raises
 * `known_id` to the highest event id among them. */
void peer_events_merge(struct peer_events *merged, const struct node_id *reporter,
                       struct bytes records, uint64_t *known_id);
void peer_events_fini(struct peer_events *merged);

#endif
