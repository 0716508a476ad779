/* A simulated world of cluster cores: virtual time, links that break, disks that fail.
 *
 * One seed gives one run, event by event. Tests tell stories with the functions below; histories
 * (history.h) draw the stories by chance. Checkers (tools/check/main.c) watch every run: the first
 * broken promise ends it and stands in sim_violation(). */
#ifndef EIR_TESTS_SIM_H
#define EIR_TESTS_SIM_H

#include "cluster/cluster.h"
#include "cluster/group_view.h"
#include "cluster/in_sync_view.h"
#include "cluster/view.h"

struct sim;

/* Names of nodes in stories: shard i's first primary, its replica r. Others by number. */
typedef unsigned sim_who;
#define SIM_REPLICA   0x80000000u
#define PRIMARY(i)    ((sim_who)(i))
#define REPLICA(i, r) (SIM_REPLICA | (sim_who)(i) << 8 | (sim_who)(r))

enum sim_files {
    /* A snapshot that has every write when the process ends. With cluster-sync-copies it lacks the
     * last second, unless the node syncs every write. */
    SIM_FILES_CURRENT,
    SIM_FILES_NONE,
    SIM_FILES_SNAPSHOTS, /* every few seconds, and at a clean stop */
    SIM_FILES_AOF,       /* a power loss takes the last second, unless the node syncs every write */
};

struct sim_options {
    unsigned primaries;
    unsigned replicas; /* of each primary */
    unsigned spares;   /* further nodes that know nobody: fresh, or foreign */
    unsigned spare_members; /* members without slots or a primary; they follow the replicas */
    unsigned witnesses; /* members that only vote; they are the last */
    bool has_consensus; /* by formation it is on by default; else all nodes say `yes` */
    bool never_consensus; /* histories: whatever the seed would draw */
    bool loses_voters;    /* histories: most voters are lost, beside what the seed would draw */
    bool reshapes;        /* histories: with consensus, and orders that change the shape */
    bool has_outage;      /* histories: an outage (outage/outage.h) instead of the other faults */
    bool is_late;         /* histories: timers are late, and timeouts shrink (late.c) */
    enum sim_files files;
    enum loss_policy accept_loss; /* in consensus mode, sim_share_option must set it too */
    bool has_priorities;  /* cluster-replica-priority; histories have them for some seeds */
    bool rebalances;      /* cluster-rebalance yes */
    bool has_names;       /* every node has a cluster-member-name, and all members are seeds */
    bool serves_partly;   /* cluster-require-full-coverage no */
    bool counts_bytes;    /* of the bus */
    /* cluster-sync-copies, which a history sets soon, and a story by sim_set_copies. 0: never. */
    unsigned sync_copies;
    bool draws_copies;    /* histories: above 0, whatever the seed would draw */
    uint64_t always_sync; /* a bit for each node that has appendfsync always */
    unsigned zones;       /* node i is in zone i % zones; 0: none */
    unsigned nodes_per_host; /* with one IP address; the first host has one less */
    uint64_t seed;
    time_ms node_timeout_ms; /* 0: 2000 */
    time_ms silence_timeout_ms; /* 0: none; histories draw one for most seeds */
    time_ms removal_timeout_ms; /* of dead members; 0: ten minutes */
    bool by_formation;       /* all nodes start fresh, with seeds, instead of with nodes.conf */
    unsigned spare_shards;   /* not by formation: the spares get this shape, and the first nodes */
    unsigned spare_replicas; /* as seeds */
    unsigned only_fault;     /* histories: 1 + the only kind of fault; 0: all kinds */
    bool has_foreigners;     /* by formation: the spares form a cluster of their own beside it */
    bool never_by_formation; /* histories: whatever the seed would draw */
    time_ms poll_ms;         /* between looks at a condition that is waited for; 0: 10 */
    time_ms start_spread_ms; /* processes start one by one within this time */
    time_ms lookups_fail_ms; /* so long after the start, see sim_fail_lookups */
    unsigned classic;        /* so many of the nodes, from the end, behave as Valkey does */
    bool is_idle;            /* clients write nothing, as in some outages */
    bool no_writes;          /* huge worlds: nobody writes and data never changes */
    bool keeps_no_disk;      /* huge worlds: SAVE is counted but its text is not kept */
    bool drifts;             /* clocks run up to 5 % fast or slow */
    enum cluster_plant plant;
    bool shows_packets; /* verbose: every input and effect too */
    bool is_verbose;    /* prints traces and faults as they happen */
};

struct sim *sim_create(const struct sim_options *options);
void sim_destroy(struct sim *sim);

/* --- time --- */

void sim_run(struct sim *sim, time_ms duration_ms);
typedef bool (*sim_condition)(struct sim *sim);
/* Until the condition holds; false when it does not within the time or a promise broke. */
bool sim_run_until(struct sim *sim, sim_condition condition, time_ms duration_ms);
time_ms sim_now_ms(const struct sim *sim);

/* --- faults --- */

enum sim_restart {
    RESTART_WITH_DATA,
    RESTART_EMPTY,       /* nodes.conf is there, the data is not */
    RESTART_WIPED,       /* neither */
    RESTART_ROLLED_BACK, /* an older nodes.conf, no data */
};

void sim_crash(struct sim *sim, sim_who who);     /* the process: its host closes its sockets */
void sim_power_off(struct sim *sim, sim_who who); /* the machine: nobody says a word */
void sim_restart(struct sim *sim, sim_who who, enum sim_restart how);
void sim_restart_loading(struct sim *sim, sim_who who); /* this process never finishes its load */
void sim_freeze(struct sim *sim, sim_who who, time_ms duration_ms);
void sim_keep_busy(struct sim *sim, sim_who who, time_ms duration_ms); /* a long command */
void sim_cut(struct sim *sim, sim_who from, sim_who to); /* this direction only */
/* Cuts those whose bit is set in `side` from all others, both ways. Nodes 0-63. */
void sim_partition(struct sim *sim, uint64_t side);
void sim_isolate(struct sim *sim, sim_who who);
void sim_heal(struct sim *sim); /* all cuts */
/* Even and odd nodes have a name server each, and the two do not reach each other for so long. */
void sim_fail_lookups(struct sim *sim, time_ms duration_ms);
void sim_set_disk(struct sim *sim, sim_who who, bool fails, time_ms stall_ms);
/* New addresses at the next restart; both nodes must be down. */
void sim_swap_addresses(struct sim *sim, sim_who a, sim_who b);
void sim_readdress(struct sim *sim, sim_who who);
void sim_stop(struct sim *sim, sim_who who); /* SIGTERM */
void sim_lose_store(struct sim *sim, sim_who who, bool is_damaged); /* while it is down */
void sim_restart_as(struct sim *sim, sim_who who, bool is_valkey);  /* with its data */

enum sim_roll { ROLL_NONE, ROLL_RESTART, ROLL_DOWNGRADE, ROLL_DOWN_AND_UP, ROLL_COUNT };
/* The nodes of this set pass for a release that is too old with the others, and accept all. */
void sim_set_outdated(struct sim *sim, uint64_t nodes);
void sim_roll(struct sim *sim, enum sim_roll roll); /* all members, one after the other */

/* --- operators --- */

void sim_set_priority(struct sim *sim, sim_who who, uint32_t priority); /* of a running node */
void sim_set_consensus(struct sim *sim, sim_who who, enum consensus_setting setting);
bool sim_set_slot(struct sim *sim, sim_who who, unsigned slot, enum set_slot_kind kind,
                  sim_who partner);
bool sim_order_slot(struct sim *sim, sim_who who, enum cluster_order_type type, unsigned slot);
bool sim_order_range(struct sim *sim, sim_who who, enum cluster_order_type type, unsigned first,
                     unsigned last);
bool sim_scale(struct sim *sim, sim_who who, unsigned shards, int replicas); /* -1: as before */
/* False if the node takes no such order now. */
bool sim_share_option(struct sim *sim, sim_who who, const char *name, const char *value);
bool sim_set_copies(struct sim *sim, sim_who who, unsigned copies);
bool sim_pause_plan(struct sim *sim, sim_who who, uint32_t seconds);
/* cluster-shards and cluster-replicas-per-shard */
void sim_set_shape_options(struct sim *sim, sim_who who, unsigned shards, unsigned replicas);
/* The last order's: it is pending, or the node has answered. */
const struct cluster_answer *sim_answer(struct sim *sim, sim_who who);
bool sim_order(struct sim *sim, sim_who who, struct cluster_order *order, char *answer);
bool sim_failover(struct sim *sim, sim_who who, enum failover_kind kind);
void sim_set_silence(struct sim *sim, sim_who who, time_ms timeout_ms);
bool sim_meet(struct sim *sim, sim_who who, sim_who whom);
struct node_id sim_id(struct sim *sim, sim_who who);

/* --- what is seen --- */

unsigned sim_node_count(const struct sim *sim);
unsigned sim_index(const struct sim *sim, sim_who who);
const struct cluster *sim_core(struct sim *sim, sim_who who); /* NULL while down */
void sim_status(struct sim *sim, sim_who who, struct cluster_status *status);
bool sim_is_primary(struct sim *sim, sim_who who); /* alive, and a primary with slots */
bool sim_is_mute(struct sim *sim, sim_who who);    /* so that a Valkey replica takes over */
/* The live primary of a shard's slots, as it sees itself; UINT32_MAX when there is none. */
unsigned sim_owner_of(struct sim *sim, unsigned slot);
/* All live nodes see the same owner for each slot, and no two primaries share an epoch. */
bool sim_agrees(struct sim *sim);
/* The same, every slot has an owner and every node says cluster_state:ok. */
bool sim_is_healthy(struct sim *sim);
/* One mode and one value everywhere, and nothing is prepared, pending or in doubt. */
bool sim_is_at_rest(struct sim *sim);
bool sim_has_consensus(struct sim *sim); /* at rest, healthy, and in consensus mode */
bool sim_is_classic(struct sim *sim);    /* the same in classic mode */
/* Healthy, with the wanted shards and synced replicas, spread and drained. */
bool sim_is_in_shape(struct sim *sim);
bool sim_is_even(struct sim *sim); /* its slots; with cluster-rebalance its memory */
unsigned sim_leader(struct sim *sim);    /* as it sees itself; UINT32_MAX when there is none */
unsigned sim_copies(const struct sim *sim); /* cluster-sync-copies, as last committed */
/* In each shard that has enough nodes, all are in the in-sync set, and barriers complete. */
bool sim_serves_synchronously(struct sim *sim);
bool sim_may_write(struct sim *sim, sim_who who);
uint64_t sim_bus_bytes(const struct sim *sim);
const char *sim_complaint(const struct sim *sim); /* why one of these was false when last asked */
uint64_t sim_offset(struct sim *sim, sim_who who);
void sim_set_offset(struct sim *sim, sim_who who, uint64_t offset); /* of its data, at once */

/* --- verdicts --- */

const char *sim_violation(const struct sim *sim); /* NULL: every promise was kept */
uint64_t sim_digest(const struct sim *sim);
uint64_t sim_event_count(const struct sim *sim);
/* Lines of the node's trace since the last call of sim_mark (or the start), as
 * "[ms since mark] text\n", ids as "node 3". Borrowed until the next call. */
void sim_mark(struct sim *sim);
const char *sim_trace(struct sim *sim, sim_who who);
/* Each line of `expected` stands in the trace, in this order; else the test fails, showing both. */
#define sim_expect_trace(sim, who, expected)                                                       \
    do {                                                                                           \
        const char *missing_ = sim_trace_lacks((sim), (who), (expected));                          \
        ck_assert_msg(missing_ == NULL, "the trace lacks\n%s\n--- it is\n%s", missing_,            \
                      sim_trace((sim), (who)));                                                    \
    } while (0)
const char *sim_trace_lacks(struct sim *sim, sim_who who, const char *expected);
#define sim_expect_no_violation(sim)                                                               \
    ck_assert_msg(sim_violation(sim) == NULL, "%s", sim_violation(sim))

#endif
