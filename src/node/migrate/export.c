/* Slot export: the source's side of an atomic slot migration. The protocol is Valkey's; each
 * keyword is a subcommand of CLUSTER SYNCSLOTS.
 *
 *   source                                    target
 *   [AUTH]  ESTABLISH ...                ->
 *                                        <-   +OK
 *   ACK, the snapshot, SNAPSHOT-EOF      ->
 *   the changes since                    <-   REQUEST-PAUSE
 *   writes to the slots wait; PAUSED     ->
 *                                        <-   REQUEST-FAILOVER
 *   FAILOVER-GRANTED                     ->   claims the slots on the bus
 *
 * The source sends CAPA eir to an Eir target. That target's ACKs then carry the number of bytes
 * applied, so that the pause begins when no data are buffered on the way, and it reports why it
 * fails a job. By REQUEST-FAILOVER 1 it announces that it will ask the voters before it claims the
 * slots. CAPA planned says that the planner has ordered the move. In a standby, CAPA eir-heartbeat
 * TEXT describes the keys (repl/pair_heartbeat.h). */
#include "node/migrate/export.h"

#include "base/memory.h"
#include "cluster/view.h"
#include "keyspace/pinned.h"
#include "node/auth/login.h"
#include "node/bus/nodes_conf.h"
#include "node/core/data.h"
#include "node/core/state.h"
#include "node/core/switches.h"
#include "node/migrate/definitions.h"
#include "node/migrate/handover.h"
#include "node/migrate/libraries.h"
#include "node/migrate/migrate.h"
#include "node/migrate/outbound.h"
#include "node/migrate/stream.h"
#include "node/migrate/throttle.h"
#include "node/snapshot/snapshots.h"
#include "repl/backlog.h"

/* Snapshot bytes encoded per turn, and queued at the connection: half a millisecond of work. */
#define SLICE_BYTES (256 * KIB)
/* How many exports may read a snapshot at once; each takes a slice of every turn. */
#define COPYING_MAX 4
/* How many bytes the target of a slot export may be behind, on top of the configured limit, when
 * the source pauses writes. This allows for bytes that are sent and not yet applied: a millisecond
 * of work for the target. */
#define UNAPPLIED_MAX (64 * KIB)
/* If a migration's target makes no progress for this long, the changes that the disk has not taken
 * become subject to the client-output-buffer-limit of replicas. */
#define STOPPED_MS 2000

struct slot_export {
    connection_number connection;
    /* Owned. The session that represents the migration's connection in CLIENT LIST and CLIENT
     * KILL. */
    struct session *listed;
    bool is_eir;           /* the target is an Eir node */
    bool was_primary;      /* the target was a primary when the job began */
    bool is_requested;     /* the target has sent REQUEST-FAILOVER */
    uint64_t applied_size; /* bytes of this export that the target is known to have applied */
    uint64_t libraries_digest;
    struct login login;
    struct buffer given_auth; /* the AUTH command, if MIGRATESLOTS named a login */
    struct slot_stream stream;
    struct slot_throttle throttle;
    enum slot_lock lock;
    time_ms ack_due_ms;
    time_us read_due_us; /* when rdb-key-save-delay lets the next key be read */
};

struct slot_job *slot_export_start(struct node *node, const struct node_id *target,
                                   struct slot_ranges *ranges)
{
    struct cluster_peer_view peer;
    cluster_peer_view(node->cluster, (size_t)cluster_peer_find(node->cluster, target), &peer);
    struct node_id name;
    prng_hex(&node->prng, name.hex, NODE_ID_SIZE);
    struct slot_job *job = slot_job_create(node, EXPORT_CONNECTING, &name, target, ranges);
    struct slot_export *export = job->export = memory_alloc_zero(sizeof(*export));
    SLOT_RANGES_EACH(&job->ranges, slot)
    {
        int32_t db = keyspace_pinned_in_slot(node->keyspace, slot);
        if (db >= 0) database_set_add(&job->pinned, (uint32_t)db);
    }
    export->is_eir = peer.is_eir;
    export->was_primary = peer.flags & NODE_PRIMARY;
    if (peer.address.ip[0] != '\0')
        export->connection = outbound_connect(
            node, peer.address.ip, address_port(&peer.address, node->config->tls_cluster));
    slot_stream_init(&export->stream, &node->snapshots->spills.queues,
                     peer.is_eir && node->config->repl_compression != CONFIG_COMPRESSION_NO);
    return job;
}

void slot_export_log_in_as(struct slot_job *job, struct bytes user, struct bytes password)
{
    resp_write_command(&job->export->given_auth, 3,
                       (struct bytes[]){ BYTES("AUTH"), user, password });
}

static void send_syncslots(struct slot_export *export, const char *subcommand, int64_t number)
{
    struct buffer command = { 0 };
    slot_job_write_syncslots(&command, subcommand, export->is_eir ? number : -1);
    slot_stream_add_message(&export->stream, buffer_bytes(&command));
    buffer_fini(&command);
}

static void lock_slots(struct node *node, struct slot_job *job, enum slot_lock lock)
{
    if (job->export->lock == lock) return;
    job->export->lock = lock;
    SLOT_RANGES_EACH(&job->ranges, slot)
    {
        migration_lock_slot(node->engine, slot, lock);
    }
}

/* ---- the handshake ---- */

static void establish(struct node *node, struct slot_job *job, struct link *link)
{
    struct buffer command = { 0 };
    slot_job_write_establish(&command, job);
    output_append(&link->output, buffer_bytes(&command));
    buffer_fini(&command);
    node_link_wants_send(node, link);
    slot_job_move(node, job, EXPORT_ESTABLISHING);
}

static void create_listed_session(struct node *node, struct slot_export *export,
                                  const struct link *link)
{
    char address[LINK_ADDRESS_SIZE];
    char local[LINK_ADDRESS_SIZE];
    node_link_print_remote(link, address);
    node_link_print_local(link, local);
    struct session_options options = {
        .kind = SESSION_CLIENT, .address = address, .local_address = local, .fd = link->names.fd
    };
    export->listed = session_create(node->engine, &options, node->clock.now_ms);
    export->listed->flags |= SESSION_EXPORTS;
}

static void authenticate(struct node *node, struct slot_job *job, struct link *link)
{
    if (job->export->given_auth.size > 0) {
        create_listed_session(node, job->export, link);
        output_append(&link->output, buffer_bytes(&job->export->given_auth));
        node_link_wants_send(node, link);
        slot_job_move(node, job, EXPORT_AUTHENTICATING);
        return;
    }
    if (!login_prepare(node, &job->export->login, &job->target, LOGIN_EXPORTS)) return;
    struct credentials credentials = login_credentials(node, &job->export->login);
    create_listed_session(node, job->export, link);
    if (credentials.password.size == 0) {
        establish(node, job, link);
        return;
    }
    struct bytes argv[3] = { BYTES("AUTH") };
    size_t argc = 1;
    if (credentials.user[0] != '\0') argv[argc++] = bytes_text(credentials.user);
    argv[argc++] = credentials.password;
    resp_output_command(&link->output, argc, argv);
    node_link_wants_send(node, link);
    slot_job_move(node, job, EXPORT_AUTHENTICATING);
}

static void take_refusal(struct slot_job *job, struct bytes line)
{
    const char *when = job->state == EXPORT_AUTHENTICATING ? "Failed to AUTH to target node"
                       : job->state == EXPORT_ESTABLISHING
                           ? "Received error during handshake to target"
                           : "The target aborted the migration";
    bool is_old = bytes_starts_with(line, BYTES("-ERR unknown subcommand"));
    const char *advice = is_old ? " The target is too old: upgrade it, or use --cluster reshard."
                         : bytes_starts_with(line, BYTES("-NOAUTH"))
                             ? " Set primaryauth on the source to the target's password."
                             : "";
    if (!database_set_is_empty(&job->pinned) &&
        (is_old || bytes_starts_with(line, BYTES("-ERR syntax error"))))
        advice = ". The slots hold a pinned database, which the target's release does not support.";
    slot_job_decide(job, END_REFUSED, "%s: %.*s%s", when, (int)line.size, line.data, advice);
}

/* Tells the migration's target this node's capabilities. A target ignores those that it does not
 * know. */
static void send_capabilities(const struct node *node, struct slot_job *job)
{
    struct pair_heartbeat heartbeat = backlog_lineage(node->backlog)->heartbeat;
    /* Keys from the middle of a restore were never current. */
    if (restore_mark_is_closed(&engine_permit(node->engine)->restore_mark)) heartbeat.wall_ms = 0;
    char text[PAIR_HEARTBEAT_TEXT_MAX];
    struct bytes argv[] = { BYTES("CLUSTER"),
                            BYTES("SYNCSLOTS"),
                            BYTES("CAPA"),
                            BYTES("eir"),
                            BYTES("planned"),
                            BYTES(PAIR_HEARTBEAT_WORD),
                            pair_heartbeat_print(&heartbeat, text) };
    struct buffer command = { 0 };
    resp_write_command(&command, node->is_standby ? COUNT_OF(argv) : 4u + job->is_planned, argv);
    slot_stream_add_message(&job->export->stream, buffer_bytes(&command));
    buffer_fini(&command);
}

static void take_line(struct node *node, struct slot_job *job, struct link *link, struct bytes line)
{
    /* Cluster members may log in to each other with a ticket instead of a password. An error reply
     * to a ticket does not end the migration: a target whose password was removed refuses the
     * ticket, but needs no login. */
    bool is_ticket = job->state == EXPORT_AUTHENTICATING && job->export->login.has_ticket;
    if (line.data[0] == '-' && !is_ticket) {
        take_refusal(job, line);
    } else if (job->state == EXPORT_AUTHENTICATING) {
        job->export->login.is_accepted = line.data[0] != '-';
        establish(node, job, link);
    } else if (job->state == EXPORT_ESTABLISHING) {
        if (!login_may_send_keys(node, &job->export->login, &job->target)) {
            slot_job_decide(job, END_REFUSED, "The target has no password, and this node has one");
            return;
        }
        if (job->export->is_eir) send_capabilities(node, job);
        slot_job_move(node, job, EXPORT_QUEUED);
    }
}

/* ---- messages from the target ---- */

/* Fails a slot export, unless the target was already allowed to take the slots. The target may then
 * own them, so a connection error must not end the export and let this node write to them again. */
static void fail_unless_granted(struct slot_job *job, enum slot_job_end end, const char *why)
{
    if (job->state != EXPORT_GRANTED) slot_job_decide(job, end, "%s", why);
}

static void take_syncslots(struct node *node, struct slot_job *job, const struct request *request)
{
    struct slot_export *export = job->export;
    bool is_syncslots = slot_job_is_syncslots(request->argv, request->argc);
    struct bytes subcommand = is_syncslots ? request->argv[2] : BYTES_EMPTY;
    int64_t size;
    if (bytes_is_word(subcommand, "ack")) {
        if (request->argc > 3 && number_parse(request->argv[3], &size))
            export->applied_size =
                MIN(MAX((uint64_t)size, export->applied_size), export->stream.sent_size);
    } else if (bytes_is_word(subcommand, "request-pause") && job->state == EXPORT_STREAMING) {
        slot_job_move(node, job, EXPORT_CATCHING_UP);
    } else if (bytes_is_word(subcommand, "request-failover") && job->state == EXPORT_PAUSED) {
        export->is_requested = true;
        job->is_voted = request->argc > 3 && bytes_is_word(request->argv[3], "1");
    } else if (!bytes_is_word(subcommand, "capa")) {
        fail_unless_granted(job, END_PROTOCOL, "Unexpected state machine transition");
    }
}

/* Messages are short, so an incomplete one is parsed again from its start. */
static enum outbound_answer take_next(struct node *node, struct slot_job *job, struct link *link,
                                      struct bytes *rest)
{
    if (rest->size == 0 || rest->data[0] != '*') {
        struct bytes line;
        enum outbound_answer answer = outbound_take_answer(rest, &line);
        if (answer == ANSWER_LINE) take_line(node, job, link, line);
        return answer;
    }
    struct request *request = &node->migrations->request;
    struct request_parser parser = { 0 };
    struct request_limits limits = { .is_unauthenticated = true, .bulk_size_max = TARGET_LINE_MAX };
    enum request_result result = request_parse(&parser, *rest, &limits, request);
    request_parser_fini(&parser);
    if (result != REQUEST_READY) return result == REQUEST_MORE ? ANSWER_INCOMPLETE : ANSWER_INVALID;
    take_syncslots(node, job, request);
    *rest = bytes_from(*rest, request->consumed);
    return ANSWER_LINE;
}

bool slot_exports_received(struct node *node, struct link *link)
{
    LIST_EACH(&node->migrations->jobs.exports, struct slot_job, job, running_link)
    {
        if (job->export->connection != link->number) continue;
        slot_job_heard(node, job);
        struct bytes rest = buffer_bytes(&link->input);
        enum outbound_answer answer = ANSWER_LINE;
        while (answer == ANSWER_LINE) answer = take_next(node, job, link, &rest);
        buffer_consume(&link->input, link->input.size - rest.size);
        if (answer == ANSWER_INVALID) {
            fail_unless_granted(job, END_PROTOCOL, "The target sent an invalid reply");
            node_link_close(node, link);
        }
        return true;
    }
    return false;
}

/* ---- sending ---- */

static void open_iterator(struct node *node, struct slot_job *job)
{
    /* All writes must be propagated before the snapshot opens. A pending write would be sent twice,
     * in the snapshot and as a change. */
    ensure(engine_propagation_count(node->engine) == 0);
    struct snapshot_iterator_options options = { .slots = job->slots->bits,
                                                 .TEST_FIELD(misses_changes) =
                                                     TEST_HOOK(node->debug->slot_iterators_miss) };
    slot_stream_open(&job->export->stream, node->keyspace, options);
    job->listener = &job->export->stream;
    slot_definitions_send(node, job);
    SLOT_RANGES_EACH(&job->ranges, slot)
    {
        job->keys_total += data_slot_key_count(node, slot);
    }
    slot_job_move(node, job, EXPORT_COPYING);
}

static void read_iterator(struct node *node, struct slot_job *job)
{
    struct slot_export *export = job->export;
    struct slot_stream *stream = &export->stream;
    time_us delay_us = MAX(node->config->rdb_key_save_delay_us, 0);
    time_us now_us = node->clock.now_ms * 1000;
    export->read_due_us = delay_us > 0 ? MAX(export->read_due_us, now_us - 1000) : 0;
    while (stream->iterator != NULL && spill_queue_size(stream->front) < SLICE_BYTES &&
           export->read_due_us <= now_us) {
        uint64_t keys = slot_stream_read(stream, delay_us > 0 ? 1 : SLICE_BYTES);
        job->keys_copied += keys;
        export->read_due_us += (time_us)keys * delay_us;
        if (delay_us == 0) break;
    }
    if (stream->iterator == NULL) slot_job_move(node, job, EXPORT_STREAMING);
}

static void send_slice(struct node *node, struct slot_job *job, struct link *link)
{
    size_t before = link->output.size;
    if (before < SLICE_BYTES)
        slot_stream_send(&job->export->stream, &link->output, 2 * SLICE_BYTES);
    node->traffic.net_slots_out += link->output.size - before;
    if (link->output.size > before) node_link_wants_send(node, link);
    job->waiting_bytes = slot_stream_waiting(&job->export->stream) + link->output.size;
    job->spilled_bytes = slot_stream_spilled(&job->export->stream);
}

static bool may_pause(const struct node *node, const struct slot_job *job, uint64_t behind)
{
    int64_t allowed = node->config->slot_migration_max_failover_repl_bytes;
    /* The export does not pause writes while a MIGRATE runs: the keys that MIGRATE has sent
     * elsewhere must be deleted first. */
    return (allowed < 0 || behind <= (uint64_t)allowed + UNAPPLIED_MAX) &&
           !wait_is_set(node->engine, WAIT_KEY_MIGRATION) && job->state == EXPORT_CATCHING_UP &&
           !node->debug->prevents_slot_pause && slot_handover_may_give(node);
}

static void pause_or_throttle(struct node *node, struct slot_job *job, const struct link *link)
{
    struct slot_export *export = job->export;
    const struct slot_stream *stream = &export->stream;
    /* Only a migration target that runs Eir reports how many bytes it has applied. Assume that any
     * other target has applied all bytes sent to it. */
    if (!export->is_eir)
        export->applied_size = stream->sent_size - MIN(link->output.size, stream->sent_size);
    struct throttle_facts facts = {
        .written = stream->changes_size,
        .taken = export->applied_size,
        .behind = slot_stream_waiting(stream) + stream->sent_size - export->applied_size,
        .is_ending = job->state == EXPORT_CATCHING_UP,
    };
    if (may_pause(node, job, facts.behind)) {
        lock_slots(node, job, SLOT_LOCKED);
        /* The exported slots are locked now, so stop forwarding their writes to the target. Their
         * keys may still expire here, but the target expires them by itself. */
        job->listener = NULL;
        send_syncslots(export, "PAUSED", -1);
        slot_job_move(node, job, EXPORT_PAUSED);
        return;
    }
    bool waits = slot_throttle_step(&export->throttle, &facts, node->clock.now_ms);
    lock_slots(node, job, waits ? SLOT_THROTTLED : SLOT_UNLOCKED);
}

static void advance(struct node *node, struct slot_job *job, struct link *link, bool may_copy)
{
    struct slot_export *export = job->export;
    if (job->state == EXPORT_CONNECTING && link->is_up) authenticate(node, job, link);
    if (export->listed != NULL) export->listed->active_ms = node->clock.now_ms;
    if (job->state < EXPORT_QUEUED) return;
    if (node->clock.now_ms >= export->ack_due_ms && job->state != EXPORT_GRANTED) {
        export->ack_due_ms = node->clock.now_ms + SLOT_JOB_ACK_MS;
        send_syncslots(export, "ACK", -1);
    }
    if (job->state == EXPORT_QUEUED && may_copy) open_iterator(node, job);
    if (job->state == EXPORT_COPYING) read_iterator(node, job);
    if (job->state == EXPORT_CATCHING_UP && export->is_eir)
        slot_libraries_send(node, &export->stream, &export->libraries_digest);
    if (job->state < EXPORT_PAUSED) pause_or_throttle(node, job, link);
    uint64_t epoch;
    if (job->state == EXPORT_PAUSED && export->is_requested &&
        slot_handover_give(node, job, &epoch))
        send_syncslots(export, "FAILOVER-GRANTED", (int64_t)epoch);
    if (job->state == EXPORT_GRANTED && job->is_voted)
        /* Release the migration's lock on the slots. Their clients still wait, because undecided.c
         * blocks them until the slots' owner is decided. */
        lock_slots(node, job, SLOT_UNLOCKED);
    send_slice(node, job, link);
}

/* ---- the end ---- */

static bool share_shard(const struct node *node, ptrdiff_t one, ptrdiff_t other)
{
    if (one < 0 || other < 0) return false;
    struct cluster_peer_view first, second;
    cluster_peer_view(node->cluster, (size_t)one, &first);
    cluster_peer_view(node->cluster, (size_t)other, &second);
    return node_id_equal(&first.shard_id, &second.shard_id);
}

/* Whether the target of a paused export has been silent for too long. Writers wait during the
 * pause, so a target that is cut off gets no more time than a silent primary does. The target
 * cannot claim the slots until the source grants them, so giving up is safe at any moment. */
static bool is_target_silent(const struct node *node, const struct slot_job *job)
{
    if (job->state != EXPORT_PAUSED || !job->export->is_eir) return false;
    struct lease_view lease;
    cluster_lease_view(node->cluster, &lease);
    time_ms silent_ms = node_waited_ms(node, MAX(job->heard_ms, job->changed_ms));
    return lease.silence_ms > 0 && silent_ms - SLOT_JOB_ACK_MS > lease.silence_ms;
}

/* While the target reads, the throttle bounds the changes, so the export goes on even without a
 * disk. */
static void check_queue(const struct node *node, struct slot_job *job,
                        const struct spill_queue *queue, bool is_limited)
{
    int64_t limit = node->config->client_output_buffer_limit.of[CONFIG_CLIENT_REPLICA].hard_bytes;
    bool is_over = is_limited && limit > 0 && spill_queue_unspilled(queue) > (uint64_t)limit &&
                   node_waited_ms(node, job->export->throttle.progress_ms) > STOPPED_MS;
    if ((!is_over && !queue->is_lost) || job->state == EXPORT_GRANTED) return;
    char fault[SPILL_TEXT_MAX];
    spill_queue_explain(queue, fault);
    if (queue->is_lost)
        slot_job_decide(job, END_MEMORY, "The data queued for the target %s", fault);
    else
        slot_job_decide(job, END_MEMORY,
                        "The target has stopped reading. The changes queued for it %s, and exceed "
                        "the client-output-buffer-limit of replicas",
                        fault);
}

static void check_outcome(struct node *node, struct slot_job *job, const struct link *link)
{
    const struct config *config = node->config;
    const struct session *listed = job->export->listed;
    ptrdiff_t owner = slot_ranges_owner(node, &job->ranges);
    ptrdiff_t target = cluster_peer_find(node->cluster, &job->target);
    time_ms now_ms = node->clock.now_ms;
    if (slot_handover_is_undecided(node, job)) return;
    bool is_replaced = target > 0 && job->export->was_primary &&
                       cluster_peer_is_replaced(node->cluster, (size_t)target);
    bool is_taken_back = job->state == EXPORT_GRANTED && job->is_voted;
    if (owner > 0 && job->state == EXPORT_GRANTED && share_shard(node, owner, target))
        slot_job_decide(job, END_SUCCESS, "%s", "");
    else if (owner != 0 || node_is_replica(node))
        slot_job_decide(job, END_OWNER, "Slots are no longer owned by myself");
    else if (target < 0)
        slot_job_decide(job, END_OWNER, "The target node was removed by CLUSTER FORGET");
    else if (is_replaced && (job->state != EXPORT_GRANTED || is_taken_back))
        slot_job_decide(job, END_OWNER, "A failover occurred at the target");
    else if (is_taken_back)
        slot_job_decide(job, END_TIMEOUT, "Unpaused before failover completed");
    else if (link == NULL && job->state == EXPORT_CONNECTING)
        fail_unless_granted(job, END_CONNECTION, "Unable to connect to target node");
    else if (link == NULL || (listed != NULL && listed->close != SESSION_STAYS))
        fail_unless_granted(
            job, END_CONNECTION,
            "Connection lost to target. Check CLUSTER GETSLOTMIGRATIONS on the target node "
            "for more information.");
    else if (node_waited_ms(node, job->heard_ms) > config->repl_timeout_s * 1000)
        fail_unless_granted(job, END_TIMEOUT, "Timed out after too long with no interaction");
    else if (job->state == EXPORT_PAUSED &&
             now_ms - job->changed_ms >= 2 * config->cluster_manual_failover_timeout_ms)
        fail_unless_granted(job, END_TIMEOUT, "Timed out before streaming completed");
    else if (is_target_silent(node, job))
        fail_unless_granted(job, END_TIMEOUT, "The target stopped answering during the pause");
    check_queue(node, job, job->export->stream.front, false);
    check_queue(node, job, job->export->stream.changes, job->state < EXPORT_PAUSED);
    slot_handover_check_group(node, job);
}

static void export_destroy(struct node *node, struct slot_job *job)
{
    lock_slots(node, job, SLOT_UNLOCKED);
    outbound_disconnect(node, job->export->connection);
    if (job->export->listed != NULL) session_destroy(node->engine, job->export->listed);
    slot_stream_fini(&job->export->stream);
    buffer_fini(&job->export->given_auth);
    memory_free(job->export);
    job->export = NULL;
    job->listener = NULL;
}

void slot_exports_turn(struct node *node)
{
    struct list *exports = &node->migrations->jobs.exports;
    unsigned copying = 0;
    LIST_EACH(exports, struct slot_job, job, running_link) copying += job->state == EXPORT_COPYING;
    LIST_EACH(exports, struct slot_job, job, running_link)
    {
        struct link *link = node_link_find(node, job->export->connection);
        check_outcome(node, job, link);
        bool may_copy = job->state == EXPORT_QUEUED && copying++ < COPYING_MAX;
        if (!slot_job_is_decided(job) && link != NULL) advance(node, job, link, may_copy);
        if (!slot_job_is_decided(job)) continue;
        /* Unlock the slots, so that clients get MOVED at once. A successful migration ends only
         * when the exported keys are deleted from this node. */
        lock_slots(node, job, SLOT_UNLOCKED);
        if (job->end == END_SUCCESS && node->migrations->has_orphans &&
            node->conf_writing->is_running)
            continue;
        export_destroy(node, job);
        slot_job_end(node, job);
    }
}

/* Timeouts need no deadline: they are checked in the turns of the node's cron. */
time_ms slot_exports_deadline(const struct node *node)
{
    time_ms now_ms = node->clock.now_ms;
    time_ms due_ms = TIME_NEVER;
    LIST_EACH(&node->migrations->jobs.exports, struct slot_job, job, running_link)
    {
        const struct slot_export *export = job->export;
        const struct link *link = node_link_find(node, export->connection);
        if (link == NULL || job->state < EXPORT_QUEUED) continue;
        bool can_read = job->state == EXPORT_COPYING && export->read_due_us <= now_ms * 1000 &&
                        spill_queue_size(export->stream.front) < SLICE_BYTES;
        bool has_more = can_read || slot_stream_can_send(&export->stream);
        if (has_more && link->output.size < SLICE_BYTES) return now_ms;
        /* Poll every millisecond, because no turn starts when the link's output drains. */
        due_ms = now_ms + 1;
    }
    return due_ms;
}

void slot_exports_fini(struct node *node)
{
    LIST_EACH(&node->migrations->jobs.exports, struct slot_job, job, running_link)
    {
        export_destroy(node, job);
    }
}
