/* The parts of the simulated world that consensus mode adds: the metadata file, pending orders,
 * keys by slot, and what the checkers remember. */
#ifndef EIR_TESTS_SIM_GROUP_MODEL_H
#define EIR_TESTS_SIM_GROUP_MODEL_H

#include "base/list.h"
#include "cluster/consensus/in_sync_set.h"
#include "cluster/group_view.h"
#include "sim/sim.h"

#define SAMPLE_SLOTS  64 /* writers touch these slots only: every 256th */
#define SAMPLE_STRIDE (SLOT_COUNT / SAMPLE_SLOTS)

/* A model of a node's keys. It covers only the sample slots, the few that simulated clients write
 * to. */
struct sim_keys {
    /* The number of the last write, or deletion, in each sample slot. */
    uint32_t writes[SAMPLE_SLOTS];
    uint64_t filled; /* a bit for each slot that the simulation writes to; set if it has keys */
};

struct group_node {
    struct buffer file;       /* the content of the node's metadata file on the simulated disk */
    struct buffer file_older; /* the previous metadata file, which a simulated fault may restore */
    struct list saves;        /* pending saves of the metadata file, oldest first; owned */
    struct buffer conf_next;  /* the nodes.conf text being saved; empty if no save is running */
    bool gets_no_writes;      /* the replication link is up, but too slow to deliver any write */
    bool disk_hangs;          /* the node's saves to disk never finish */
    /* The time since which the node's stalled disk raises alarms (stalls.c), or 0 if it raises
     * none. */
    time_us stalled_us;
    bool wants_successor; /* a replica is to take over, to undo a half-done Lua script */

    /* The pending answers to CLUSTER_CHECK_KEYS, one bit each, the oldest in the lowest bit. */
    uint64_t key_answers;
    unsigned key_answer_count;

    uint64_t ticket;         /* identifies the operator's last command to this node */
    unsigned orders_pending; /* operator commands that this process has not answered yet */
    time_us order_turn_us;   /* when the oldest pending operator command became first in line */
    struct cluster_answer answer; /* the node's latest answer to an operator's order */
    /* The change of the shared settings that the last ORDER_SHARE asked for. The order borrows this
     * buffer. */
    struct buffer change;

    bool may_have_begun; /* check_writer is due: the node may just have begun to accept writes */

    /* The node's state after the last step of its core. */
    enum cluster_mode mode;
    uint64_t group_number, version;
    struct stamp accepted;
    /* The `group_number` that the node had when it last left consensus mode for classic mode. */
    uint64_t left_number;
    /* This process has entered a group that is on, but has neither saved that in nodes.conf nor
     * shown it in a message. */
    bool is_entry_private;
    uint64_t store_id; /* the id of the node's saved consensus state, as last observed */
    bool lacks_file;   /* the node has lost its metadata file, and has not yet saved a new one */
    /* Since a downgrade to Valkey, the node's nodes.conf has not recorded a consensus group. */
    bool has_lost_group;
    /* The last time at which this node and another primary had both forgotten their consensus group
     * in a downgrade (`has_lost_group`). */
    time_us forgetful_us;
};

/* A replica's last acknowledgement of its replication offset. It may reach the primary after the
 * replica's process has died. */
struct sim_ack {
    struct process process;
    char history[40];
    uint64_t offset;
    time_us at_us;
};

struct sim_barrier {
    uint64_t offset; /* the replication offset that a synchronous reply waits for; 0: none waits */
    /* Which of the slots that the simulator checks have data in the waiting reply, one bit for
     * each. `keys` holds those data. */
    uint64_t samples;
    struct sim_keys keys;
    uint32_t shown_before[SAMPLE_SLOTS];
};

/* What the checkers know of a node's data. It is kept when the node restarts. */
struct sim_copy {
    uint64_t incarnation; /* the process whose acknowledged writes are all on the disk; 0: none */
    /* Identifies the process of this node (its incarnation) that an operator last told to take over
     * the shard, even if that loses data. */
    uint64_t consent;
};

struct sync_node {
    struct sim_ack ack;
    struct sim_copy copy;
    /* Identifies the node's period as a primary in which the fields `barrier` and `joining` were
     * set. */
    uint64_t tenure;
    struct sim_barrier barrier;
    struct processes joining;
    uint64_t joining_offset;
    /* When the in-sync replicas last acknowledged a barrier (a mark in the replication stream), and
     * when the node last ran fsync. */
    time_us served_us, synced_us;
    bool has_stopped_cleanly;
};

struct sync_world {
    /* The number of the latest period in consensus mode. The writes that this struct tracks belong
     * to it. */
    uint64_t group_number;
    /* For each sampled slot, the last write that a client has seen in the reply to a synchronous
     * command. */
    uint32_t shown[SAMPLE_SLOTS];
    /* For each sampled slot, the number of the last write whose loss the checker tolerates. */
    uint32_t excused[SAMPLE_SLOTS];
    uint64_t change_count, barrier_count, recovery_count;
};

/* What the simulator has observed of one consensus group, on all nodes together. */
struct group_record {
    struct metadata_group group;
    struct consensus_value **values; /* owned; the committed metadata versions, oldest first */
    size_t value_count;
    struct metadata *metadata; /* owned; the metadata of the last commit, decoded */
    bool may_be_off;           /* some node has accepted a proposal to end this consensus group */
    /* Consensus mode may end without a commit, because an operator has ordered that, or because
     * most voters have lost their metadata files. */
    bool may_be_abandoned;
    bool is_abandon_ordered;
    /* The ballot number of the last rescue (the election held when no majority of voters remains);
     * 0 if there was none. */
    uint64_t rescue_ballot;
    /* The term and version of the metadata from which the cluster went on in its last rescue, after
     * losing most voters. */
    struct stamp rescue_base;
};

/* The process that could last acknowledge writes to one of the slots that the simulator checks,
 * with the epoch and metadata version that entitled it to. */
struct writer_record {
    bool is_set;
    uint32_t node, process;
    uint64_t epoch;
    /* The consensus group number and metadata version of the node that ran the write; 0 in classic
     * mode. */
    uint64_t group_number, version;
    time_us at_us;
};

enum step_fault { STEP_CRASH, STEP_POWER, STEP_FREEZE, STEP_ISOLATE, STEP_LOSE_STORE, STEP_FAULTS };

/* A fault that strikes at the n-th message or save of the consensus protocol, on whichever node
 * performs that step. */
struct step_trap {
    unsigned countdown; /* protocol steps left until the fault strikes; 0: no fault is planned */
    enum step_fault fault;
    time_ms freeze_ms;
};

struct group_world {
    struct group_record *groups; /* owned; the consensus groups, in order of first appearance */
    size_t group_count;
    uint64_t *lost_stores; /* owned; the ids of the metadata files that nodes have lost */
    size_t lost_store_count;
    time_us committed_us; /* when a new commit of the metadata was last seen */
    uint64_t commits;

    struct writer_record writers[SAMPLE_SLOTS];
    uint32_t writes[SAMPLE_SLOTS]; /* the writes acknowledged so far in each sample slot */
    bool keeps_writes;             /* nothing has happened that may lose an acknowledged write */
    bool was_rolled_back;          /* a metadata file was rolled back, so no guarantee holds */
    time_us valkey_us;             /* when a Valkey node last ran; 0: never */

    /* The time limit of the invariant service-in-time; 0: derived from the timeouts and the
     * faults. */
    time_ms service_bound_ms;
    /* The replication lag up to which a replica counts as able to take over, for the invariant that
     * limits how long a slot may be unserved (service-in-time). */
    time_ms service_lag_ms;
    time_us operated_us;       /* when the operator began its repairs; 0: not yet */
    time_us changed_us;        /* when a fault last began or ended */
    time_us changed_before_us; /* the time of the second most recent start or end of a fault */
    time_us died_us;           /* when a process last died */
    bool death_is_evident;     /* all processes that died at `died_us` closed their links cleanly */
    /* For each slot that the simulator samples, since when no node has accepted its writes although
     * one should be able to. It is 0 while the slot is served. */
    time_us unserved_us[SAMPLE_SLOTS];
    time_us stall_us; /* when the voters last became unable to save to their disks */
    /* A bit for each primary that was required to keep serving reads since the voters' disks
     * stalled (`stall_us`). */
    uint64_t readers;
    struct step_trap trap;
    uint64_t doomed; /* a bit for each voter that FAULT_VOTERS_LOST has crashed */
};

#endif
