/* Deltas: a value encoded as its differences from an earlier one, so that a commit costs each of a
 * thousand members a few hundred bytes instead of the whole metadata. */
#ifndef EIR_CLUSTER_CONSENSUS_DELTA_H
#define EIR_CLUSTER_CONSENSUS_DELTA_H

#include "base/err.h"
#include "cluster/consensus/value.h"

/* Computing a delta takes time in proportion to the size of the two values. */
void delta_write(const struct consensus_value *base, const struct consensus_value *value,
                 struct buffer *into);

/* Returns ERR_STALE if the delta was made from another base; `base` may be NULL. A checksum of the
 * result guards against a base with the right stamp and other bytes (ERR_CHECKSUM). */
NODISCARD enum err delta_read(const struct consensus_value *base, struct bytes delta,
                              struct consensus_value **value);

#endif
