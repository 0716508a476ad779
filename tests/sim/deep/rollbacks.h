/* The invariant that a node which drops an acknowledged write in a full sync has saved it, or has
 * reported that it could not. */
#ifndef EIR_TESTS_DEEP_ROLLBACKS_H
#define EIR_TESTS_DEEP_ROLLBACKS_H

#include "internal.h"

void rollbacks_before_turn(struct deep *deep, unsigned who);
void rollbacks_after_turn(struct deep *deep, unsigned who);
void rollbacks_destroy(struct deep *deep);

#endif
