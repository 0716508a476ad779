/* Commit tracking: the marks that writes reach, and the commands and replies that wait for them.
 *
 * A write has two names. Its offset in the replication stream is what replicas acknowledge, but is
 * known only when the turn's writes are propagated. Replies are written before that, so the engine
 * also numbers the writes (engine/wait/uncommitted.h). The AOF reports its progress in both.
 *
 * The offsets of each replica are stored once, in the primary core (repl/primary.h), and counted
 * here on demand. A copy would go stale whenever a replica disconnects.
 *
 * A turn that has run synchronous commands, reads too, appends one barrier to the stream. It passes
 * when the in-sync set is large enough, and every process that is in it or about to be has
 * acknowledged it. Any successor is among these, and stops acknowledging before it starts. So the
 * successor has all that the replies tell of, and had not started when the commands ran.
 *
 * A deferred reply stays in the output of its session, with everything behind it, and counts
 * against the output limits. Each turn checks the conditions of every link that has one. While
 * there is none, a turn tests one count. */
#include "node/core/commit.h"

#include "base/error_text.h"
#include "base/log.h"
#include "base/memory.h"
#include "cluster/in_sync_view.h"
#include "cluster/state/inputs.h"
#include "cluster/view.h"
#include "engine/wait/deferred.h"
#include "engine/wait/uncommitted.h"
#include "node/core/barriers.h"
#include "node/core/state.h"
#include "repl/primary.h"
#include "repl/replica.h"

/* A client may be waiting for a write that a full sync may have discarded. The write's offset is
 * then replaced by this value, which no fsync or replica ever reaches, so the write is never
 * confirmed. */
#define OFFSET_DISCARDED INT64_MAX

struct commit {
    /* The following fields hold the AOF's state and progress, as the AOF service last reported
     * them. */
    enum aof_state aof_state;
    enum config_fsync policy;
    time_ms failed_since_ms; /* since when AOF writes fail; TIME_NEVER: they succeed */
    int64_t synced_offset;   /* the AOF is fsynced up to this replication offset; -1: none */
    /* Some AOF records are never replicated. This was the replication offset when the last of them
     * was written, or is -1 if none awaits an fsync. */
    int64_t local_record_offset;

    uint64_t last_always_write; /* the number of the last write made under `appendfsync always` */
    /* The number of the last write that was made before this node's data were replaced. */
    uint64_t last_lost_write;
    bool is_sync_requested;
    bool are_slots_lost;
    bool is_flush_unsaved;
    time_ms idle_until_ms; /* no PUBLISH is acknowledged before this time */

    /* The primary's tenure in which the pending barriers (markers that the in-sync set must
     * acknowledge) were added to the replication stream. 0: no barrier can be confirmed. */
    uint64_t tenure;
    bool is_barrier_requested;
    /* The last turn that appended a barrier to the replication stream. A barrier is a marker that
     * the in-sync set must acknowledge. */
    uint64_t barrier_turn;
    struct barriers barriers;
    struct processes joining;

    struct list waits; /* sessions blocked in WAIT or WAITAOF, oldest first */
    /* Sessions that get OK once the online replicas have their last write (commit_confirm), oldest
     * first. */
    struct list confirmations;
    struct number_list deferred; /* links whose replies are held back, oldest first */
};

void commit_create(struct node *node)
{
    struct commit *commit = node->commit = memory_alloc_zero(sizeof(*commit));
    commit->failed_since_ms = TIME_NEVER;
    commit->synced_offset = -1;
    commit->local_record_offset = -1;
    list_init(&commit->waits);
    list_init(&commit->confirmations);
}

void commit_destroy(struct node *node)
{
    ensure(list_is_empty(&node->commit->waits));
    ensure(list_is_empty(&node->commit->confirmations));
    number_list_fini(&node->commit->deferred);
    barriers_fini(&node->commit->barriers);
    memory_free(node->commit);
    node->commit = NULL;
}

/* ---- the marks ---------------------------------------------------------------------------- */

static bool is_synced(const struct commit *commit, int64_t offset)
{
    /* A write is normally on disk if its replication offset is at most that of the AOF's last
     * fsync. But a write that is not replicated does not advance the offset. So if the offsets are
     * equal, such a write may have come after the fsync. */
    bool is_in_doubt = offset == commit->synced_offset && offset <= commit->local_record_offset;
    return commit->aof_state == AOF_ON && offset <= commit->synced_offset && !is_in_doubt;
}

static unsigned count_replicas(const struct node *node, const struct commit_goal *goal)
{
    return goal->needs_replica_sync ? primary_count_durable(node->primary, goal->offset)
                                    : primary_count_acked(node->primary, goal->offset);
}

bool commit_is_reached(const struct node *node, const struct commit_goal *goal)
{
    if (goal->needs_local_sync && !is_synced(node->commit, goal->offset)) return false;
    return (int64_t)count_replicas(node, goal) >= goal->replica_count;
}

int64_t commit_synced_offset(const struct node *node)
{
    return node->commit->synced_offset;
}

static bool has_syncing_aof(const struct commit *commit)
{
    return commit->aof_state == AOF_ON && commit->policy != CONFIG_FSYNC_NO;
}

bool commit_is_synced_by_policy(const struct node *node, int64_t offset)
{
    return !has_syncing_aof(node->commit) || is_synced(node->commit, offset);
}

bool commit_is_write_released(const struct node *node, uint64_t write)
{
    return write <= engine_committed_write(node->engine);
}

bool commit_replica_has(const struct follower_view *replica, int64_t offset)
{
    return replica->state == FOLLOWER_ONLINE && !replica->is_loading && replica->offset >= offset;
}

/* ---- requests for progress ---------------------------------------------------------------- */

void commit_request_acks(struct node *node)
{
    primary_ask_acks(node->primary);
}

void commit_request_sync(struct node *node)
{
    node->commit->is_sync_requested = true;
}

bool commit_is_sync_requested(const struct node *node)
{
    return node->commit->is_sync_requested;
}

void commit_request_copies(struct node *node)
{
    if (primary_count_online(node->primary) > 0) commit_request_acks(node);
    if (has_syncing_aof(node->commit)) commit_request_sync(node);
    /* Request a barrier, a mark in the replication stream that all in-sync replicas must
     * acknowledge. A replica that does not answer then leaves the in-sync set. */
    commit_request_barrier(node);
}

/* ---- does a write survive a failover? ----------------------------------------------------- */

struct replica_search {
    const struct node_id *id;
    int64_t offset;
    bool is_connected, has_acked;
    /* How many replicas without a known node id have acknowledged the offset. Replicas before
     * Valkey 9 do not send their id. */
    unsigned unnamed_acks;
};

static void match_replica(void *context, const struct follower_view *view)
{
    struct replica_search *search = context;
    bool has_acked = commit_replica_has(view, search->offset);
    struct node_id id;
    if (!node_id_parse(bytes_text(view->node_id), &id)) {
        search->unnamed_acks += has_acked;
    } else if (node_id_equal(&id, search->id)) {
        search->is_connected = true;
        search->has_acked |= has_acked;
    }
}

/* Finds a replica that could be elected but has not acknowledged `offset`. It searches the cluster
 * view, because a partitioned replica has no connection. A replica in its first full sync counts
 * too: it can be elected as soon as it has loaded a snapshot, which may be older than `offset`. */
const struct node_id *commit_find_lagging_successor(const struct node *node, int64_t offset)
{
    unsigned unnamed = 0;
    for (size_t i = 1; i < cluster_peer_count(node->cluster); i++) {
        if (cluster_peer_primary(node->cluster, i) != 0) continue;
        struct cluster_peer_view replica;
        cluster_peer_view(node->cluster, i, &replica);
        if (replica.flags & (NODE_FAIL | NODE_NOFAILOVER)) continue;
        struct replica_search search = { .id = &replica.id, .offset = offset };
        primary_each(node->primary, node->clock.now_ms, match_replica, &search);
        if (search.has_acked || (!search.is_connected && !replica.may_succeed)) continue;
        if (!search.is_connected && !replica.is_eir && ++unnamed <= search.unnamed_acks) continue;
        return cluster_peer_id(node->cluster, i);
    }
    return NULL;
}

/* Returns the replica count for a WAIT sent to another primary, so that a write reaches each of its
 * replicas that could be elected. WAIT only counts acknowledgements, so one from an ineligible
 * replica could hide a missing one. Ineligible replicas that are likely to acknowledge are
 * therefore counted too. */
unsigned commit_remote_replica_count(const struct node *node, ptrdiff_t primary)
{
    unsigned candidates = 0, others = 0;
    for (size_t i = 0; primary >= 0 && i < cluster_peer_count(node->cluster); i++) {
        if (cluster_peer_primary(node->cluster, i) != primary) continue;
        struct cluster_peer_view replica;
        cluster_peer_view(node->cluster, i, &replica);
        if (replica.flags & NODE_FAIL) continue;
        if (replica.may_succeed && (replica.is_eir || !replica.lacks_data))
            candidates++;
        else
            others += !(replica.flags & NODE_PFAIL) && !replica.lacks_data;
    }
    return candidates > 0 ? candidates + others : 0;
}

enum commit_remote commit_judge_remote(const struct node *node, ptrdiff_t primary,
                                       unsigned asked_count, int64_t acked_count)
{
    if (acked_count >= asked_count) return REMOTE_CONFIRMED;
    if (acked_count >= commit_remote_replica_count(node, primary)) return REMOTE_SUFFICIENT;
    return REMOTE_SHORT;
}

/* ---- the in-sync set: barriers ------------------------------------------------------------ */

bool commit_syncs_always(const struct node *node)
{
    if (node->config->appendonly && node->config->appendfsync == CONFIG_FSYNC_ALWAYS) return true;
    return node->cluster != NULL && cluster_vouches_for_aof(node->cluster);
}

bool commit_replica_process(const struct follower_view *replica, struct process *process)
{
    process->incarnation = replica->incarnation;
    return replica->incarnation != 0 && node_id_parse(bytes_text(replica->node_id), &process->node);
}

#define HAS_PLANT(node, plant) TEST_HOOK((node)->options.cluster_plant == (plant))

struct process_search {
    const struct node *node;
    const struct process *process;
    int64_t offset;
};

/* A replica's acknowledgement counts only if both node id and incarnation match. A restarted node
 * may acknowledge too, but its new process is not the process that can be elected. */
static void match_process(void *context, const struct follower_view *view)
{
    struct process_search *search = context;
    bool is_same_run = view->incarnation == search->process->incarnation ||
                       HAS_PLANT(search->node, PLANT_ACK_BY_NODE_ID);
    if (view->state != FOLLOWER_ONLINE || !is_same_run) return;
    if (memcmp(view->node_id, search->process->node.hex, NODE_ID_SIZE) != 0) return;
    search->offset = MAX(search->offset, view->safe_offset);
}

/* The highest offset that all of these replicas have acknowledged; -1: none. */
static int64_t offset_of_all(const struct node *node, const struct processes *processes)
{
    int64_t offset = INT64_MAX;
    for (unsigned i = 0; i < processes->count; i++) {
        struct process_search search = { node, &processes->items[i], -1 };
        if (memcmp(node->node_id, search.process->node.hex, NODE_ID_SIZE) == 0) continue;
        primary_each(node->primary, node->clock.now_ms, match_process, &search);
        offset = MIN(offset, search.offset);
    }
    return offset;
}

/* Returns the replication offset that the whole in-sync set has reached; -1: none. Synchronous
 * replies that wait for no later offset may be sent. */
static int64_t in_sync_offset(const struct node *node, const struct in_sync_view *view)
{
    const struct commit *commit = node->commit;
    if (!view->is_primary || view->tenure != commit->tenure) return -1;
    if (view->committed.count < view->copies) return -1;
    int64_t offset = offset_of_all(node, &view->awaited);
    int64_t joining_offset = offset_of_all(node, &commit->joining);
    offset = MIN(offset, joining_offset);
    if (!commit_syncs_always(node)) return offset;
    if (commit->aof_state != AOF_ON) return -1;
    bool is_whole = is_synced(commit, commit->synced_offset);
    return MIN(offset, is_whole ? commit->synced_offset : MAX(commit->synced_offset - 1, -1));
}

bool commit_is_in_sync(const struct node *node, int64_t offset)
{
    if (node->cluster == NULL) return true;
    struct in_sync_view view;
    cluster_in_sync_view(node->cluster, &view);
    return view.copies == 0 || offset <= in_sync_offset(node, &view);
}

time_ms commit_barrier_delay_ms(const struct node *node, int64_t offset)
{
    return barriers_delay_ms(&node->commit->barriers, offset, node->clock.now_ms);
}

void commit_on_tenure(struct node *node, uint64_t tenure)
{
    struct commit *commit = node->commit;
    if (commit->tenure == tenure) return;
    commit->tenure = tenure;
    commit->joining.count = 0;
    commit->is_barrier_requested = false;
    barriers_fini(&commit->barriers);
    engine_lose_barriers(node->engine);
}

void commit_on_joining(struct node *node, const struct processes *joining)
{
    node->commit->joining = *joining;
}

void commit_request_barrier(struct node *node)
{
    if (node->commit->tenure != 0) node->commit->is_barrier_requested = true;
}

/* Whether to append a barrier to the replication stream: a marker that the in-sync set must
 * acknowledge before synchronous replies are sent. None is appended while the stream is paused,
 * because the stream's offset must not change then. Those replies go on waiting. */
static bool is_barrier_due(const struct node *node)
{
    bool is_wanted = node->commit->is_barrier_requested || engine_wants_barrier(node->engine);
    return is_wanted && !engine_stream_is_paused(node->engine);
}

static void append_barrier(struct node *node)
{
    struct commit *commit = node->commit;
    barriers_mark_sent(&commit->barriers, node->clock.now_ms);
    if (!is_barrier_due(node) || node_is_replica(node)) return;
    commit->is_barrier_requested = false;
    commit->barrier_turn = node->turn;
    barriers_add(&commit->barriers, engine_close_barrier(node->engine),
                 primary_write_barrier(node->primary));
}

static void pass_barriers(struct node *node)
{
    /* Synchronous replies wait for a barrier: a point in the replication stream that replicas must
     * acknowledge. If one was requested after commit_turn, schedule another turn at once, so that
     * writing it does not wait for the next input. */
    if (is_barrier_due(node)) node->next_cron_ms = node->clock.now_ms;
    if (node->commit->barriers.count == 0) return;
    struct in_sync_view view;
    cluster_in_sync_view(node->cluster, &view);
    uint64_t passed = barriers_take_until(&node->commit->barriers, in_sync_offset(node, &view));
    if (passed != 0) engine_pass_barriers(node->engine, passed);
}

bool commit_has_new_barrier(const struct node *node)
{
    const struct commit *commit = node->commit;
    if (commit->tenure == 0) return false;
    return commit->barrier_turn == node->turn || engine_wants_barrier(node->engine);
}

uint64_t commit_unconfirmed_count(const struct node *node)
{
    const struct number_list *deferred = &node->commit->deferred;
    uint64_t count = 0;
    for (size_t i = 0; i < deferred->count; i++) {
        const struct link *link = node_link_find(node, deferred->items[i]);
        if (link != NULL) count += session_count_unconfirmed(node->engine, link->session);
    }
    return count;
}

/* ---- blocked commands --------------------------------------------------------------------- */

/* Stores in `session->blocked` the offset and the number of copies that a WAIT or WAITAOF waits
 * for. A `wanted_local` of -1 marks a WAIT. */
static void goal_store(struct session *session, const struct commit_goal *goal)
{
    ensure(goal->needs_replica_sync || !goal->needs_local_sync);
    session->blocked.offset = (uint64_t)goal->offset;
    session->blocked.wanted = goal->replica_count;
    session->blocked.wanted_local = goal->needs_replica_sync ? goal->needs_local_sync : -1;
}

static struct commit_goal goal_of(const struct session *session)
{
    return (struct commit_goal){ .offset = (int64_t)session->blocked.offset,
                                 .replica_count = session->blocked.wanted,
                                 .needs_replica_sync = session->blocked.wanted_local >= 0,
                                 .needs_local_sync = session->blocked.wanted_local > 0 };
}

static void write_wait_reply(const struct node *node, const struct commit_goal *goal,
                             struct resp_writer *writer)
{
    if (goal->needs_replica_sync) {
        resp_array(writer, 2);
        resp_integer(writer, is_synced(node->commit, goal->offset));
    }
    resp_integer(writer, count_replicas(node, goal));
}

static void wait_timed_out(struct engine *engine, struct session *session)
{
    struct commit_goal goal = goal_of(session);
    list_remove(&session->blocked.link);
    write_wait_reply(engine_host(engine), &goal, &session->writer);
    session_has_output(engine, session);
}

void commit_wait(struct call *call, const struct commit_goal *goal, time_ms deadline_ms)
{
    struct node *node = node_of(call);
    struct commit *commit = node->commit;
    bool lacks_sync = goal->needs_local_sync && !is_synced(commit, goal->offset);
    if (lacks_sync && commit->policy != CONFIG_FSYNC_NO) commit_request_sync(node);
    if (commit_is_reached(node, goal) || goal->offset == OFFSET_DISCARDED ||
        !call_block(call, BLOCK_WAIT, deadline_ms, wait_timed_out)) {
        write_wait_reply(node, goal, call->writer);
        return;
    }
    goal_store(call->session, goal);
    list_append(&commit->waits, &call->session->blocked.link);
    if (goal->replica_count > 0) commit_request_acks(node);
}

static void release_waits(struct node *node)
{
    LIST_EACH(&node->commit->waits, struct session, session, blocked.link)
    {
        struct commit_goal goal = goal_of(session);
        bool is_unreachable = goal.needs_local_sync && node->commit->aof_state == AOF_OFF;
        bool is_discarded = goal.offset == OFFSET_DISCARDED;
        if (!is_unreachable && !is_discarded && !commit_is_reached(node, &goal)) continue;
        list_remove(&session->blocked.link);
        if (is_unreachable)
            resp_error(&session->writer, WAITAOF_WITHOUT_AOF_TEXT);
        else
            write_wait_reply(node, &goal, &session->writer);
        session_has_output(node->engine, session);
        session_unblock(node->engine, session);
    }
}

/* Makes a blocked session wait until the replicas have its write. Meanwhile `blocked.wanted` holds
 * the deadline, and `wanted_local` whether a lease is needed too. The write's replication offset is
 * not known yet: commit_turn reads it. */
void commit_confirm(struct node *node, struct session *session, time_ms timeout_ms,
                    bool needs_lease)
{
    struct blocked *blocked = &session->blocked;
    ensure(blocked->reason == BLOCK_HOST);
    blocked->wanted = timeout_ms > 0 ? node->clock.now_ms + MIN(timeout_ms, INT32_MAX) : TIME_NEVER;
    blocked->wanted_local = needs_lease;
    list_append(&node->commit->confirmations, &blocked->link);
    commit_request_acks(node);
}

bool commit_is_confirming(const struct node *node)
{
    LIST_EACH(&node->commit->confirmations, struct session, session, blocked.link)
    {
        if (session->blocked.wanted_local) return true;
    }
    return false;
}

/* Answers the commands, such as CLUSTER SETSLOT, that wait until the replicas have their change.
 * The change is already applied and in the replication stream, so the reply is OK even after a
 * timeout. */
void commit_turn(struct node *node)
{
    LIST_EACH(&node->commit->confirmations, struct session, session, blocked.link)
    {
        struct commit_goal goal = { .offset = (int64_t)session->write_offset,
                                    .replica_count = primary_count_online(node->primary) };
        if (!commit_is_reached(node, &goal) && node->clock.now_ms < session->blocked.wanted)
            continue;
        if (session->blocked.wanted_local) session->write_turn = node->turn;
        engine_answer_blocked(node->engine, session, "+OK");
    }
    if (node->commit->tenure != 0) append_barrier(node);
}

/* ---- reports ------------------------------------------------------------------------------ */

void commit_on_aof_state(struct node *node, enum aof_state state)
{
    node->commit->aof_state = state;
    if (state == AOF_OFF) release_waits(node);
}

void commit_on_aof_policy(struct node *node, enum config_fsync policy, bool defers_replies)
{
    struct commit *commit = node->commit;
    bool is_always = policy == CONFIG_FSYNC_ALWAYS;
    enum uncommitted_tracking tracking = UNCOMMITTED_NOTHING;
    if (defers_replies) tracking = is_always ? UNCOMMITTED_READS_AND_WRITES : UNCOMMITTED_WRITES;
    commit->policy = policy;
    engine_track_uncommitted(node->engine, tracking);
    /* Replies to writes that ran under `appendfsync always` still wait for an fsync after the
     * policy has changed, so request that fsync now. */
    if (!is_always && !commit_is_write_released(node, commit->last_always_write))
        commit_request_sync(node);
}

static void release_writes(struct node *node, const struct aof_progress *progress)
{
    struct commit *commit = node->commit;
    if (commit->policy == CONFIG_FSYNC_ALWAYS)
        commit->last_always_write = engine_last_write(node->engine, false);
    engine_expire_replies(node->engine, node->clock.now_ms);
    engine_commit_writes(node->engine, progress->synced_write);
    /* Replies to writes leave in order, so a write that needs no fsync is answered only after the
     * earlier writes that need one. */
    if (commit_is_write_released(node, commit->last_always_write))
        engine_commit_writes(node->engine, progress->written_write);
}

void commit_on_aof_progress(struct node *node, const struct aof_progress *progress)
{
    struct commit *commit = node->commit;
    ensure(commit->aof_state == AOF_ON || !progress->is_all_synced);
    release_writes(node, progress);
    int64_t offset = -1;
    bool has_synced_local_record = false;
    if (progress->is_all_synced) {
        offset = progress->synced_offset;
        has_synced_local_record = commit->local_record_offset >= 0;
        commit->local_record_offset = -1;
        commit->is_sync_requested = false;
    } else if (commit->aof_state == AOF_ON) {
        offset = MAX(progress->synced_offset, commit->synced_offset);
    }
    if (offset == commit->synced_offset && !has_synced_local_record) return;
    commit->synced_offset = offset;
    replica_set_durable(node->replica, offset);
    release_waits(node);
}

void commit_on_aof_local_record(struct node *node, int64_t offset)
{
    node->commit->local_record_offset = offset;
}

void commit_on_aof_failure(struct node *node, time_ms since_ms)
{
    node->commit->failed_since_ms = since_ms;
}

void commit_on_aof_sync_started(struct node *node)
{
    node->commit->is_sync_requested = false;
}

void commit_on_data_replaced(struct node *node)
{
    node->commit->last_lost_write = engine_last_write(node->engine, false);
    node->commit->synced_offset = -1;
    /* A replica's REPLCONF ACK reports the offset up to which its AOF is fsynced. Reset that
     * offset: it belongs to the replaced data, and the primary would take it for an offset in the
     * new stream. */
    replica_set_durable(node->replica, -1);
}

void commit_on_history_replaced(struct node *node)
{
    struct session *session = NULL;
    while ((session = engine_session_next(node->engine, session)) != NULL)
        if (session->kind == SESSION_CLIENT && session->write_offset != 0)
            session->write_offset = OFFSET_DISCARDED;
    LIST_EACH(&node->commit->waits, struct session, waiter, blocked.link)
    {
        waiter->blocked.offset = OFFSET_DISCARDED;
    }
    release_waits(node);
}

void commit_on_replica_ack(struct node *node)
{
    release_waits(node);
}

void commit_on_slots_lost(struct node *node)
{
    node->commit->are_slots_lost = true;
}

void commit_on_flush_saved(struct node *node)
{
    node->commit->is_flush_unsaved = false;
}

/* ---- the conditions on a reply ------------------------------------------------------------ */

/* Each condition on a reply is a bit of link->deferred_for. A new condition needs a name here, a
 * row in `conditions`, and a commit_defer_for_* function that calls `defer`. */
enum condition {
    CONDITION_LEASE,
    CONDITION_AOF,
    CONDITION_BARRIER,
    CONDITION_SNAPSHOT,
    CONDITION_IDLE_LEASE,
    CONDITION_COUNT
};

enum verdict { VERDICT_WAIT, VERDICT_RELEASE, VERDICT_CLOSE };

/* Decides what happens to the reply to a write during which the primary's lease expired. The write
 * is applied, but must not be acknowledged while a replica may have taken over. Closing the
 * connection would make the client retry, and run the write twice. So the reply waits for a new
 * lease, which proves that no replica has taken over. If the slots get another owner instead, the
 * write may be lost, and the connection is closed without a reply. */
static enum verdict judge_lease(struct node *node, struct link *link)
{
    if (node->commit->are_slots_lost) return VERDICT_CLOSE;
    if (!permit_has_lease(engine_permit(node->engine), node->clock.now_ms)) return VERDICT_WAIT;
    /* The reply has waited for a renewed lease, but that lease too may expire before the reply is
     * sent. Mark the session as having written in this turn, so that the lease is checked again. */
    link->session->write_turn = node->turn;
    return VERDICT_RELEASE;
}

static bool is_overdue(const struct node *node, const struct uncommitted_reply *reply)
{
    const struct commit *commit = node->commit;
    if (reply->write <= commit->last_lost_write) return true;
    /* If the disk had already been failing for AOF_TIMEOUT_MS when the reply began to wait, the
     * client gets its error at once. */
    if (commit->failed_since_ms != TIME_NEVER &&
        pauses_running_ms(&node->pauses, commit->failed_since_ms, reply->since_ms) >=
            AOF_TIMEOUT_MS)
        return true;
    return node_waited_ms(node, reply->since_ms) >= AOF_TIMEOUT_MS;
}

/* Returns the link's first held-back reply, if it waits for `dependency` and can be replaced by an
 * error now. The output can be rewritten only while neither a send nor a suspended script refers to
 * it. */
static const struct uncommitted_reply *find_replaceable(struct node *node, struct link *link,
                                                        enum dependency dependency)
{
    struct session *session = link->session;
    const struct uncommitted_reply *reply = session_first_uncommitted(node->engine, session);
    if (reply == NULL || !reply_depends_on(node->engine, reply, dependency)) return NULL;
    return reply->from == session->bytes_out && !session->is_suspended ? reply : NULL;
}

static enum verdict judge_dependency(struct node *node, struct link *link,
                                     enum dependency dependency)
{
    bool waits = session_depends_on(node->engine, link->session, dependency);
    return waits ? VERDICT_WAIT : VERDICT_RELEASE;
}

/* Under `appendfsync always` a reply that depends on a write is sent when that write is synced.
 * Under the other policies the reply to a write is sent when the kernel has the record. A reply
 * that is overdue is replaced by an error. */
static enum verdict judge_aof(struct node *node, struct link *link)
{
    const struct uncommitted_reply *reply = find_replaceable(node, link, DEPENDS_ON_WRITE);
    if (reply != NULL && is_overdue(node, reply))
        session_fail_uncommitted(node->engine, link->session, DEPENDS_ON_WRITE, error_uncommitted);
    return judge_dependency(node, link, DEPENDS_ON_WRITE);
}

static void fail_unconfirmed(struct node *node, struct session *session, enum dependency dependency,
                             const char *error)
{
    uint64_t count = session_count_unconfirmed(node->engine, session);
    session_fail_uncommitted(node->engine, session, dependency, error);
    node->traffic.replies_unconfirmed += count - session_count_unconfirmed(node->engine, session);
}

/* Replaces withheld replies with the error UNCONFIRMED if the in-sync set has not acknowledged them
 * in time. A deposed primary does so at once: if it closed the connection instead, many clients
 * would send their commands again. */
static enum verdict judge_barrier(struct node *node, struct link *link)
{
    struct session *session = link->session;
    const struct uncommitted_reply *reply = find_replaceable(node, link, DEPENDS_ON_BARRIER);
    bool is_late = reply != NULL && node_waited_ms(node, reply->since_ms) >= BARRIER_TIMEOUT_MS;
    if (is_late || (reply != NULL && reply->barrier == BARRIER_LOST))
        fail_unconfirmed(node, session, DEPENDS_ON_BARRIER, error_unconfirmed);
    else if (reply != NULL && reply->barrier == BARRIER_EXPIRED)
        fail_unconfirmed(node, session, DEPENDS_ON_EXPIRED, error_unconfirmed_expired);
    return judge_dependency(node, link, DEPENDS_ON_BARRIER);
}

static size_t sendable_before_uncommitted(const struct node *node, const struct link *link)
{
    const struct uncommitted_reply *reply = session_first_uncommitted(node->engine, link->session);
    if (reply == NULL) return link->session->output.size;
    ensure(reply->from >= link->session->bytes_out);
    return reply->from - link->session->bytes_out;
}

/* FLUSHALL is answered only when the snapshot file no longer holds the flushed keys
 * (node/snapshot/snapshots.c). */
static enum verdict judge_snapshot(struct node *node, struct link *link)
{
    (void)link;
    return node->commit->is_flush_unsaved ? VERDICT_WAIT : VERDICT_RELEASE;
}

static enum verdict judge_idle_lease(struct node *node, struct link *link)
{
    (void)link;
    return node->clock.now_ms < node->commit->idle_until_ms ? VERDICT_WAIT : VERDICT_RELEASE;
}

static const struct {
    enum verdict (*judge)(struct node *node, struct link *link);
    /* Whether all of a client's output waits for this condition. If false, the replies before its
     * first uncommitted reply are still sent. */
    bool defers_all_output;
} conditions[CONDITION_COUNT] = {
    [CONDITION_LEASE] = { judge_lease, true },
    [CONDITION_AOF] = { judge_aof, false },
    [CONDITION_BARRIER] = { judge_barrier, false },
    [CONDITION_SNAPSHOT] = { judge_snapshot, true },
    [CONDITION_IDLE_LEASE] = { judge_idle_lease, true },
};

/* ---- deferred replies --------------------------------------------------------------------- */

static bool is_deferred(const struct link *link, enum condition condition)
{
    return (link->deferred_for & 1u << condition) != 0;
}

static void defer(struct node *node, struct link *link, enum condition condition)
{
    static_assert(CONDITION_COUNT <= 8 * sizeof(link->deferred_for), "a bit for each condition");
    if (link->deferred_for == 0) number_list_add(&node->commit->deferred, link->number);
    link->deferred_for |= 1u << condition;
}

void commit_defer_uncommitted(struct node *node, struct link *link)
{
    struct session *session = link->session;
    if (session_first_uncommitted(node->engine, session) == NULL) return;
    if (session_depends_on(node->engine, session, DEPENDS_ON_WRITE))
        defer(node, link, CONDITION_AOF);
    if (!session_depends_on(node->engine, session, DEPENDS_ON_BARRIER)) return;
    if (HAS_PLANT(node, PLANT_READ_WITHOUT_BARRIER) && session->flags & SESSION_READONLY) return;
    defer(node, link, CONDITION_BARRIER);
    /* A blocking command can time out after this node has ceased to be the primary. The replicas'
     * acknowledgement (the barrier) that its reply waits for can then never come. */
    if (node->commit->tenure == 0 && engine_wants_barrier(node->engine))
        engine_lose_barriers(node->engine);
}

void commit_defer_for_snapshot(struct node *node)
{
    node->commit->is_flush_unsaved = true;
    struct session *session = NULL;
    while ((session = engine_session_next(node->engine, session)) != NULL) {
        if (session->kind != SESSION_CLIENT || session->active_ms < node->clock.now_ms) continue;
        struct link *link = node_link_find(node, session->connection);
        /* Do not defer replies on a connection that has sent nothing yet. Its first bytes may show
         * that it comes from another node's relay, and it would then lose its session. */
        if (link != NULL && link->has_spoken) defer(node, link, CONDITION_SNAPSHOT);
    }
}

void commit_on_idle_leases(struct node *node, time_ms until_ms)
{
    node->commit->idle_until_ms = HAS_PLANT(node, PLANT_PUBLISH_UNDER_LEASE) ? 0 : until_ms;
}

void commit_defer_for_publication(struct node *node, struct link *link)
{
    /* The bus takes the messages of a script only when that has ended. */
    if (link->session->is_suspended) return;
    link->session->has_published = false;
    if (link->kind == CONNECTION_CLIENT && judge_idle_lease(node, link) == VERDICT_WAIT)
        defer(node, link, CONDITION_IDLE_LEASE);
}

static bool is_send_without_lease(const struct node *node, const struct node_effect *effect)
{
    if (effect->type != NODE_SEND && effect->type != NODE_CLOSE_FLUSHED) return false;
    const struct link *link = node_link_find(node, effect->connection);
    return link != NULL && is_deferred(link, CONDITION_LEASE);
}

static void remove_sends_without_lease(struct node *node)
{
    struct node_effects *effects = node->effects;
    size_t kept = 0;
    for (size_t i = 0; i < effects->count; i++) {
        if (is_send_without_lease(node, &effects->items[i])) continue;
        if (kept != i) effects->items[kept] = effects->items[i];
        kept++;
    }
    ensure(kept <= effects->count);
    effects->count = kept;
}

void commit_defer_for_lease(struct node *node)
{
    struct session *session = NULL;
    size_t count = 0;
    while ((session = engine_session_next(node->engine, session)) != NULL) {
        if (session->kind != SESSION_CLIENT || session->write_turn != node->turn) continue;
        struct link *link = node_link_find(node, session->connection);
        if (link == NULL || is_deferred(link, CONDITION_LEASE)) continue;
        defer(node, link, CONDITION_LEASE);
        count++;
    }
    if (count == 0) return;
    /* While are_slots_lost is set, clients whose replies wait for a lease are disconnected. Clear
     * it, because slots that were lost before these writes do not affect them. */
    node->commit->are_slots_lost = false;
    log_verbose("The lease expired during an event loop iteration: %zu clients wait for the next "
                "one",
                count);
    remove_sends_without_lease(node);
}

size_t commit_deferred_count(const struct node *node)
{
    return node->commit->deferred.count;
}

size_t commit_sendable(const struct node *node, const struct link *link)
{
    for (unsigned i = 0; i < CONDITION_COUNT; i++)
        if (is_deferred(link, i) && conditions[i].defers_all_output) return 0;
    return sendable_before_uncommitted(node, link);
}

static enum verdict judge_link(struct node *node, struct link *link)
{
    ensure(link->deferred_for != 0);
    ensure(link->session != NULL);
    /* While a reply is held back for the AOF, a TTL that its command has set may expire, and the
     * reply must then become an error. That can happen even after the in-sync replicas have
     * acknowledged the write. So check the reply's conditions again. */
    if (is_deferred(link, CONDITION_AOF)) commit_defer_uncommitted(node, link);
    for (unsigned i = 0; i < CONDITION_COUNT; i++) {
        if (!is_deferred(link, i)) continue;
        enum verdict verdict = conditions[i].judge(node, link);
        if (verdict == VERDICT_CLOSE) return VERDICT_CLOSE;
        if (verdict == VERDICT_RELEASE) link->deferred_for &= (uint8_t)~(1u << i);
    }
    return link->deferred_for != 0 ? VERDICT_WAIT : VERDICT_RELEASE;
}

void commit_release_replies(struct node *node,
                            void (*close_client)(struct node *node, struct link *link))
{
    struct number_list *deferred = &node->commit->deferred;
    engine_expire_replies(node->engine, node->clock.now_ms);
    if (node->commit->tenure != 0) pass_barriers(node);
    if (deferred->count == 0) return;
    size_t kept = 0;
    for (size_t i = 0; i < deferred->count; i++) {
        struct link *link = node_link_find(node, deferred->items[i]);
        if (link == NULL) continue;
        switch (judge_link(node, link)) {
        case VERDICT_CLOSE: close_client(node, link); break;
        case VERDICT_RELEASE: node_link_wants_send(node, link); break;
        case VERDICT_WAIT:
            if (commit_sendable(node, link) > 0) node_link_wants_send(node, link);
            deferred->items[kept++] = link->number;
            break;
        }
    }
    deferred->count = kept;
    node->commit->are_slots_lost = false;
}
