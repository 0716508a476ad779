/* The node's events (base/event.h): each is logged, and a bounded number are kept as records. */
#ifndef EIR_NODE_CORE_EVENTS_H
#define EIR_NODE_CORE_EVENTS_H

#include "base/event_record.h"

struct node;

/* The most event records that a node keeps. Beyond that, the kind of event with the most records
 * loses its oldest, so a flood of one kind does not displace the others. */
#define EVENTS_KEPT 512

struct events *events_create(void);
void events_destroy(struct events *events);

/* node_emit(node, EVENT_KIND, .field = value, ...): see base/event_table.def. */
#define node_emit(node, ...) node_emit_event((node), &(struct event){ .kind = __VA_ARGS__ })
/* Logs the event, and keeps its record with the time of this turn if its level is NOTICE or above.
 */
void node_emit_event(struct node *node, const struct event *event);

/* The records of events are indexed oldest first. A record is borrowed until the next event. */
size_t events_count(const struct events *events);
const struct event_record *events_at(const struct events *events, size_t index);
/* Whether the event log is waiting for the first client write after a failover. That write is
 * detected among the propagation records. */
bool events_await_write(const struct events *events);

/* Takes ownership of an event's record from events_file.c, and appends it. Returns false and frees
 * the record if its id is not above the last event's id. */
bool events_adopt(struct events *events, struct event_record *record);
/* Whether an event was recorded since the last call. */
bool events_take_news(struct events *events);

extern const struct service events_service;

#endif
