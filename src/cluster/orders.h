/* What an operator asks of the cluster core: the CLUSTER sub-commands that change something. */
#ifndef EIR_CLUSTER_ORDERS_H
#define EIR_CLUSTER_ORDERS_H

#include "cluster/cluster.h"
#include "cluster/state/order.h"

/* Carries an order out on this node alone, as classic mode does with every order. The caller has
 * set `answer` to OK. */
void local_order(struct cluster *cluster, const struct cluster_order *order,
                 struct cluster_answer *answer);
/* Whether the operator's command `order` may be answered before nodes.conf is saved. */
bool order_is_mere_news(const struct cluster *cluster, const struct cluster_order *order);
/* Carries out CLUSTER RECOVER (recover_order.c). */
void order_recover(struct cluster *cluster, const struct cluster_order *order,
                   struct cluster_answer *answer);

#endif
