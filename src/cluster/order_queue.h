/* Orders that wait for a commit: one at a time, in the order in which they were given. */
#ifndef EIR_CLUSTER_ORDER_QUEUE_H
#define EIR_CLUSTER_ORDER_QUEUE_H

#include "cluster/state/order.h"

struct cluster;

void order_queue_create(struct cluster *cluster);
void order_queue_destroy(struct cluster *cluster);
/* Carries the order out, or queues a copy of it and marks `answer` as pending. */
void order_queue_take(struct cluster *cluster, const struct cluster_order *order,
                      struct cluster_answer *answer);
void order_queue_on_deadline(struct cluster *cluster); /* DEADLINE_ORDER is due */

#endif
