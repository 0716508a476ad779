/* Records of data losses. They tell every node that a shard resumed serving without some of its
 * data. A node that may still have those data saves them when it returns. */
#ifndef EIR_CLUSTER_GOSSIP_LOSSES_H
#define EIR_CLUSTER_GOSSIP_LOSSES_H

#include "cluster/codec/loss_record.h"

struct cluster;
struct cluster_message;
struct link;
struct peer;

struct losses {
    struct loss_records records; /* the records of lost data, oldest first */
    uint32_t version;            /* how often this process has changed the records of data loss */
    /* This node's shard has resumed without it, although it may have had more data. The node must
     * not sync from a primary before it has set a copy of its data aside. */
    bool is_given_up;
    /* `set_aside_count` reaches this value once a copy of the data is on disk. It is 0 if no copy
     * was asked for. */
    unsigned set_aside_awaited;
};

/* Records a loss. Call it in the step in which this node begins to serve as primary. Writes that
 * only the nodes `given_up` (at most LOSS_NODES_MAX) have may be lost. With a count of 0, data are
 * known to be lost. */
void losses_record(struct cluster *cluster, const struct node_id *given_up, size_t count);
/* Records a loss of data in the shard of `primary`, whose slots this node is about to serve. Writes
 * that only the nodes `given_up` have may be lost; with a count of 0, data are known to be lost. */
void losses_record_shard(struct cluster *cluster, struct peer *primary,
                         const struct node_id *given_up, size_t count, bool is_acknowledged);
/* Marks all of this node's records of possible data loss as acknowledged by an operator, and tells
 * all nodes. */
void losses_acknowledge(struct cluster *cluster);
/* Whether a record of data loss is still shown to operators: none has acknowledged it, and it is
 * less than a day old. */
bool losses_is_shown(const struct cluster *cluster, const struct loss_record *record);

/* On a PING, sends the records of shards' data losses before the PONG, unless the other end of the
 * link has confirmed that it has them. `sender` may be NULL. */
void losses_on_ping(struct cluster *cluster, struct link *link, const struct peer *sender,
                    const struct cluster_message *ping);
void losses_on_eir(struct cluster *cluster, struct link *link,
                   const struct cluster_message *message);
/* Runs before every step ends. If a loss record names this node, it asks the shell to set the
 * node's data aside. */
void losses_review(struct cluster *cluster);
void losses_clear(struct cluster *cluster);

/* In nodes.conf, loss records are encoded in hex. Nothing is written if there are none. */
void losses_write(const struct cluster *cluster, struct buffer *into);
NODISCARD bool losses_read(struct cluster *cluster, struct bytes text);

#endif
