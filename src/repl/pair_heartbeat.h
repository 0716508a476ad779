/* The heartbeat that a primary sends to the standby of its shard (docs/internals/standby.md). It
 * describes the data that were sent before it.
 *
 * It travels as `REPLCONF eir-heartbeat TEXT`, which offsets do not count. So a standby's primary
 * can pass it on to its replicas although it must not write to the stream. Snapshots have it as the
 * field eir-standby. */
#ifndef EIR_REPL_PAIR_HEARTBEAT_H
#define EIR_REPL_PAIR_HEARTBEAT_H

#include "base/bytes.h"
#include "base/units.h"

#define PAIR_HEARTBEAT_WORD     "eir-heartbeat"
#define PAIR_HEARTBEAT_TEXT_MAX 148 /* seven numbers of up to 20 digits, each with a separator */
#define PAIR_TIME_MAX           (INT64_MAX / 4) /* so that no sum of a few times overflows */
/* An active primary writes `PING eir-slots:DIGEST` before its first write under other slots. This
 * record is a part of the stream, so that a standby also meets it when it catches up later. */
#define STREAM_SLOTS_PREFIX "eir-slots:"
#define PAIR_SLOTS_MOVING   0 /* the digest of the slots while one is open or being imported */

/* All zero: the data are no copy of an active cluster's. */
struct pair_heartbeat {
    uint64_t mark;     /* the mark of the active cluster (cluster/consensus/pair.h) */
    uint64_t slots;    /* a digest of the shard's slots */
    uint64_t losses;   /* a digest of all records of losses that the active cluster has */
    bool has_loss;     /* one of those records names a slot of the shard */
    uint64_t yield;    /* the generation in which the shard takes no more writes; 0: none */
    time_ms wall_ms;   /* when the data were current, by the active primary's clock; 0: never */
    uint64_t eviction; /* a digest of the options by which that primary evicts; 0: it does not */
};

/* The text is MARK:SLOTS:LOSSES:HAS-LOSS:YIELD:TIME[:EVICTION]. */
struct bytes pair_heartbeat_print(const struct pair_heartbeat *heartbeat,
                                  char text[PAIR_HEARTBEAT_TEXT_MAX]);
/* Returns all zero if the text is not valid. Further fields are ignored. */
struct pair_heartbeat pair_heartbeat_parse(struct bytes text);

/* Whether the data that `present` describes must be saved before a snapshot replaces them, because
 * they may have writes that the active cluster never had, or has lost. */
bool pair_heartbeat_needs_save(const struct pair_heartbeat *present,
                               const struct pair_heartbeat *snapshot);
/* Describes the data of a standby's shard that imports slots from another of its shards. */
struct pair_heartbeat pair_heartbeat_merge(const struct pair_heartbeat *a,
                                           const struct pair_heartbeat *b);

#endif
