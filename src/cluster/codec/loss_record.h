/* The record of a loss of data, as the bus and nodes.conf carry it (gossip/losses.c). */
#ifndef EIR_CLUSTER_CODEC_LOSS_RECORD_H
#define EIR_CLUSTER_CODEC_LOSS_RECORD_H

#include "base/buffer.h"
#include "base/err.h"
#include "cluster/codec/types.h"

#define LOSS_NODES_MAX   16
#define LOSS_RECORDS_MAX 64

struct loss_record {
    /* These two identify it. */
    struct node_id shard_id;
    time_ms wall_ms; /* when the shard served again, by its primary's clock */

    struct slot_set slots;
    /* Writes that only these nodes have may be lost. Without any, data are known to be lost. */
    struct node_id given_up[LOSS_NODES_MAX];
    uint32_t given_up_count;
    /* Where the data ended that the shard went on with. No replication id: it had none. */
    struct node_id history_id;
    uint64_t offset;

    /* Only these change, and only from 0 to 1. */
    bool is_acknowledged;
    uint16_t returned; /* a bit for each of `given_up` that has nothing left to save */
};

struct loss_records {
    struct loss_record *items; /* owned */
    uint32_t count;
};

void loss_records_write(const struct loss_records *records, struct buffer *into);
/* On success the items are the caller's. */
NODISCARD enum err loss_records_read(struct bytes bytes, struct loss_records *records);

#endif
