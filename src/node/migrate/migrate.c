/* The migration service: runs key migrations, exports and imports in each turn. */
#include "node/migrate/migrate.h"

#include "base/memory.h"
#include "cluster/view.h"
#include "engine/import.h"
#include "engine/wait/deferred.h"
#include "node/bus/nodes_conf.h"
#include "node/core/commit.h"
#include "node/core/data.h"
#include "node/core/permit.h"
#include "node/core/state.h"
#include "node/core/stream.h"
#include "node/migrate/aux_read.h"
#include "node/migrate/aux_write.h"
#include "node/migrate/changes.h"
#include "node/migrate/export.h"
#include "node/migrate/handover.h"
#include "node/migrate/import.h"
#include "node/migrate/replica.h"
#include "node/migrate/undecided.h"
#include "node/repl/follow.h"
#include "persist/snapshot.h"
#include "repl/primary.h"

static void moves_create(struct node *node)
{
    key_migrations_init(&node->moves->keys);
    slot_jobs_init(&node->moves->jobs);
    list_init(&node->moves->grants);
    request_init(&node->moves->request);
}

static void moves_destroy(struct node *node)
{
    key_migrations_fini(&node->moves->keys);
    slot_exports_fini(node);
    slot_imports_fini(node);
    slot_owner_fini(node);
    slot_jobs_fini(&node->moves->jobs);
    buffer_fini(&node->moves->import_aux);
    buffer_fini(&node->moves->state_aux);
    buffer_fini(&node->moves->synced_states);
    request_fini(&node->moves->request);
}

/* ---- connections: their events change no data, which is left to moves_turn ---- */

static void moves_connected(struct node *node, struct link *link)
{
    link->is_up = true;
    node_link_wants_send(node, link);
}

static void moves_received(struct node *node, struct link *link, struct bytes bytes)
{
    buffer_append(&link->input, bytes);
    if (!slot_exports_received(node, link)) key_migrations_received(node, link);
}

static void moves_closed(struct node *node, struct link *link, enum close_cause cause)
{
    key_migrations_received(node, link); /* a last look at how much was sent */
    if (link->number != 0) node_link_release(node, link);
}

/* ---- deferred replies ---- */

void moves_confirm(struct call *call, time_ms timeout_ms)
{
    struct node *node = node_of(call);
    ask_barrier_raise(node);
    if (node_is_replica(node) || primary_count_online(node->primary) == 0 ||
        !call_defer_reply(call)) {
        reply_ok(call);
        return;
    }
    commit_confirm(node, call->session, timeout_ms);
}

/* ---- the turn ---- */

static bool may_work(const struct node *node)
{
    return node->has_begun && node_keyspace_is_consistent(node);
}

static void drop_orphans(struct node *node)
{
    struct moves *moves = node->moves;
    const struct permit *permit = engine_permit(node->engine);
    if (permit->is_replica || node->permit_is_stale || permit->not_serving != NULL) return;
    if (engine_is_paused(node->engine) || node->conf_writing->is_running) return;
    if (moves->orphans_generation == permit->generation) return;
    moves->has_orphans = false;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        if (!slot_set_has(&moves->orphans, slot)) continue;
        /* Its new owner is failing over, or is not confirmed yet. */
        if (permit->verdicts[slot] == SLOT_UNASSIGNED ||
            cluster_slot_is_in_transfer(node->cluster, slot)) {
            moves->has_orphans = true;
            moves->orphans_generation = permit->generation;
            continue;
        }
        slot_set_remove(&moves->orphans, slot);
        if (permit->verdicts[slot] == SLOT_ELSEWHERE &&
            slot_jobs_with_slot(&moves->jobs.imports, slot) == NULL)
            data_drop_slot(node, slot, true);
    }
}

/* Exports come first: a snapshot iterator may be opened only when all writes are in the stream. */
static void jobs_turn(struct node *node)
{
    slot_exports_turn(node);
    bool imports = !list_is_empty(&node->moves->jobs.imports) && !node_is_replica(node);
    int64_t before = imports ? (int64_t)memory_lasting() : 0;
    slot_imports_turn(node);
    propagate_all(node);
    if (imports) engine_count_imported(node->engine, (int64_t)memory_lasting() - before);
    request_trim(&node->moves->request);
    node_mark(node, "slot migration");
}

static void end_doubt(struct node *node)
{
    struct transfer_view transfer;
    if (cluster_transfer_view(node->cluster, &transfer)) return;
    node->moves->has_doubt = false;
    permit_refresh(node);
}

static void moves_turn(struct node *node)
{
    quiesce_turn(node);
    if (node->follow->has_pending_aux) slot_states_take(node);
    if (!may_work(node)) return;
    key_migrations_turn(node);
    slot_owner_turn(node);
    if (node->moves->has_orphans) drop_orphans(node);
    propagate_all(node);
    if (list_is_empty(&node->moves->jobs.imports)) engine_end_imports(node->engine);
    if (node->moves->ask_barrier.is_up) ask_barrier_turn(node);
    if (slot_jobs_run(&node->moves->jobs)) jobs_turn(node);
    if (node->moves->has_doubt) end_doubt(node);
    slot_jobs_trim(&node->moves->jobs, (size_t)node->config->cluster_slot_migration_log_max_len);
}

static time_ms moves_deadline(const struct node *node)
{
    if (!may_work(node)) return TIME_NEVER;
    time_ms due_ms = key_migrations_deadline(node);
    if (!slot_jobs_run(&node->moves->jobs)) return due_ms;
    due_ms = MIN(due_ms, slot_exports_deadline(node));
    return MIN(due_ms, slot_imports_deadline(node));
}

/* ---- the service ---- */

static void moves_take_records(struct node *node)
{
    if (slot_jobs_run(&node->moves->jobs)) slot_changes_tell(node);
}

/* Not those that a failover or a restart has ended, whose keys are about to be dropped. */
static bool imports_go_on(const struct node *node)
{
    LIST_EACH(&node->moves->jobs.imports, struct slot_job, job, running_link)
    {
        if (node_is_replica(node) || job->import != NULL) return true;
        if (cluster_slot_is_in_transfer(node->cluster, job->ranges.items[0].first)) return true;
    }
    return false;
}

/* A shutdown or a disk alarm starts a planned failover. Neither is reported while MIGRATE has keys
 * in flight: see quiesce.c. */
static void moves_add_facts(const struct node *node, struct cluster_facts *facts,
                            const struct cluster_facts *told)
{
    facts->imports_slots = imports_go_on(node);
    facts->gives_slots = slot_jobs_in_state(&node->moves->jobs.exports, EXPORT_GRANTED) != NULL;
    if (quiesce_delays_stop(node)) facts->is_stopping &= told->is_stopping;
    facts->has_unfinished_writes = quiesce_has_unfinished_writes(node);
    if (!list_is_empty(&node->moves->keys.flying))
        facts->disk_alarms = MIN(facts->disk_alarms, told->disk_alarms);
}

static void moves_write_aux(const struct node *node, struct snapshot_options *options,
                            bool is_streamed)
{
    options->imports = slot_aux_of_imports(node);
    if (is_streamed) options->slot_states = slot_aux_of_states(node);
}

static void moves_read_aux(struct node *node, const struct snapshot_result *result,
                           bool is_full_sync)
{
    slot_aux_take_imports(node, buffer_bytes(&result->imports));
    if (is_full_sync) slot_aux_keep_states(node, buffer_bytes(&result->slot_states));
}

static const struct connection_handler target_connections = {
    .kind = CONNECTION_TARGET,
    .connected = moves_connected,
    .received = moves_received,
    .closed = moves_closed,
};

const struct service migrate_service = {
    .name = "migrate",
    SERVICE_FIELD(moves),
    .create = moves_create,
    .destroy = moves_destroy,
    .turn[PHASE_AFTER_CLIENTS] = moves_turn,
    .deadline = moves_deadline,
    .connections = &target_connections,
    .take_records = moves_take_records,
    .slots_changed = slot_doubt_apply,
    .slot_lost = slot_follow_note_orphans,
    .add_facts = moves_add_facts,
    .write_aux = moves_write_aux,
    .read_aux = moves_read_aux,
};
