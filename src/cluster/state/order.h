/* An operator's command to the cluster core, and its answer, as plain values. */
#ifndef EIR_CLUSTER_STATE_ORDER_H
#define EIR_CLUSTER_STATE_ORDER_H

#include "cluster/codec/message.h"

#define ORDER_TIMEOUT_MS 10000

enum cluster_order_type {
    ORDER_MEET,
    ORDER_FORGET,
    ORDER_REPLICATE, /* replicate node `id`; without an id, a replica becomes an empty primary */
    ORDER_FAILOVER,  /* starts a planned failover to the replica `id`; without one, to this node */
    ORDER_ADD_SLOTS,
    ORDER_DEL_SLOTS,
    ORDER_FLUSH_SLOTS,
    ORDER_SET_SLOT,
    ORDER_SET_CONFIG_EPOCH,
    ORDER_BUMP_EPOCH,
    ORDER_RESET,
    ORDER_SAVE_CONFIG,
    ORDER_SERVE_EMPTY, /* a primary that has lost its data shall serve its slots anyway */
    ORDER_TAKE_SLOTS,  /* ends a migration: this node takes `slots` with an epoch above `epoch` */
    /* At the source of a slot transfer that needs votes: allows node `id` to claim `slots`. */
    ORDER_GRANT_SLOTS,
    ORDER_CLAIM_SLOTS, /* this node claims `slots`, granted by node `id` at config epoch `epoch` */
    ORDER_ABANDON,     /* CLUSTER ABANDON: leaves consensus mode without the voters' agreement */
    ORDER_SCALE,   /* sets the wanted numbers of shards and replicas to `shards` and `replicas` */
    ORDER_DRAIN,   /* the planner shall drain the node `id` */
    ORDER_UNDRAIN, /* ends the draining of the node `id` */
    ORDER_PAUSE_PLAN, /* pauses the planner for `pause_s` seconds */
    ORDER_PIN,        /* forbids the planner to move `slots` */
    ORDER_UNPIN,      /* unpins `slots`, so that the planner may move them between shards again */
    ORDER_SURVEY,     /* asks all members for the reports that cluster_plan uses; changes nothing */
    /* Applies the order's `change`, identified by `change_id`, to the shared settings. The change
     * was computed from the settings as they were at `revision` in the group `group_number`. */
    ORDER_SHARE,
    /* Records in the metadata which shared settings this node's own files contain. `change` holds
     * their digests (consensus/shared_files.h). */
    ORDER_NOTE_FILES,
    ORDER_SET_IN_SYNC, /* the node itself asks to make `in_sync` its shard's in-sync set */

    /* The operator acknowledges all reported losses of data. This order needs no quorum. */
    ORDER_ACKNOWLEDGE_LOSS,
    /* This primary has a whole copy of a server outside the cluster again. That ends the reports of
     * losses in its slots since `since_wall_ms`. */
    ORDER_NOTE_COPIED,
    ORDER_NOTE_ROLLBACK, /* this replica has discarded writes up to `offset` in a full sync */
    /* Makes this node serve the slots of the primary `id`, without waiting any longer for absent
     * nodes. */
    ORDER_RECOVER,
    /* A standby's primary is about to load a snapshot, whose offset may be below its shard's
     * minimum position. Only for consensus mode. */
    ORDER_LIFT_MINIMUM,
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
    /* A number that matches this command with its result, the effect CLUSTER_ANSWER; 0: nobody
     * waits for the result. */
    uint64_t ticket;
    uint64_t offset; /* for CLAIM_SLOTS: this node's replication offset after the imported keys */
    bool is_hard;    /* CLUSTER RESET has the option HARD */
    uint64_t epoch;  /* the config epoch, as for CLUSTER SET-CONFIG-EPOCH */
    bool has_keys;   /* for CLUSTER RESET and CLUSTER REPLICATE: whether this node holds keys */
    bool slot_has_keys; /* for CLUSTER SETSLOT NODE and DELSLOTS: this node has keys in the slot */
    bool is_replicated; /* this SETSLOT was replicated from the primary, so a replica obeys it */
    unsigned shards;    /* CLUSTER SCALE: the wanted number of shards, 1 to SHAPE_SHARDS_MAX */
    int replicas;       /* SCALE: the replicas per shard, up to SHAPE_REPLICAS_MAX; -1: unchanged */
    /* For PAUSE_PLAN: how many seconds to pause the planner, or PAUSE_FOR_EVER. 0 ends a pause. */
    uint32_t pause_s;
    time_ms since_wall_ms; /* for NOTE_COPIED: since when the cluster has had no data of its own */

    /* For ORDER_SHARE, the change to the shared settings; for ORDER_NOTE_FILES, the digests of the
     * settings in this node's files. Borrowed until the order is answered. */
    struct bytes change;
    uint64_t change_id; /* identifies a change of the shared settings; random, and not 0 */
    uint64_t group_number, revision;
    const struct processes *in_sync; /* the wanted in-sync set; borrowed during the call */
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

/* These functions set the reply to an operator's command: order_refuse to an error, order_confirm
 * to a success. Both overwrite all of `answer`. */
void order_refuse(struct cluster_answer *answer, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void order_confirm(struct cluster_answer *answer, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
