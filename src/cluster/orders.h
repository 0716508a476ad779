/* What an operator asks of the cluster core: the CLUSTER sub-commands that change something. */
#ifndef EIR_CLUSTER_ORDERS_H
#define EIR_CLUSTER_ORDERS_H

#include "cluster/cluster.h"
#include "cluster/state/order.h"

void cluster_order(struct cluster *cluster, const struct cluster_order *order,
                   struct cluster_effects *effects, struct cluster_answer *answer);

#endif
