/* The planner's result: how the cluster compares with its shape (the wanted numbers of shards and
 * replicas), and the steps towards that shape that can begin now. */
#ifndef EIR_CLUSTER_PLANNER_PLAN_H
#define EIR_CLUSTER_PLANNER_PLAN_H

#include "cluster/consensus/shape.h"
#include "cluster/planner/slot_name.h"

#define PLAN_STEPS_MAX 16
#define PLAN_NOTES_MAX 8
#define PLAN_TEXT_MAX  256

/* The cluster's state as the planner reports it. If several states apply, the first one listed here
 * is used. */
enum shape_state {
    SHAPE_PAUSED,   /* an operator has paused the planner with CLUSTER PAUSE-PLAN */
    SHAPE_CHANGING, /* a step of the planner is running, or can begin */
    SHAPE_DEGRADED, /* a shard with slots has fewer working nodes than are wanted */
    /* The cluster does not have the wanted shards and replicas, and the planner waits for something
     * that `reason` names. */
    SHAPE_WAITING,
    SHAPE_OK,
};

enum step_action {
    STEP_ADD_SHARD, /* the spare `node` becomes the primary of a new shard, yet to get its slots */
    STEP_REMOVE_SHARD,   /* marks the shard of the primary `node` for removal from the cluster */
    STEP_UNMARK_SHARD,   /* the shard of the primary `node` is no longer filling or leaving */
    STEP_ADD_REPLICA,    /* `node` becomes a replica of `target` */
    STEP_REMOVE_REPLICA, /* `node` leaves the shard of `target`, and becomes a spare */
    STEP_FAILOVER,       /* a failover: the replica `node` replaces the primary `target` */
    STEP_MOVE_SLOTS,     /* the primary `node` gives `slots` to the primary `target` */
    STEP_ACTION_COUNT
};

/* Whether the step marks a shard as filling or leaving, or removes such a mark. The leader proposes
 * these steps itself; the others are carried out by their `node`. */
static inline bool step_is_mark(enum step_action action)
{
    return action <= STEP_UNMARK_SHARD;
}

enum step_reason {
    REASON_REPLICAS, /* a shard has too few or too many replicas */
    REASON_DRAIN,
    REASON_GROW,
    REASON_SHRINK,
    /* The members whose names sort last are to become the spares, because a shrinking Kubernetes
     * StatefulSet removes those pods. */
    REASON_NAMES,
    REASON_SPREAD,
    REASON_BALANCE,
    REASON_TRAFFIC,
    REASON_PRIMARIES, /* the primaries are to be spread over the hosts */
    REASON_STANDBY,
    STEP_REASON_COUNT
};

struct plan_step {
    enum step_action action;
    enum step_reason reason;
    struct node_id node, target;
    struct slot_set slots;
    uint64_t bytes;    /* the data that the step transfers: those of `slots`, or of a full sync */
    bool is_last_slot; /* the step moves the last slot of a shard that is being removed */
    bool is_hypothetical; /* the step is shown but not run, because cluster-rebalance is off */
};

struct draining_node {
    struct node_id id;
    bool can_go; /* the node holds no data that the cluster needs, and does not vote */
};

struct plan {
    enum shape_state state;
    /* The reason for the plan's state, as a lower-case clause such as "needs 2 more nodes". Empty
     * if the state is OK. */
    char reason[PLAN_TEXT_MAX];
    bool is_declared;
    /* The declared shape or, if none is declared, the shape that the cluster has or was formed
     * with. */
    struct shape_size wanted;
    unsigned shards; /* the number of shards that own slots */
    unsigned degraded_shards;
    unsigned spares; /* the number of spares that could be used now */
    /* How many more nodes are needed for the wanted numbers of shards and replicas. */
    unsigned missing_nodes;
    unsigned slots_to_move;  /* slots that must move until all filling or leaving shards are done */
    bool is_rebalancing;     /* rebalancing is on, because most members set cluster-rebalance yes */
    bool has_uneven_traffic; /* a move would relieve a busy shard, if its traffic lasts */
    bool needs_loads; /* the planner needs fresh load reports from members to plan more steps */
    /* Seconds until the planner resumes, or PAUSE_FOR_EVER. Valid only in the state
     * SHAPE_PAUSED. */
    uint32_t pause_left_s;
    struct slot_set pinned;
    /* Slots that are so busy or so large that moving them would not balance the cluster; `notes`
     * gives the reason. */
    struct slot_set hot;
    size_t step_count;
    struct plan_step steps[PLAN_STEPS_MAX];
    size_t note_count;
    /* Remarks on the plan, each a clause in lower case. */
    char notes[PLAN_NOTES_MAX][PLAN_TEXT_MAX];
    /* Whose slot each note is about, if that is known. These are parts of keys, which not everyone
     * may see, so no text of the plan contains them. */
    struct slot_name note_names[PLAN_NOTES_MAX];
    size_t draining_count;
    struct draining_node *draining; /* owned; the nodes that are being drained */
};

void plan_destroy(struct plan *plan); /* `plan` may be NULL */

/* Returns the name of the planner's state, such as "ok" or "changing". */
const char *shape_state_name(enum shape_state state);
/* Returns the name of a plan step's action, such as "add-replica" or "move-slots". */
const char *step_action_name(enum step_action action);
/* Returns the reason for a planned step, as a clause in lower case. */
const char *step_reason_text(const struct plan_step *step);

#endif
