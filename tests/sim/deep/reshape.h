/* Simulated runs in which the operator declares how many shards and replicas the cluster should
 * have: the operator's commands, and the results that they must have. */
#ifndef EIR_TESTS_DEEP_RESHAPE_H
#define EIR_TESTS_DEEP_RESHAPE_H

#include "faults.h"

/* Sends one to three operator commands for the planner, such as to scale or to drain a node.
 * Returns without waiting for the planner to finish. */
void reshape_begin(struct deep *deep, const struct episode *episode);
/* Call this when the cluster is healed. Removes the obstacles that the planner must not overcome by
 * itself: pinned slots and a lack of nodes. Reports a violation unless the cluster then reaches the
 * wanted numbers of shards and replicas. */
void reshape_finish(struct deep *deep);

#endif
