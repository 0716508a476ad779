/* The parts of the simulated world that the planner needs: memory, and atomic slot migrations. */
#ifndef EIR_TESTS_SIM_SHAPE_MODEL_H
#define EIR_TESTS_SIM_SHAPE_MODEL_H

#include "sim/group/model.h"

#define SLOT_BYTES   10000        /* the memory of each slot, unless a test sets another */
#define BASE_BYTES   (2000000ull) /* the memory use of a node without keys */
#define SLOT_REST_MS 600000 /* how long after rebalancing a slot the planner leaves it in place */

enum export_state {
    EXPORT_NONE,
    EXPORT_ORDERED, /* the slot migration is ordered, but its target has not accepted it yet */
    EXPORT_COPYING,
    /* The migration's source has allowed its target to claim the slots. The cluster core now
     * transfers their ownership. */
    EXPORT_GRANTED,
};

struct sim_export {
    enum export_state state;
    uint64_t number; /* the export's number, from 1 on; the matching import has the same */
    struct node_id target;
    struct slot_set slots;
    time_us until_us; /* when the export times out */
};

enum import_state {
    IMPORT_NONE,
    IMPORT_COPYING,
    IMPORT_GRANTED, /* the source's permission to claim the slots is on its way to the target */
    /* The slot migration's target waits until its in-sync replicas acknowledge a barrier: a mark in
     * the replication stream, after the imported keys. */
    IMPORT_WAITING,
    IMPORT_CLAIMING, /* the target has ordered its cluster core to claim the slots */
};

struct sim_import {
    enum import_state state;
    uint64_t number;
    uint32_t source;
    struct node_id source_id;
    uint64_t group_number;
    struct slot_set slots;
    time_us copied_us;    /* when the snapshot of the imported slots will have arrived completely */
    time_us heard_us;     /* when the importing node last heard from the slots' source */
    uint64_t epoch;       /* the source's config epoch when it granted the slots */
    struct sim_keys keys; /* the keys that the source node had when it handed the slots over */
    uint64_t offset;      /* where the imported keys end in the target's replication stream */
};

struct shape_node {
    uint64_t limit_bytes; /* the node's memory limit; 0: too large to matter */
    bool is_load_wanted;  /* the core's effect CLUSTER_MEASURE_LOAD still awaits its answer */
    struct sim_export export;
    struct sim_import import;

    /* The remaining fields are for the checkers, and survive a restart of the node. */
    /* Each of these identifies the planner's goal (`shape_world.goal`) during one slot move: the
     * last move that the planner ordered for this node, and the last move in which this node let
     * the target take the slots. */
    uint64_t step_goal, granted_goal;
    bool moves_for_memory;  /* the same as the next, but not for traffic */
    bool moves_for_balance; /* the planner's last step for this node moves slots to balance load */
    /* The slots that this node has allowed the target of a still running migration to take over. */
    struct slot_set granted;
    bool has_granted_for_balance;
    bool is_placed_by_plan;   /* the planner has told this node to move to another shard */
    bool was_placed_by_order; /* An operator has at some time told this node to change its shard. */
};

struct shape_world {
    /* The simulated data size of each slot, whichever shard has the slot; owned. NULL: each slot
     * has SLOT_BYTES. */
    uint64_t *slot_bytes;
    uint32_t *slot_cpu; /* owned; the microseconds per second of each slot. NULL: all are idle */
    uint64_t exports;   /* the number of slot exports ordered so far */
    /* A bit for each slot that the simulation writes to; set once a migration has granted that slot
     * to its target. */
    uint64_t exported;
    /* For each slot that the simulation writes to, the last write before a migration allowed its
     * target to take over the slot. */
    uint32_t exported_writes[SAMPLE_SLOTS];
    uint64_t steps, slots_moved;
    uint64_t spreads;  /* how many of `steps` were failovers that spread the primaries */
    time_us spread_us; /* when the planner last used a failover to spread primaries over hosts */

    /* The remaining fields are for the invariant checkers. */
    time_us began_us; /* when the wanted numbers of shards and replicas were declared */
    /* The last time at which a slot changed its owner, a node changed its role, or a shard's state
     * of being filled with slots or leaving the cluster changed. */
    time_us changed_us;
    time_us load_changed_us; /* when a slot's size or a memory limit last changed */
    time_us unreplicated_us; /* the last time at which the wanted number of replicas was zero */
    uint64_t pause_version;
    time_us paused_us;
    /* Owned; for each slot, when it last moved to balance the shards. NULL: no slot has moved for
     * that reason. */
    time_us *balanced_us;
    /* The metadata version that last changed the wanted number of shards, or began a new shard. */
    uint64_t goal;
    /* The slots that have moved since the planner last got a new goal (see `goal`). */
    struct slot_set moved;
    /* Pinned slots, memory limits, slots that change their size or an operator's slot moves have
     * hindered the planner, so shards may end up uneven. */
    bool was_hindered;
    bool may_shrink;
    bool has_measured; /* some node has measured its load */
    bool is_judged;    /* this run has checked that the wanted shards and replicas are reached */
    /* The function that tests whether the cluster has settled. It is set when the outcome of a
     * simulation run is checked. */
    sim_condition has_settled;
};

#endif
