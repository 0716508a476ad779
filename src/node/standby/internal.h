/* What the files of node/standby/ share. Each calls only those below it:
 *
 *   standby.c     the service, its view, and CLUSTER STANDBY
 *   leader.c      the consensus leader fetches the other cluster's role and slot map; CHECK
 *   role.c        a primary begins and ends to copy the active cluster
 *   heartbeats.c  what a primary tells of its data: heartbeats, and a yield
 *   link.c        a standby's primary checks whom it has reached, before it asks for a sync
 *   replace.c     what must happen before a full sync replaces a standby's data
 *   keep.c        whether a standby's shard keeps its copy and stops: the facts, and the result
 *   own_site.c    what this node says to the other site
 *   site.c        the text of that (pure)
 *
 * node/share/pair_commands.c commits the changes of the role. The functions without a comment are
 * those of struct follow_standby (node/repl/follow.h) and of the service. */
#ifndef EIR_NODE_STANDBY_INTERNAL_H
#define EIR_NODE_STANDBY_INTERNAL_H

#include "cluster/group/pair_record.h"
#include "cluster/view.h"
#include "node/core/events.h"
#include "node/core/state.h"
#include "node/migrate/slot_marks.h"
#include "node/repl/follow.h"
#include "node/standby/site.h"
#include "repl/pair_skew.h"
#include "repl/replica.h"

#define STANDBY_PLANTS(node, bug) TEST_HOOK((node)->options.cluster_plant == (bug))
#define QUESTIONS_MAX             9         /* the leader's, and those of CLUSTER STANDBY CHECK */
#define STOPPED_WORD              "stopped" /* the argument of a stopped shard's question */
#define RESTORE_UNFINISHED        "a restore has not finished"

/* A connection on which this node asks the other site about itself. */
struct site_question {
    connection_number connection; /* 0: none */
    time_ms asked_ms;
    bool is_open;                /* the answer has not come yet */
    bool tells_record;           /* the question carries this cluster's record */
    uint64_t session_id, ticket; /* the client that waits for the answer */
};

struct standby {
    struct pair_record pair; /* the record on which this node has acted */
    time_ms pair_ms;         /* when its role or generation last changed; 0: before the start */
    bool owes_new_id;        /* the node started with the replication id of its files */
    bool has_streamed;       /* this node's data have DATA_FROM_STREAM */
    time_ms told_stop_ms;    /* when the standby last said that this shard has stopped; 0: never */
    /* Losses from this time on are not shared by the other site, as far as this process knows. */
    time_ms copy_since_wall_ms;

    /* This node's replication id as last seen, and when that was first seen. */
    char id[REPL_ID_SIZE];
    time_ms id_wall_ms;
    bool has_saved_stop; /* a snapshot was requested for the present stop */

    /* This node's slots and their digest, as last seen. */
    struct slot_set slots;
    uint64_t slots_digest;
    /* Whether the active cluster has no shard with those slots, as of this revision of the shared
     * items. The revision is 0 while that is unknown. */
    bool is_misshapen;
    uint64_t shape_revision;

    struct {
        time_ms sent_ms;
        uint64_t sent_yield;
        char aux[PAIR_HEARTBEAT_TEXT_MAX];
    } heartbeats;

    struct {
        connection_number asked;   /* the last connection on which this primary has asked */
        connection_number watched; /* the connection whose silence is timed, and since when */
        time_ms watched_ms;
        struct pair_skew skew;
        time_ms old_wall_ms; /* the time in the heartbeat from before the link */
        uint64_t used_bytes; /* the memory that the active primary uses */
        bool accepts_loss;   /* the other cluster has cluster-accept-loss yes */
        bool is_yielding;    /* the other cluster was yielding when this link was opened */
        struct active_data active;
    } link;

    /* Where the copy's last write ended at some past heartbeats, which came at least a second
     * apart. The newest is last, and 0 is unknown. */
    struct {
        int64_t offsets[LAST_MOMENTS_S + 1];
        time_ms noted_ms, wall_ms; /* when the newest was noted; the time in the last heartbeat */
        uint64_t history;          /* the backlog's generation */
    } written;

    struct {
        bool wants_lift; /* the snapshot waits for ORDER_LIFT_MINIMUM, which has this answer */
        struct cluster_answer answer;
    } replace;

    struct {
        struct site_question questions[QUESTIONS_MAX];
        struct pair_record other;
        time_ms other_ms;           /* when `other` last changed */
        uint64_t address, slot_map; /* digests of where the leader asks, and of the last map */
        time_ms slot_map_ms;        /* when `slot_map` last changed */
        char error[SITE_REASON_SIZE];
    } leader;
};

static inline struct event_node event_other_site(const struct pair_record *pair)
{
    return (struct event_node){ .host = pair->host, .port = pair->port };
}

/* Whether this standby's data end with the yield of the present switch. The generation alone does
 * not tell: the last heartbeat may be from an earlier pair, and each pair counts from 1. */
static inline bool standby_has_yield(const struct node *node)
{
    const struct pair_record *pair = &node->standby->pair;
    const struct pair_heartbeat *heartbeat = &backlog_lineage(node->backlog)->heartbeat;
    return pair->role == PAIR_STANDBY && heartbeat->mark == pair->mark &&
           heartbeat->yield == pair->generation;
}

/* ---- own_site.c ---- */

/* Like slots_digest. A change also renews the copy of the slots in `struct standby`. */
uint64_t own_slots(const struct node *node);
/* Returns the time of the newest loss that this cluster has recorded in those slots, or 0. */
time_ms own_loss_ms(const struct node *node);
/* Returns when this node's present replication id began, to the precision of the cron. */
time_ms own_id_wall_ms(const struct node *node);
/* Describes the data of this primary of an active cluster. */
struct pair_heartbeat own_heartbeat(const struct node *node);
/* Returns the generation in which this primary has yielded, or 0. */
uint64_t own_yield(const struct node *node);
bool own_cluster_accepts_loss(const struct node *node);
/* Whether this node is a primary with slots, and knows that it has not been replaced. */
bool own_shard_is_served(const struct node *node);
/* Returns why this primary would refuse writes even in an active cluster, or NULL. */
const char *own_why_no_writes(const struct node *node);
/* Describes this node without the slot map. The texts are kept in `texts`. */
void own_site_describe(const struct node *node, struct site *site, struct buffer *texts);
void own_site_answer(struct call *call);
/* Asks the other site about itself, on a new connection after logging in. The question
 * carries `word`, unless that is NULL. */
void own_site_ask(struct node *node, struct link *link, bool is_new, const char *word);
/* Asks again, with this cluster's record. The other node must have shown the pair's id. */
void own_site_tell(struct node *node, struct link *link);
/* Returns a digest of maxmemory and maxmemory-policy, or 0 if this node never evicts. */
uint64_t own_eviction(const struct node *node);

/* ---- keep.c ---- */

#define STOPPED_OBSTACLE "the standby keeps writes that the active shard has lost"

/* Whether this node has a copy that its shard keeps until an operator decides. */
bool keep_has_stopped(const struct node *node);
/* Compares this primary's copy with link.active. If the copy is to be kept, the shard stops. */
enum copy_verdict keep_review(struct node *node);
void keep_cron(struct node *node);

/* ---- replace.c ---- */

const char *replace_prepare(struct node *node, const struct snapshot_result *result,
                            bool *must_wait);
void replace_cron(struct node *node);

/* ---- link.c ---- */

/* Returns why this primary of a standby asks for no sync now, or NULL. */
const char *link_why_unwanted(const struct node *node);
void link_open(struct node *node, struct link *link);
void link_received(struct node *node, struct link *link, struct bytes bytes);
void link_cron(struct node *node);

/* ---- heartbeats.c ---- */

const char *heartbeats_why_not_fed(const struct node *node);
void heartbeats_turn(struct node *node);
/* Closes a standby's links if this node is not the one to be copied any more. */
void heartbeats_drop_links(struct node *node);
void heartbeats_write_aux(const struct node *node, struct snapshot_options *options,
                          bool is_streamed);
void heartbeats_read_aux(struct node *node, const struct snapshot_result *result,
                         bool is_full_sync);

/* ---- role.c ---- */

bool standby_role_review(struct node *node);
void standby_empty_spare(struct node *node);

/* ---- leader.c ---- */

void standby_leader_review(struct node *node);
void standby_run_check(struct call *call);
extern const struct connection_handler site_connections;

#endif
