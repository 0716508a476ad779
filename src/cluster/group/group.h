/* Consensus mode: what the top of the cluster core calls (docs/internals/design.md).
 *
 * A group is one period in which a cluster decides by consensus. */
#ifndef EIR_CLUSTER_GROUP_GROUP_H
#define EIR_CLUSTER_GROUP_GROUP_H

#include "cluster/state/rules.h"

/* --- group.c --- */
/* Creates the state of consensus mode. Call it before nodes.conf is read. */
void group_create(struct cluster *cluster);
void group_init(struct cluster *cluster); /* call this after nodes.conf has been read */
void group_load(struct cluster *cluster, struct bytes file);
void group_begin(struct cluster *cluster); /* called in the cluster core's first step */
void group_destroy(struct cluster *cluster);
void group_on_deadline(struct cluster *cluster);
void group_on_message(struct cluster *cluster, struct peer *sender, struct bytes payload);
void group_on_saved(struct cluster *cluster, const struct cluster_event *event);
void group_on_facts(struct cluster *cluster, const struct cluster_facts *before);
void group_on_configure(struct cluster *cluster);
void group_on_formed(struct cluster *cluster);
/* Notes that the process exits cleanly. Returns true if nodes.conf must be saved once more. */
bool group_note_exit(struct cluster *cluster);
/* Called when this node learns of a new peer, or first finds that a peer runs Eir. */
void group_on_peer(struct cluster *cluster, struct peer *peer);
void group_on_peer_restarted(struct cluster *cluster, struct peer *peer);
void group_on_peer_removed(struct peer *peer);
/* Called when a bus link with this peer closes. */
void group_on_link(struct cluster *cluster, const struct peer *peer);

/* --- peers.c --- */
void group_review_soon(struct cluster *cluster);
bool group_has_quorum(const struct cluster *cluster);
/* The cluster-accept-loss in force: that of the metadata, or without metadata this node's
 * option. */
enum loss_policy group_loss_policy(const struct cluster *cluster);
/* Whether the wanted numbers of shards and replicas are declared. If so, the planner places all
 * nodes, and no node changes its shard by itself. */
bool group_has_shape(const struct cluster *cluster);
/* Returns why the cluster is in classic mode, as a clause in lower case. */
const char *group_classic_reason(const struct cluster *cluster);

/* --- status.c --- */
/* Whether this replica would start no election of its own, because it has not synced with its
 * primary. Other nodes report the same about themselves by the flag GROUP_IS_UNSYNCED. */
bool status_is_unsynced(const struct cluster *cluster, const struct cluster_facts *facts);

/* --- serving.c --- */
bool group_serves(const struct cluster *cluster, const char **why_not);
/* Returns why this restarted primary does not serve, while lineage_serves is false. */
const char *group_why_restarting(const struct cluster *cluster);
bool group_may_move_slots(const struct cluster *cluster);

/* --- copies.c and recovery.c --- */
void group_on_position(struct cluster *cluster, struct peer *sender,
                       const struct eir_position *told);
void group_on_serve_empty(struct cluster *cluster, struct cluster_answer *answer);

/* --- in_sync.c and durability.c --- */
void group_on_in_sync_order(struct cluster *cluster, const struct cluster_order *order,
                            struct cluster_answer *answer);
/* At a clean exit, records this node's position if cluster-sync-copies is in use. Returns true if
 * nodes.conf must be saved again (see cluster_note_exit). */
bool group_note_clean_stop(struct cluster *cluster);
void group_write_durable(const struct cluster *cluster, struct buffer *into);
NODISCARD bool group_read_durable(struct cluster *cluster, struct bytes text);

/* --- moves.c --- */
void group_on_keys_checked(struct cluster *cluster, const struct cluster_event *event);

/* --- member_reports.c --- */
void group_on_load(struct cluster *cluster, const struct cluster_event *event);

/* --- switch.c --- */
/* Both functions leave the consensus group. In classic mode group_abandon returns false. */
bool group_abandon(struct cluster *cluster, const char *cause);
void group_reset(struct cluster *cluster);

/* --- orders.c --- */

/* An operator's command that waits for commits of the metadata, and its progress. */
struct group_order {
    struct cluster_order order; /* `order.slots` points to this struct's own `slots` */
    struct slot_set slots;
    time_ms began_ms;  /* when this operator's command became the first in the queue; 0: not yet */
    time_ms quorum_ms; /* the last time, while this command waited, that the node had a quorum */
    time_ms asked_ms;  /* when this node asked the voters for their metadata versions; 0: not yet */
    time_ms passed_ms; /* when the order was last passed to the owner of its slots */
    bool came_in_group; /* the operator's command arrived in consensus mode */
    bool has_acted;     /* this node has requested a metadata change for the operator's command */
    uint64_t old_epoch; /* for CLUSTER BUMPEPOCH: the config epoch before it is raised */
    /* The metadata version when this command first requested a change of the cluster's shape. */
    uint64_t old_version;
    struct node_id new_shard; /* REPLICATE NO ONE: the id of this node's new shard */

    /* For a change of shared settings: the first metadata version seen to hold it; 0: none yet. */
    uint64_t committed_version;
    time_ms committed_ms;
};

enum order_progress {
    ORDER_WAITS,
    ORDER_IS_DONE,    /* the operator's command has finished, and its answer is filled in */
    ORDER_IS_CLASSIC, /* the operator's command is left to its handler for classic mode */
};

/* Whether consensus mode handles this order in the node's present state. If so, the caller carries
 * the order out with group_order_step. */
bool group_takes_order(const struct cluster *cluster, const struct cluster_order *order);
/* Does the next step of an operator's command in consensus mode. Call it after each commit and
 * every few milliseconds until the command is done, and for only one command at a time. */
enum order_progress group_order_step(struct cluster *cluster, struct group_order *order,
                                     struct cluster_answer *answer);
/* Whether an operator's command must be refused or ignored. If so, `answer` holds its reply. */
bool group_refuses_order(const struct cluster *cluster, const struct cluster_order *order,
                         struct cluster_answer *answer);

/* --- tenure_watch.c and crashed_load.c: nodes.conf --- */
void group_write_tenures(const struct cluster *cluster, struct buffer *into);
void group_write_ages(const struct cluster *cluster, struct buffer *into);
void group_write_loading(const struct cluster *cluster, struct buffer *into);
NODISCARD bool group_read_tenures(struct cluster *cluster, struct bytes text);
NODISCARD bool group_read_ages(struct cluster *cluster, struct bytes text);
NODISCARD bool group_read_loading(struct cluster *cluster, struct bytes text);

/* --- record.c: nodes.conf --- */
void group_write_origin(const struct cluster *cluster, struct buffer *into);
void group_write_store(const struct cluster *cluster, struct buffer *into);
void group_write_record(const struct cluster *cluster, struct buffer *into);
void group_write_rescue(const struct cluster *cluster, struct buffer *into);
NODISCARD bool group_read_rescue(struct cluster *cluster, struct bytes text);
NODISCARD bool group_read_origin(struct cluster *cluster, struct bytes text);
NODISCARD bool group_read_store(struct cluster *cluster, struct bytes text);
NODISCARD bool group_read_record(struct cluster *cluster, struct bytes text);

#endif
