/* The position of a node's data in the history of its shard, and the order of a shard's copies.
 *
 * The nodes and eir-cli must agree on which copy is best, so the order is here, below both. */
#ifndef EIR_BASE_POSITION_H
#define EIR_BASE_POSITION_H

#include "base/data_epoch.h"

#define POSITION_ID_SIZE 40

struct position {
    bool exists;         /* false: the node holds another shard's data, or none */
    bool is_offset_only; /* the node runs Valkey or an earlier release, and tells no epoch */
    bool is_attached;    /* the node's bus headers show the offset */
    bool has_keys;
    bool has_diverged; /* the node could not apply a write of its primary */
    struct data_epoch epoch;
    char history_id[POSITION_ID_SIZE];
    uint64_t offset;
};

static inline struct position position_from_offset(uint64_t offset)
{
    return (struct position){ .exists = offset > 0,
                              .is_offset_only = true,
                              .is_attached = offset > 0,
                              .has_keys = true,
                              .offset = offset };
}

/* Compares two positions: positive if `a` has newer data than `b`, and 0 if they are equal. */
int position_compare(const struct position *a, const struct position *b);

/* One copy of a shard's data. A caller leaves what it does not know at zero in both copies. */
struct ranked_copy {
    struct position position;
    /* The next four are for a planned failover. The replica catches up before it takes over, so
     * being able to serve matters more than its position. */
    unsigned declined_at; /* the last of the primary's disk alarms at which it was asked in vain */
    bool lacks_room;      /* its writers would wait for the disk, or it would evict keys */
    bool builds_indexes;  /* its queries would wait for a backfill */
    bool is_streaming;    /* it has its primary's stream, and so can catch up */

    bool is_primary;   /* choosing it spares the clients a failover */
    bool is_eligible;  /* it may stand in an ordinary election */
    uint32_t priority; /* cluster-replica-priority: the lowest wins */
    char id[POSITION_ID_SIZE];
};

/* What can make one copy better than another. The first that differs decides. */
enum rank_reason {
    RANK_NOT_DECLINED,
    RANK_HAS_ROOM,
    RANK_HAS_INDEXES,
    RANK_HAS_DATA,
    RANK_NOT_DIVERGED,
    RANK_NEWER,
    RANK_PRIMARY,
    RANK_ELIGIBLE,
    RANK_PRIORITY,
    RANK_LOWER_ID,
    RANK_EQUAL,
};

/* Who asks. The table in position.c says what each of them ignores, and why. */
enum rank_purpose { RANK_FOR_ELECTION, RANK_FOR_RECOVERY, RANK_FOR_OPERATOR };

struct ranking {
    bool is_better; /* the first copy is better than the second */
    enum rank_reason reason;
};

struct ranking rank_copies(const struct ranked_copy *a, const struct ranked_copy *b,
                           enum rank_purpose purpose);

#endif
