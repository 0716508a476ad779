/* The shape: how large the operator wants the cluster to be, and what the planner must respect on
 * the way there. It is part of the metadata, so a new leader goes on where the last one stopped. */
#ifndef EIR_CLUSTER_CONSENSUS_SHAPE_H
#define EIR_CLUSTER_CONSENSUS_SHAPE_H

#include "cluster/codec/cursor.h"

#define SHAPE_SHARDS_MAX   16000
#define SHAPE_REPLICAS_MAX 1000
#define PAUSE_FOR_EVER     UINT32_MAX

enum shard_mark {
    MARK_NONE,
    MARK_FILLING, /* the shard is new, and has not got its share of the slots yet */
    MARK_LEAVING, /* the shard gives its slots away, and its nodes become spares */
    SHARD_MARK_COUNT
};

struct shape_size {
    uint16_t shards;
    uint16_t replicas; /* the number of replicas of each shard */
};

static inline bool shape_size_equal(struct shape_size a, struct shape_size b)
{
    return a.shards == b.shards && a.replicas == b.replicas;
}

struct metadata_shape {
    /* The wanted numbers of shards and replicas. Zero shards means that none were declared, and the
     * planner does nothing. */
    struct shape_size wanted;
    /* The highest values of cluster-shards and cluster-replicas-per-shard that have already been
     * applied to the shape. Values up to these are not applied again, so they do not undo a later
     * CLUSTER SCALE. */
    struct shape_size spent_options;
    bool rebalances; /* rebalancing is on, because most members set cluster-rebalance yes */
    /* Two periods are timed: the planner's pause, and the time for which moved slots are not moved
     * again. Clocks differ, so each node measures a period from when it first saw the metadata
     * version that began it. */
    uint32_t pause_s; /* the length of the pause set by CLUSTER PAUSE-PLAN; 0: not paused */
    uint64_t pause_version;
    /* The metadata version that last added to `resting`, the set of recently moved slots. */
    uint64_t resting_version;
    struct slot_set resting; /* slots that moved recently, and are not moved again for balance */
    struct slot_set pinned;  /* slots that the planner never moves */
};

/* An operator's change of the shape. The comments name the fields that each kind uses, in struct
 * reshape or in the request. */
enum reshape_kind {
    RESHAPE_SCALE, /* sets the wanted numbers of shards and replicas to `size` */
    /* Drains `node`. If no wanted number of shards and replicas is declared yet, `size` sets it. */
    RESHAPE_DRAIN,
    RESHAPE_UNDRAIN, /* tells the planner to stop draining the member `node` */
    RESHAPE_PAUSE,   /* pauses the planner for `pause_s` seconds */
    RESHAPE_PIN,     /* forbids the planner to move `slots` */
    RESHAPE_UNPIN,   /* undoes RESHAPE_PIN: the planner may move `slots` between shards again */
    RESHAPE_KIND_COUNT
};

struct reshape {
    enum reshape_kind kind;
    struct shape_size size;
    uint32_t pause_s;
};

struct metadata;

/* These functions encode and decode the metadata's section for the shape: the wanted cluster size
 * and the planner's constraints. Nothing is written if the shape is blank, no shard is marked as
 * filling or leaving, and no member is draining. */
void put_shape(struct buffer *into, const struct metadata *metadata);
void take_shape(struct cursor *cursor, struct metadata *metadata);

void put_shape_size(struct buffer *into, struct shape_size size);
struct shape_size take_shape_size(struct cursor *cursor);

#endif
