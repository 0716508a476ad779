/* The state of planning in one node, and what the files around the planner share. From the top:
 *
 *   shape_orders.c   operators' commands about the shape
 *   planning.c       the leader plans, and begins the steps
 *   steps.c          a member carries a step out
 *   member_reports.c members tell the leader what it cannot see; the planner's input */
#ifndef EIR_CLUSTER_GROUP_PLANNING_H
#define EIR_CLUSTER_GROUP_PLANNING_H

#include "cluster/group/internal.h"
#include "cluster/planner/planner.h"

#define ASKERS_MAX 8
#define RESTING_MS 600000 /* how long the planner waits before it moves the same slot again */

/* What this node has heard from a member, and what it has asked of it. */
struct report_row {
    struct node_id node;
    uint64_t incarnation; /* identifies the member's process, which the other fields describe */
    struct member_state state;
    time_ms state_ms; /* when the member's report in `state` arrived; 0: no report yet */
    struct member_load load;
    uint64_t load_revision;
    time_ms load_ms;
    time_ms asked_ms;
    /* The revision of the member's shard when the planner last gave the member a step to carry out.
     * The member then counts as busy until `step_until_ms`. */
    uint64_t step_revision;
    time_ms step_until_ms, step_pause_ms;
    /* The move of a shard's last slot is delayed. The delay began at this revision of the shard. */
    uint64_t last_slot_revision;
    time_ms last_slot_due_ms;
};

/* The start of a timed period, such as a pause of the planner: the metadata version that began it,
 * and when this node first saw that version. */
struct period {
    uint64_t version;
    time_ms began_ms;
};

struct planning {
    /* Owned; what each member has reported, in the order of the members in the committed metadata.
     * May be NULL. */
    struct report_row *rows;
    size_t row_count;
    struct slot_load *slot_loads; /* of all slots; owned; NULL until a member reports its load */
    struct period pause, resting;
    /* The time since a shard last changed, or this leader last tried a planned failover. */
    struct period calm;

    /* The next fields track this node's reports of its own state and load to the planner. */
    struct member_state told;
    struct node_id told_leader;
    /* When this node last reported its state to the planner; 0: nothing to report. */
    time_ms told_ms;
    struct node_id askers[ASKERS_MAX]; /* the nodes that wait for this node's load report */
    unsigned asker_count;
    /* The version of the shard's metadata when this node began to measure its load. */
    uint64_t measured_revision;
    uint64_t measured_maxmemory_bytes; /* this node's maxmemory at its last load report */

    /* The following fields are used only while this node is the consensus leader. */
    time_ms planned_ms;
    bool is_due;
    unsigned rotation;
    time_ms uneven_ms;      /* since when all plans have had uneven traffic; 0: the last had none */
    uint64_t logged_digest; /* a digest of the plan's state and reason, as last logged */
};

/* --- member_reports.c --- */
void member_reports_on_message(struct cluster *cluster, struct peer *sender,
                               const struct group_message *message);
/* Returns the state that the member has reported, or NULL if it has not reported lately. */
const struct member_state *member_reports_find_state(const struct cluster *cluster,
                                                     size_t member_index);
struct report_row *member_reports_row(struct cluster *cluster, const struct node_id *node);
/* Requests a report for the planner from each member whose last report is missing or older than
 * `since_ms`. With `wants_loads`, this applies to the members' load figures. Returns true if an
 * answer is still awaited. */
bool member_reports_ask(struct cluster *cluster, bool wants_loads, time_ms since_ms);
/* Asks the members whose state reports are missing or older than `since_ms`; their load is not
 * requested. Returns true if an answer is still awaited. */
bool member_reports_ask_anew(struct cluster *cluster, time_ms since_ms);
time_ms member_reports_load_period_ms(const struct cluster *cluster);
bool member_reports_is_busy(const struct cluster *cluster);
bool member_reports_is_synced(const struct cluster *cluster);
uint32_t member_reports_pause_left_s(const struct cluster *cluster);
/* Returns a plan, which the caller destroys. A member that has not reported counts as busy if
 * `is_to_act`, and as idle in a plan that is only shown. */
struct plan *member_reports_plan(const struct cluster *cluster, bool is_to_act);

/* --- steps.c --- */
void steps_on_message(struct cluster *cluster, const struct peer *sender, struct bytes body);
void steps_carry_out(struct cluster *cluster, const struct step_message *step);

#endif
