/* Restores of a backup during faults. A model of `eir-cli --cluster restore --cluster-flush` is
 * interrupted now and then, and repeated until it succeeds. A reading client checks that partly
 * restored data are never served. These histories have no other clients, because their keys would
 * be flushed. */
#ifndef EIR_TESTS_DEEP_RESTORING_H
#define EIR_TESTS_DEEP_RESTORING_H

#include "internal.h"

void restoring_create(struct deep *deep);
void restoring_destroy(struct deep *deep);
/* Schedules one or two restores of a backup by the simulated eir-cli. */
void restoring_begin(struct deep *deep);
/* Whether a restore that restoring_begin asked for is still to come; false in a history without
 * restores. */
bool restoring_is_due(const struct deep *deep);
void restoring_turn(struct deep *deep);
/* After all faults have ended, waits for the requested restores, and checks that primaries and
 * replicas have the data of the last restore. */
void restoring_audit(struct deep *deep);
uint64_t restoring_finished(const struct deep *deep);
uint64_t restoring_failed(const struct deep *deep);

#endif
