/* Events for the limits that clients run into many times a second. */
#ifndef EIR_NODE_CLIENTS_LIMIT_EVENTS_H
#define EIR_NODE_CLIENTS_LIMIT_EVENTS_H

#include "base/err.h"
#include <stddef.h>

struct node;

/* The shell calls this when it has closed a connection, or not opened one, to stay within the limit
 * of descriptors. */
void limit_events_on_given_up(struct node *node, size_t descriptor_limit);
/* The shell calls this repeatedly while connections wait because the kernel lacks a resource. */
void limit_events_on_shortage(struct node *node, enum err cause);

extern const struct service limit_events_service;

#endif
