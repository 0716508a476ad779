/* Slot import: the target's side of an atomic slot migration. export.c shows the protocol.
 *
 * Received commands are applied in slices to hidden slots, and are propagated to the replicas and
 * the AOF between an ESTABLISH and a FINISH. The source and its replicas delete their keys when
 * they learn of the new owner. So the target requests the slots only when every replica that could
 * be elected in its place has the keys. */
#include "node/migrate/import.h"

#include "base/buffer_split.h"
#include "base/compress.h"
#include "base/log.h"
#include "base/memory.h"
#include "cluster/view.h"
#include "engine/import.h"
#include "node/aof/aof.h"
#include "node/bus/load_report.h"
#include "node/core/commit.h"
#include "node/core/data.h"
#include "node/core/effects.h"
#include "node/core/state.h"
#include "node/core/stream.h"
#include "node/core/switches.h"
#include "node/migrate/definitions.h"
#include "node/migrate/handover.h"
#include "node/migrate/libraries.h"
#include "node/migrate/migrate.h"
#include "node/migrate/replica.h"
#include "repl/backlog.h"

/* The bytes that an import applies in one turn: about a millisecond of small commands. */
#define SLICE_BYTES (128 * KIB)
/* An import stops reading from the source while more than this many received bytes wait to be
 * applied. */
#define RECEIVED_MAX (512 * KIB)
/* The target of a slot import waits for its own replicas before it lets the source pause writes.
 * The timeout of that wait is at least this long, because a replica's full sync may take 5 s to
 * start. */
#define REPLICAS_AWAITED_MIN_MS 10000

#define COMMAND_FAILED "Failed to process command during slot migration"

struct slot_import {
    connection_number connection;
    struct session *applier;   /* owned; the session that runs the commands from the source */
    struct buffer received;    /* raw bytes from the source, possibly compressed */
    struct unpacker *unpacker; /* owned; decompresses the received bytes */
    struct buffer commands;    /* the received commands, decompressed */
    /* Holds one large imported command by itself, so that the key's value can take over this memory
     * instead of copying it. */
    struct buffer alone;
    struct request_parser parser;
    size_t memory_reported;
    bool has_more; /* the slot import may have more received commands that are ready to run */
    bool is_eir;   /* the migration's source has said that it runs Eir (CAPA eir) */
    uint64_t applied_size, acked_size;
    time_ms ack_due_ms;
    int64_t offset; /* the offset that this node's replicas must reach before the import goes on */
};

struct slot_job *slot_import_start(struct node *node, struct session *session,
                                   const struct node_id *name, const struct node_id *source,
                                   struct slot_ranges *ranges)
{
    struct slot_job *job = slot_job_create(node, IMPORT_ESTABLISHED, name, source, ranges);
    struct slot_import *import = job->import = memory_alloc_zero(sizeof(*import));
    import->connection = session->connection;
    import->unpacker = unpacker_create(PACKED_STREAM);
    import->ack_due_ms = node->clock.now_ms + SLOT_JOB_ACK_MS;
    struct session_options options = { .kind = SESSION_PRIMARY, .fd = -1 };
    import->applier = session_create(node->engine, &options, node->clock.now_ms);
    session->flags |= SESSION_IMPORTS;
    slot_replica_hide(node, job, true);
    return job;
}

static void report_memory(struct slot_import *import)
{
    size_t memory = import->received.capacity + import->commands.capacity + import->alone.capacity;
    memory_waits_now(MEMORY_QUERIES, &import->memory_reported, memory);
}

static void control_flow(struct node *node, struct slot_job *job, struct link *link)
{
    struct slot_import *import = job->import;
    job->waiting_bytes = import->received.size + import->commands.size;
    report_memory(import);
    bool is_full = import->received.size > RECEIVED_MAX;
    if (is_full == link->is_held) return;
    link->is_held = is_full;
    node_add_effect(node, is_full ? NODE_HOLD : NODE_UNHOLD)->connection = link->number;
}

void slot_import_received(struct node *node, struct link *link, struct bytes bytes)
{
    node->traffic.net_slots_in += bytes.size;
    link->session->bytes_in += bytes.size;
    LIST_EACH(&node->migrations->jobs.imports, struct slot_job, job, running_link)
    {
        if (job->import == NULL || job->import->connection != link->number) continue;
        buffer_append(&job->import->received, bytes);
        slot_job_heard(node, job);
        control_flow(node, job, link);
    }
}

static void send_syncslots(struct node *node, struct link *link, const char *subcommand,
                           int64_t number)
{
    struct buffer command = { 0 };
    slot_job_write_syncslots(&command, subcommand, number);
    output_append(&link->session->output, buffer_bytes(&command));
    session_has_output(node->engine, link->session);
    buffer_fini(&command);
}

/* ---- replicas and the AOF ---- */

static void request_copies(struct node *node, struct slot_import *import)
{
    propagate_all(node);
    import->offset = backlog_lineage(node->backlog)->offset;
    commit_request_copies(node);
}

/* Returns how long a slot import waits for this node's replicas to catch up. Before the source
 * pauses its writes, waiting blocks no client, so the timeout is long enough for a dead replica to
 * be marked FAIL. */
static time_ms replicas_awaited_ms(const struct node *node, const struct slot_job *job)
{
    if (job->state == IMPORT_COMPLETE) return node->config->cluster_manual_failover_timeout_ms;
    return MAX(2 * node->config->cluster_node_timeout_ms, REPLICAS_AWAITED_MIN_MS);
}

/* Fails a slot import if this node cannot write its AOF. Call it only before this node has
 * requested ownership of the slots: until then the source can still keep them. */
static void check_aof(const struct node *node, struct slot_job *job)
{
    const char *why = engine_permit(node->engine)->lacks_aof;
    if (why != NULL) slot_job_decide(job, END_REFUSED, "The target cannot write its AOF: %s", why);
}

static bool copies_are_ready(struct node *node, struct slot_job *job)
{
    struct slot_import *import = job->import;
    /* Wait until the imported keys would survive a power cut, because nodes.conf will assign the
     * slots to this node at once. An AOF that still waits for its base file, whether the first or a
     * replacement, has none of these keys. */
    if (node->aof->state == AOF_NEEDS_BASE) return false;
    if (!commit_is_synced_by_policy(node, import->offset)) return false;
    const struct node_id *late = commit_find_lagging_successor(node, import->offset);
    if (late != NULL && node_waited_ms(node, job->changed_ms) >= replicas_awaited_ms(node, job))
        slot_job_decide(job, END_REFUSED,
                        "Replica %.40s of the target has not acknowledged the imported keys, and "
                        "could be elected without them. Try again when it is in sync",
                        late->hex);
    if (late != NULL) return false;
    if (commit_is_in_sync(node, import->offset)) return true;
    if (node_waited_ms(node, job->changed_ms) >= replicas_awaited_ms(node, job))
        slot_job_decide(job, END_REFUSED,
                        "Fewer in-sync copies of the target than cluster-sync-copies have "
                        "acknowledged the imported keys");
    return false;
}

/* ---- messages from the source ---- */

/* A standby's shard is as old as its oldest keys, and is kept or saved if any of them are. */
static void take_heartbeat(struct node *node, struct bytes text)
{
    struct pair_heartbeat other = pair_heartbeat_parse(text);
    bool has_slots = cluster_peer_slot_count(node->cluster, 0) > 0;
    struct pair_heartbeat merged = pair_heartbeat_merge(
        has_slots ? &backlog_lineage(node->backlog)->heartbeat : &other, &other);
    backlog_set_heartbeat(node->backlog, &merged);
}

static void take_syncslots(struct node *node, struct slot_job *job, const struct request *request)
{
    struct slot_import *import = job->import;
    struct bytes subcommand = request->argv[2];
    if (bytes_is_word(subcommand, "ack")) {
        if (job->state == IMPORT_ESTABLISHED) slot_job_move(node, job, IMPORT_COPYING);
    } else if (bytes_is_word(subcommand, "capa")) {
        for (uint32_t i = 3; i < request->argc; i++) {
            import->is_eir |= bytes_is_word(request->argv[i], "eir");
            job->is_planned |= bytes_is_word(request->argv[i], "planned");
            if (bytes_is_word(request->argv[i - 1], PAIR_HEARTBEAT_WORD))
                take_heartbeat(node, request->argv[i]);
        }
    } else if (bytes_is_word(subcommand, "snapshot-eof") && job->state == IMPORT_COPYING) {
        request_copies(node, import);
        slot_job_move(node, job, IMPORT_COPIED);
    } else if (bytes_is_word(subcommand, "paused") && job->state == IMPORT_STREAMING) {
        request_copies(node, import);
        slot_job_move(node, job, IMPORT_COMPLETE);
    } else if (bytes_is_word(subcommand, "failover-granted") && job->state == IMPORT_REQUESTED) {
        int64_t epoch = 0;
        bool is_told = request->argc > 3 && number_parse(request->argv[3], &epoch) && epoch > 0;
        slot_handover_take(node, job, is_told ? (uint64_t)epoch : 0, (uint64_t)import->offset);
    } else {
        slot_job_decide(job, END_PROTOCOL, "Unexpected state machine transition");
    }
}

/* Fails a slot import that the planner began if this node exceeds its memory limit. An operator's
 * move into a full cache evicts keys afterwards (engine/import.c). The planner's move must not
 * evict, and was chosen by size estimates that may be wrong by now. */
static void check_planned_limit(const struct node *node, struct slot_job *job)
{
    uint64_t limit_bytes = load_limit_bytes(node);
    /* A standby evicts nothing, and moves old keys that its next full sync replaces. */
    if (node->is_standby) limit_bytes = MAX(limit_bytes, load_machine_limit_bytes(node));
    if (load_used_bytes(node) <= limit_bytes) return;
    slot_job_decide(job, END_MEMORY, "The slots do not fit into the target's limit of %llu bytes",
                    (unsigned long long)limit_bytes);
}

static void take_command(struct node *node, struct slot_job *job, const struct request *request)
{
    struct buffer error = { 0 };
    struct bytes name = bytes_of(request->argv[0].data, MIN(request->argv[0].size, 32));
    struct slot_import *import = job->import;
    struct buffer *alone = import->alone.size > 0 ? &import->alone : NULL;
    /* Propagate an imported write only if there is a backlog, from which replicas and the AOF can
     * read it. */
    engine_propagation_switch(node->engine, backlog_is_started(node->backlog));
    enum import_result result =
        engine_import(node->engine, import->applier, request, alone, job->slots->bits, &error);
    engine_propagation_switch(node->engine, true);
    /* The command may have taken over the request's buffer as a key's value. Update the import's
     * memory count, which then no longer includes that buffer. */
    if (alone != NULL) report_memory(import);
    switch (result) {
    case IMPORT_DONE:
        if (job->is_planned) check_planned_limit(node, job);
        return;
    case IMPORT_NO_ROOM:
        slot_job_decide(job, END_MEMORY, "Ran out of memory (OOM) during slot import");
        break;
    case IMPORT_FOREIGN:
        slot_job_decide(job, END_PROTOCOL,
                        COMMAND_FAILED ". %.*s is not a known write to the migrating slots",
                        (int)name.size, name.data);
        break;
    case IMPORT_FAILED:
        slot_job_decide(job, END_PROTOCOL, COMMAND_FAILED ". %.*s: %.*s", (int)name.size, name.data,
                        (int)bytes_trim(buffer_bytes(&error)).size, error.data);
        break;
    }
    buffer_fini(&error);
}

/* Checks that the source's ACL permissions allow the request. If they do not, fails the migration
 * job and returns false. */
static bool has_permission(struct node *node, struct slot_job *job, struct session *source,
                           const struct request *request)
{
    struct buffer lack = { 0 };
    if (engine_import_is_allowed(node->engine, source, job->import->applier, request, &lack))
        return true;
    slot_job_decide(job, END_PROTOCOL, COMMAND_FAILED ". NOPERM %.*s", (int)lack.size, lack.data);
    buffer_fini(&lack);
    return false;
}

/* Whether the import may write to the selected database. A pinned database has all its keys in one
 * slot. If it is pinned here but not at the source, the import is refused: the source has only some
 * of its keys, and other shards have the rest. */
static bool fits_database(const struct node *node, struct slot_job *job,
                          const struct request *request)
{
    uint32_t db = (uint32_t)job->import->applier->db;
    if (!keyspace_is_pinned(node->keyspace, db) || database_set_contains(&job->pinned, db) ||
        bytes_is_word(request->argv[0], "select"))
        return true;
    slot_job_decide(job, END_REFUSED,
                    "Database %u has keys, and only the target has it in cluster-pinned-databases",
                    db);
    return false;
}

static void take_request(struct node *node, struct slot_job *job, struct session *source,
                         const struct request *request)
{
    if (!has_permission(node, job, source, request)) return;
    if (!slot_job_is_syncslots(request->argv, request->argc)) {
        if (fits_database(node, job, request)) take_command(node, job, request);
    } else if (!slot_libraries_take(node, job, source, job->import->applier, request) &&
               !slot_definitions_take(node, job, request)) {
        take_syncslots(node, job, request);
    }
}

/* Decompresses received data of a slot import, but only about SLICE_BYTES of output per call, since
 * a few bytes may expand to very many. */
static void unpack_slice(struct slot_job *job)
{
    struct slot_import *import = job->import;
    size_t until = import->commands.size + SLICE_BYTES;
    size_t offered = MIN(import->received.size, SLICE_BYTES);
    struct bytes rest = offered > 0 ? bytes_of(import->received.data, offered) : BYTES_EMPTY;
    struct bytes piece;
    do {
        if (unpacker_next(import->unpacker, &rest, &piece) ||
            unpacker_state(import->unpacker) == UNPACKER_ENDED) {
            slot_job_decide(job, END_PROTOCOL, "The compressed stream of the source is damaged");
            return;
        }
        buffer_append(&import->commands, piece);
    } while (piece.size > 0 && import->commands.size < until);
    buffer_consume(&import->received, offered - rest.size);
    import->has_more = piece.size > 0 || import->received.size > 0;
}

/* Moves the first request into a buffer of its own, so that its value need not be copied. Returns
 * the bytes after it. */
static struct bytes split_off(struct slot_import *import, const struct request_limits *limits,
                              struct request *request)
{
    buffer_split(&import->commands, request->consumed, &import->alone);
    report_memory(import);
    enum request_result result =
        request_parse(&import->parser, buffer_bytes(&import->alone), limits, request);
    ensure(result == REQUEST_READY);
    return buffer_bytes(&import->commands);
}

static void apply_slice(struct node *node, struct slot_job *job, struct session *source)
{
    struct slot_import *import = job->import;
    size_t before = import->commands.size;
    unpack_slice(job);
    /* Count imported bytes as applied even if their command is still incomplete. Otherwise the
     * migration's source would see no progress during a large value, and consider this node
     * stalled. */
    import->applied_size += import->commands.size - before;

    struct request request;
    request_init(&request);
    const struct request_limits limits = { .bulk_size_max = STRING_SIZE_MAX };
    struct bytes rest = buffer_bytes(&import->commands);
    engine_begin(node->engine, node_engine_clock(node));
    while (rest.size > 0 && !slot_job_is_decided(job) && job->state != IMPORT_CLAIMING) {
        enum request_result result = request_parse(&import->parser, rest, &limits, &request);
        if (result == REQUEST_MORE) break;
        if (result != REQUEST_READY && result != REQUEST_SKIP) {
            slot_job_decide(job, END_PROTOCOL, "The source sent an invalid command");
            break;
        }
        bool is_long = result == REQUEST_READY && request.consumed >= BUFFER_SPLIT_MIN;
        if (is_long && rest.data == import->commands.data)
            rest = split_off(import, &limits, &request);
        else
            rest = bytes_from(rest, request.consumed);
        if (result == REQUEST_READY) take_request(node, job, source, &request);
        if (!is_long) continue;
        buffer_fini(&import->alone);
        report_memory(import);
    }
    request_fini(&request);
    /* A standby's values came by replication, which this limit does not apply to. */
    size_t limit = engine_settings(node->engine)->query_buffer_max;
    if (rest.size > (node->is_standby ? MAX(limit, GIB) : limit))
        slot_job_decide(job, END_MEMORY, "A command is larger than client-query-buffer-limit");
    if (rest.size == 0)
        buffer_trim(&import->commands, 4 * SLICE_BYTES);
    else if (rest.size < import->commands.size)
        buffer_consume(&import->commands, import->commands.size - rest.size);
}

/* Begins an import after ESTABLISH. Drops the keys that an earlier owner or import has left in the
 * slots, because they would mix with the imported ones. */
static void begin(struct node *node, struct slot_job *job, struct link *link)
{
    engine_take_input(node->engine, link->session, &job->import->commands);
    data_drop_slots(node, job->slots);
}

static void advance(struct node *node, struct slot_job *job, struct link *link)
{
    if (link->session->blocked.reason != BLOCK_NONE) begin(node, job, link);
    apply_slice(node, job, link->session);
    /* An AOF error fails the slot import, and a source that runs Eir should be told that reason
     * (see `disconnect`). So check the AOF only after the source has said whether it runs Eir. */
    if (job->state > IMPORT_ESTABLISHED && job->state < IMPORT_REQUESTED) check_aof(node, job);
    if (slot_job_is_decided(job)) return;
    if (job->state == IMPORT_COPIED && copies_are_ready(node, job)) {
        send_syncslots(node, link, "REQUEST-PAUSE", -1);
        slot_job_move(node, job, IMPORT_STREAMING);
    }
    if (job->state == IMPORT_COMPLETE && !node->debug->prevents_slot_failover &&
        copies_are_ready(node, job) && slot_handover_may_request(node, job)) {
        size_t source = (size_t)cluster_peer_find(node->cluster, &job->source);
        job->is_voted = job->import->is_eir && cluster_can_transfer(node->cluster, source);
        send_syncslots(node, link, "REQUEST-FAILOVER", job->is_voted ? 1 : -1);
        slot_job_move(node, job, IMPORT_REQUESTED);
    }
}

static void acknowledge(struct node *node, struct slot_job *job, struct link *link)
{
    struct slot_import *import = job->import;
    bool has_news = import->is_eir && import->applied_size != import->acked_size;
    link->session->active_ms = node->clock.now_ms;
    /* No ACK is sent yet: the source may still be reading the +OK to ESTABLISH, and would take the
     * ACK for a part of that reply. */
    if (job->state == IMPORT_ESTABLISHED) return;
    if (!has_news && node->clock.now_ms < import->ack_due_ms) return;
    import->ack_due_ms = node->clock.now_ms + SLOT_JOB_ACK_MS;
    import->acked_size = import->applied_size;
    send_syncslots(node, link, "ACK", import->is_eir ? (int64_t)import->applied_size : -1);
}

/* ---- the end ---- */

static void check_outcome(struct node *node, struct slot_job *job, const struct link *link)
{
    ptrdiff_t source = cluster_peer_find(node->cluster, &job->source);
    if (node_is_replica(node))
        slot_job_decide(job, END_OWNER, "A failover occurred during slot import");
    else if (source < 0 || slot_ranges_owner(node, &job->ranges) != source)
        slot_job_decide(job, END_OWNER, "Slots are no longer owned by source node");
    else if (link == NULL || link->session->close != SESSION_STAYS)
        slot_job_decide(job, END_CONNECTION,
                        "Connection lost to source. Check CLUSTER GETSLOTMIGRATIONS on the source "
                        "node for more information.");
    else if (node_waited_ms(node, job->heard_ms) > node->config->repl_timeout_s * 1000)
        slot_job_decide(job, END_TIMEOUT, "Timed out after too long with no interaction");
    slot_handover_check_group(node, job);
}

static void import_destroy(struct node *node, struct slot_job *job)
{
    struct slot_import *import = job->import;
    session_destroy(node->engine, import->applier);
    memory_waits_now(MEMORY_QUERIES, &import->memory_reported, 0);
    buffer_fini(&import->received);
    buffer_fini(&import->commands);
    unpacker_destroy(import->unpacker);
    request_parser_fini(&import->parser);
    memory_free(import);
    job->import = NULL;
}

/* Ends the connection to the source of a slot import. If the import failed, a source that runs Eir
 * is sent the reason, and then closes the connection itself. Closing it here with unread input
 * would cause a TCP reset, and the reason would be lost. */
static void disconnect(struct node *node, struct slot_job *job, struct link *link)
{
    if (job->end == END_SUCCESS || job->end == END_TIMEOUT || !job->import->is_eir)
        session_close(node->engine, link->session, SESSION_CLOSES_FLUSHED);
    if (job->end == END_SUCCESS || !job->import->is_eir) return;
    resp_error_format(&link->session->writer, "ERR %s", job->message);
    session_has_output(node->engine, link->session);
    buffer_clear(&job->import->received);
    control_flow(node, job, link);
}

static bool is_with_my_shard(const struct node *node, const struct slot_job *job)
{
    ptrdiff_t owner = slot_ranges_owner(node, &job->ranges);
    return owner == 0 || (owner > 0 && owner == cluster_peer_primary(node->cluster, 0));
}

static void connected_turn(struct node *node, struct slot_job *job)
{
    struct link *link = node_link_find(node, job->import->connection);
    if (job->state != IMPORT_CLAIMING) {
        check_outcome(node, job, link);
        if (!slot_job_is_decided(job) && !engine_is_paused(node->engine)) advance(node, job, link);
    }
    /* Once this node has begun to claim the imported slots, the voters decide the outcome, even if
     * the connection to the source is lost. */
    if (job->state == IMPORT_CLAIMING) {
        if (slot_handover_is_undecided(node, job)) return;
        if (is_with_my_shard(node, job)) slot_job_decide(job, END_SUCCESS, "%s", "");
        slot_job_decide(job, END_OWNER, "No majority of the %s confirmed the new owner",
                        job->group_number != 0 ? "voters" : "primaries");
    }
    if (!slot_job_is_decided(job)) {
        acknowledge(node, job, link);
        control_flow(node, job, link);
        return;
    }
    if (link != NULL) disconnect(node, job, link);
    import_destroy(node, job);
    slot_job_move(node, job, IMPORT_CLEANING);
}

/* Ends a slot import that has no connection to its source, such as one that a promoted replica or a
 * restarted node finds. The former primary or process may have taken over the slots just before it
 * ended, so the keys of slots that this node owns are kept. */
static void conclude(struct node *node, struct slot_job *job)
{
    if (slot_ranges_owner(node, &job->ranges) == 0) slot_job_decide(job, END_SUCCESS, "%s", "");
    slot_job_decide(job, END_OWNER, "A failover occurred during slot import");
    struct slot_set foreign = *job->slots;
    SLOT_RANGES_EACH(&job->ranges, slot)
    {
        struct slot_view view;
        cluster_slot_view(node->cluster, slot, &view);
        if (view.owner == 0 || view.state == SLOT_IMPORTING) slot_set_remove(&foreign, slot);
    }
    data_drop_slots(node, &foreign);
    struct bytes argv[] = {
        BYTES("CLUSTER"),
        BYTES("SYNCSLOTS"),
        BYTES("FINISH"),
        BYTES("STATE"),
        job->end == END_SUCCESS ? BYTES("SUCCESS") : BYTES("FAILED"),
        BYTES("NAME"),
        bytes_of(job->name.hex, NODE_ID_SIZE),
        BYTES("MESSAGE"),
        bytes_text(job->message),
    };
    engine_propagate(node->engine, -1, COUNT_OF(argv), argv);
    slot_replica_hide(node, job, false);
    slot_job_end(node, job);
}

void slot_imports_turn(struct node *node)
{
    LIST_EACH(&node->migrations->jobs.imports, struct slot_job, job, running_link)
    {
        if (job->import != NULL) connected_turn(node, job);
        if (job->import != NULL || slot_handover_is_undecided(node, job)) continue;
        if (!node_is_replica(node)) {
            /* Ending the import writes to the replication stream, so wait until this node serves. A
             * node that may have lost data must not change its offset while that is being compared
             * with its replicas' offsets. */
            if (!engine_is_paused(node->engine) && engine_permit(node->engine)->not_serving == NULL)
                conclude(node, job);
        } else if (job->state != IMPORT_ON_PRIMARY) {
            /* This node has become a replica during a slot import, so the shard's new primary
             * cleans up the import. */
            job->source = job->target = (struct node_id){ { 0 } };
            slot_job_move(node, job, IMPORT_ON_PRIMARY);
        }
    }
}

time_ms slot_imports_deadline(const struct node *node)
{
    LIST_EACH(&node->migrations->jobs.imports, struct slot_job, job, running_link)
    {
        if (job->state == IMPORT_CLAIMING) continue;
        if (job->import != NULL && job->import->has_more && !engine_is_paused(node->engine))
            return node->clock.now_ms;
    }
    return TIME_NEVER;
}

void slot_imports_fini(struct node *node)
{
    LIST_EACH(&node->migrations->jobs.imports, struct slot_job, job, running_link)
    {
        if (job->import != NULL) import_destroy(node, job);
    }
}
