/* What an operator asks of the cluster core: the CLUSTER sub-commands that change something. */
#ifndef EIR_CLUSTER_ORDERS_H
#define EIR_CLUSTER_ORDERS_H

#include "cluster/cluster.h"
#include "cluster/state/order.h"

/* Carries it out on this node alone, as classic mode does with all. `answer` says OK so far. */
void local_order(struct cluster *cluster, const struct cluster_order *order,
                 struct cluster_answer *answer);
/* Its answer need not wait until nodes.conf is saved. */
bool order_is_mere_news(const struct cluster *cluster, const struct cluster_order *order);
/* recover_order.c */
void order_recover(struct cluster *cluster, const struct cluster_order *order,
                   struct cluster_answer *answer);

#endif
