/* What the subcommands of CLUSTER that give an order to the cluster core have in common. */
#ifndef EIR_ADMIN_CLUSTER_ORDERS_H
#define EIR_ADMIN_CLUSTER_ORDERS_H

#include "cluster/state/order.h"

struct call;

struct cluster_order order_of(const struct call *call, enum cluster_order_type type);
/* Gives an order to the cluster core. Returns true if it was carried out; the caller then replies.
 * Returns false if the core has refused it, or the reply waits for a commit. */
bool try_order(struct call *call, struct cluster_order *order, struct cluster_answer *answer);
/* Gives an order to the cluster core. Unlike try_order, it also sends the reply on success. */
void give_order(struct call *call, struct cluster_order *order);
/* Gives the cluster core an order for the slots that the command lists from argument 2 on: single
 * slots, or with `is_range` pairs of a first and a last slot. */
void change_slots(struct call *call, enum cluster_order_type type, bool is_range);

/* call_slot and call_node_id read an argument, or reply with the error and return false. */
bool call_slot(struct call *call, uint32_t index, unsigned *slot);
/* Reads argument `index` of the command, which must be the id of a known node. */
bool call_node_id(struct call *call, uint32_t index, struct node_id *id);
void refuse_node(struct call *call, uint32_t index); /* the argument names no known node */

#endif
