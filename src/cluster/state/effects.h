/* What a step of the cluster core wants done, in the order in which it must be done.
 *
 * CLUSTER_SAVE stands before the CLUSTER_SEND that reveals what was saved: a shell that fails to
 * save must drop every later effect of this list that `needs_save` marks, and tell the core with
 * the next event (cluster_save_failed in cluster.h). A SAVE that `may_wait` reveals nothing: it may
 * be done beside everything else, as long as no older text ever replaces a newer one. */
#ifndef EIR_CLUSTER_STATE_EFFECTS_H
#define EIR_CLUSTER_STATE_EFFECTS_H

#include "base/buffer.h"
#include "cluster/codec/message.h"

enum cluster_effect_type {
    CLUSTER_SAVE,      /* make cluster_conf_write() durable, synced, before going on */
    CLUSTER_SEND,      /* link, message */
    CLUSTER_CONNECT,   /* link, address: answer LINK_UP or LINK_REFUSED */
    CLUSTER_CLOSE,     /* link; no LINK_DOWN follows */
    CLUSTER_RESPOND,   /* link, seat: the desk has it from now on (liveness/responder.h); no event
                       follows */
    CLUSTER_RESOLVE,   /* seed_index */
    CLUSTER_FOLLOW,    /* be a replica of `node` at `address` */
    CLUSTER_LEAD,      /* be a primary: stop replicating; the lineage goes on (replid2) */
    CLUSTER_DRAIN,     /* replica: apply what the dead primary still sent: is_drained */
    CLUSTER_DROP_KEYS, /* slots (owned by the effect): delete their keys */
    CLUSTER_FLUSH,     /* delete every key (RESET on a replica) */
    CLUSTER_PAUSE_WRITES, /* until_ms */
    CLUSTER_RESUME_WRITES,
    CLUSTER_CHANGED,     /* roles, slots, state or addresses changed: read the view again */
    CLUSTER_DELIVER,     /* message: a PUBLISH or PUBLISHSHARD for local subscribers */
    CLUSTER_HANDED_OVER, /* stopping primary: the hand-over is done or given up, exit now */
    /* Replace the metadata file with `file`, atomically and synced, in the background. These run
     * in their order, and each is answered by one CLUSTER_METADATA_SAVED. */
    CLUSTER_SAVE_METADATA,
    /* Answer CLUSTER_KEYS_CHECKED for `slots`, after all effects of this step and before any client
     * runs. */
    CLUSTER_CHECK_KEYS,
    CLUSTER_MEASURE_LOAD, /* answer CLUSTER_LOAD_MEASURED soon; one answer serves for several */
    /* Move `slots` to the primary `node`, as CLUSTER MIGRATESLOTS does. The fact `exports_slots` is
     * true from now until that has ended. The planner orders a move that has failed again. */
    CLUSTER_EXPORT_SLOTS,
    CLUSTER_SET_ASIDE,   /* keep a copy of the data on disk; then `set_aside_count` rises */
    CLUSTER_ANSWER,      /* ticket, answer: the outcome of an order that was pending */
    CLUSTER_EMIT,        /* event: log and record it */
};

enum save_manner { SAVE_AND_WAIT, SAVE_BEFORE_REPLY, SAVE_IN_BACKGROUND, SAVE_WITH_MARKER };

struct cluster_effect {
    enum cluster_effect_type type;
    bool needs_save; /* reveals what the CLUSTER_SAVE before it makes durable */
    bool may_wait;   /* SAVE: no packet and nobody's answer depends on it. DROP_KEYS: there was
                        no SAVE; the shell makes one beside the loop, and drops behind that */
    bool leaves_marker; /* SAVE that may wait: the next start must know if it was interrupted */
    bool may_fail;      /* SAVE: a failure is only retried, as if it may wait */
    uint64_t link;
    bool is_for_heartbeats; /* CONNECT: the other end will go to a desk */
    struct lease_grant *grant; /* owned by the list */
    struct cluster_message *message; /* owned by the list */
    struct node_id node;
    struct address address;
    struct slot_set *slots; /* owned by the list */
    size_t seed_index;
    time_ms until_ms;
    struct buffer file; /* owned by the list; the shell may take it and leave an empty one */
    uint64_t ticket;
    struct cluster_answer *answer; /* owned by the list */
    struct event *event; /* EMIT (base/event.h); owned by the list */
};

struct cluster_effects {
    struct cluster_effect *items; /* owned */
    size_t count;
    size_t capacity;
};

void cluster_effects_init(struct cluster_effects *effects);
void cluster_effects_clear(struct cluster_effects *effects); /* destroys messages, keeps room */
void cluster_effects_fini(struct cluster_effects *effects);

#endif
