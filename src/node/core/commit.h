/* Commit tracking: the one place that decides whether a write is safe, and that waits until it is.
 *
 * A write can reach three marks: synced to this node's AOF, acknowledged by n replicas, and synced
 * by n replicas. For synchronous commands there is a fourth: acknowledged by the whole in-sync set.
 * The AOF, replication, the snapshots and the bus report to this module by the commit_on_*
 * functions. It calls none of them.
 *
 *     waiter                           waits for                           released by
 *     WAIT, WAITAOF                    the goal in its arguments           a report
 *     CLUSTER SETSLOT, MIGRATE         all online replicas                 commit_turn
 *     a reply in a client's output     lease, AOF, snapshot of FLUSHALL    commit_release_replies
 *     a synchronous reply              the barrier of its turn             commit_release_replies
 *     ASK barrier, import, FAILOVER,   a goal, or certain replicas         their own turn, in which
 *     shutdown                                                             they ask this module */
#ifndef EIR_NODE_CORE_COMMIT_H
#define EIR_NODE_CORE_COMMIT_H

#include "base/units.h"
#include "config/types.h"

struct call;
struct follower_view;
struct link;
struct node;
struct node_id;
struct process;
struct processes;
struct session;

/* How long a reply waits for the AOF. A disk that makes no progress for so long has failed. */
#define AOF_TIMEOUT_MS 10000

/* How long the reply to a synchronous command waits for the in-sync set's acknowledgements. */
#define BARRIER_TIMEOUT_MS 10000

#define WAITAOF_WITHOUT_AOF_TEXT                                                                   \
    "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled."

void commit_create(struct node *node);
/* Frees the state of commit tracking. Call it after all sessions are destroyed. */
void commit_destroy(struct node *node);

/* ---- reports ---- */

enum aof_state {
    AOF_OFF,
    AOF_NEEDS_BASE, /* the AOF is enabled, but its files do not reproduce the data in memory */
    AOF_ON,
};

/* How far the AOF has been written and synced. Writes are identified by the sequence numbers that
 * the engine gives them (engine/wait/uncommitted.h). */
struct aof_progress {
    int64_t synced_offset;  /* the replication offset up to which the AOF is synced; -1: none */
    uint64_t synced_write;  /* the sequence number of the last write that is synced to the AOF */
    uint64_t written_write; /* the number of the last write in the AOF file, synced or not */
    bool is_all_synced;     /* all AOF records are written and synced to disk */
};

void commit_on_aof_state(struct node *node, enum aof_state state);
/* Tells commit tracking the AOF's fsync policy. Call it in each turn before clients are served.
 * With `defers_replies`, replies to writes wait for the AOF. */
void commit_on_aof_policy(struct node *node, enum config_fsync policy, bool defers_replies);
/* Tells commit tracking how far the AOF has come. Call it at the end of each turn, after all writes
 * of the turn were passed to the AOF. */
void commit_on_aof_progress(struct node *node, const struct aof_progress *progress);
/* Reports that the AOF has taken a record that replicas do not get, at `offset` of the replication
 * stream. An offset of -1 means that the AOF is beginning to record, and has no such record yet. */
void commit_on_aof_local_record(struct node *node, int64_t offset);
/* Reports that writes to the AOF have failed since `since_ms`, or with TIME_NEVER that they
 * work. */
void commit_on_aof_failure(struct node *node, time_ms since_ms);
/* The AOF has begun a sync that covers all records so far, or needs none. */
void commit_on_aof_sync_started(struct node *node);
/* Tells commit tracking that the dataset is being replaced, so writes that have not reached the AOF
 * yet never will. */
void commit_on_data_replaced(struct node *node);
/* A full sync replaces the data and their replication stream. Earlier writes of this node's clients
 * may be lost, and their offsets mean other writes now: WAIT counts no replica for them. */
void commit_on_history_replaced(struct node *node);
/* Call this when a replica reports a higher offset, either as received or as fsynced to its AOF. */
void commit_on_replica_ack(struct node *node);
/* Call this when this node has lost slots to another owner. Replies that are being held back until
 * this primary has a valid lease will then never be sent. */
void commit_on_slots_lost(struct node *node);
/* Call this when FLUSHALL need no longer wait for the old RDB file to be replaced. */
void commit_on_flush_saved(struct node *node);
/* Sets until when no PUBLISH may be acknowledged, because another node may still rely on an idle
 * lease (publish/idle_lease.h). */
void commit_on_idle_leases(struct node *node, time_ms until_ms);

/* ---- requests for progress ---- */

/* Asks the replicas to acknowledge at once (REPLCONF GETACK), not at their next period. */
void commit_request_acks(struct node *node);
/* Asks the AOF to sync at once, under any appendfsync policy. */
void commit_request_sync(struct node *node);
bool commit_is_sync_requested(const struct node *node);
/* Requests what makes all writes so far safe: a sync of the AOF, acknowledgements from the
 * replicas, and a barrier in the replication stream for the in-sync set to acknowledge. For the
 * results, see commit_is_synced_by_policy, commit_find_lagging_successor and commit_is_in_sync. */
void commit_request_copies(struct node *node);

/* ---- the marks ---- */

struct commit_goal {
    int64_t offset;        /* the replication offset at the end of the awaited write */
    int64_t replica_count; /* how many online replicas must acknowledge the awaited write */
    /* For WAITAOF: a replica counts only once it has fsynced the write. The reply is WAITAOF's. */
    bool needs_replica_sync;
    bool needs_local_sync;
};

bool commit_is_reached(const struct node *node, const struct commit_goal *goal);
/* Returns the replication offset up to which the AOF is synced, or -1 if there is none. */
int64_t commit_synced_offset(const struct node *node);
/* True if this node's AOF is synced up to the replication offset `offset`, or if this node has no
 * AOF that it syncs. */
bool commit_is_synced_by_policy(const struct node *node, int64_t offset);
/* Whether the AOF no longer holds back the replies to the writes numbered up to `write`. */
bool commit_is_write_released(const struct node *node, uint64_t write);
bool commit_replica_has(const struct follower_view *replica, int64_t offset);

/* ---- in a cluster: does a write survive a failover? ---- */

/* Returns a replica of this node that could be elected although it has not reached `offset`, or
 * NULL. */
const struct node_id *commit_find_lagging_successor(const struct node *node, int64_t offset);
/* Returns how many replicas of another primary must acknowledge a write that this node sends to
 * that primary. `primary` is its index in the cluster view, or -1 for none. */
unsigned commit_remote_replica_count(const struct node *node, ptrdiff_t primary);

enum commit_remote {
    REMOTE_CONFIRMED, /* as many replicas as WAIT asked for have acknowledged the write */
    /* Fewer replicas have acknowledged the write than WAIT asked for, but the number that is needed
     * has since fallen, and is reached. */
    REMOTE_SUFFICIENT,
    REMOTE_SHORT,
};
/* Decides whether enough replicas of another primary, the target of MIGRATE, have the moved keys.
 * That primary has answered `WAIT asked_count` with `acked_count`. */
enum commit_remote commit_judge_remote(const struct node *node, ptrdiff_t primary,
                                       unsigned asked_count, int64_t acked_count);

/* ---- the in-sync set: barriers ---- */

/* Reports this node's current tenure (period as primary) in which it may run synchronous commands;
 * 0 means none. When the tenure changes, replies that still wait for the in-sync replicas can no
 * longer be confirmed. */
void commit_on_tenure(struct node *node, uint64_t tenure);
/* Sets the replicas that are about to join the in-sync set. From now on, even before they are
 * added, they must acknowledge all synchronous writes, including those that already wait. */
void commit_on_joining(struct node *node, const struct processes *joining);
/* Appends a barrier to the replication stream in this turn or the next, even if no reply waits for
 * one. A barrier is a mark that all in-sync replicas must acknowledge. */
void commit_request_barrier(struct node *node);
/* Whether the configuration or nodes.conf promises that every write this node acknowledges is
 * synced to disk. */
bool commit_syncs_always(const struct node *node);
/* Finds a replica's node id and incarnation. False if the replica has not sent them. */
bool commit_replica_process(const struct follower_view *replica, struct process *process);
/* Returns how long a replica that has acknowledged only `offset` has left a barrier unacknowledged,
 * or 0 if there is no such barrier. A barrier is a marker in the replication stream for which
 * synchronous replies wait. */
time_ms commit_barrier_delay_ms(const struct node *node, int64_t offset);
/* Whether the in-sync set is large enough and has reached `offset`, or cluster-sync-copies is 0. */
bool commit_is_in_sync(const struct node *node, int64_t offset);
/* Whether this turn adds a barrier, a mark in the replication stream that the in-sync replicas must
 * acknowledge. The replies that wait for it count as deferred only when the turn ends. */
bool commit_has_new_barrier(const struct node *node);
/* Returns the number of synchronous replies that wait for the in-sync replicas to acknowledge. */
uint64_t commit_unconfirmed_count(const struct node *node);

/* ---- blocked commands; each kind is answered in the order of arrival ---- */

/* WAIT and WAITAOF: answers now if the goal is reached or the caller cannot block, else later. */
void commit_wait(struct call *call, const struct commit_goal *goal, time_ms deadline_ms);
/* Answers OK to a session with a deferred reply when all online replicas have its last write, or
 * when the timeout has passed (0: none). With `needs_lease`, that reply is sent only under a lease,
 * like the reply to any write. */
void commit_confirm(struct node *node, struct session *session, time_ms timeout_ms,
                    bool needs_lease);
/* Whether a client's reply still waits for the replicas to confirm its write, and must be sent
 * under this primary's lease (see commit_confirm). A planned failover waits until no such client is
 * left. */
bool commit_is_confirming(const struct node *node);
/* Call this in each turn, after propagating writes. It answers the sessions whose commit_confirm
 * wait is over, and appends to the stream the marker that in-sync replicas must acknowledge. */
void commit_turn(struct node *node);

/* ---- deferred replies: written to a client's output, and not to be sent yet ---- */

/* Defers those of the client's replies that must wait for an acknowledgement from the in-sync
 * replicas (a barrier), or for a write to reach the AOF. */
void commit_defer_uncommitted(struct node *node, struct link *link);
/* Holds back the replies of all clients that ran a command in this turn, until the snapshot that
 * follows a FLUSHALL is on disk (commit_on_flush_saved). */
void commit_defer_for_snapshot(struct node *node);
/* Holds back the replies of a client that has published, as commit_on_idle_leases demands. The bus
 * must have taken the message. */
void commit_defer_for_publication(struct node *node, struct link *link);
/* The lease ended during this turn: defers the replies of all clients that wrote in it until there
 * is a new lease, and removes their sends from the turn's effects. */
void commit_defer_for_lease(struct node *node);
/* At the end of each turn: lets replies go whose conditions hold, and passes the links whose
 * replies must never be sent to `close_client`. */
void commit_release_replies(struct node *node,
                            void (*close_client)(struct node *node, struct link *link));
/* Returns the number of clients that have deferred replies. */
size_t commit_deferred_count(const struct node *node);
/* How many bytes of its output a link with held-back replies may send. */
size_t commit_sendable(const struct node *node, const struct link *link);

#endif
