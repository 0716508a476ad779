/* Keeps the cluster's role in a pair in nodes.conf. Otherwise a standby that has lost its metadata
 * would accept writes. */
#ifndef EIR_CLUSTER_GROUP_PAIR_RECORD_H
#define EIR_CLUSTER_GROUP_PAIR_RECORD_H

#include "base/err.h"
#include "cluster/consensus/pair.h"

struct cluster;

/* Returns the newest record that this node has seen, which lives as long as the cluster core. If
 * the metadata have an older one, the node must propose this one. */
const struct pair_record *cluster_pair(const struct cluster *cluster);
/* Replaces the record in classic mode, on the owner of all slots. The caller saves nodes.conf. */
void cluster_set_pair(struct cluster *cluster, const struct pair_record *pair);

/* ---- for the core ---- */

/* Takes the record from the metadata whose roles and slots have just been applied. */
void pair_record_follow(struct cluster *cluster);
void pair_record_write(const struct cluster *cluster, struct buffer *into);
NODISCARD bool pair_record_read(struct cluster *cluster, struct bytes text);

#endif
