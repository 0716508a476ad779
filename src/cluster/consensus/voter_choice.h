/* Which members should vote, and the next safe step towards that: a pure function of the leader. */
#ifndef EIR_CLUSTER_CONSENSUS_VOTER_CHOICE_H
#define EIR_CLUSTER_CONSENSUS_VOTER_CHOICE_H

#include "cluster/consensus/value.h"

/* Changes that only improve the voters wait so long, so that a rolling restart causes none. */
#define VOTER_IMPROVEMENT_WAIT_MS 60000
/* More voters survive more, so they wait only until members have stopped coming and going. */
#define VOTER_GROWTH_WAIT_MS 3000

enum member_health {
    MEMBER_HEALTHY,
    MEMBER_STOPPING, /* shutting down, and still voting */
    MEMBER_FAILED,   /* not heard by the leader for 2.5 heartbeat timeouts, or replaced */
};

/* A voter that is not among the members counts as failed. */
struct voter_prospect {
    struct voter_identity identity;
    enum member_health health;
    uint32_t zone, host; /* equal numbers for equal zones and hosts */
    bool is_silent;      /* suspected right now, whatever its health */
    bool is_witness;
    bool is_primary;
    bool is_spare; /* the declared shape does not need it, so it may be removed at any time */
};

struct voter_choice {
    const struct voter_config *config; /* committed */
    struct voter_identity leader;
    const struct voter_prospect *members;
    size_t member_count;
    time_ms stable_for_ms; /* since members, their health or the leader last changed */
};

enum voter_step_type {
    VOTERS_STAY,
    VOTERS_CHANGE,    /* propose `config` */
    VOTERS_HAND_OVER, /* the leader must go first: consensus_hand_over to `successor` */
};

struct voter_step {
    enum voter_step_type type;
    struct voter_config config;
    struct voter_identity successor; /* no identity: any voter */
};

/* Takes time in proportion to the number of members. */
struct voter_step voter_choice_next(const struct voter_choice *choice);
/* All voters of a new group at once. `config` has the leader, who stays. */
struct voter_config voter_choice_first(const struct voter_choice *choice);

#endif
