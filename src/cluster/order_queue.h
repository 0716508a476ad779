/* The queue of operators' commands that wait for a commit of the metadata. They run one at a time,
 * oldest first. */
#ifndef EIR_CLUSTER_ORDER_QUEUE_H
#define EIR_CLUSTER_ORDER_QUEUE_H

#include "cluster/state/order.h"

struct cluster;

void order_queue_create(struct cluster *cluster);
void order_queue_destroy(struct cluster *cluster);
/* Carries the order out, or queues a copy of it and marks `answer` as pending. */
void order_queue_take(struct cluster *cluster, const struct cluster_order *order,
                      struct cluster_answer *answer);
/* Called when the timer of the queued operator's commands (DEADLINE_ORDER) expires. */
void order_queue_on_deadline(struct cluster *cluster);

#endif
