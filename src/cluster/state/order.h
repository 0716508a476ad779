/* An operator's command to the cluster core, and its answer, as plain values. */
#ifndef EIR_CLUSTER_STATE_ORDER_H
#define EIR_CLUSTER_STATE_ORDER_H

#include "cluster/codec/message.h"

#define ORDER_TIMEOUT_MS 10000

enum cluster_order_type {
    ORDER_MEET,
    ORDER_FORGET,
    ORDER_REPLICATE, /* replicate node `id`; without an id, a replica becomes an empty primary */
    ORDER_FAILOVER,  /* id: the replica that shall run a planned failover; none: this node */
    ORDER_ADD_SLOTS,
    ORDER_DEL_SLOTS,
    ORDER_FLUSH_SLOTS,
    ORDER_SET_SLOT,
    ORDER_SET_CONFIG_EPOCH,
    ORDER_BUMP_EPOCH,
    ORDER_RESET,
    ORDER_SAVE_CONFIG,
    ORDER_SERVE_EMPTY, /* an owner that lost its data shall serve without it */
    ORDER_TAKE_SLOTS,  /* ends a migration: this node takes `slots` with an epoch above `epoch` */
    ORDER_GRANT_SLOTS, /* a transfer with votes, at the source: node `id` may claim `slots` */
    ORDER_CLAIM_SLOTS, /* at a transfer's target: `id` granted `slots` at config epoch `epoch` */
    ORDER_ABANDON,     /* ends consensus mode without a commit */
    ORDER_SCALE,       /* sets the cluster's shape to `shards` and `replicas` */
    ORDER_DRAIN,       /* the planner shall drain the node `id` */
    ORDER_UNDRAIN,     /* ends the draining of the node `id` */
    ORDER_PAUSE_PLAN,  /* pauses the planner for `pause_s` seconds */
    ORDER_PIN,         /* forbids the planner to move `slots` */
    ORDER_UNPIN,       /* lets the planner move `slots` again */
    ORDER_SURVEY, /* asks all members for the reports that cluster_plan uses; changes nothing */
    /* Applies the order's `change`, identified by `change_id`, to the shared settings. The change
     * was computed from the settings as they were at `revision` in the group `group_number`. */
    ORDER_SHARE,
    /* This records `change` as this node's note: the digests of the shared settings in its files
     * (consensus/shared_files.h). */
    ORDER_NOTE_FILES,
    ORDER_SET_IN_SYNC, /* the node itself asks to make `in_sync` its shard's in-sync set */

    ORDER_ACKNOWLEDGE_LOSS, /* marks all shown losses of data as seen; it needs no quorum */
    ORDER_RECOVER, /* this node serves the slots of primary `id`, and gives up absent nodes */
    ORDER_TYPE_COUNT
};

enum failover_kind { FAILOVER_PLAIN, FAILOVER_FORCE, FAILOVER_TAKEOVER };
enum set_slot_kind { SET_SLOT_MIGRATING, SET_SLOT_IMPORTING, SET_SLOT_STABLE, SET_SLOT_NODE };

struct processes;

struct cluster_order {
    enum cluster_order_type type;
    time_ms now_ms;
    time_ms wall_ms;
    struct node_id id;
    struct address address;
    const struct slot_set *slots;
    unsigned slot;
    enum set_slot_kind set_slot;
    enum failover_kind failover;
    uint64_t ticket;    /* identifies the order in CLUSTER_ANSWER; 0: nobody waits for that */
    uint64_t offset;    /* CLAIM_SLOTS: where the imported keys end in this node's stream */
    bool is_hard;       /* RESET HARD */
    uint64_t epoch;     /* the config epoch, as for CLUSTER SET-CONFIG-EPOCH */
    bool has_keys;      /* RESET, REPLICATE: the node holds keys */
    bool slot_has_keys; /* SETSLOT NODE, DELSLOTS: the slot holds keys */
    bool is_replicated; /* SETSLOT that came through the primary's stream: a replica obeys */
    unsigned shards;    /* SCALE: 1 to SHAPE_SHARDS_MAX */
    int replicas;       /* SCALE: up to SHAPE_REPLICAS_MAX; -1: as before */
    uint32_t pause_s;   /* PAUSE_PLAN: 0 ends a pause; it may be PAUSE_FOR_EVER */

    struct bytes change; /* the payload of SHARE or NOTE_FILES; borrowed until the answer */
    uint64_t change_id;  /* identifies a change of the shared settings; random, and not 0 */
    uint64_t group_number, revision;
    const struct processes *in_sync; /* borrowed for the call */
};

/* The answer to ORDER_SHARE if another change of the shared settings came first. It is not an
 * error. */
#define ORDER_OVERTAKEN "OVERTAKEN"

/* The text of the reply without its first byte and line end: "OK", or an error such as "ERR Unknown
 * node ...". */
struct cluster_answer {
    bool is_error;
    /* The order has no answer yet, because it needs a commit. Pending orders run one at a time,
     * oldest first. Exactly one CLUSTER_ANSWER effect follows, in this step or within
     * ORDER_TIMEOUT_MS after the order starts to run. */
    bool is_pending;
    char text[256];
};

/* order_refuse and order_confirm replace the whole answer. */
void order_refuse(struct cluster_answer *answer, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void order_confirm(struct cluster_answer *answer, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
