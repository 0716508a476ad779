/* Histories with a declared shape: the operator's orders, and what must come of them. */
#ifndef EIR_TESTS_DEEP_RESHAPE_H
#define EIR_TESTS_DEEP_RESHAPE_H

#include "faults.h"

/* Sends one to three operator commands for the planner, such as to scale or to drain a node.
 * Returns without waiting for the planner to finish. */
void reshape_begin(struct deep *deep, const struct episode *episode);
/* Call this when the cluster is healed. Removes the obstacles that the planner must not overcome by
 * itself: pinned slots and a lack of nodes. Reports a violation unless the cluster then takes its
 * shape. */
void reshape_finish(struct deep *deep);

#endif
