/* Events for the limits that clients run into many times a second. */
#ifndef EIR_NODE_CLIENTS_LIMIT_EVENTS_H
#define EIR_NODE_CLIENTS_LIMIT_EVENTS_H

extern const struct service limit_events_service;

#endif
