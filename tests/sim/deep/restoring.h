/* Restores during the faults: a model of `eir-cli --cluster restore --cluster-flush`, which is
 * interrupted now and then and repeated until it succeeds, and a reader that looks for a part of a
 * backup. These histories have no other clients, whose keys would be flushed. */
#ifndef EIR_TESTS_DEEP_RESTORING_H
#define EIR_TESTS_DEEP_RESTORING_H

#include "internal.h"

void restoring_create(struct deep *deep);
void restoring_destroy(struct deep *deep);
/* Asks for one or two restores. */
void restoring_begin(struct deep *deep);
/* Whether a restore that restoring_begin asked for is still to come; false in a history without
 * restores. */
bool restoring_is_due(const struct deep *deep);
void restoring_turn(struct deep *deep);
/* In a healed cluster, waits for the requested restores, and checks that all copies have the data
 * of the last one. */
void restoring_audit(struct deep *deep);
uint64_t restoring_finished(const struct deep *deep);
uint64_t restoring_failed(const struct deep *deep);

#endif
