/* Keeps cluster-sync-copies and cluster-sync-default in nodes.conf, so that they survive a loss of
 * the metadata or the end of consensus mode. Only an explicit command weakens them. */
#ifndef EIR_CLUSTER_GROUP_SYNC_SETTINGS_H
#define EIR_CLUSTER_GROUP_SYNC_SETTINGS_H

#include "base/buffer.h"
#include "base/err.h"

struct cluster;

struct sync_settings {
    unsigned copies;
    bool is_default;
};

/* Returns the values of cluster-sync-copies and cluster-sync-default that this node has kept from
 * its last consensus group. A later group's values replace them only once they are at least as
 * high. Until then, the node must propose the kept values to that group. */
struct sync_settings cluster_sync_settings(const struct cluster *cluster);
bool cluster_owes_sync_settings(const struct cluster *cluster);
/* Lowers the cluster-sync-* values that nodes.conf keeps to `limit`, when a command lowers those
 * options on a node without metadata. Returns true if nodes.conf must be saved. */
bool cluster_limit_sync_settings(struct cluster *cluster, struct sync_settings limit);

/* ---- for the core ---- */

/* Records cluster-sync-copies and cluster-sync-default from the metadata that are being applied, so
 * that nodes.conf keeps them. */
void sync_settings_follow(struct cluster *cluster);
void sync_settings_write(const struct cluster *cluster, struct buffer *into);
NODISCARD bool sync_settings_read(struct cluster *cluster, struct bytes text);

#endif
