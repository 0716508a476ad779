/* The planner: a pure function from the metadata, the members' health and their memory to the next
 * steps towards the shape (docs/internals/planner.md).
 *
 * It keeps nothing between two calls. What must outlast a step, or a leader, is in the metadata. */
#ifndef EIR_CLUSTER_PLANNER_PLANNER_H
#define EIR_CLUSTER_PLANNER_PLANNER_H

#include "base/test_hooks.h"
#include "cluster/consensus/in_sync_set.h"
#include "cluster/planner/messages.h"
#include "cluster/planner/plan.h"

enum planner_health {
    HEALTH_UP,
    /* The node is silent or stopping. It may be back soon, so it is not replaced yet. */
    HEALTH_DOWN,
    HEALTH_LOST, /* the member has been down for so long that another node takes its place */
};

struct planner_member {
    enum planner_health health;
    /* Numbers that identify the member's zone and host. Zone 0 means that the member has no
     * zone. */
    uint32_t zone, host;
    bool is_voter;
    bool is_synced; /* a replica that has its primary's data, and follows its stream */
    /* The member is moving slots or failing over, or has yet to report that it is not. */
    bool is_busy;
    bool has_open_slot; /* has a MIGRATING or IMPORTING slot, which an operator must close */
    /* The member is still saving the keys of imported slots to disk. The planner goes on with its
     * steps meanwhile, but does not report the state "ok". */
    bool saves_imports;
    bool has_keys;
    bool refuses_failover; /* the member has cluster-replica-no-failover set */
    bool has_disk_alarm;   /* the member's disk is failing; as a primary it would step down */
    bool has_load;         /* `load` is current, and for a primary so are the sizes of its slots */
    uint32_t pinned;       /* a hash of the member's cluster-pinned-databases; 0: it pins none */
    struct member_load load;
};

struct planner_input {
    const struct metadata *metadata;
    const struct planner_member *members; /* one entry for each member, in the metadata's order */
    const struct slot_load *slot_loads; /* of all slots; NULL if no member has reported its load */
    bool versions_differ;
    uint32_t pause_left_s;
    /* Where the planner's search for better placements begins. In a large cluster one call does not
     * look at every shard, so this number should differ from call to call. */
    unsigned rotation;
    bool is_calm; /* for a while no shard has changed, and no member has failed or returned */
    bool has_traffic_lasted; /* for a while all plans had uneven traffic, and no slot has moved */
    /* Deliberate bugs that the simulator must find: see enum cluster_plant. */
    bool TEST_FIELD(first_slots_fill), TEST_FIELD(leaving_changes), TEST_FIELD(ignores_pins);
    bool TEST_FIELD(primaries_swing);
};

/* Plans the next steps towards the wanted shape. No two steps touch the same shard. The caller
 * destroys the plan. */
struct plan *planner_plan(const struct planner_input *input);

/* Returns the wanted numbers of shards and replicas. If none were declared, returns the number of
 * shards that have slots, and the number of replicas that most of them have or that the cluster was
 * formed with. */
struct shape_size planner_wanted_size(const struct metadata *metadata);

#endif
