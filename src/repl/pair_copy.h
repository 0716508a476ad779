/* Whether a standby's shard follows the active shard, or keeps its copy and stops
 * (docs/internals/standby.md).
 *
 * A standby is kept for the day on which the active site loses data, so it must not follow that
 * site back to older files. But nearly every failover under load leaves it a few writes ahead too,
 * and that must need no operator. */
#ifndef EIR_REPL_PAIR_COPY_H
#define EIR_REPL_PAIR_COPY_H

#include "repl/backlog.h"

/* An ordinary failover loses no write that the standby had this long before its link ended. That
 * is more than twice the time for which a primary that is cut off goes on writing by default. */
#define LAST_MOMENTS_S 5

/* Where an active primary got its data. The numbers are sent to the other site. */
enum data_origin {
    /* It had them in memory as a replica, or a standby has streamed from it since its start. */
    DATA_FROM_STREAM = 1,
    DATA_FROM_WHOLE_AOF, /* from an AOF that has every write that its last process acknowledged */
    DATA_FROM_FILES,     /* from other files, or it has started with nothing */
    DATA_ORIGIN_COUNT
};

/* What the primary of the active shard says of its data. */
struct active_data {
    char id[REPL_ID_SIZE], former_id[REPL_ID_SIZE]; /* as in struct lineage */
    int64_t former_end;
    time_ms id_wall_ms; /* when the present id began */
    enum data_origin origin;
    int64_t loaded_offset; /* the offset of the files with which its process started, or 0 */
    struct pair_heartbeat heartbeat;
};

struct standby_copy {
    bool has_data;
    bool accepts_loss;         /* cluster-accept-loss is yes at either site */
    uint64_t mark, generation; /* of the pair */
    const struct lineage *own;
    int64_t written_offset; /* where the copy's last write ends */
    int64_t settled_offset; /* the same, LAST_MOMENTS_S before the last heartbeat; 0: unknown */
    const struct active_data *active;
};

enum copy_verdict {
    /* The shard follows. */
    COPY_EMPTY,
    COPY_CONTAINED, /* the active shard's history has all writes of the copy */
    COPY_RESHAPED,  /* slots have moved, and nothing suggests a loss */
    /* The shard saves the copy as removed-TIME.rdb before a full sync, and follows. */
    COPY_OVERRULED,     /* the other cluster was promoted since the copy was made */
    COPY_LAST_MOMENTS,  /* the active shard lacks what an ordinary failover or a crash loses */
    COPY_INCOMPARABLE,  /* the histories differ, and nothing else suggests a loss */
    COPY_LOSS_ACCEPTED, /* only cluster-accept-loss keeps the shard from stopping */
    /* The shard keeps the copy, and stops. */
    COPY_OLDER_FILES,   /* the active shard has started from older files, or with nothing */
    COPY_LOSS_RECORDED, /* the active cluster has recorded a loss since the copy was made */
    COPY_LONG_GAP,      /* the active shard lacks more than the last moments */
    COPY_STILL_KEPT,    /* the shard has stopped before, and no operator has decided since */
};

enum copy_verdict copy_decide(const struct standby_copy *facts);

static inline bool copy_is_kept(enum copy_verdict verdict)
{
    return verdict >= COPY_OLDER_FILES;
}

static inline bool copy_is_saved(enum copy_verdict verdict)
{
    return verdict >= COPY_OVERRULED && !copy_is_kept(verdict);
}

/* Returns a clause that says why a copy is kept. */
const char *copy_why_kept(enum copy_verdict verdict);

/* Whether the other cluster was promoted since the data that `heartbeat` describes were copied.
 * `mark` and `generation` are those of the pair now. */
bool copy_is_overruled(const struct pair_heartbeat *heartbeat, uint64_t mark, uint64_t generation);

#endif
