/* Outages: the check of liveness that both simulators share. Nodes fail, and return late, empty or
 * never. Nobody sends a command while the table of recovery promises service.
 *
 *   outage.c    what happens to the nodes
 *   recover.c   the steps of `eir-cli --cluster recover`
 *   check.c     the invariants
 *   truth.c     what has become of nodes, shards and voters
 *   knowledge.c what the voters can know of absent primaries, and of the age of copies
 *   oracle.c    the table
 */
#ifndef EIR_TESTS_SIM_OUTAGE_OUTAGE_H
#define EIR_TESTS_SIM_OUTAGE_OUTAGE_H

#include "cluster/cluster.h"

#define OUTAGE_NODES_MAX 32

/* The rows of the recovery table in docs/internals/elections.md. The values 1 to 6 equal the row
 * numbers there. */
enum outage_row {
    TABLE_SAME_PRIMARY,
    TABLE_ALL_HEARD,
    TABLE_ALL_EMPTY,
    TABLE_COMPLETE,
    TABLE_UP_TO_DATE,
    TABLE_OLD,
    TABLE_OTHER,
    TABLE_IN_SYNC,
    TABLE_COUNT
};

struct outage_settings {
    unsigned node_count;
    time_ms node_timeout_ms, silence_timeout_ms;
    time_ms disk_ms; /* the extra time that a recovery may take because of slow saves */
    enum loss_policy accept_loss;
    bool has_consensus, has_names;
    bool keeps_files, has_aof, syncs_every_write;
    bool is_idle;           /* no client writes during the outage, nor just before it */
    bool can_load_for_ever; /* the simulator can start a node that never finishes loading */
};

enum outage_action {
    OUTAGE_CRASH,
    OUTAGE_POWER_OFF,
    OUTAGE_STOP,
    OUTAGE_HANG,
    OUTAGE_RESUME,
    OUTAGE_START,
    OUTAGE_START_LOADING, /* the node starts, but does not finish loading */
    OUTAGE_START_EMPTY,   /* the node starts without its data files */
    OUTAGE_START_WIPED,   /* the node starts after losing all its files */
    OUTAGE_ABANDON,
    OUTAGE_SERVE_EMPTY,
    OUTAGE_TAKEOVER,
    OUTAGE_FORCE,
    OUTAGE_RECOVER, /* send a node CLUSTER RECOVER for its own shard */
    OUTAGE_ACTION_COUNT
};

/* Returns the id of the node's primary, or its own id if it has none. The action OUTAGE_RECOVER
 * passes this id to CLUSTER RECOVER. */
const struct node_id *outage_primary_id(const struct cluster *core);

struct outage_process {
    const struct cluster *core; /* borrowed; the node's cluster core, or NULL if it is down */
    time_ms local_ms;
};

/* The callbacks through which an outage test drives a simulator. Each gets `context` as its first
 * argument. */
struct outage_world {
    struct outage_settings settings;
    void *context;
    /* Runs the simulation for `duration_ms`. Returns false if an invariant is violated. */
    bool (*run)(void *context, time_ms duration_ms);
    struct outage_process (*look)(void *context, unsigned who);
    /* Returns a measure of how many writes the node holds in memory. Each simulator may choose its
     * own unit. */
    uint64_t (*count_writes)(void *context, unsigned who);
    void (*act)(void *context, unsigned who, enum outage_action action);
    void (*forget)(void *context, unsigned who, const struct node_id *id);
    /* Called when a recovery or the operator has accepted the loss of the writes that only node
     * `who` has. This callback may be NULL. */
    void (*give_up)(void *context, unsigned who);
    /* Swaps the addresses of two nodes that are down. This callback may be NULL. */
    void (*swap)(void *context, unsigned a, unsigned b);
    void (*note)(void *context, const char *text);
    void (*fail)(void *context, const char *invariant, const char *text);
};

struct outage_counts {
    uint64_t outages, operated;
    uint64_t healed[TABLE_COUNT]; /* shards that served again by themselves */
};

struct outage_result {
    struct outage_counts counts;
    /* A bit for each node removed by CLUSTER FORGET. These must stay down; all others run again. */
    uint32_t forgotten;
    bool is_alone; /* only one node is left, so the cluster may stay out of consensus mode */
    bool has_only_stops;
};

/* Simulates the outage that `seed` determines. At the call, the cluster must be healthy and its
 * replicas in sync. */
struct outage_result outage_play(const struct outage_world *world, uint64_t seed);
void outage_counts_add(struct outage_counts *sum, const struct outage_counts *counts);
void outage_counts_print(const struct outage_counts *counts);

#endif
