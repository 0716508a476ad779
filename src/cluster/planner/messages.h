/* What members and the planning leader tell each other: reports and steps, as plain structs and as
 * the bodies of group messages. */
#ifndef EIR_CLUSTER_PLANNER_MESSAGES_H
#define EIR_CLUSTER_PLANNER_MESSAGES_H

#include "cluster/planner/plan.h"
#include "cluster/planner/slot_name.h"

/* Sizes of slots are counted in units of this many bytes, so that 32 bits reach 256 GB. */
#define SLOT_SIZE_UNIT 64
/* The limit for a member's reported memory. No machine has more, and sums over all members cannot
 * overflow. */
#define LOAD_BYTES_MAX ((uint64_t)1 << 48)

enum report_flag {
    /* A replica follows its primary's stream. A standby's primary has all that the other cluster
     * wrote before it yielded. */
    REPORT_IS_SYNCED = 1 << 0,
    REPORT_IS_BUSY = 1 << 1,
    REPORT_HAS_KEYS = 1 << 2,   /* the member has keys although its shard has no slots */
    REPORT_REBALANCES = 1 << 3, /* the member has cluster-rebalance enabled */
    /* The member has a slot that CLUSTER SETSLOT marked as migrating or importing. REPORT_IS_BUSY
     * is set too. */
    REPORT_HAS_OPEN_SLOT = 1 << 4,
    REPORT_HAS_NEW_LIMIT = 1 << 5,  /* maxmemory has changed since the last reported load */
    REPORT_SAVES_IMPORTS = 1 << 6,  /* the member has yet to save imported slots in a snapshot */
    REPORT_HAS_DISK_ALARM = 1 << 7, /* the member's disk is failing */
};

struct member_state {
    uint64_t revision; /* the revision of the member's shard when it set its REPORT_* flags */
    uint32_t release;  /* identifies the member's Eir version; equal versions give equal numbers */
    struct shape_size options; /* the member's cluster-shards and cluster-replicas-per-shard */
    uint8_t flags;             /* bits of enum report_flag; unknown bits are ignored */
};

struct slot_load {
    uint32_t size; /* in SLOT_SIZE_UNIT */
    uint32_t cpu_us_per_s;
};

/* The fields mean what they mean in struct cluster_load. */
struct member_load {
    uint64_t used_bytes, limit_bytes;
    struct slot_name largest, busiest;
};

struct member_report {
    struct member_state state;
    bool has_load;
    bool has_traffic; /* Only for 0.6: it neither sends nor reads `times` and the names */
    struct member_load load;
    struct slot_set slots; /* the slots of a primary; set only if `has_load` */
    /* Borrowed. The size and the CPU time of each of `slots`, in order: 4 bytes each. */
    struct bytes sizes, times;
};

void member_report_write(const struct member_report *report, struct buffer *into);
NODISCARD enum err member_report_read(struct bytes body, struct member_report *report);

/* A step of the plan, sent to the node that carries it out. It applies only while that node's shard
 * and the target's shard are at the given revisions. */
struct step_message {
    /* What the receiver is to do. It is never to mark a shard in the metadata: the leader proposes
     * that itself. */
    enum step_action action;
    uint64_t revision, target_revision;
    struct node_id target;
    struct slot_set slots;
};

void step_message_write(const struct step_message *step, struct buffer *into);
NODISCARD enum err step_message_read(struct bytes body, struct step_message *step);

#endif
