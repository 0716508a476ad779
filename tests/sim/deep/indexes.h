/* Definitions of indexes, with --standalone and --queries. They change just before each fault, so
 * that their records are in flight, and every replica must end up with those of its primary. */
#ifndef EIR_TESTS_DEEP_INDEXES_H
#define EIR_TESTS_DEEP_INDEXES_H

#include "internal.h"

void indexes_change(struct deep *deep, unsigned who);
/* The cluster must be at rest. */
void indexes_audit(struct deep *deep);
/* Drops an index, and maybe creates it again. Checks that all shards then agree on it, whatever
 * the faults have left of it. The cluster must be at rest. */
void indexes_complete(struct deep *deep);

#endif
