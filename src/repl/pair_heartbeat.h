/* The heartbeat that a primary sends to the standby of its shard (docs/internals/standby.md). It
 * describes the data that were sent before it.
 *
 * It travels as `REPLCONF eir-heartbeat TEXT`, which offsets do not count. So a standby's primary
 * can pass it on to its replicas although it must not write to the stream. Snapshots have it as the
 * field eir-standby, and the AOF as a comment wherever more than its time changes. */
#ifndef EIR_REPL_PAIR_HEARTBEAT_H
#define EIR_REPL_PAIR_HEARTBEAT_H

#include "base/bytes.h"
#include "base/units.h"

#define PAIR_HEARTBEAT_WORD     "eir-heartbeat"
#define PAIR_HEARTBEAT_TEXT_MAX 189 /* nine numbers of up to 20 digits, each with a separator */
#define PAIR_TIME_MAX           (INT64_MAX / 4) /* so that no sum of a few times overflows */
/* A primary writes `PING eir-slots:DIGEST` before its first write under other slots. This record is
 * a part of the stream, so that a standby also meets it when it catches up later. */
#define STREAM_SLOTS_PREFIX "eir-slots:"
#define PAIR_SLOTS_MOVING   0 /* the digest of the slots while one is open or being imported */
#define PAIR_LOSS_UNDATED   1 /* stands for the time of a loss whose record has none */

/* All zero: the data are no copy of an active cluster's. */
struct pair_heartbeat {
    uint64_t mark;       /* the mark of the active cluster (cluster/consensus/pair.h) */
    uint64_t slots;      /* a digest of the shard's slots */
    uint64_t losses;     /* a digest of all records of losses that the active cluster has */
    time_ms loss_ms;     /* the time of the newest of those that names a slot of the shard, or 0 */
    uint64_t yield;      /* the generation in which the shard takes no more writes; 0: none */
    time_ms wall_ms;     /* when the data were current, by the active primary's clock; 0: never */
    uint64_t eviction;   /* a digest of the options by which that primary evicts; 0: it does not */
    uint64_t generation; /* the generation of the pair; 0 in the files of release 0.5 */
    bool is_kept;        /* the standby has stopped to keep these data (repl/pair_copy.h) */
};

/* The text is MARK:SLOTS:LOSSES:LOSS-TIME:YIELD:TIME[:EVICTION[:GENERATION[:IS-KEPT]]]. */
struct bytes pair_heartbeat_print(const struct pair_heartbeat *heartbeat,
                                  char text[PAIR_HEARTBEAT_TEXT_MAX]);
/* Returns all zero if the text is not valid. Further fields are ignored. */
struct pair_heartbeat pair_heartbeat_parse(struct bytes text);

/* Whether two heartbeats differ at most in their time. */
bool pair_heartbeat_is_alike(const struct pair_heartbeat *a, const struct pair_heartbeat *b);
/* Describes the data of a standby's shard that imports slots from another of its shards. */
struct pair_heartbeat pair_heartbeat_merge(const struct pair_heartbeat *a,
                                           const struct pair_heartbeat *b);

#endif
