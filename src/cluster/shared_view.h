/* The shared settings as this node knows them: read-only. */
#ifndef EIR_CLUSTER_SHARED_VIEW_H
#define EIR_CLUSTER_SHARED_VIEW_H

#include "cluster/consensus/metadata.h"

struct cluster;

/* The newest committed metadata that this node has; NULL if it has none, or is not in consensus
 * mode. Borrowed until the next step. */
const struct metadata *cluster_shared_metadata(const struct cluster *cluster);
/* The same before the core's first step, as the metadata file has them. The caller owns them. */
struct metadata *cluster_create_stored_metadata(const struct cluster *cluster);
/* Whether cluster-share in the metadata names a setting, such as SHARED_FUNCTIONS. `cluster` may be
 * NULL. */
bool cluster_shares(const struct cluster *cluster, const char *setting);
/* Whether this node has no committed metadata yet, but is on its way into consensus mode. */
bool cluster_awaits_metadata(const struct cluster *cluster);
/* Whether this node has no committed metadata, but has seeds that may yet lead it to a cluster in
 * consensus mode. */
bool cluster_may_find_metadata(const struct cluster *cluster);
/* On a standby's leader: whether the primary of every slot has reported that its shard has all
 * writes of the cluster that yields. */
bool cluster_has_yielded_writes(const struct cluster *cluster);

#endif
