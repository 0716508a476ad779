/* What the replication cores want, done: both halves fill one list of effects.
 *
 * Whoever steps a core leaves its effects in that list; they are performed here, once the step
 * and what caused it are over, and before the next input. */
#include "node/repl/replication.h"

#include "node/core/commit.h"
#include "node/core/effects.h"
#include "node/core/events.h"
#include "node/core/options.h"
#include "node/core/state.h"
#include "node/repl/failover.h"
#include "node/repl/feed.h"
#include "node/repl/follow.h"
#include "node/repl/last_write.h"
#include "node/repl/pinned.h"
#include "node/repl/full_sync.h"
#include "node/snapshot/snapshots.h"
#include "repl/primary.h"
#include "repl/replica.h"

/* The connection that a core means: our primary's, or a replica's. */
static struct link *repl_link_find(const struct node *node, uint64_t number)
{
    struct link *link = follow_link(node, number);
    return link != NULL ? link : node_link_find(node, number);
}

static void repl_close(struct node *node, const struct repl_effect *effect)
{
    struct link *link = repl_link_find(node, effect->link);
    if (link == NULL) return;
    if (link->kind == CONNECTION_PRIMARY) {
        node->follow->primary_link = 0;
        session_detach(node->engine, node->follow->stream_session);
        node_link_close(node, link);
        return;
    }
    session_close(node->engine, link->session,
                  effect->is_after_send ? SESSION_CLOSES_FLUSHED : SESSION_CLOSES_NOW);
}

static void repl_send(struct node *node, const struct repl_effect *effect)
{
    struct link *link = repl_link_find(node, effect->link);
    if (link != NULL) node_link_wants_send(node, link);
}

static void repl_perform_one(struct node *node, const struct repl_effect *effect)
{
    switch (effect->type) {
    case REPL_SEND: repl_send(node, effect); break;
    case REPL_CLOSE: repl_close(node, effect); break;
    case REPL_CONNECT: follow_connect(node, effect); break;
    case REPL_SNAPSHOT_START: syncs_start(node, effect->job, &effect->snapshot); break;
    case REPL_SNAPSHOT_STOP: syncs_stop(node, effect->job); break;
    case REPL_LOAD_BEGIN: follow_load_begin(node); break;
    case REPL_LOAD: follow_load_bytes(node, effect->bytes); break;
    case REPL_LOAD_END: follow_load_end(node); break;
    case REPL_LOAD_ABORT: follow_load_drop(node); break;
    case REPL_APPLY: node->follow->has_more_stream = true; break;
    case REPL_DRAINED: break; /* told with the facts */
    case REPL_ACKED: commit_on_replica_ack(node); break;
    case REPL_HAND_OVER_REFUSED:
        bytes_to_text(bytes_text(effect->text), node->failover->refusal,
                      sizeof(node->failover->refusal));
        break;
    case REPL_CHANGED: node->permit_is_stale = true; break;
    case REPL_EMIT: node_emit_event(node, effect->event); break;
    }
}

void repl_perform(struct node *node)
{
    /* Performing one may add more, which stand behind those that are there; a nested call leaves
     * them to the outer one. */
    if (node->repl_effects->count == 0 || node->is_performing_repl) return;
    node->is_performing_repl = true;
    for (size_t i = 0; i < node->repl_effects->count; i++) {
        struct repl_effect effect = node->repl_effects->items[i];
        repl_perform_one(node, &effect);
    }
    repl_effects_clear(node->repl_effects);
    node->is_performing_repl = false;
}

/* ---- the service -------------------------------------------------------------------------- */

static void repl_create(struct node *node)
{
    struct session_options stream = { .kind = SESSION_PRIMARY, .fd = -1 };
    node->follow->stream_session = session_create(node->engine, &stream, node->clock.now_ms);
    primary_allow_spilling(node->primary, &node->snapshots->spills.queues);
}

static void repl_begin(struct node *node)
{
    if (node->cluster == NULL && node->config->replicaof.host[0] != 0) follow_begin(node);
}

static void repl_destroy(struct node *node)
{
    session_destroy(node->engine, node->follow->stream_session);
    snapshot_reader_destroy(node->follow->incoming_reader);
    if (node->follow->incoming != NULL) keyspace_destroy(node->follow->incoming);
    buffer_fini(&node->follow->incoming_held);
    offload_fini(node);
}

/* The options borrow their texts from the configuration, so every change concerns them. */
static void repl_configure(struct node *node, enum config_stage stage, uint32_t areas)
{
    if (stage != CONFIG_STAGE_APPLY) return;
    struct primary_options primary;
    options_primary(node, &primary);
    primary_configure(node->primary, &primary);
    struct replica_options replica;
    follow_options(node, &replica);
    replica_configure(node->replica, &replica);
    backlog_resize(node->backlog, (size_t)node->config->repl_backlog_size_bytes);
    if (areas & CONFIG_AREA_SNAPSHOT) follow_retry_refused(node);
}

static void repl_timers(struct node *node)
{
    follow_timer(node);
    repl_perform(node);
    feed_timer(node);
}

static void repl_apply(struct node *node)
{
    /* After a CONFIG SET, this changes only when nodes.conf has been saved. */
    if (node->follow->syncs_always != commit_syncs_always(node)) {
        node->follow->syncs_always = !node->follow->syncs_always;
        repl_configure(node, CONFIG_STAGE_APPLY, 0);
    }
    if (node_keyspace_is_consistent(node)) follow_apply(node);
    repl_perform(node);
}

static void repl_send_stream(struct node *node)
{
    feed_turn(node);
    repl_perform(node);
}

static time_ms repl_deadline(const struct node *node)
{
    time_ms primary_ms = primary_deadline(node->primary);
    time_ms replica_ms = replica_deadline(node->replica);
    /* Nothing tells the loop when another thread has freed the old data. */
    if (node->follow->incoming_held.size > 0) replica_ms = MIN(replica_ms, node->clock.now_ms + 10);
    time_ms offload_ms = offload_deadline(node);
    return MIN(primary_ms, MIN(replica_ms, offload_ms));
}

static void repl_add_facts(const struct node *node, struct cluster_facts *facts,
                           const struct cluster_facts *told)
{
    struct replica_view view;
    replica_look(node->replica, &view);
    const struct lineage *lineage = backlog_lineage(node->backlog);
    facts->offset = (uint64_t)lineage->offset;
    facts->control_size = (uint64_t)(lineage->offset - last_write_offset(node));
    facts->epoch = lineage->epoch;
    bool is_at_fork = lineage->former_end == lineage->offset + 1;
    memcpy(facts->history_id, is_at_fork ? lineage->former_id : lineage->id, REPL_ID_SIZE);
    facts->fork_offset = (uint64_t)MAX(lineage->former_end - 1, 0);
    facts->is_in_full_sync = view.state == REPLICA_TRANSFER;
    facts->unchecked_connection = follow_unchecked_connection(node);
    facts->link_is_up = view.state == REPLICA_CONNECTED;
    /* What was loaded from disk may lack writes that this node had confirmed. A handshake or the
     * beginning of a full sync does not make that current. */
    facts->link_active_ms = view.has_synced || node->follow->has_been_primary ? view.last_io_ms : 0;
    facts->is_offloaded =
        node_is_offloaded(node) && !TEST_HOOK(node->follow->offload.plants_position);
    facts->has_synced = (view.has_synced || node->has_lineage) && !facts->is_offloaded;
    facts->has_diverged = backlog_has_diverged(node->backlog);
    if (config_hides_cluster(node->config))
        facts->brings_data = facts->has_data_files = follow_has_data(node);
    facts->yield = node->follow->yield;
    facts->is_drained = view.is_drained;
    facts->replicas_online = primary_count_online(node->primary);
    memcpy(facts->replication_id, lineage->id, sizeof(facts->replication_id));
}

static const struct connection_handler primary_connections = {
    .kind = CONNECTION_PRIMARY,
    .connected = follow_connected,
    .received = follow_received,
    .closed = follow_closed,
};

static void repl_slots_changed(struct node *node, struct permit *permit)
{
    (void)permit;
    feed_drop_refused(node);
    pinned_review_shards(node);
}

const struct service replication_service = {
    .name = "replication",
    SERVICE_FIELD(follow),
    .create = repl_create,
    .begin = repl_begin,
    .destroy = repl_destroy,
    .configure = repl_configure,
    .turn[PHASE_TIMERS] = repl_timers,
    .turn[PHASE_APPLY] = repl_apply,
    .turn[PHASE_AFTER_CLIENTS] = repl_send_stream,
    .deadline = repl_deadline,
    .is_busy = follow_is_busy,
    .connections = &primary_connections,
    .role_changed = feed_facts,
    .slots_changed = repl_slots_changed,
    .add_facts = repl_add_facts,
};
