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
    unsigned group, slot; /* the clients' focus */
    unsigned primary;     /* its owner at the beginning */
    /* For a slot move: which harm hits which node at which step. POINT_ANY: chosen at random. */
    unsigned point;
    bool is_past_last_step;      /* set by the episode: the move ended before that step */
    struct outage_counts outage; /* likewise */
};

/* What a kind requires of its history. */
enum fault_need {
    NEEDS_AOF = 1,
    NEEDS_TWO_REPLICAS = 2,
    NEEDS_FOUR_SHARDS = 4,   /* in classic mode, where three must remain */
    NEEDS_SHORT_SILENCE = 8, /* a silence timeout far below the node timeout */
    NEEDS_TO_BE_ALONE = 16,  /* no other episode */
    NEEDS_TWO_SHARDS = 32,
    NEEDS_CONSENSUS = 64,
    NEEDS_LONG_LEASE = 128,     /* and so many voters that two may be cut off */
    NEEDS_NAMES = 512,          /* without --names it is drawn only if nothing else may be */
    NEEDS_ITS_KEYS = 1 << 14,   /* it checks keys of its own, which a restore would flush */
    NEEDS_SLOT_MOVES = 1 << 20, /* even with one shard, so not in standalone client mode */
    NEEDS_FIXED_ROLES = 1024,   /* it follows a script, which the planner's steps would upset */
    NEEDS_SYNC = 1 << 15,       /* synchronous clients */
    NEEDS_NO_BACKUP = 1 << 17,  /* it breaks leases, on which a cut relies */
    NEEDS_NO_SYNC = 1 << 16,    /* cluster-sync-copies and proxy-port forbid what it does */
    NEEDS_PROXY = 1 << 21,
    NEEDS_NO_KEYS = 1 << 22, /* of a script: the clients are paused, and have written nothing */
};

struct fault {
    const char *name;
    void (*play)(struct deep *deep, struct episode *episode);
    unsigned weight; /* its share among the episodes */
    unsigned needs;
    enum harm harm;  /* for kinds that are one harm to a primary */
    bool has_points; /* it supports --sweep */
    bool is_planned; /* clients of proxy-port may see a delay, and nothing else */
};

extern const struct fault faults[];     /* ends with a row without a name */
extern const struct fault fault_outage; /* a history of its own */

/* Reports a violation unless the slot is served again within the time that an election may take.
 * In consensus mode, nothing is expected if too many voters are among the nodes that are `away`. */
void fault_expect_service(struct deep *deep, unsigned slot, node_set away);

/* syncs.c */
void fault_change_shard(struct deep *deep, struct episode *episode);
void fault_files_of_two_shards(struct deep *deep, struct episode *episode);
void fault_slow_sync(struct deep *deep, struct episode *episode);
void fault_old_history(struct deep *deep, struct episode *episode);
void fault_short_pause(struct deep *deep, struct episode *episode);
void fault_force_full_syncs(struct deep *deep, unsigned primary, unsigned group);
/* members.c */
void fault_wipe(struct deep *deep, struct episode *episode);
void fault_reused_address(struct deep *deep, struct episode *episode);
void fault_fresh_nodes(struct deep *deep, struct episode *episode);
void fault_foreign_cluster(struct deep *deep, struct episode *episode);
/* moves.c */
void fault_move_slots(struct deep *deep, struct episode *episode);
void fault_move_keys(struct deep *deep, struct episode *episode);
void fault_crossing_moves(struct deep *deep, struct episode *episode);
void fault_first_slot(struct deep *deep, struct episode *episode);
void fault_first_keys(struct deep *deep, struct episode *episode);
void fault_scale_in(struct deep *deep, struct episode *episode);
/* Another owner that may take the episode's slot, or DEEP_NOBODY. */
unsigned fault_draw_target(struct deep *deep, const struct episode *episode);
/* Orders a migration of that slot, if there is a target, and does not wait for it. */
void fault_begin_move(struct deep *deep, const struct episode *episode, unsigned target);
/* doubt.c */
void fault_move_in_doubt(struct deep *deep, struct episode *episode);
void fault_move_unreplicated(struct deep *deep, struct episode *episode);
void fault_forced_move(struct deep *deep, struct episode *episode);
/* group.c */
void fault_leader(struct deep *deep, struct episode *episode);
void fault_successor_restarts(struct deep *deep, struct episode *episode);
void fault_heir_restarts(struct deep *deep, struct episode *episode);
void fault_lost_store(struct deep *deep, struct episode *episode);
void fault_lost_promotion(struct deep *deep, struct episode *episode);
void fault_lost_voters(struct deep *deep, struct episode *episode);
void fault_lost_shard(struct deep *deep, struct episode *episode);
void fault_switch(struct deep *deep, struct episode *episode);
/* Ends the process, and removes or damages its metadata file. */
void fault_lose_store(struct deep *deep, unsigned who);
void fault_lose_data_files(struct deep *deep, unsigned who); /* of a node that is down */
/* fences.c */
void fault_stopped_clock(struct deep *deep, struct episode *episode);
void fault_false_evidence(struct deep *deep, struct episode *episode);
void fault_blackout(struct deep *deep, struct episode *episode);
void fault_outsider(struct deep *deep, struct episode *episode);
void fault_set_in_doubt(struct deep *deep, struct episode *episode);
void fault_stale_replica(struct deep *deep, struct episode *episode);
void fault_restored_successor(struct deep *deep, struct episode *episode);
/* storm.c */
void fault_storm(struct deep *deep, struct episode *episode);
/* restarts.c */
void fault_rolling_restart(struct deep *deep, struct episode *episode);
void fault_maintenance(struct deep *deep, struct episode *episode);
void fault_aof_restarts(struct deep *deep, struct episode *episode);

#endif
