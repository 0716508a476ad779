/* Records of losses: every node learns that a shard went on without some of its data, and a node
 * that may have those data saves them when it returns. */
#ifndef EIR_CLUSTER_GOSSIP_LOSSES_H
#define EIR_CLUSTER_GOSSIP_LOSSES_H

#include "cluster/codec/loss_record.h"

struct cluster;
struct cluster_message;
struct link;
struct peer;

struct losses {
    struct loss_records records; /* oldest first */
    uint32_t version;            /* counts their changes in this process */
    bool is_given_up;            /* one names this node, which must not sync yet */
    unsigned set_aside_awaited;  /* the count that its CLUSTER_SET_ASIDE leads to; 0: none */
};

/* For the step in which this node begins to serve as primary. Writes that only the nodes
 * `given_up` have may be lost, of which there are at most LOSS_NODES_MAX. With a count of 0, data
 * are known to be lost. */
void losses_record(struct cluster *cluster, const struct node_id *given_up, size_t count);
/* The same for the shard of `primary`, whose slots this node is about to serve. */
void losses_record_shard(struct cluster *cluster, struct peer *primary,
                         const struct node_id *given_up, size_t count, bool is_acknowledged);
/* For all nodes: an operator has seen the losses that this one knows. */
void losses_acknowledge(struct cluster *cluster);
/* Nobody has acknowledged it, and it is less than a day old. */
bool losses_is_shown(const struct cluster *cluster, const struct loss_record *record);

/* Before the PONG: sends the records, unless they are confirmed there. `sender` may be NULL. */
void losses_on_ping(struct cluster *cluster, struct link *link, const struct peer *sender,
                    const struct cluster_message *ping);
void losses_on_eir(struct cluster *cluster, struct link *link,
                   const struct cluster_message *message);
/* Before every step ends: has the data set aside, if a record names this node. */
void losses_review(struct cluster *cluster);
void losses_clear(struct cluster *cluster);

/* nodes.conf: the encoded records in hex; nothing when there is none. */
void losses_write(const struct cluster *cluster, struct buffer *into);
NODISCARD bool losses_read(struct cluster *cluster, struct bytes text);

#endif
