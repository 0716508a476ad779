/* Pending orders: operators' commands whose reply waits for a commit of the cluster's metadata. */
#ifndef EIR_NODE_BUS_PENDING_ORDERS_H
#define EIR_NODE_BUS_PENDING_ORDERS_H

#include "cluster/state/order.h"

struct call;
struct node;
struct resp_writer;

/* Returns the ticket, a number that matches an order with its outcome. Call this before giving the
 * order to the cluster core. If the outcome is known before pending_order_end, it replaces
 * `answer`. */
uint64_t pending_order_begin(struct call *call, struct cluster_answer *answer);
/* Call this after giving an order to the cluster core. Defers the call's reply if the core's answer
 * is still pending. */
void pending_order_end(struct call *call);
/* pending_order_end_with replaces pending_order_end for a reply that is more than the answer's
 * text. `reply` writes the reply when the answer is known, or at once if the client cannot wait. */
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
