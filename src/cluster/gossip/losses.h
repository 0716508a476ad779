/* Records of data losses. They tell every node that a shard resumed serving without some of its
 * data. A node that may still have those data saves them when it returns. */
#ifndef EIR_CLUSTER_GOSSIP_LOSSES_H
#define EIR_CLUSTER_GOSSIP_LOSSES_H

#include "base/data_epoch.h"
#include "cluster/codec/loss_record.h"

struct cluster;
struct cluster_message;
struct link;
struct peer;

struct losses {
    struct loss_records records; /* the records of lost data, oldest first */
    uint32_t version;            /* how often this process has changed the records of data loss */
    bool is_syncing;             /* this replica has a new link to its primary, and no stream yet */
    /* How far this node's data were, as nodes.conf said at the start. */
    uint64_t recorded_offset;
    struct data_epoch recorded_epoch;
    /* This process has started with less than that, and has neither synced nor written since. */
    bool has_loaded_less;
    bool has_own_writes; /* this process has every write that the node took as the last primary */
};

/* Records a possible data loss in this node's shard. Call it in the step in which this node begins
 * to serve as primary. Writes held only by the absent nodes in `given_up` (at most LOSS_NODES_MAX)
 * may be lost. If `count` is 0, the loss is certain. If `given_up` has `last_primary`, that must
 * come first. */
void losses_record(struct cluster *cluster, const struct node_id *last_primary,
                   const struct node_id *given_up, size_t count);
/* Records a possible data loss in the shard of `primary`, whose slots this node will serve. Writes
 * held only by the absent nodes in `given_up` may be lost. If `count` is 0, the loss is certain. */
void losses_record_shard(struct cluster *cluster, struct peer *primary,
                         const struct node_id *given_up, size_t count, bool is_acknowledged);
/* Records that this replica discards writes up to `offset` in a full sync. */
void losses_record_rollback(struct cluster *cluster, uint64_t offset);
/* Whether the record names the node, and that has not synced since. */
bool losses_awaits(const struct loss_record *record, const struct node_id *node);
/* Marks all of this node's records of possible data loss as acknowledged by an operator, and tells
 * all nodes. */
void losses_acknowledge(struct cluster *cluster);
/* This primary has a whole copy of another server's data again, and its cluster has had no data of
 * its own since `since_wall_ms`. Ends the reports of later losses in its slots. */
void losses_on_copied(struct cluster *cluster, time_ms since_wall_ms);
/* Whether a node that the record names has shown that it never had more than its shard kept. */
bool losses_has_nothing_more(const struct loss_record *record, const struct node_id *node);
/* Whether a record of data loss is still shown to operators: it is neither acknowledged nor
 * disproved, and is less than a day old. */
bool losses_is_shown(const struct cluster *cluster, const struct loss_record *record);

/* On a PING, sends the records of shards' data losses before the PONG, unless the other end of the
 * link has confirmed that it has them. `sender` may be NULL. */
void losses_on_ping(struct cluster *cluster, struct link *link, const struct peer *sender,
                    const struct cluster_message *ping);
void losses_on_eir(struct cluster *cluster, struct link *link,
                   const struct cluster_message *message);
/* Runs at the end of each step. If a record says that this node's shard has resumed without this
 * node's data, tells the others that it has returned, or that it has nothing more.
 * During a restart check, `is_complete` says that the files had every write. */
void losses_review(struct cluster *cluster, bool is_complete);
/* Takes what nodes.conf has recorded of this node's data. `is_in_doubt`: that record may be too
 * low, as after a power loss. */
void losses_init(struct cluster *cluster, uint64_t recorded_offset,
                 const struct data_epoch *recorded_epoch, bool is_in_doubt);
void losses_on_loaded(struct cluster *cluster); /* with the first facts about the loaded data */
void losses_clear(struct cluster *cluster);

/* In nodes.conf, loss records are encoded in hex. Nothing is written if there are none. */
void losses_write(const struct cluster *cluster, struct buffer *into);
NODISCARD bool losses_read(struct cluster *cluster, struct bytes text);

#endif
