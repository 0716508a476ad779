/* The recovery rules: one pure function decides which node serves a shard that has lost its
 * primary's process, with which data, and when (docs/internals/design.md, 12). group/recovery.c
 * gathers the function's input and acts on its result. */
#ifndef EIR_CLUSTER_ELECTION_RECOVERY_RULES_H
#define EIR_CLUSTER_ELECTION_RECOVERY_RULES_H

#include "cluster/codec/eir_messages.h"
#include "cluster/consensus/value.h"
#include "cluster/state/inputs.h"
#include "cluster/state/recovery_wait.h"
#include "cluster/state/tenure_report.h"

/* The time within which running nodes connect and answer. A recovery waits this long, because the
 * first node to answer need not have the most data. */
#define RECOVERY_GRACE_MS 1000
/* How long a recovery waits for a node that may have much more data: enough for a reboot. */
#define LOSS_PATIENCE_MS 60000

enum presence { COPY_UNHEARD, COPY_LOADING, COPY_HEARD, COPY_GONE };

/* What the recovery rules know about one node of a shard and its data. */
struct copy {
    struct node_id id;
    enum presence presence;
    bool is_primary;
    /* The node crashed while loading its data, so recovery treats it as absent even while it
     * answers. */
    bool has_crashed_load;
    bool is_in_set;      /* the node's current or an earlier process is in the in-sync set */
    bool is_set_process; /* the node's current process is in the in-sync set */
    /* The following fields are valid only for a node that answers (COPY_HEARD). */
    struct position position;
    /* The node has keys that cannot be compared with the primary's, so `position` is empty. */
    bool is_incomparable;
    bool is_below_minimum; /* the node's data predate a slot move to its shard, and lack keys */
    /* The node still has every write that it acknowledged as a primary or in the in-sync set. */
    bool is_complete;
    bool is_eligible;    /* the node is a replica that may be a candidate in an ordinary election */
    bool is_up_to_date;  /* the replica's data are recent enough for a fast failover */
    bool is_recent;      /* the voters know of no write that the node has missed */
    bool may_stand;      /* the node can be promoted automatically */
    bool needs_election; /* the node is a Valkey replica: it needs its primary marked FAIL */
};

/* What the reachable voters remember of a shard whose primary is absent. The struct is empty unless
 * those voters are a majority. */
struct voter_answers {
    unsigned count, majority;
    struct tenure_report reports[VOTERS_MAX]; /* each voter's report on the absent primary */
    bool has_missed_writes; /* some voter knows that the candidate for promotion lacks writes */
};

struct recovery_case {
    /* The state of each node of the shard; borrowed. One node is the primary, and at least one
     * answers. */
    const struct copy *copies;
    size_t count;
    struct voter_answers voters;
    enum loss_policy policy;
    /* Whether the shard's recovery may postpone an eligible replica's election; not in classic
     * mode. */
    bool can_hold_election;
    bool has_in_sync_set;
    /* A quorum of voters is reachable. If the primary is absent, the quorum has also marked it as
     * failed. */
    bool has_quorum;
    bool keeps_files;    /* some node of the shard has an AOF or save points */
    bool misses_volume;  /* the primary has a member name, and has restarted without its files */
    bool is_behind_stop; /* the primary was stopped before this replica had caught up with it */
    /* How long the shard's recovery has waited to choose a primary. Periods without a quorum, and
     * waits that have no deadline, do not count. */
    time_ms waited_ms;
    time_ms deferred_ms; /* time spent waiting for the node with most data to take over */
    time_ms quiet_ms;    /* the time since the number of nodes that answer last rose */
    /* Of the shard's nodes that are not heard from, the shortest time for which one has been
     * absent. */
    time_ms absent_ms;
    time_ms node_timeout_ms, silence_ms;
    enum cluster_plant TEST_FIELD(plant);
};

/* The cases that a shard's recovery distinguishes: first the rows of the table in
 * docs/internals/elections.md, then the cases of a shard with an in-sync set. */
enum recovery_row {
    ROW_ALL_HEARD = 1,
    ROW_NO_DATA,
    ROW_COMPLETE_PRIMARY,
    ROW_CURRENT_REPLICA,
    ROW_OLD_COPY,
    ROW_OTHER,
    ROW_SET_PROCESS,  /* a member of the in-sync set becomes primary, and that set is kept */
    ROW_SET_COMPLETE, /* a node with every synchronous write starts a new in-sync set */
    ROW_SET_LOST,     /* no node is known to have every synchronous write */
};

struct recovery_verdict {
    enum recovery_row row;
    enum recovery_reason reason; /* with RECOVERY_PROMOTES, `node` becomes the primary */
    const struct copy *node;     /* the node to promote or to wait for, or NULL */
    time_ms left_ms; /* the time left until this recovery decision expires, or TIME_NEVER */
    /* Promoting `node` may lose writes, because other nodes may have more data. */
    bool gives_up;
};

struct recovery_verdict recovery_decide(const struct recovery_case *shard);
/* Whether a node has loaded or received anything of its shard, even if no key is left of it. */
bool recovery_has_history(const struct position *position);
/* Whether the node `copy` may hold writes that are lost if the node `winner` becomes the
 * primary. */
bool recovery_may_have_more(const struct copy *copy, const struct copy *winner);

#endif
