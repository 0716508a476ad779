/* The record of a loss of data, as the bus and nodes.conf carry it (gossip/losses.c). */
#ifndef EIR_CLUSTER_CODEC_LOSS_RECORD_H
#define EIR_CLUSTER_CODEC_LOSS_RECORD_H

#include "base/buffer.h"
#include "base/err.h"
#include "cluster/codec/types.h"

#define LOSS_NODES_MAX   16
#define LOSS_RECORDS_MAX 64

struct loss_record {
    /* The shard id and the time together identify a record. */
    struct node_id shard_id;
    time_ms wall_ms; /* when the shard served again, by its primary's clock */

    struct slot_set slots;
    /* The nodes without which the shard resumed: writes that only they have may be lost. An empty
     * list means that data are known to be lost. */
    struct node_id given_up[LOSS_NODES_MAX];
    uint32_t given_up_count;
    /* The replication id and offset of the data with which the shard resumed. There is no id if
     * those data had none. */
    struct node_id history_id;
    uint64_t offset;

    /* Only `is_acknowledged` and the bits of `returned` ever change, and only from 0 to 1. */
    bool is_acknowledged;
    /* A bit for each node in `given_up` that has come back, and has no data left to set aside. */
    uint16_t returned;
};

struct loss_records {
    struct loss_record *items; /* owned */
    uint32_t count;
};

void loss_records_write(const struct loss_records *records, struct buffer *into);
/* On success the caller owns `records->items`. */
NODISCARD enum err loss_records_read(struct bytes bytes, struct loss_records *records);

#endif
