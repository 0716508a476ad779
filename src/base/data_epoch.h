/* The epoch of a data set: which primary of which shard wrote to it last.
 *
 * Replication offsets order the states of one history only. The epoch orders the histories of a
 * shard (docs/internals/design.md, 10). It travels in the replication stream, in snapshots and in
 * the AOF, all three in the text form of this file:
 *
 *   EPOCH[:RESTART][ SHARD-ID]
 */
#ifndef EIR_BASE_DATA_EPOCH_H
#define EIR_BASE_DATA_EPOCH_H

#include "base/bytes.h"

#define DATA_EPOCH_SHARD_SIZE 40
/* The buffer size for a data epoch as text: two numbers of 20 digits, the shard id, two separators
 * and a terminating zero. */
#define DATA_EPOCH_TEXT_MAX 88

/* A zeroed data epoch is unknown, as for data that Valkey or an earlier release wrote. The struct
 * has no padding, so memcmp compares it. */
struct data_epoch {
    uint64_t config_epoch;
    /* The Unix time at which the primary restarted and began a new history of writes; 0 if it has
     * not restarted. A restarted primary keeps its config epoch, but may have lost writes. */
    uint64_t restart_ms;
    /* The shard's id in hex, not terminated; all zero: unknown. */
    char shard_id[DATA_EPOCH_SHARD_SIZE];
};

static inline bool data_epoch_equal(const struct data_epoch *a, const struct data_epoch *b)
{
    return memcmp(a, b, sizeof(*a)) == 0;
}

static inline bool data_epoch_is_known(const struct data_epoch *epoch)
{
    return !data_epoch_equal(epoch, &(struct data_epoch){ 0 });
}

/* Compares two data epochs, ignoring their shards: negative if `a` is older, 0 if equal. */
int data_epoch_compare(const struct data_epoch *a, const struct data_epoch *b);
struct bytes data_epoch_print(const struct data_epoch *epoch, char text[DATA_EPOCH_TEXT_MAX]);
/* Returns false, and leaves `epoch` unchanged, if the text is not a data epoch. */
bool data_epoch_parse(struct bytes text, struct data_epoch *epoch);

#endif
