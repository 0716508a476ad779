/* Search indexes in the histories of one shard. They change just before each fault, so that their
 * records are in flight, and every replica must end up with the definitions of its primary. */
#ifndef EIR_TESTS_DEEP_INDEXES_H
#define EIR_TESTS_DEEP_INDEXES_H

#include "internal.h"

void indexes_change(struct deep *deep, unsigned primary);
/* The cluster must be at rest. */
void indexes_audit(struct deep *deep);

#endif
