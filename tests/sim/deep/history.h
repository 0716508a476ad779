/* Histories of the deep simulator: a cluster and faults chosen by a seed, with an audit after each
 * fault. */
#ifndef EIR_TESTS_DEEP_HISTORY_H
#define EIR_TESTS_DEEP_HISTORY_H

#include "faults.h"
#include "ledger.h"
#include "scripts.h"

enum history_mode { HISTORY_ANY_MODE, HISTORY_CLASSIC, HISTORY_CONSENSUS };

struct history_plan {
    uint64_t seed;
    /* The scripted scenario to run, or NULL. If it is set, the run ignores all other fields of this
     * struct except `seed` and the trace setting. */
    const struct script *script;
    enum history_mode mode;
    uint64_t kinds; /* a bit for each row of `faults` that may be chosen */
    /* Selects the single fault of a simulated run: what happens to which node at which step.
     * POINT_ANY: the run is not limited in this way. */
    unsigned point;
    bool reshapes;        /* the faults happen while the planner changes the cluster's shape */
    bool has_outage;      /* the run's only fault is an outage, as sim/outage/outage.h defines it */
    bool draws_outages;   /* whether one run in eight, chosen by its seed, simulates an outage */
    bool takes_backups;   /* a simulated tool takes backups during the faults */
    bool reads_when_down; /* this field and the following are explained in deep_options */
    bool has_names;
    bool hides_cluster;
    bool pins;
    bool has_proxy;
    bool has_credential;
    bool has_documents;
    bool has_queries, reads_replicas;
    bool is_tight, offloaded_stands;
    bool has_sync_clients;
    bool stays_asynchronous;
    bool restores;
    /* The run moves a standalone server's data into a cluster (way_in.c). Of the other fields, only
     * the seed and the trace apply. */
    bool moves_in;
    /* If set, the run simulates a migration from Redis (from_redis.c), and ignores all other fields
     * of this struct except `seed` and the trace setting. */
    bool is_from_redis;
    /* The run has an active cluster and its standby (standby.c). Of the other fields, only the
     * seed, the trace, `cluster_plant` and `story` apply. */
    bool has_standby;
    const char *story; /* the names of its episodes, with commas; NULL: the seed draws them */
    bool shares;
    bool snapshot_iterators_miss;
    bool discards_silently;
    bool keeps_id;
    bool counts_expired_hold;
    bool parts_count_all_slots, skips_stale_keys, misses_edits;
    enum cluster_plant cluster_plant;
    enum proxy_plant proxy_plant;
    enum deep_trace trace;
};

struct history_result {
    char why[600];      /* describes the violated invariant; empty if none was violated */
    char invariant[64]; /* the violated invariant's name: `why` up to its first colon */
    uint64_t digest;
    unsigned episodes;
    /* For a series of runs that inject a fault at each step of an operation in turn: true if no
     * later step is left to try. */
    bool is_past_last_step;
    struct ledger_counts counts;
    struct outage_counts outage;
    uint64_t restores, failed_restores;
    uint64_t shared_changes; /* acknowledged changes of shared settings */
};

void history_run(const struct history_plan *plan, struct history_result *result);

#endif
