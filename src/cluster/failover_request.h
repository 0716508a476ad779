/* A planned failover that an operator asks for at another node than the replica. */
#ifndef EIR_CLUSTER_FAILOVER_REQUEST_H
#define EIR_CLUSTER_FAILOVER_REQUEST_H

#include "cluster/state/order.h"

struct cluster;

/* Handles an ORDER_FAILOVER that names another node, by sending that node a request. The answer OK
 * only means that the request was sent. */
void failover_request_send(struct cluster *cluster, const struct cluster_order *order,
                           struct cluster_answer *answer);
/* Handles the bus message EIR_FAILOVER_REQUEST from a known Eir node. */
void failover_request_on_eir(struct cluster *cluster, const struct cluster_message *message);

#endif
