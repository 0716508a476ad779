/* The node's events (base/event.h): each is logged, and the recent ones are kept in a ring. */
#ifndef EIR_NODE_CORE_EVENTS_H
#define EIR_NODE_CORE_EVENTS_H

#include "base/event.h"

struct node;

#define EVENTS_KEPT 256

struct events *events_create(void);
void events_destroy(struct events *events);

/* node_emit(node, EVENT_KIND, .field = value, ...): see base/event_table.def. */
#define node_emit(node, ...) node_emit_event((node), &(struct event){ .kind = __VA_ARGS__ })
/* Logs the event, and keeps a copy with the time of this turn if its level is NOTICE or above. */
void node_emit_event(struct node *node, const struct event *event);

/* The kept events, oldest first. Borrowed until the next event. */
size_t events_count(const struct events *events);
const struct event *events_at(const struct events *events, size_t index);

#endif
