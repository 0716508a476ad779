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

/* What a node holds in the sample slots. */
struct sim_keys {
    /* The number of the last write, or deletion, in each sample slot. */
    uint32_t writes[SAMPLE_SLOTS];
    uint64_t filled; /* a bit for each sample slot that has keys */
};

struct group_node {
    struct buffer file;       /* the durable metadata file */
    struct buffer file_older; /* the older metadata file that a roll-back restores */
    struct list saves;        /* pending saves of the metadata file, oldest first; owned */
    struct buffer conf_next;  /* nodes.conf on its way to the disk; empty: none is */
    bool gets_no_writes;      /* the replication link is up, but too slow to deliver any write */
    bool disk_hangs;          /* no save ends */
    time_us stalled_us;       /* since when the disk raises alarms (stalls.c); 0: it does not */
    bool wants_successor;     /* a replica is to take over, to undo a half-done Lua script */

    /* The pending answers to CLUSTER_CHECK_KEYS, one bit each, the oldest in the lowest bit. */
    uint64_t key_answers;
    unsigned key_answer_count;

    uint64_t ticket;              /* identifies the last order */
    unsigned orders_pending;      /* orders that the node's current process has not answered yet */
    time_us order_turn_us;        /* when the oldest pending order became first in line */
    struct cluster_answer answer; /* the answer to the last order that was answered */
    struct buffer change; /* the change of the last ORDER_SHARE, which borrows this buffer */

    bool may_have_begun; /* the node may have begun to accept writes in its last steps */

    /* The node's state after the last step of its core. */
    enum cluster_mode mode;
    uint64_t group_number, version;
    struct stamp accepted;
    uint64_t left_number; /* the number of the last group that the node left for classic mode */
    uint64_t store_id;    /* the last store id that the node has shown */
    bool lacks_file;      /* the node has lost its store, and no new one has reached the disk */
    bool has_lost_group;  /* since a downgrade, its nodes.conf has not named a group */
    time_us forgetful_us; /* when this node and another primary last both had `has_lost_group` */
};

/* A replica's last acknowledgement. It may arrive after its process has died. */
struct sim_ack {
    struct process process;
    char history[40];
    uint64_t offset;
    time_us at_us;
};

struct sim_barrier {
    uint64_t offset;  /* 0: no barrier is pending */
    uint64_t samples; /* a bit for each sample slot that the reply shows, as it is in `keys` */
    struct sim_keys keys;
    uint32_t shown_before[SAMPLE_SLOTS];
};

/* What the checkers know of a node's data. It is kept when the node restarts. */
struct sim_copy {
    uint64_t incarnation; /* the process whose acknowledged writes are all on the disk; 0: none */
    /* The incarnation that an operator last told to take over despite data loss. */
    uint64_t consent;
};

struct sync_node {
    struct sim_ack ack;
    struct sim_copy copy;
    uint64_t tenure; /* the tenure to which `barrier` and `joining` belong */
    struct sim_barrier barrier;
    struct processes joining;
    uint64_t joining_offset;
    time_us served_us, synced_us; /* the last barrier that completed; the last fsync */
    bool has_stopped_cleanly;
};

struct sync_world {
    uint64_t group_number;          /* the newest group, which the writes below belong to */
    uint32_t shown[SAMPLE_SLOTS];   /* the last write that a synchronous reply has shown */
    uint32_t excused[SAMPLE_SLOTS]; /* writes up to this one may be lost */
    uint64_t change_count, barrier_count, recovery_count;
};

/* What the simulator has observed of one consensus group, on all nodes together. */
struct group_record {
    struct metadata_group group;
    struct consensus_value **values; /* owned; the committed ones, sorted by version */
    size_t value_count;
    struct metadata *metadata; /* owned; decoded from the last committed value */
    bool may_be_off;           /* a node has accepted a value that ends the group */
    /* The group may be abandoned, by order or because most voters have lost their stores. */
    bool may_be_abandoned;
    bool is_abandon_ordered;
    uint64_t rescue_ballot;   /* of the last rescue; 0: there was none */
    struct stamp rescue_base; /* the stamp of the value from which the last rescue continues */
};

/* The process that could last acknowledge writes to one of the slots that the simulator checks,
 * with the epoch and metadata version that entitled it to. */
struct writer_record {
    bool is_set;
    uint32_t node, process;
    uint64_t epoch;
    uint64_t group_number, version; /* the writer's group and metadata version; 0 in classic mode */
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
    struct group_record *groups; /* owned; in the order in which they were first seen */
    size_t group_count;
    uint64_t *lost_stores; /* owned; the ids of the stores that were lost */
    size_t lost_store_count;
    time_us committed_us; /* when a new value was last seen */
    uint64_t commits;

    struct writer_record writers[SAMPLE_SLOTS];
    uint32_t writes[SAMPLE_SLOTS]; /* the writes acknowledged so far in each sample slot */
    bool keeps_writes;             /* nothing has happened that may lose an acknowledged write */
    bool was_rolled_back;          /* a metadata file was rolled back, so no guarantee holds */
    time_us valkey_us;             /* when a Valkey node last ran; 0: never */

    /* The time limit of the invariant service-in-time; 0: derived from the timeouts and the
     * faults. */
    time_ms service_bound_ms;
    /* For the invariant service-in-time, a replica with this much lag is still fit to serve. */
    time_ms service_lag_ms;
    time_us operated_us;       /* when the operator began its repairs; 0: not yet */
    time_us changed_us;        /* when a fault last began or ended */
    time_us changed_before_us; /* the previous value of `changed_us` */
    time_us died_us;           /* when a process last died */
    bool death_is_evident;     /* all processes that died at `died_us` closed their links cleanly */
    /* For each sample slot, since when a node could have accepted its writes and none has; 0 while
     * one does. */
    time_us unserved_us[SAMPLE_SLOTS];
    time_us stall_us; /* when the voters last ceased to be able to save */
    uint64_t readers; /* a bit for each primary that has had to serve reads since `stall_us` */
    struct step_trap trap;
    uint64_t doomed; /* a bit for each voter that FAULT_VOTERS_LOST has crashed */
};

#endif
