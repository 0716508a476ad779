/* Tombstones of nodes removed by CLUSTER FORGET, and the temporary blacklist. */
#ifndef EIR_CLUSTER_GOSSIP_TOMBSTONES_H
#define EIR_CLUSTER_GOSSIP_TOMBSTONES_H

#include "cluster/codec/eir_messages.h"

struct cluster;
struct cluster_message;
struct peer;

/* A blacklist entry, which keeps gossip from adding a forgotten node again. It expires as in Valkey
 * (extensions.c). */
struct banned {
    struct node_id id;
    time_ms until_ms;
};

/* The latest FORGET or MEET of each node that was ever forgotten, newest last. */
struct tombstones {
    struct eir_tombstone *items; /* owned; one record for each node that was ever forgotten */
    uint32_t count;
};

/* Records that this node has run CLUSTER FORGET for the node `id`. */
void tombstone_put(struct cluster *cluster, const struct node_id *id);
/* Lets a forgotten node rejoin, after a MEET, or gossip from a peer that keeps no tombstones. */
void tombstone_remove(struct cluster *cluster, const struct node_id *id);
/* True while the forgotten node with this id must not rejoin the cluster. */
bool tombstone_exists(const struct cluster *cluster, const struct node_id *id);
/* Sends the tombstones to a peer that does not have the current ones. */
void tombstones_send(struct cluster *cluster, struct peer *peer);
void tombstone_on_eir(struct cluster *cluster, const struct link *link, struct peer *sender,
                      const struct cluster_message *message);
/* Handles a PING or MEET of an unknown node. If that node was removed, it gets its tombstone. */
void tombstone_on_stranger(struct cluster *cluster, struct link *link,
                           const struct cluster_message *message);
/* Clears the record that `caller`, a known node, has forgotten or refused this node. Call it when
 * that node has opened a link, before the link is bound to it. */
void tombstone_on_call(struct cluster *cluster, struct peer *caller);
/* Whether this node may serve clients: false once it has been told that it was removed. */
bool tombstone_serves(const struct cluster *cluster, const char **why_not);
/* Drops all tombstones when this node leaves the cluster. */
void tombstones_clear(struct cluster *cluster);

/* In nodes.conf, each tombstone is "id:count", with commas between. Nothing is written if there are
 * none. */
void tombstone_write(const struct cluster *cluster, struct buffer *into);
NODISCARD bool tombstone_read(struct cluster *cluster, struct bytes text);

#endif
