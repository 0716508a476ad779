/* cluster-sync-copies and cluster-sync-default as nodes.conf keeps them, so that they outlast the
 * metadata and the group. Only a command lowers them. */
#ifndef EIR_CLUSTER_GROUP_SYNC_SETTINGS_H
#define EIR_CLUSTER_GROUP_SYNC_SETTINGS_H

#include "base/buffer.h"
#include "base/err.h"

struct cluster;

struct sync_settings {
    unsigned copies;
    bool is_default;
};

/* Returns cluster-sync-copies and cluster-sync-default as this node has kept them from its last
 * group. The values of a later group replace the kept values only once they are at least as high;
 * until then the node must propose the kept values. */
struct sync_settings cluster_sync_settings(const struct cluster *cluster);
bool cluster_owes_sync_settings(const struct cluster *cluster);
/* Lowers the cluster-sync-* values that nodes.conf keeps to `limit`, when a command lowers those
 * options on a node without metadata. Returns true if nodes.conf must be saved. */
bool cluster_limit_sync_settings(struct cluster *cluster, struct sync_settings limit);

/* ---- for the core ---- */

/* Records the sync settings of the metadata that are being applied. */
void sync_settings_follow(struct cluster *cluster);
void sync_settings_write(const struct cluster *cluster, struct buffer *into);
NODISCARD bool sync_settings_read(struct cluster *cluster, struct bytes text);

#endif
