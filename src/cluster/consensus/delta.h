/* Deltas: a version of the metadata, encoded as its differences from an earlier version. In a
 * cluster of a thousand members, a commit then sends each a few hundred bytes instead of the whole
 * metadata. */
#ifndef EIR_CLUSTER_CONSENSUS_DELTA_H
#define EIR_CLUSTER_CONSENSUS_DELTA_H

#include "base/err.h"
#include "cluster/consensus/value.h"

/* Appends to `into` a delta that turns `base` into `value`, two versions of the metadata. The time
 * taken is proportional to their sizes. */
void delta_write(const struct consensus_value *base, const struct consensus_value *value,
                 struct buffer *into);

/* Builds a consensus value by applying `delta` to `base`, which may be NULL. Returns ERR_STALE if
 * the delta was made from another base. Returns ERR_CHECKSUM if the result's checksum is wrong, as
 * when `base` has the right term and version but other bytes. */
NODISCARD enum err delta_read(const struct consensus_value *base, struct bytes delta,
                              struct consensus_value **value);

#endif
