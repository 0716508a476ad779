/* The kinds of fault that the deep simulator injects. A history is a few episodes, each of one
 * kind.
 *
 * An episode begins with the cluster at rest and the clients running. It injects its fault and lets
 * time pass. The history then heals the cluster and audits it. */
#ifndef EIR_TESTS_DEEP_FAULTS_H
#define EIR_TESTS_DEEP_FAULTS_H

#include "harm.h"
#include "sim/outage/outage.h"

#define POINT_ANY UINT32_MAX

struct episode {
    const struct fault *fault;
    unsigned group, slot; /* the group of keys that gets most requests, and its slot */
    unsigned primary;     /* the node that owns `slot` when the fault begins */
    /* Selects which fault hits which node at which step of a slot move. POINT_ANY: chosen at
     * random. */
    unsigned point;
    /* Set by the fault: the slot move ended before step number `point`, at which the fault was to
     * strike. */
    bool is_past_last_step;
    struct outage_counts outage; /* counts of simulated outages; set by the fault's code */
};

/* What a kind of fault requires of the simulated run in which it occurs. */
enum fault_need {
    NEEDS_AOF = 1,
    NEEDS_TWO_REPLICAS = 2,
    /* In classic mode the fault needs four shards, so that three remain after it has emptied
     * one. */
    NEEDS_FOUR_SHARDS = 4,
    /* The fault needs a cluster-silence-timeout far below the node timeout. */
    NEEDS_SHORT_SILENCE = 8,
    NEEDS_TO_BE_ALONE = 16, /* this fault must be the only one in its simulator run */
    NEEDS_TWO_SHARDS = 32,
    NEEDS_CONSENSUS = 64,
    NEEDS_LONG_LEASE = 128, /* the fault needs a long lease, and enough voters to lose two */
    /* The fault needs nodes with a cluster-member-name. Unless the simulator runs with --names, it
     * picks this fault only if no other is allowed. */
    NEEDS_NAMES = 512,
    /* The fault checks keys of its own, so it cannot run together with the restore of a backup,
     * which would delete them. */
    NEEDS_ITS_KEYS = 1 << 14,
    /* The fault moves slots even with one shard, so it cannot run in standalone client mode. */
    NEEDS_SLOT_MOVES = 1 << 20,
    /* The fault needs the nodes to keep their roles: changes by the planner would upset its fixed
     * sequence of steps. */
    NEEDS_FIXED_ROLES = 1024,
    NEEDS_SYNC = 1 << 15, /* the run must have clients that send synchronous commands */
    /* The simulated run must take no backups: the fault breaks leases, and a consistent backup of
     * all shards relies on them. */
    NEEDS_NO_BACKUP = 1 << 17,
    NEEDS_NO_SYNC = 1 << 16, /* the fault is not allowed with cluster-sync-copies or proxy-port */
    NEEDS_PROXY = 1 << 21,
    /* For a scripted scenario: the clients are paused, and have written nothing. */
    NEEDS_NO_KEYS = 1 << 22,
    NEEDS_TIGHT = 1 << 23, /* replicas must free their old data in a full sync */
    NEEDS_REPLICA_READS = 1 << 24,
};

struct fault {
    const char *name;
    void (*play)(struct deep *deep, struct episode *episode);
    unsigned weight; /* the relative frequency of this kind of fault */
    unsigned needs;
    enum harm harm;  /* for a fault that is a single failure of the primary: which failure */
    bool has_points; /* this kind of fault supports --sweep */
    /* The fault is planned maintenance, so clients of proxy-port may notice nothing but a delay. */
    bool is_planned;
};

extern const struct fault faults[]; /* the kinds of fault; a row without a name ends the table */
/* The fault in which nodes fail and return late, empty or never (sim/outage/outage.h). A run with
 * this fault has no other. */
extern const struct fault fault_outage;

/* Reports a violation unless the slot is served again within the time that an election may take.
 * In consensus mode, nothing is expected if too many voters are among the nodes that are `away`. */
void fault_expect_service(struct deep *deep, unsigned slot, node_set away);

/* syncs.c: faults during a slow full sync. */
void fault_change_shard(struct deep *deep, struct episode *episode);
void fault_files_of_two_shards(struct deep *deep, struct episode *episode);
void fault_bad_replica(struct deep *deep, struct episode *episode);
void fault_cut_with_replica(struct deep *deep, struct episode *episode);
void fault_move_past_replica(struct deep *deep, struct episode *episode);
void fault_slow_sync(struct deep *deep, struct episode *episode);
void fault_offload(struct deep *deep, struct episode *episode);
void fault_old_history(struct deep *deep, struct episode *episode);
void fault_short_pause(struct deep *deep, struct episode *episode);
void fault_force_full_syncs(struct deep *deep, unsigned primary, unsigned group);
/* Faults in which an address or a seed leads to an unexpected node (members.c). */
void fault_wipe(struct deep *deep, struct episode *episode);
void fault_reused_address(struct deep *deep, struct episode *episode);
void fault_fresh_nodes(struct deep *deep, struct episode *episode);
void fault_foreign_cluster(struct deep *deep, struct episode *episode);
/* Faults during slot migration (moves.c). */
void fault_move_slots(struct deep *deep, struct episode *episode);
void fault_move_keys(struct deep *deep, struct episode *episode);
void fault_crossing_moves(struct deep *deep, struct episode *episode);
void fault_first_slot(struct deep *deep, struct episode *episode);
void fault_first_keys(struct deep *deep, struct episode *episode);
void fault_scale_in(struct deep *deep, struct episode *episode);
/* Returns another slot owner to which `episode->slot` may be migrated, or DEEP_NOBODY. */
unsigned fault_draw_target(struct deep *deep, const struct episode *episode);
/* Orders a migration of `episode->slot` to `target`, unless that is DEEP_NOBODY. Does not wait for
 * the migration. */
void fault_begin_move(struct deep *deep, const struct episode *episode, unsigned target);
/* For scripts (scripts.h) with queries. */
void fault_undecided_source(struct deep *deep, struct episode *episode);
void fault_key_on_both_nodes(struct deep *deep, struct episode *episode);
void fault_healed_after_probe(struct deep *deep, struct episode *episode);
/* Slot moves in consensus mode that meet several faults at once (doubt.c). */
void fault_move_in_doubt(struct deep *deep, struct episode *episode);
void fault_move_unreplicated(struct deep *deep, struct episode *episode);
void fault_forced_move(struct deep *deep, struct episode *episode);
/* Faults of consensus mode (group.c). */
void fault_leader(struct deep *deep, struct episode *episode);
void fault_successor_restarts(struct deep *deep, struct episode *episode);
void fault_heir_restarts(struct deep *deep, struct episode *episode);
void fault_lost_store(struct deep *deep, struct episode *episode);
void fault_lost_promotion(struct deep *deep, struct episode *episode);
void fault_lost_voters(struct deep *deep, struct episode *episode);
void fault_lost_shard(struct deep *deep, struct episode *episode);
void fault_switch(struct deep *deep, struct episode *episode);
/* Ends the process of node `who`, and removes or damages its metadata file. */
void fault_lose_store(struct deep *deep, unsigned who);
/* Removes the data files of a node, which must be down. */
void fault_lose_data_files(struct deep *deep, unsigned who);
/* fences.c: faults against which only synchronous clients are protected. */
void fault_stopped_clock(struct deep *deep, struct episode *episode);
void fault_false_evidence(struct deep *deep, struct episode *episode);
void fault_blackout(struct deep *deep, struct episode *episode);
void fault_outsider(struct deep *deep, struct episode *episode);
void fault_set_in_doubt(struct deep *deep, struct episode *episode);
void fault_stale_replica(struct deep *deep, struct episode *episode);
void fault_restored_successor(struct deep *deep, struct episode *episode);
/* listeners.c: the crash of a node that is idle, or has been until a moment ago. */
void fault_idle_crash(struct deep *deep, struct episode *episode);
void fault_first_message(struct deep *deep, struct episode *episode);
void fault_unheard_publisher(struct deep *deep, struct episode *episode);
/* Many faults in a row, with no rest between them (storm.c). */
void fault_storm(struct deep *deep, struct episode *episode);
/* restarts.c: series of restarts. */
void fault_rolling_restart(struct deep *deep, struct episode *episode);
void fault_maintenance(struct deep *deep, struct episode *episode);
void fault_aof_restarts(struct deep *deep, struct episode *episode);

#endif
