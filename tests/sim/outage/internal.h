/* Declarations shared by the source files of the outage simulation. All times count from the start
 * of the outage. */
#ifndef EIR_TESTS_SIM_OUTAGE_INTERNAL_H
#define EIR_TESTS_SIM_OUTAGE_INTERNAL_H

#include "base/ensure.h"
#include "cluster/group_view.h"
#include "cluster/view.h"
#include "sim/exemptions.h"
#include "sim/outage/oracle.h"

#define OUTAGE_POLL_MS  20
#define VALIDITY_FACTOR 10

#define NODES_EACH(outage, node)                                                                   \
    for (struct outage_node *node = (outage)->nodes;                                               \
         node < (outage)->nodes + (outage)->settings->node_count; node++)
#define SHARDS_EACH(outage, shard)                                                                 \
    for (struct outage_shard *shard = (outage)->shards;                                            \
         shard < (outage)->shards + (outage)->shard_count; shard++)

struct outage_copy {
    bool exists;
    struct data_epoch epoch;
    uint64_t offset, writes;
};

/* What a node has observed of the process that was last a shard's primary. */
enum sight { SIGHT_NONE, SIGHT_RUNS, SIGHT_RAN_UNTIL_CRASH, SIGHT_FAILED };

/* What the outage checker knows of one node. While the node is down, its last observed state is
 * kept. */
struct outage_node {
    unsigned who;
    struct node_id id;
    const struct cluster *core; /* the node's cluster core; borrowed; NULL: the node is down */
    struct outage_shard *shard; /* the node's shard; borrowed; NULL: it is in none with slots */
    struct outage_copy copy;
    /* The node itself knows that it is in `shard`. A node that replaces a lost member knows that
     * only after it is admitted. */
    bool is_placed;
    bool hangs, is_powered_off, is_heard, serves, was_struck, was_wiped;
    /* When `is_heard` last changed. That flag means that the node runs and has finished loading. */
    time_ms heard_ms;
    /* The time until which peers may reject this node as a duplicate of its previous process, which
     * ended in a power loss. */
    time_ms doubted_until_ms;
    uint64_t in_sync_incarnation;
    /* What has happened to the node since it last served, or replicated from a primary that
     * served. */
    bool has_lost_power, has_lost_files, has_crashed;
    /* The numbers of two of the node's processes: the last that a fault has hit, and the last that
     * was stopped cleanly. `struck_ms` is the time of that fault. */
    uint64_t struck_incarnation, stopped_incarnation;
    time_ms struck_ms;
    /* A process of the node has crashed while loading its data, and no process has finished loading
     * since. */
    /* `has_marked_load` is set if nodes.conf is certain to record that the node crashed while
     * loading. */
    bool has_crashed_load, has_marked_load;
    bool may_have_missed; /* some voter may hold that this node has missed writes */
    /* For how long this voter has at least seen each node's shard take writes without that node,
     * indexed by node. */
    time_ms counted_ms[OUTAGE_NODES_MAX];
    struct {
        time_ms started_ms, unstreamed_ms;
        bool has_loaded, has_streamed, is_stopping;
        bool was_replica; /* the process has been a replica since it last served as a primary */
        /* When the process last had the replication stream of a serving primary. */
        time_ms streamed_ms;
        /* The replication link's time of last activity, as recorded when this process last hung.
         * While the link still shows that time, the resumed process has received nothing. */
        time_ms hung_link_ms;
        /* The tenure of the primary that this process last replicated from; 0: none. */
        unsigned tenure;
        /* Since when the rules of the recovery table (enum outage_row) may allow this node to
         * serve; 0: they do not. */
        time_ms allowed_ms;
        enum outage_row allowed_row;
        /* A bit for each node of the shard that was silent at some time since the recovery rules
         * began to allow this node to serve (`allowed_ms`). */
        uint32_t unheard;
    } process;
};

struct outage_shard {
    unsigned slot;          /* one of the shard's slots */
    struct node_id primary; /* the shard's primary with the highest epoch that any node has seen */
    uint64_t epoch;
    struct {
        uint64_t version, incarnation;
        /* When the primary's tenure began, and when that primary's process last ran. */
        time_ms began_ms, ran_ms;
        enum sight sights[OUTAGE_NODES_MAX];
        bool was_voter[OUTAGE_NODES_MAX]; /* when that process last ran */
    } last;                               /* the shard's latest tenure in the metadata */
    bool has_in_sync_set;
    /* A member of the in-sync set has lost its disk, and the cluster has not yet admitted the
     * fresh node that replaces it. */
    bool has_wiped_member;
    /* Since the shard last served, its primary was back from a crash or a power loss while a
     * replica with a higher offset ran. */
    bool has_replica_ahead;
    bool is_served;
    /* Borrowed; the node that last served the shard. NULL: its process has ended. */
    struct outage_node *server;
    struct node_id server_id;
    unsigned tenure;           /* counts the changes of the process that serves the shard */
    struct outage_copy served; /* the final data of the last node that served the shard */
    /* Two earlier values of `served`, the data of the shard's primary, taken some seconds apart.
     * The second entry is the older. */
    struct outage_copy earlier[2];
    time_ms earlier_ms;
    uint64_t seen_writes; /* `served.writes` at the last poll */
    time_ms written_ms;   /* when that last rose */
    time_ms began_ms;     /* when the shard's latest primary began to serve */
    struct oracle_answer due;
    time_ms due_since_ms, overhead_ms;
    /* The most time that the shard can have counted towards a recovery timeout. */
    time_ms waited_ms;
    time_ms quorum_ms; /* when the shard last had a quorum while it waited for recovery */
    time_ms unserved_ms;
    /* The part of the shard's time without service (`unserved_ms`) in which too few voters were
     * available to elect a better replica. */
    time_ms unelected_ms;
};

struct outage {
    const struct outage_world *world;       /* borrowed; the interface to the simulated cluster */
    const struct outage_settings *settings; /* borrowed; the simulated cluster's settings */
    struct outage_node nodes[OUTAGE_NODES_MAX];
    struct outage_shard shards[OUTAGE_NODES_MAX];
    unsigned shard_count;
    time_ms now_ms;
    time_ms changed_ms; /* when a node last came or went */
    uint64_t group_number, version;
    struct voter_config voters; /* the voters in the newest committed metadata (`version`) */
    /* A bit for each kind of action, such as a stop or a power cut, that this outage has used. */
    unsigned actions;
    bool shuffles; /* after this outage, the nodes restart at each other's addresses */
    bool is_operated, has_failed;
    struct outage_result result;
};

static inline bool outage_node_runs(const struct outage_node *node)
{
    return node->core != NULL && !node->hangs;
}

/* truth.c: tracks what has really become of the nodes, shards and voters. */
void truth_find_shards(struct outage *outage);
void truth_refresh(struct outage *outage);
void truth_note_service(struct outage *outage, struct outage_node *server);
/* Returns the simulated node with this id, or NULL. */
struct outage_node *truth_find_node(struct outage *outage, const struct node_id *id);
bool truth_has_quorum(struct outage *outage);
bool truth_allows_rescue(struct outage *outage);
/* Whether, in classic mode, an absent replica has received votes to replace the shard's primary,
 * and so may have won that election. */
bool truth_awaits_candidate(struct outage *outage, const struct outage_shard *shard);
/* The same, if that replica has in fact won, but no running node knows that: it failed before they
 * had heard of it, or they did before they had saved it. */
bool truth_has_unknown_winner(struct outage *outage, const struct outage_shard *shard);
bool truth_has_more(const struct outage_copy *a, const struct outage_copy *b);
/* Whether `node` has already synced from `winner`, the shard's new primary. A replica can sync, and
 * get that primary's first writes, between two of the simulator's polls of the nodes. */
bool truth_has_synced_from(const struct outage_node *node, const struct outage_node *winner);
/* Returns the facts that decide a shard's recovery, for the best or the worst case: some facts
 * depend on which packet or save came first. A shard must serve by the time that the worst case
 * gives, and must not serve before the best case allows it. */
struct oracle_shard truth_of_shard(struct outage *outage, const struct outage_shard *shard,
                                   bool at_best);

/* knowledge.c: what the voters can know about absent primaries and the age of each node's data. */
void knowledge_refresh(struct outage *outage);
void knowledge_note_action(struct outage *outage, struct outage_node *node,
                           enum outage_action action);
bool knowledge_has_failed(struct outage *outage, const struct outage_shard *shard, bool at_best);
bool knowledge_is_recent(struct outage *outage, const struct outage_node *node, bool at_best);
/* Whether the node has crashed while loading its data. If so, its shard treats it as absent during
 * its next attempt to load. */
bool knowledge_has_crashed_load(const struct outage *outage, const struct outage_node *node,
                                bool at_best);

/* Begins to watch a healthy cluster (outage.c). */
void outage_init(struct outage *outage, const struct outage_world *world);

/* Running and checking an outage (check.c). */
/* Runs the simulation for OUTAGE_POLL_MS, and checks the invariants. */
void outage_step(struct outage *outage);
void outage_act(struct outage *outage, struct outage_node *node, enum outage_action action);
bool outage_is_over(struct outage *outage); /* whether all shards serve requests again */
void outage_fail(struct outage *outage, const char *invariant, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* The simulated steps of `eir-cli --cluster recover` (recover.c). */
/* Whether recovery is possible: each shard has a reachable node that knows its replication
 * position. */
bool outage_can_recover(struct outage *outage);
void outage_recover(struct outage *outage);

#endif
