/* Tombstones of nodes removed by CLUSTER FORGET, and the temporary blacklist. */
#ifndef EIR_CLUSTER_GOSSIP_TOMBSTONES_H
#define EIR_CLUSTER_GOSSIP_TOMBSTONES_H

#include "cluster/codec/eir_messages.h"

struct cluster;
struct cluster_message;
struct peer;

/* A blacklist entry, which expires as it does between Valkey nodes (extensions.c). */
struct banned {
    struct node_id id;
    time_ms until_ms;
};

/* The latest FORGET or MEET of each such node, newest last. */
struct tombstones {
    struct eir_tombstone *items; /* owned */
    uint32_t count;
};

/* Records a CLUSTER FORGET on this node. */
void tombstone_put(struct cluster *cluster, const struct node_id *id);
/* Readmits the node, after a MEET or gossip from a peer without tombstones. */
void tombstone_remove(struct cluster *cluster, const struct node_id *id);
/* True while the node must stay out. */
bool tombstone_exists(const struct cluster *cluster, const struct node_id *id);
/* Sends the tombstones to a peer that does not have the current ones. */
void tombstones_send(struct cluster *cluster, struct peer *peer);
void tombstone_on_eir(struct cluster *cluster, struct peer *sender,
                      const struct cluster_message *message);
/* Drops all tombstones when this node leaves the cluster. */
void tombstones_clear(struct cluster *cluster);

/* nodes.conf: "id:count" for each, with commas between; nothing when there is none. */
void tombstone_write(const struct cluster *cluster, struct buffer *into);
NODISCARD bool tombstone_read(struct cluster *cluster, struct bytes text);

#endif
