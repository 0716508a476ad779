/* Pending orders: operators' commands whose reply waits for a commit of the cluster's metadata. */
#ifndef EIR_NODE_BUS_PENDING_ORDERS_H
#define EIR_NODE_BUS_PENDING_ORDERS_H

#include "cluster/state/order.h"

struct call;
struct node;
struct resp_writer;

/* Call this before giving an operator's command (an order) to the cluster core. Returns a number,
 * the ticket, that matches the order with its outcome. An outcome that arrives before
 * pending_order_end is stored in `answer`. */
uint64_t pending_order_begin(struct call *call, struct cluster_answer *answer);
/* Call this after giving an order to the cluster core. Defers the call's reply if the core's answer
 * is still pending. */
void pending_order_end(struct call *call);
/* pending_order_end_with is like pending_order_end, but the callback `reply` writes the reply. It
 * runs when the cluster core has answered, or at once if the client cannot wait. */
typedef void (*order_reply)(struct node *node, struct resp_writer *writer,
                            const struct cluster_answer *answer);
void pending_order_end_with(struct call *call, const struct cluster_answer *answer,
                            order_reply reply);
/* Returns the ticket number for an order that a service gives. The order's outcome will replace
 * `answer`, which is pending until then. If the core answers the order at once, pass that to
 * pending_order_answer. */
uint64_t pending_order_await(struct node *node, struct cluster_answer *answer);
/* Returns an unused ticket number, for a deferred reply (call_defer_part) without an order. */
uint64_t pending_order_ticket(struct node *node);
/* Delivers the cluster core's answer (CLUSTER_ANSWER) to whoever waits for the order with this
 * ticket. A client that gave the order may have disconnected. */
void pending_order_answer(struct node *node, uint64_t ticket, const struct cluster_answer *answer);

extern const struct service pending_orders_service;

#endif
