/* Whether a replica may take over from its primary (docs/internals/elections.md). */
#ifndef EIR_CLUSTER_STATE_ELIGIBILITY_H
#define EIR_CLUSTER_STATE_ELIGIBILITY_H

#include "base/units.h"

struct cluster;
struct peer;

/* Every reason why a replica does not stand. The tree's check limits their number. */
enum obstacle {
    OBSTACLE_NONE,
    /* The replica is not eligible. eligibility_decide names the first of these that applies. */
    OBSTACLE_NO_SLOTS,
    OBSTACLE_OUTSIDE_SET,
    OBSTACLE_LOST_SET_DATA,
    OBSTACLE_STOPPING,
    OBSTACLE_NOT_SYNCED,
    OBSTACLE_DIVERGED,
    OBSTACLE_NO_FAILOVER,
    OBSTACLE_AGE_UNKNOWN,
    OBSTACLE_TOO_OLD,
    OBSTACLE_NO_METADATA,
    /* The replica is eligible, but must wait (election_obstacle). */
    OBSTACLE_PAUSED,
    OBSTACLE_NO_QUORUM,
    OBSTACLE_BEHIND_STOP,
    OBSTACLE_SIBLING_LOADS,
    OBSTACLE_BETTER_SIBLING,
    OBSTACLE_COUNT
};

/* What the replica would take over for, or why another node asks. The table in eligibility.c says
 * which obstacles count for each, and why. */
enum candidacy {
    CANDIDACY_FAILURE,     /* its own election, after its primary was marked FAIL */
    CANDIDACY_ANY_AGE,     /* the same, after a recovery has chosen it */
    CANDIDACY_PLANNED,     /* its own election, in a planned failover */
    CANDIDACY_FORCED,      /* its own election, by order */
    CANDIDACY_ANNOUNCED,   /* what bus headers and the cluster's view say of it */
    CANDIDACY_SUCCESSOR,   /* a voter or its primary relies on it to take over */
    CANDIDACY_RIVAL,       /* another replica asks whether to let it go first */
    CANDIDACY_LAST_RESORT, /* a recovery may choose it in place of an absent primary */
    CANDIDACY_RESTART,     /* its restarted primary may ask it to take over */
    CANDIDACY_COUNT
};

/* A Valkey replica does not tell whether it has synced. An offset above 0 proves it. */
enum synced { SYNCED_NO, SYNCED_UNKNOWN, SYNCED_YES };

struct candidate {
    enum synced synced; /* whether the replica has a position in this shard */
    bool has_diverged;
    bool is_stopping;
    bool refuses_failover;
    bool is_in_set, is_outside_set; /* both are false if the shard has no in-sync set */
    bool lacks_metadata;            /* the replica's release has no consensus mode, which is on */
    /* The rest matters only to the replica's own election after a failure. */
    bool has_primary_without_slots;
    bool is_primary_long_gone;  /* the primary has been silent for a node timeout */
    bool has_age;               /* the replica has had its primary's stream since it started */
    time_ms age_ms, age_max_ms; /* the limit is TIME_NEVER if there is none */
};

enum obstacle eligibility_decide(const struct candidate *candidate, enum candidacy candidacy);
/* Returns static text for logs and errors. */
const char *obstacle_text(enum obstacle obstacle);

/* Gathers what this node knows of a replica, which may be this node. Only an election finds out
 * whether the primary has slots. */
struct candidate candidate_of(const struct cluster *cluster, const struct peer *replica);
/* The age that cluster-replica-validity-factor allows; TIME_NEVER: any. */
time_ms candidate_age_max_ms(const struct cluster *cluster);
/* Whether eligibility_decide finds no obstacle in what candidate_of gathers. */
bool replica_is_eligible(const struct cluster *cluster, const struct peer *replica,
                         enum candidacy candidacy);
/* Whether the replica is this node or reachable, and is eligible as a successor. */
bool replica_can_succeed(const struct cluster *cluster, const struct peer *replica);

#endif
