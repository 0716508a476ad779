/* Clients that take too much or say nothing. */
#ifndef EIR_NODE_CLIENTS_LIMITS_H
#define EIR_NODE_CLIENTS_LIMITS_H

#include "base/number_list.h"

struct link;
struct node;
struct session;

struct limits {
    struct number_list over_soft; /* clients over the soft limit of their output */
    time_ms idle_checked_ms;
    time_ms browser_told_ms; /* when the log last spoke of one; 0: never */
};

/* True when more waits for the client than it may have: it must go. */
bool limits_are_passed(struct node *node, struct link *link);
/* Tells the log, once, why the engine closed this client. */
void limits_tell_fault(struct node *node, struct session *session);

extern const struct service limits_service;

#endif
