/* A pure function with which the leader chooses the members that should vote, and the next safe
 * change towards that set of voters. */
#ifndef EIR_CLUSTER_CONSENSUS_VOTER_CHOICE_H
#define EIR_CLUSTER_CONSENSUS_VOTER_CHOICE_H

#include "base/test_hooks.h"
#include "cluster/consensus/value.h"

/* The delay before voters are chosen anew after roles change, so a rolling restart changes none. */
#define VOTER_IMPROVEMENT_WAIT_MS 60000
/* The smallest number of voters that keeps a quorum when any one of them fails. */
#define VOTERS_FLOOR 3u

/* The states of health are ordered from the best voter to the worst. */
enum member_health {
    MEMBER_HEALTHY,
    MEMBER_STOPPING, /* the member is shutting down, but still votes */
    /* The leader has not heard from the member for 2.5 heartbeat timeouts. The member may
     * return. */
    MEMBER_FAILED,
    MEMBER_REMOVED, /* the member is leaving the cluster, so it loses its vote in any case */
};

/* A member that may be chosen as a voter. A current voter that is missing from the list of these
 * members counts as removed from the cluster. */
struct voter_prospect {
    struct voter_identity identity;
    enum member_health health;
    uint32_t zone, host; /* numbers that identify the member's zone and host */
    bool is_silent;      /* the member seems down right now, even if `health` is good */
    bool is_unsynced;    /* the member is a replica that has not synced, so it cannot take over */
    bool is_witness;
    bool is_primary;
    /* The declared shape does not need this member, so it may be removed at any time. */
    bool is_spare;
};

struct voter_choice {
    const struct voter_config *config; /* the committed configuration of voters */
    struct voter_identity leader;
    const struct voter_prospect *members;
    size_t member_count;
    time_ms stable_for_ms; /* time since the members, their health or the leader last changed */
    bool has_one_owner;    /* one shard owns all slots, so one node could serve alone */
    bool prefers_replicas; /* cluster-voter-preference prefers replicas as voters */
    bool TEST_FIELD(sole_voter_stays);
};

enum voter_step_type {
    VOTERS_STAY,
    VOTERS_CHANGE, /* the leader should propose the new set of voters in `config` */
    /* The voter to remove is the leader, so first call consensus_hand_over for `successor`. */
    VOTERS_HAND_OVER,
};

struct voter_step {
    enum voter_step_type type;
    struct voter_config config;
    /* The voter that is to become the leader; all zero: any voter. */
    struct voter_identity successor;
};

/* Chooses the next change to the set of voters, in time linear in the number of members. */
struct voter_step voter_choice_next(const struct voter_choice *choice);
/* Chooses all voters of a new group at once. `config` has the leader, which stays a voter. */
struct voter_config voter_choice_first(const struct voter_choice *choice);

#endif
