/* What members and the planning leader tell each other: reports and steps, as plain structs and as
 * the bodies of group messages. */
#ifndef EIR_CLUSTER_PLANNER_MESSAGES_H
#define EIR_CLUSTER_PLANNER_MESSAGES_H

#include "cluster/planner/plan.h"

/* Sizes of slots are counted in units of this many bytes, so that 32 bits reach 256 GB. */
#define SLOT_SIZE_UNIT 64
/* The limit for a member's reported memory. No machine has more, and sums over all members cannot
 * overflow. */
#define LOAD_BYTES_MAX ((uint64_t)1 << 48)

enum report_flag {
    REPORT_IS_SYNCED = 1 << 0,
    REPORT_IS_BUSY = 1 << 1,
    REPORT_HAS_KEYS = 1 << 2,      /* the member has keys although its shard has no slots */
    REPORT_REBALANCES = 1 << 3,    /* cluster-rebalance */
    REPORT_HAS_OPEN_SLOT = 1 << 4, /* by CLUSTER SETSLOT; REPORT_IS_BUSY is set too */
    REPORT_HAS_NEW_LIMIT = 1 << 5, /* maxmemory has changed since the last reported load */
    REPORT_SAVES_IMPORTS = 1 << 6, /* imported slots are not in its snapshot yet */
    /* The member's disk is failing. This flag is sent only to nodes with the capability
     * EIR_CAN_AGE. */
    REPORT_HAS_DISK_ALARM = 1 << 7,
};

struct member_state {
    uint64_t revision;         /* the revision of the member's shard when the flags were set */
    uint32_t release;          /* equal numbers for equal versions of the program */
    struct shape_size options; /* cluster-shards and cluster-replicas-per-shard */
    uint8_t flags;             /* enum report_flag; others are ignored */
};

/* A member's memory and request rates. The fields mean what they mean in struct cluster_load. */
struct member_load {
    uint64_t used_bytes, limit_bytes;
    uint32_t requests_per_s, busiest_requests_per_s;
    uint16_t busiest_slot;
};

struct member_report {
    struct member_state state;
    bool has_load;
    struct member_load load;
    struct slot_set slots; /* the slots of a primary; set only if `has_load` */
    struct bytes sizes;    /* the data size of each of `slots`, in order: 4 bytes each; borrowed */
};

void member_report_write(const struct member_report *report, struct buffer *into);
NODISCARD enum err member_report_read(struct bytes body, struct member_report *report);

/* A step of the plan, sent to the node that carries it out. It applies only while that node's shard
 * and the target's shard are at the given revisions. */
struct step_message {
    enum step_action action; /* never the marking of a shard, which the leader proposes itself */
    uint64_t revision, target_revision;
    struct node_id target;
    struct slot_set slots;
};

void step_message_write(const struct step_message *step, struct buffer *into);
NODISCARD enum err step_message_read(struct bytes body, struct step_message *step);

#endif
