/* Introductions: what a node says about itself to one that is looking for its cluster or shard. */
#ifndef EIR_CLUSTER_PLACEMENT_INTRODUCTION_H
#define EIR_CLUSTER_PLACEMENT_INTRODUCTION_H

#include "cluster/codec/message.h"

struct cluster;
struct link;
struct peer;

/* What a peer last said about its cluster's name, shape and state. It is all zero until the peer
 * has sent such an introduction. */
struct introduction {
    uint32_t shards;
    uint32_t replicas_per_shard;
    uint8_t flags; /* the sender's flags, as bits of enum introduction_flag */
    bool is_known;
    bool has_other_name;
};

/* Describes this node in an EIR_INTRODUCTION message, if the sender of this PING or MEET needs that
 * to find its cluster or shard. `sender` is NULL when that node is unknown. */
void introduction_send(struct cluster *cluster, struct link *link, const struct peer *sender,
                       const struct cluster_message *ping);
/* Tells a peer that is still trying to form a cluster that this node has found one, without waiting
 * for the peer to ask. */
void introduction_announce(struct cluster *cluster, struct peer *peer);
/* Handles the bus message EIR_INTRODUCTION, in which a node describes itself. The sender may be
 * unknown to this node. */
void introduction_on_message(struct cluster *cluster, struct link *link,
                             const struct cluster_message *message);
/* Whether the sender has been part of a cluster: its message's header shows slots, an epoch or a
 * cluster id. */
bool introduction_shows_past(const struct cluster_message *message);

#endif
