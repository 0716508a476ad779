/* Who serves a shard that has lost its primary's process, with which data, and when: one pure
 * function (docs/internals/design.md, 12). group/recovery.c gathers its input and acts on it. */
#ifndef EIR_CLUSTER_ELECTION_RECOVERY_RULES_H
#define EIR_CLUSTER_ELECTION_RECOVERY_RULES_H

#include "cluster/codec/eir_messages.h"
#include "cluster/consensus/value.h"
#include "cluster/state/inputs.h"
#include "cluster/state/recovery_wait.h"
#include "cluster/state/tenure_report.h"

/* Running nodes connect and answer within this. The first to answer need not have the most. */
#define RECOVERY_GRACE_MS 1000
/* A machine reboots within this, so it is the wait for a node that may have much more data. */
#define LOSS_PATIENCE_MS 60000

enum presence { COPY_UNHEARD, COPY_LOADING, COPY_HEARD, COPY_GONE };

/* One node of the shard. */
struct copy {
    struct node_id id;
    enum presence presence;
    bool is_primary;
    bool has_left_address; /* it refuses connections, or another node answers there */
    bool has_crashed_load; /* so it is unheard, even while it answers */
    bool is_in_set;        /* some process of it is in the in-sync set, */
    bool is_set_process;   /* and it is the one that runs now */
    /* The rest holds only if it is heard. */
    struct position position;
    bool is_below_minimum; /* it lacks the keys of slots that were moved to the shard */
    bool is_complete;      /* it has all that it acknowledged, as the primary or in the set */
    bool is_eligible;      /* a replica that may stand in an ordinary election */
    bool is_up_to_date;    /* as for a fast failover */
    bool is_recent;        /* the voters have counted an age within the limit */
    bool has_aof;          /* the primary has loaded its AOF */
    bool may_stand;        /* it can be promoted by itself */
    bool needs_election;   /* a Valkey replica, for which its restarted primary has to fail */
};

/* The answers of all heard voters. There are none unless they are a majority. */
struct voter_answers {
    unsigned count, majority;
    struct tenure_report reports[VOTERS_MAX]; /* on the absent primary */
    time_ms age_ms;                           /* the highest count for one copy */
};

struct recovery_case {
    const struct copy *copies; /* borrowed; one is the primary, and at least one is heard */
    size_t count;
    struct voter_answers voters;
    enum loss_policy policy;
    bool can_hold_election; /* an eligible replica obeys a wait; in classic mode it does not */
    bool has_in_sync_set;
    bool has_quorum;     /* and it has marked a primary that is not heard as failed */
    bool keeps_files;    /* some node of the shard has an AOF or save points */
    bool misses_volume;  /* the primary is a named member that has lost its files */
    bool is_behind_stop; /* the primary was stopped before this replica had caught up with it */
    time_ms waited_ms;   /* with a quorum, under a bound */
    time_ms deferred_ms; /* the part of that in which the best copy was to take over */
    time_ms quiet_ms;    /* since the number of heard nodes last rose */
    time_ms absent_ms;   /* the shortest time for which a node has been unheard */
    time_ms node_timeout_ms, silence_ms;
    enum cluster_plant TEST_FIELD(plant);
};

/* The rows of the table in docs/internals/elections.md, then the outcomes with an in-sync set. */
enum recovery_row {
    ROW_ALL_HEARD = 1,
    ROW_NO_DATA,
    ROW_COMPLETE_PRIMARY,
    ROW_CURRENT_REPLICA,
    ROW_RECENT_COPY,
    ROW_OLD_COPY,
    ROW_OTHER,
    ROW_SET_PROCESS,  /* a process of the set takes over, and the set stays */
    ROW_SET_COMPLETE, /* a copy lacks no synchronous write, and becomes the set alone */
    ROW_SET_LOST,     /* none is known to have them all */
};

struct recovery_verdict {
    enum recovery_row row;
    enum recovery_reason reason; /* RECOVERY_PROMOTES: `node` serves */
    const struct copy *node;     /* the one that the reason is about, or NULL */
    time_ms left_ms;             /* until this verdict ends by itself; or TIME_NEVER */
    bool gives_up;               /* `node` serves without nodes that may have more */
};

struct recovery_verdict recovery_decide(const struct recovery_case *shard);
/* Whether a node has loaded or received anything of its shard, even if no key is left of it. */
bool recovery_has_history(const struct position *position);
/* Whether `copy` may hold writes that are lost if `winner` serves. */
bool recovery_may_have_more(const struct copy *copy, const struct copy *winner);

#endif
