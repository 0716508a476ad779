/* The record of a loss of data, as the bus and nodes.conf carry it (gossip/losses.c). */
#ifndef EIR_CLUSTER_CODEC_LOSS_RECORD_H
#define EIR_CLUSTER_CODEC_LOSS_RECORD_H

#include "base/buffer.h"
#include "base/err.h"
#include "cluster/codec/types.h"

#define LOSS_NODES_MAX   16
#define LOSS_RECORDS_MAX 64

struct loss_record {
    /* `shard_id` and `wall_ms` together identify the record of a data loss. */
    struct node_id shard_id;
    time_ms wall_ms; /* when the shard served again after losing data, by its primary's clock */

    struct slot_set slots;
    /* The absent nodes that the shard stopped waiting for when it resumed service. Writes that only
     * they have may be lost. If the list is empty, the loss of data is certain. */
    struct node_id given_up[LOSS_NODES_MAX];
    uint32_t given_up_count;
    /* The replication id and offset of the data with which the shard resumed. There is no id if
     * those data had none. */
    struct node_id history_id;
    uint64_t offset;

    /* In a record of lost data, only `is_acknowledged` and the bits of `returned` ever change, and
     * only from 0 to 1. */
    bool is_acknowledged;
    /* One bit for each node whose data the shard has given up (`given_up`). It is set when that
     * node has come back, and has no data left to save in a separate file. On the bus, the unused
     * bits carry the evidence against the loss (gossip/losses.c). */
    uint16_t returned;
};

/* Whether a replica has made the record, for writes that it has discarded in a full sync. */
bool loss_record_is_rollback(const struct loss_record *record);

struct loss_records {
    struct loss_record *items; /* owned; an array of records of lost data */
    uint32_t count;
};

void loss_records_write(const struct loss_records *records, struct buffer *into);
/* On success the caller owns `records->items`. */
NODISCARD enum err loss_records_read(struct bytes bytes, struct loss_records *records);

#endif
