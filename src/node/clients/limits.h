/* Client limits: output buffer limits and the idle timeout. */
#ifndef EIR_NODE_CLIENTS_LIMITS_H
#define EIR_NODE_CLIENTS_LIMITS_H

#include "base/number_list.h"

struct link;
struct node;
struct session;

struct limits {
    struct number_list over_soft; /* clients over the soft limit of their output */
    time_ms idle_checked_ms;
    time_ms browser_told_ms; /* when an HTTP request was last logged; 0: never */
};

/* True if the client's output is over its limit, so that it must be closed. */
bool limits_are_passed(struct node *node, struct link *link);
/* Logs, once, why the engine closed this client. */
void limits_tell_fault(struct node *node, struct session *session);

extern const struct service limits_service;

#endif
