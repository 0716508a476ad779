/* A planned failover that an operator asks for at another node than the replica. */
#ifndef EIR_CLUSTER_FAILOVER_REQUEST_H
#define EIR_CLUSTER_FAILOVER_REQUEST_H

#include "cluster/state/order.h"

struct cluster;

/* ORDER_FAILOVER with the id of another node. OK only says that the request was sent. */
void failover_request_send(struct cluster *cluster, const struct cluster_order *order,
                           struct cluster_answer *answer);
/* EIR_FAILOVER_REQUEST from a known Eir node. */
void failover_request_on_eir(struct cluster *cluster, const struct cluster_message *message);

#endif
