/* Who was forgotten for good, and who was asked back in: see tombstones.c. */
#ifndef EIR_CLUSTER_GOSSIP_TOMBSTONES_H
#define EIR_CLUSTER_GOSSIP_TOMBSTONES_H

#include "cluster/codec/eir_messages.h"

struct cluster;
struct cluster_message;
struct peer;

/* One that gossip does not bring back for a while, as between Valkey nodes: extensions.c. */
struct banned {
    struct node_id id;
    time_ms until_ms;
};

/* The last words about some nodes, the newest at the end. */
struct tombstones {
    struct eir_tombstone *items; /* owned */
    uint32_t count;
};

/* An operator says FORGET here. */
void tombstone_put(struct cluster *cluster, const struct node_id *id);
/* Somebody wants it back: a MEET, or nodes that cannot remember a farewell. */
void tombstone_remove(struct cluster *cluster, const struct node_id *id);
/* True while it shall stay away. */
bool tombstone_exists(const struct cluster *cluster, const struct node_id *id);
/* Tells a node what it was not told yet. */
void tombstones_send(struct cluster *cluster, struct peer *peer);
void tombstone_on_eir(struct cluster *cluster, struct peer *sender,
                      const struct cluster_message *message);
/* I leave this cluster, and what it decided. */
void tombstones_clear(struct cluster *cluster);

/* nodes.conf: "id:count" for each, with commas between; nothing when there is none. */
void tombstone_write(const struct cluster *cluster, struct buffer *into);
NODISCARD bool tombstone_read(struct cluster *cluster, struct bytes text);

#endif
