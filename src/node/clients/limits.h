/* Client limits: output buffer limits, the idle timeout, and maxclients-reserved. */
#ifndef EIR_NODE_CLIENTS_LIMITS_H
#define EIR_NODE_CLIENTS_LIMITS_H

#include "base/number_list.h"

struct call;
struct link;
struct node;
struct session;

struct limits {
    struct number_list over_soft; /* clients over the soft limit of their output */
    uint32_t priority_count;      /* clients from priority-subnets */
    time_ms idle_checked_ms;
    time_ms browser_told_ms; /* when an HTTP request was last logged; 0: never */
};

/* True if the client's output is over its limit, so that it must be closed. */
bool limits_are_passed(struct node *node, struct link *link);
/* Logs, once, why the engine closed this client. */
void limits_tell_fault(struct node *node, struct session *session);

/* limits_add_client marks a new client as a priority client if its address is in priority-subnets.
 * limits_remove_client forgets a client that has disconnected. */
void limits_add_client(struct node *node, struct link *link);
void limits_remove_client(struct node *node, struct session *session);
/* Returns how many of the connections reserved for priority clients are still free. */
int64_t limits_free_reserve(const struct node *node);

/* The shell budgets file descriptors with these two functions. The first counts the other known
 * nodes. The second says whether a bus connection is known to belong to one of them. */
size_t limits_peer_count(const struct node *node);
bool limits_is_peer_link(const struct node *node, uint64_t connection);
/* Counts a client connection that the shell has rejected without passing it to the node. */
void limits_count_rejected(struct node *node);

extern const struct service limits_service;

/* Returns how many more bytes of replies the client's output limit allows. The engine calls it. */
size_t limits_output_room(const struct call *call);

#endif
