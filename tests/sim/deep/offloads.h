/* The invariants of a replica that frees its old data for a full sync (node/repl/offload.h). */
#ifndef EIR_TESTS_DEEP_OFFLOADS_H
#define EIR_TESTS_DEEP_OFFLOADS_H

#include "internal.h"

/* With the option `is_tight`, makes every full sync of a new process offload its data. */
void offloads_attach(struct deep *deep, unsigned who);
void offloads_before_turn(struct deep *deep, unsigned who);
void offloads_after_turn(struct deep *deep, unsigned who);

#endif
