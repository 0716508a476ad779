/* The following half of replication in its shell: the connection to our primary, the commands of
 * its stream, and the second keyspace into which a full sync is loaded. */
#include "node/repl/follow.h"

#include "base/log.h"
#include "base/memory.h"
#include "cluster/admission_view.h"
#include "cluster/group/pair_record.h"
#include "cluster/in_sync_view.h"
#include "cluster/view.h"
#include "keyspace/pinned.h"
#include "node/aof/aof.h"
#include "node/core/commit.h"
#include "node/core/data.h"
#include "node/core/effects.h"
#include "node/core/events.h"
#include "node/core/indexes.h"
#include "node/core/long_script.h"
#include "node/core/options.h"
#include "node/core/reading.h"
#include "node/core/state.h"
#include "node/core/stream.h"
#include "node/core/switches.h"
#include "node/repl/discard.h"
#include "node/repl/pinned.h"
#include "node/snapshot/snapshots.h"
#include "repl/primary.h"
#include "repl/replica.h"
#include "script/scripts.h"
#include <stdio.h>

/* Commands of the stream that one turn runs at most, unless a transaction is longer: a millisecond
 * of work. Under load a turn brings more than that, and a replica that kept to it would fall behind
 * for ever. So one that is behind takes longer turns, at the cost of its readers. */
#define APPLY_A_TURN      4096
#define APPLY_A_LONG_TURN 32768
#define BEHIND_BYTES      MIB

static struct replica_event follow_event(const struct node *node, enum replica_event_type type)
{
    return (struct replica_event){ .type = type, .now_ms = node->clock.now_ms };
}

static void follow_step(struct node *node, const struct replica_event *event)
{
    replica_step(node->replica, event, node->repl_effects);
}

void follow_options(const struct node *node, struct replica_options *options)
{
    const struct config *config = node->config;
    struct credentials credentials = login_credentials(node, &node->follow->login);
    *options = (struct replica_options){
        .user = credentials.user,
        .password = credentials.password,
        .is_ticket = node->follow->login.has_ticket,
        .announced_ip = config->replica_announce_ip,
        .announced_port = (uint16_t)(config->replica_announce_port
                                         ? config->replica_announce_port
                                         : config_port(config, config->tls_replication)),
        .node_id = node->cluster != NULL && !node->follow->is_from_source ? node->node_id : "",
        .incarnation = node->cluster != NULL ? cluster_process(node->cluster).incarnation : 0,
        .syncs_always = node->cluster != NULL && commit_syncs_always(node),
        .database_count = (int)keyspace_database_count(node->keyspace),
        .hides_cluster = config_hides_cluster(config),
        .follows_source = node->follow->is_from_source,
        .timeout_ms = config->repl_timeout_s * 1000,
        .ack_period_ms = 1000,
        .wants_packed = config->repl_compression != CONFIG_COMPRESSION_NO,
        .takes_heartbeats = node->cluster != NULL && cluster_pair(node->cluster)->role != PAIR_NONE,
    };
    pinned_describe(node, options);
    if (!node->follow->is_from_active) return;
    options->is_standby = true;
    options->password = BYTES_EMPTY; /* the link has logged in before the replica core gets it */
    options->follows_source = !TEST_HOOK(node->options.cluster_plant == PLANT_FOREIGN_EPOCH);
    if (!TEST_HOOK(node->options.cluster_plant == PLANT_STANDBY_IGNORES_SLOTS))
        options->slots = node->follow->copied_slots;
}

/* Data without a shard id come from Valkey or an earlier release. They are taken for this shard's,
 * and remain that if the node changes its shard later. */
static void restore_epoch(struct node *node, const struct data_epoch *recorded)
{
    struct data_epoch epoch = *recorded;
    if (node->cluster != NULL && epoch.shard_id[0] == 0) {
        struct cluster_peer_view myself;
        cluster_peer_view(node->cluster, 0, &myself);
        memcpy(epoch.shard_id, myself.shard_id.hex, NODE_ID_SIZE);
    }
    backlog_set_epoch(node->backlog, &epoch);
}

void follow_take_lineage(struct node *node, const struct snapshot_lineage *lineage)
{
    if (lineage->offset < 0 || lineage->db < BACKLOG_DB_UNKNOWN) return;
    if (lineage->db >= keyspace_database_count(node->keyspace)) return;
    backlog_restart(node->backlog, lineage->id, lineage->offset, (int)lineage->db);
    node->follow->loaded_offset = lineage->offset;
    restore_epoch(node, &lineage->epoch);
    if (lineage->is_of_redis) backlog_note_redis_data(node->backlog);
    /* A log names an id from its first moment. A replica that ended before its first sync was in
     * the log must not pass for one that has its primary's data, and be elected. */
    node->has_lineage = !node->config->appendonly || lineage->offset > 0 || node_has_keys(node);
    if (follow_starts_as_replica(node) || TEST_HOOK(node->options.plants_kept_id)) return;
    /* A primary may have sent more than its files hold. Under the old id it would write other bytes
     * at those offsets, and a replica that has the lost ones would go on as if all were well. Those
     * that hold exactly this much still continue. */
    backlog_fork_id(node->backlog);
    node->follow->has_own_id = lineage->db <= 0; /* a new id forgets any other database */
}

bool follow_starts_as_replica(const struct node *node)
{
    return node->cluster != NULL ? cluster_peer_primary(node->cluster, 0) >= 0 || node->is_standby
                                 : node->config->replicaof.host[0] != 0;
}

void follow_start(struct node *node, const char *host, uint16_t port)
{
    /* Deposed while it was away: its successor knows the old id alone. */
    const struct primary_counts *counts = primary_counts(node->primary);
    bool was_told = counts->sync_full + counts->sync_partial_ok > 0;
    if (node->follow->has_own_id && !was_told) backlog_unfork_id(node->backlog);
    node->follow->has_own_id = false;
    bool has_data = node_has_keys(node) || node->has_lineage;
    replica_follow(node->replica, host, port, has_data, node->clock.now_ms, node->repl_effects);
}

void follow_node(struct node *node, const struct node_id *id, const struct address *address)
{
    /* Keys that were just dropped must move the offset, or a partial sync would leave them out. */
    if (!node_is_replica(node)) propagate_writes(node);
    if (!node_id_equal(id, &node->follow->primary_id))
        replica_leave_primary(node->replica, node->clock.now_ms, node->repl_effects);
    node->follow->primary_id = *id;
    node->follow->is_from_source = node->follow->keeps_own_data = false;
    node->follow->is_from_active = false;
    follow_start(node, address->ip, address_port(address, node->config->tls_replication));
}

void follow_begin(struct node *node)
{
    const struct config_replicaof *replicaof = &node->config->replicaof;
    follow_start(node, replicaof->host, (uint16_t)replicaof->port);
}

void follow_retry_refused(struct node *node)
{
    struct replica_view view;
    replica_look(node->replica, &view);
    if (!view.refuses_snapshot || view.is_draining) return;
    replica_follow(node->replica, view.host, view.port, true, node->clock.now_ms,
                   node->repl_effects);
}

/* ---- the connection ---------------------------------------------------------------------- */

void follow_connect(struct node *node, const struct repl_effect *effect)
{
    bool is_tls =
        node->follow->is_from_active ? node->config->standby.tls : node->config->tls_replication;
    struct link *link =
        node_link_connect(node, CONNECTION_PRIMARY, effect->host, effect->port, is_tls);
    link->repl_link = effect->link;
    node->follow->primary_link = link->number;
    node->follow->is_unchecked = false;
    node->follow->login = (struct login){ 0 };
}

/* The link of this number of the replica core, or NULL. */
struct link *follow_link(const struct node *node, uint64_t repl_link)
{
    struct link *link = node_link_find(node, node->follow->primary_link);
    return link != NULL && link->repl_link == repl_link ? link : NULL;
}

static void show_stream(struct node *node, const struct link *link)
{
    char address[LINK_ADDRESS_SIZE];
    char local[LINK_ADDRESS_SIZE];
    node_link_print_remote(link, address);
    node_link_print_local(link, local);
    struct session_options options = {
        .connection = link->number, .address = address, .local_address = local, .fd = link->names.fd
    };
    session_attach(node->engine, node->follow->stream_session, &options, node->clock.now_ms);
}

void follow_begin_handshake(struct node *node, struct link *link)
{
    node->follow->is_unchecked = false;
    show_stream(node, link);
    struct replica_options options;
    follow_options(node, &options);
    replica_configure(node->replica, &options);
    struct replica_event event = follow_event(node, REPLICA_LINK_UP);
    event.link = link->repl_link;
    event.output = &link->output;
    follow_step(node, &event);
}

void follow_connected(struct node *node, struct link *link)
{
    link->is_up = true;
    if (node->cluster != NULL || node_is_offloaded(node))
        node->follow->is_unchecked = true; /* see begin_handshake_if_checked */
    else
        follow_begin_handshake(node, link);
}

uint64_t follow_unchecked_connection(const struct node *node)
{
    const struct follow *follow = node->follow;
    return follow->is_unchecked && !follow->is_from_source ? follow->primary_link : 0;
}

bool follow_has_data(const struct node *node)
{
    size_t library_count;
    (void)scripts_libraries(node->scripts, &library_count);
    return node_has_keys(node) || library_count > 0 || indexes_exist(node);
}

bool follow_has_own_data(const struct node *node)
{
    const struct data_epoch *epoch = &backlog_lineage(node->backlog)->epoch;
    return follow_has_data(node) && epoch->restart_ms != node->follow->source.mark_ms;
}

/* A primary that may not serve may have old metadata, or a replica with newer data. */
static void begin_handshake_with_source(struct node *node)
{
    struct follow *follow = node->follow;
    struct link *link = node_link_find(node, follow->primary_link);
    if (!follow->is_unchecked || link == NULL) return;
    if (follow->is_from_active) {
        follow->standby->open(node, link);
        return;
    }
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    if (!status.serves || !lease_allows_writes(status.lease_until_ms, node->clock.now_ms)) return;
    bool has_own_data = follow_has_own_data(node);
    if (has_own_data && !follow->keeps_own_data)
        node_emit(node, EVENT_SOURCE_NOT_LOADED,
                  .node = { .host = follow->source.host, .port = follow->source.port });
    follow->keeps_own_data = has_own_data;
    if (!has_own_data) follow_begin_handshake(node, link);
}

/* cluster/election/primary_check.c confirms that the link leads to this node's primary. */
static bool is_checked(struct node *node, uint64_t connection)
{
    return cluster_primary_is_checked(node->cluster, connection) &&
           login_prepare(node, &node->follow->login, &node->follow->primary_id, LOGIN_REPLICATES);
}

static void begin_handshake_if_checked(struct node *node)
{
    if (node_is_offloaded(node)) return; /* the primary might continue the stream of the old data */
    if (node->follow->is_from_source) begin_handshake_with_source(node);
    uint64_t connection = follow_unchecked_connection(node);
    if (connection == 0 || (node->cluster != NULL && !is_checked(node, connection))) return;
    struct link *link = node_link_find(node, connection);
    ensure(link != NULL);
    follow_begin_handshake(node, link);
}

void follow_received(struct node *node, struct link *link, struct bytes bytes)
{
    if (node->follow->is_unchecked && node->follow->is_from_active) {
        node->follow->standby->received(node, link, bytes);
        return;
    }
    /* A server speaks first only to refuse, and the refusal is for the log. */
    if (node->follow->is_unchecked) {
        if (bytes.data[0] != '-' || node->follow->is_from_source || node_is_offloaded(node)) {
            follow_cut(node, link);
            return;
        }
        follow_begin_handshake(node, link);
    }
    node->traffic.net_repl_in += bytes.size;
    node->follow->stream_session->bytes_in += bytes.size;
    node->follow->stream_session->active_ms = node->clock.now_ms;
    struct replica_event event = follow_event(node, REPLICA_RECEIVED);
    event.link = link->repl_link;
    event.bytes = bytes;
    follow_step(node, &event);
}

static void end_link(struct node *node, struct link *link, enum replica_event_type type,
                     const char *why)
{
    struct replica_event event = follow_event(node, type);
    event.text = why;
    event.link = link->repl_link;
    /* The core lets go of the output before the link goes. */
    node->follow->primary_link = 0;
    session_detach(node->engine, node->follow->stream_session);
    follow_step(node, &event);
    node_link_release(node, link);
}

void follow_closed(struct node *node, struct link *link, enum close_cause cause)
{
    end_link(node, link, link->is_up ? REPLICA_LINK_DOWN : REPLICA_LINK_REFUSED,
             cause == CLOSE_REFUSED ? "Connection refused" : "no connection");
}

void follow_give_up(struct node *node, struct link *link, const char *why)
{
    node_add_effect(node, NODE_CLOSE)->connection = link->number;
    end_link(node, link, REPLICA_LINK_REFUSED, why);
}

void follow_cut(struct node *node, struct link *link)
{
    node_add_effect(node, NODE_CLOSE)->connection = link->number;
    follow_closed(node, link, CLOSE_LOCAL);
}

static void load_failed(struct node *node, const char *reason)
{
    node_emit(node, EVENT_FULL_SYNC_LOAD_FAILED, .cause = reason);
    struct replica_event event = follow_event(node, REPLICA_LOAD_FAILED);
    event.text = reason;
    follow_load_drop(node);
    replica_step(node->replica, &event, node->repl_effects);
}

/* Whether a full sync may go on, and with `result`, replace the data now. If it may not, it has
 * failed, or waits. */
static bool standby_may_load(struct node *node, const struct snapshot_result *result)
{
    struct follow *follow = node->follow;
    if (!follow->is_from_active || follow->incoming_failed) return true;
    const char *why = follow->standby->prepare_load(node, result, &follow->incoming_waits);
    if (why != NULL) load_failed(node, why);
    return why == NULL && !follow->incoming_waits;
}

/* The primary may be among the few that accept this process, or of a release that does not look. No
 * new link gets past the check of the primary, because a duplicate has left the bus. */
static void withdraw_if_duplicate(struct node *node)
{
    if (node->cluster == NULL || !cluster_is_duplicate(node->cluster)) return;
    struct link *link = node_link_find(node, node->follow->primary_link);
    if (link != NULL && link->is_up && !node->follow->is_unchecked) follow_cut(node, link);
}

static bool may_change_data(const struct node *node);
static void load_held(struct node *node);

void follow_timer(struct node *node)
{
    withdraw_if_duplicate(node);
    if (node->follow->offload.is_wanted && may_change_data(node)) offload_make_room(node);
    offload_turn(node);
    if (node->follow->incoming_held.size > 0) load_held(node);
    begin_handshake_if_checked(node);
    if (node->follow->incoming != NULL) {
        (void)standby_may_load(node, NULL);
        if (node->follow->incoming_waits) follow_load_end(node);
    }
    if (node->follow->has_pending_aux) return; /* they are older than the stream */
    if (replica_deadline(node->replica) > node->clock.now_ms) return;
    struct replica_event event = follow_event(node, REPLICA_TIMEOUT);
    event.pauses = &node->pauses;
    follow_step(node, &event);
}

/* ---- the stream -------------------------------------------------------------------------- */

/* Bytes of the stream that are not applied. */
static int64_t unapplied(const struct node *node)
{
    struct replica_view view;
    replica_look(node->replica, &view);
    return view.offset_received - backlog_lineage(node->backlog)->offset;
}

/* After commands have run, and before the replica core appends their bytes to the backlog. */
static void note_redis_writes(struct node *node, uint64_t count_before)
{
    if (engine_counters(node->engine)->redis_writes != count_before)
        backlog_note_redis_write(node->backlog);
}

/* What stands together outside of transactions, which is nearly everything: at most so many
 * commands, and those of the last run. Returns how many. */
static unsigned apply_runs(struct node *node, unsigned most)
{
    unsigned count = 0;
    const struct request_run *run;
    while (count < most && node->follow->stream_session->close == SESSION_STAYS &&
           (run = replica_next_run(node->replica)) != NULL) {
        engine_begin(node->engine, node_engine_clock(node));
        uint64_t redis_writes = engine_counters(node->engine)->redis_writes;
        size_t done = engine_execute_run(node->engine, node->follow->stream_session, run);
        note_redis_writes(node, redis_writes);
        replica_ran(node->replica, done, node->clock.now_ms, node->repl_effects);
        count += run->count;
    }
    return count;
}

/* CLIENT PAUSE promises that the data do not change. But what a failed primary has still sent must
 * be in them before the election, or it is lost. */
static bool is_paused(const struct node *node)
{
    if (node->stop.holds_stream) return true;
    if (wait_until_ms(node->engine, WAIT_CLIENT_PAUSE) <= node->clock.now_ms) return false;
    struct replica_view view;
    replica_look(node->replica, &view);
    return !view.is_draining;
}

/* Whether a full sync may replace or free the data now. */
static bool may_change_data(const struct node *node)
{
    return !long_script_is_suspended(node) && !is_paused(node);
}

void follow_apply(struct node *node)
{
    struct follow *follow = node->follow;
    int64_t waiting = unapplied(node);
    unsigned most = waiting >= (int64_t)BEHIND_BYTES ? APPLY_A_LONG_TURN : APPLY_A_TURN;
    struct replica_command command;
    follow->has_more_stream = false;
    if (waiting == 0) return;
    /* Waiters are served below, and the stream of a primary would lack what they take. */
    ensure(node_is_replica(node));
    follow->has_more_stream = is_paused(node);
    if (follow->has_more_stream) return;
    /* What the stream brings is handed on as it came, not as our engine would say it. */
    engine_propagation_switch(node->engine, false);
    engine_counters(node->engine)->replays_redis = replica_follows_redis(node->replica);
    unsigned count = apply_runs(node, most);
    for (bool is_in_transaction = false; replica_next(node->replica, &command); count++) {
        if (count >= most && !is_in_transaction) {
            follow->has_more_stream = true;
            break;
        }
        if (count == 0) engine_begin(node->engine, node_engine_clock(node));
        follow->stream_session->db = command.db;
        uint64_t redis_writes = engine_counters(node->engine)->redis_writes;
        engine_execute(node->engine, follow->stream_session, command.argv, (uint32_t)command.argc);
        note_redis_writes(node, redis_writes);
        is_in_transaction = command.is_continued;
        if (!command.is_continued) engine_serve_waiting(node->engine);
        replica_applied(node->replica, node->clock.now_ms, node->repl_effects);
        if (!command.is_continued) count += apply_runs(node, most - MIN(count, most));
    }
    engine_serve_waiting(node->engine); /* the stream ended with a transaction */
    engine_counters(node->engine)->replays_redis = false;
    engine_propagation_switch(node->engine, true);
    if (follow->has_more_stream) node_mark(node, "commands of the primary");
}

bool follow_is_busy(const struct node *node)
{
    return node->follow->has_more_stream && !is_paused(node);
}

/* ---- a full sync ------------------------------------------------------------------------- */

void follow_load_begin(struct node *node)
{
    ensure(!node_is_offloaded(node));
    node->follow->incoming = data_create_keyspace(node);
    engine_set_loading(node->engine, LOADING_FULL_SYNC, true);
    struct snapshot_reader_options options = reading_options(node, node->follow->incoming);
    options.keeps_expired = true;
    node->follow->incoming_reader = snapshot_reader_create(&options);
    node->follow->incoming_failed = false;
    node->follow->incoming_since_ms = node->clock.now_ms;
}

static void destroy_keyspace(void *keyspace)
{
    keyspace_destroy(keyspace);
}

void follow_load_drop(struct node *node)
{
    node->follow->incoming_waits = false;
    discard_cancel(node);
    snapshot_reader_destroy(node->follow->incoming_reader);
    node->follow->incoming_reader = NULL;
    buffer_fini(&node->follow->incoming_held);
    /* Flushed keys count as garbage until they are freed, and the old data wait for that. */
    if (node_is_offloaded(node) && node->follow->incoming != NULL)
        keyspace_flush_all(node->follow->incoming, &(struct access){ 0 });
    node_free_later(node, node->follow->incoming, destroy_keyspace);
    node->follow->incoming = NULL;
    engine_set_loading(node->engine, LOADING_FULL_SYNC, false);
    offload_undo(node);
}

/* About 50 microseconds. A turn brings a few milliseconds' worth, and the replica may share its
 * machine with a primary, whose clients would wait that long. */
#define LOAD_PIECE_BYTES (16 * KIB)

/* The simulator's snapshots are smaller than a piece. */
static size_t piece_size(const struct node *node)
{
    (void)node;
    return TEST_HOOK(node->follow->offload.tight_at_keys > 0) ? 64 : LOAD_PIECE_BYTES;
}

/* Returns the bytes for which there is no room yet. */
static struct bytes load_pieces(struct node *node, struct bytes bytes)
{
    struct follow *follow = node->follow;
    while (bytes.size > 0 && !follow->incoming_failed && offload_has_room(node)) {
        struct bytes piece = bytes_of(bytes.data, MIN(bytes.size, piece_size(node)));
        bytes = bytes_from(bytes, piece.size);
        size_t consumed;
        enum err err = snapshot_reader_feed(follow->incoming_reader, piece, &consumed);
        follow->incoming_failed = err != ERR_NONE || consumed < piece.size;
        if (node->options.yield != NULL) node->options.yield();
    }
    test_delay_received(node, snapshot_reader_result(follow->incoming_reader)->keys_loaded);
    return follow->incoming_failed ? BYTES_EMPTY : bytes;
}

static void hold_link(struct node *node, bool is_held)
{
    struct link *link = node_link_find(node, node->follow->primary_link);
    if (link == NULL || link->is_held == is_held) return;
    link->is_held = is_held;
    node_add_effect(node, is_held ? NODE_HOLD : NODE_UNHOLD)->connection = link->number;
}

void follow_load_bytes(struct node *node, struct bytes bytes)
{
    struct buffer *held = &node->follow->incoming_held;
    if (node->follow->incoming_failed) return;
    if (held->size == 0) bytes = load_pieces(node, bytes);
    if (bytes.size == 0) return;
    buffer_append(held, bytes);
    hold_link(node, true);
}

static void load_held(struct node *node)
{
    struct buffer *held = &node->follow->incoming_held;
    buffer_consume(held, held->size - load_pieces(node, buffer_bytes(held)).size);
    if (held->size == 0) {
        buffer_fini(held);
        hold_link(node, false);
    } else if (!node->follow->offload.is_wanted && container_is_exhausted(node)) {
        load_failed(node, "it does not fit into the container's memory limit");
    }
}

/* A primary that knows pinned databases has checked that before it sent the snapshot. */
static bool fits_pinned_databases(struct node *node, const struct snapshot_result *result)
{
    struct replica_view view;
    replica_look(node->replica, &view);
    int32_t db = keyspace_pinned_conflict(node->follow->incoming, &result->pinned);
    if (db < 0 || !view.is_unchecked) return true;
    char reason[SNAPSHOT_REASON_SIZE];
    snprintf(reason, sizeof(reason),
             "database %d has keys, and only this node has it in cluster-pinned-databases", db);
    load_failed(node, reason);
    return false;
}

/* The epoch of data from outside the cluster. A standby begins a new history as a restarted primary
 * does, so that elections rank it first although its offsets may be lower. */
static struct data_epoch epoch_of_copy(const struct node *node)
{
    struct cluster_peer_view myself;
    cluster_peer_view(node->cluster, 0, &myself);
    struct data_epoch epoch = { .config_epoch = myself.config_epoch,
                                .restart_ms = node->follow->source.mark_ms };
    if (node->follow->is_from_active)
        epoch.restart_ms = MAX((uint64_t)node->clock.wall_ms,
                               backlog_lineage(node->backlog)->epoch.restart_ms + 1);
    memcpy(epoch.shard_id, myself.shard_id.hex, NODE_ID_SIZE);
    return epoch;
}

void follow_load_end(struct node *node)
{
    node->follow->incoming_waits = !may_change_data(node) || node->follow->incoming_held.size > 0;
    if (node->follow->incoming_waits) return;
    struct snapshot_reader *reader = node->follow->incoming_reader;
    if (!standby_may_load(node, snapshot_reader_result(reader))) return;
    enum err err = node->follow->incoming_failed ? ERR_MALFORMED : snapshot_reader_end(reader);
    char reason[SNAPSHOT_REASON_SIZE];
    if (err) {
        snprintf(reason, sizeof(reason), "%s", snapshot_reader_error(reader)->reason);
        reading_log_refused(node, reader);
        load_failed(node, reason);
        return;
    }
    const struct snapshot_result *result = snapshot_reader_result(reader);
    if (!fits_pinned_databases(node, result)) return;
    bool has_data = follow_has_data(node) || offload_keeps_data(node);
    node->follow->incoming_waits =
        !offload_has_given_up(node) && !discard_prepare(node, result, has_data, DISCARD_IS_FINAL);
    if (node->follow->incoming_waits) return;
    size_t at = (size_t)snprintf(reason, sizeof(reason), "invalid function library: ");
    if (!scripts_load_libraries(node->scripts, result->libraries, result->library_count,
                                reason + at, sizeof(reason) - at)) {
        load_failed(node, reason);
        return;
    }
    struct replica_event event = follow_event(node, REPLICA_LOADED);
    event.db = result->lineage.is_known ? (int)result->lineage.db : BACKLOG_DB_UNKNOWN;
    event.epoch = result->lineage.epoch;
    event.is_of_redis = result->lineage.is_of_redis;
    if (node->follow->is_from_source) event.epoch = epoch_of_copy(node);
    node_emit(node, EVENT_FULL_SYNC_LOADED, .count = (int64_t)result->keys_loaded);
    node->follow->last_sync_ms = MAX(node->clock.now_ms - node->follow->incoming_since_ms, 1);
    data_note_load(node, result);
    reading_log_skipped(node, result);
    offload_forget(node);
    long_script_forget(node);
    commit_on_history_replaced(node);
    aof_data_replaced(node);
    data_adopt(node, node->follow->incoming);
    snapshots_data_replaced(node, result->keys_loaded);
    node->follow->incoming = NULL;
    engine_set_loading(node->engine, LOADING_FULL_SYNC, false);
    node->has_lineage = true;
    services_read_aux(node, result, true);
    snapshot_reader_destroy(reader);
    node->follow->incoming_reader = NULL;
    replica_step(node->replica, &event, node->repl_effects);
}
