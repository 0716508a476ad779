/* The migration service: runs key migrations, exports and imports in each turn. */
#include "node/migrate/migrate.h"

#include "base/memory.h"
#include "cluster/view.h"
#include "engine/import.h"
#include "engine/wait/deferred.h"
#include "node/bus/bus.h"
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
#include "node/migrate/planned.h"
#include "node/migrate/replica.h"
#include "node/migrate/undecided.h"
#include "node/repl/follow.h"
#include "node/snapshot/snapshots.h"
#include "persist/snapshot.h"
#include "repl/primary.h"

static void migrations_create(struct node *node)
{
    key_migrations_init(&node->migrations->keys);
    slot_jobs_init(&node->migrations->jobs);
    list_init(&node->migrations->grants);
    request_init(&node->migrations->request);
}

static void migrations_destroy(struct node *node)
{
    key_migrations_fini(&node->migrations->keys);
    memory_free(node->migrations->planned);
    slot_exports_fini(node);
    slot_imports_fini(node);
    slot_handover_fini(node);
    slot_jobs_fini(&node->migrations->jobs);
    buffer_fini(&node->migrations->import_aux);
    buffer_fini(&node->migrations->state_aux);
    buffer_fini(&node->migrations->synced_states);
    request_fini(&node->migrations->request);
}

/* ---- connections: their events change no data, which is left to migrations_turn ---- */

static void migrations_connected(struct node *node, struct link *link)
{
    link->is_up = true;
    node_link_wants_send(node, link);
}

static void migrations_received(struct node *node, struct link *link, struct bytes bytes)
{
    buffer_append(&link->input, bytes);
    if (!slot_exports_received(node, link)) key_migrations_received(node, link);
}

static void migrations_closed(struct node *node, struct link *link, enum close_cause cause)
{
    /* Before the link is released, let a running MIGRATE note how much of its output was sent. */
    key_migrations_received(node, link);
    if (link->number != 0) node_link_release(node, link);
}

/* ---- deferred replies ---- */

void migrations_confirm(struct call *call, time_ms timeout_ms)
{
    struct node *node = node_of(call);
    ask_barrier_raise(node);
    if (node_is_replica(node) || primary_count_online(node->primary) == 0 ||
        !call_defer_reply(call)) {
        reply_ok(call);
        return;
    }
    commit_confirm(node, call->session, timeout_ms, false);
}

/* ---- the turn ---- */

static bool may_work(const struct node *node)
{
    return node->has_begun && node_keyspace_is_consistent(node);
}

/* In consensus mode, when this node begins to serve as a primary, marks its keys in other shards'
 * slots for deletion. The slots may have moved while it was down, or its predecessor may not have
 * deleted the keys. Before it serves, it cannot be sure which slots its shard has. */
static void watch_for_start(struct node *node)
{
    const struct permit *permit = engine_permit(node->engine);
    bool is_started = !node_is_replica(node) && permit->not_serving == NULL;
    if (is_started == node->migrations->is_started || node->permit_is_stale) return;
    node->migrations->is_started = is_started;
    if (!is_started || bus_group_number(node) == 0 || !node_has_keys(node)) return;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (permit->verdicts[slot] == SLOT_ELSEWHERE && data_slot_key_count(node, slot) > 0)
            slot_replica_note_orphans(node, slot);
}

static void drop_orphans(struct node *node)
{
    struct migrations *migrations = node->migrations;
    const struct permit *permit = engine_permit(node->engine);
    if (node_is_replica(node) || node->permit_is_stale || permit->not_serving != NULL) return;
    if (engine_is_paused(node->engine) || node->conf_writing->is_running) return;
    /* Keep the keys of slots that have moved away while nodes.conf cannot be saved. After a restart
     * with the old file, this node would claim those slots again, but without their keys. */
    if (nodes_conf_error(node)) return;
    if (migrations->orphans_generation == permit->generation) return;
    migrations->has_orphans = false;
    struct slot_set dropped = { 0 };
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        if (!slot_set_has(&migrations->orphans, slot)) continue;
        /* Do not delete the keys of a slot that this node has given away while the new owner is
         * failing over, or is not confirmed yet. */
        if (permit->verdicts[slot] == SLOT_UNASSIGNED ||
            cluster_slot_is_in_transfer(node->cluster, slot)) {
            migrations->has_orphans = true;
            migrations->orphans_generation = permit->generation;
            continue;
        }
        slot_set_remove(&migrations->orphans, slot);
        if (permit->verdicts[slot] == SLOT_ELSEWHERE &&
            slot_jobs_with_slot(&migrations->jobs.imports, slot) == NULL)
            slot_set_add(&dropped, slot);
    }
    data_drop_slots(node, &dropped);
}

/* Runs slot exports before slot imports, which write keys: an export may open a snapshot iterator
 * only when all writes so far are in the replication stream. */
static void jobs_turn(struct node *node)
{
    slot_exports_turn(node);
    bool imports = !list_is_empty(&node->migrations->jobs.imports) && !node_is_replica(node);
    int64_t before = imports ? (int64_t)memory_lasting() : 0;
    slot_imports_turn(node);
    propagate_all(node);
    if (imports) engine_count_imported(node->engine, (int64_t)memory_lasting() - before);
    request_trim(&node->migrations->request);
    node_mark(node, "slot migration");
}

static void release_undecided(struct node *node)
{
    struct transfer_view transfer;
    if (cluster_transfer_view(node->cluster, &transfer)) return;
    node->migrations->has_undecided = false;
    permit_refresh(node);
}

static void migrations_turn(struct node *node)
{
    quiesce_turn(node);
    if (node->follow->has_pending_aux) slot_aux_apply_states(node);
    if (!may_work(node)) return;
    key_migrations_turn(node);
    slot_handover_turn(node);
    watch_for_start(node);
    if (node->migrations->has_orphans) drop_orphans(node);
    propagate_all(node);
    if (list_is_empty(&node->migrations->jobs.imports)) engine_end_imports(node->engine);
    if (node->migrations->ask_barrier.is_up) ask_barrier_turn(node);
    if (node->migrations->planned != NULL) planned_export_start(node);
    if (slot_jobs_run(&node->migrations->jobs)) jobs_turn(node);
    if (node->migrations->has_undecided) release_undecided(node);
    slot_jobs_trim(&node->migrations->jobs,
                   (size_t)node->config->cluster_slot_migration_log_max_len);
}

static time_ms migrations_deadline(const struct node *node)
{
    if (!may_work(node)) return TIME_NEVER;
    if (node->migrations->planned != NULL) return node->clock.now_ms;
    time_ms due_ms = key_migrations_deadline(node);
    if (!slot_jobs_run(&node->migrations->jobs)) return due_ms;
    due_ms = MIN(due_ms, slot_exports_deadline(node));
    return MIN(due_ms, slot_imports_deadline(node));
}

/* ---- the service ---- */

static void migrations_take_records(struct node *node)
{
    if (slot_jobs_run(&node->migrations->jobs)) slot_changes_forward(node);
}

/* Notices the end of a key-by-key slot import. Such an import has no migration job: it has ended
 * when its slot is no longer IMPORTING. */
static void migrations_slots_changed(struct node *node, struct permit *permit)
{
    const uint8_t *end = permit->verdicts + SLOT_COUNT;
    unsigned count = 0;
    for (const uint8_t *at = permit->verdicts;
         (at = memchr(at, SLOT_ARRIVING, (size_t)(end - at))) != NULL; at++)
        count++;
    if (count < node->migrations->arriving_count) snapshots_slots_imported(node);
    node->migrations->arriving_count = count;
    undecided_slots_apply(node, permit);
}

/* Whether a slot import is in progress. Imports that a failover or a restart has ended do not
 * count, because their keys are about to be dropped. */
static bool has_live_imports(const struct node *node)
{
    LIST_EACH(&node->migrations->jobs.imports, struct slot_job, job, running_link)
    {
        if (node_is_replica(node) || job->import != NULL) return true;
        if (cluster_slot_is_in_transfer(node->cluster, job->ranges.items[0].first)) return true;
    }
    return false;
}

/* Tells the cluster core about migrations in progress. A planned failover must wait for a running
 * MIGRATE (quiesce.c). So meanwhile this hides a shutdown or a disk alarm from the core, which
 * would start such a failover. */
static void migrations_add_facts(const struct node *node, struct cluster_facts *facts,
                                 const struct cluster_facts *told)
{
    facts->imports_slots = has_live_imports(node);
    facts->exports_slots =
        node->migrations->planned != NULL || !list_is_empty(&node->migrations->jobs.exports);
    facts->gives_slots =
        slot_jobs_in_state(&node->migrations->jobs.exports, EXPORT_GRANTED) != NULL;
    if (quiesce_delays_stop(node)) facts->is_stopping &= told->is_stopping;
    facts->has_unfinished_writes = quiesce_has_unfinished_writes(node);
    facts->is_in_migrate = !list_is_empty(&node->migrations->keys.running);
    if (facts->is_in_migrate) facts->disk_alarms = MIN(facts->disk_alarms, told->disk_alarms);
}

static void migrations_write_aux(const struct node *node, struct snapshot_options *options,
                                 bool is_streamed)
{
    options->imports = slot_aux_of_imports(node);
    if (is_streamed) options->slot_states = slot_aux_of_states(node);
}

static void migrations_read_aux(struct node *node, const struct snapshot_result *result,
                                bool is_full_sync)
{
    slot_aux_take_imports(node, buffer_bytes(&result->imports));
    if (is_full_sync) slot_aux_keep_states(node, buffer_bytes(&result->slot_states));
}

static void migrations_add_stats(const struct node *node, struct node_stats *stats)
{
    slot_jobs_add_stats(&node->migrations->jobs, stats);
}

static const struct connection_handler target_connections = {
    .kind = CONNECTION_TARGET,
    .connected = migrations_connected,
    .received = migrations_received,
    .closed = migrations_closed,
};

const struct service migrate_service = {
    .name = "migrate",
    SERVICE_FIELD(migrations),
    .create = migrations_create,
    .destroy = migrations_destroy,
    .turn[PHASE_AFTER_CLIENTS] = migrations_turn,
    .deadline = migrations_deadline,
    .connections = &target_connections,
    .take_records = migrations_take_records,
    .slots_changed = migrations_slots_changed,
    .slot_lost = slot_replica_note_orphans,
    .add_facts = migrations_add_facts,
    .take_effect = planned_export_take_effect,
    .add_stats = migrations_add_stats,
    .write_aux = migrations_write_aux,
    .read_aux = migrations_read_aux,
};
