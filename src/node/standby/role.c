/* Makes this node act on its cluster's role in a pair.
 *
 * Unless the cluster is active, all its nodes refuse writes, and expire and evict nothing. Its
 * primaries run the replica core against the other site, like those of a cluster with a source
 * (node/repl/source.h). A primary stops that while its slots differ from the active cluster's,
 * since slots move only between primaries that write their own streams. */
#include "base/error_text.h"
#include "base/memory.h"
#include "cluster/shared_view.h"
#include "keyspace/keyspace.h"
#include "node/core/data.h"
#include "node/core/long_script.h"
#include "node/migrate/migrate.h"
#include "node/repl/source.h"
#include "node/standby/internal.h"
#include "script/scripts.h"

static bool must_reshape(const struct node *node)
{
    struct standby *standby = node->standby;
    struct transfer_view transfer;
    if (slot_jobs_run(&node->migrations->jobs) || cluster_transfer_view(node->cluster, &transfer))
        return true;
    const struct metadata *metadata = cluster_shared_metadata(node->cluster);
    (void)own_slots(node);
    if (metadata != NULL && standby->shape_revision != metadata->shared.revision) {
        struct pair_slots *active = shared_pair_slots_create(&metadata->shared.items);
        standby->is_misshapen = active != NULL && !pair_slots_have_shard(active, &standby->slots);
        standby->shape_revision = metadata->shared.revision;
        memory_free(active);
    }
    return standby->is_misshapen;
}

/* In a planned failover the offset must stand still, or this node could get ahead of its
 * successor, and would need a full sync. */
static bool is_link_outdated(const struct node *node)
{
    const struct pair_record *pair = &node->standby->pair;
    struct replica_view view;
    replica_look(node->replica, &view);
    if (view.port != pair->port || strcmp(view.host, pair->host) != 0) return true;
    if (view.state < REPLICA_HANDSHAKE && !follow_is_busy(node)) return false;
    return engine_stream_is_paused(node->engine) ||
           (view.state >= REPLICA_HANDSHAKE && node->follow->copied_slots != own_slots(node));
}

static void follow_active(struct node *node)
{
    const struct pair_record *pair = &node->standby->pair;
    if (node->follow->is_from_active) {
        if (!is_link_outdated(node)) return;
        replica_stop(node->replica, node->clock.now_ms, node->repl_effects);
    }
    node->follow->is_from_active = true;
    source_follow(node, pair->host, pair->port);
}

/* Returns false while writes that have arrived are still being applied. */
static bool leave_active(struct node *node)
{
    long_script_undo(node, error_script_role);
    replica_leave_primary(node->replica, node->clock.now_ms, node->repl_effects);
    if (follow_is_busy(node) && node_keyspace_is_consistent(node)) return false;
    node->follow->is_from_active = false;
    /* What this node writes itself must rank above the data that it has copied. */
    node->follow->restart_ms_min = backlog_lineage(node->backlog)->epoch.restart_ms + 1;
    source_leave(node);
    return true;
}

static void take_record(struct node *node, const struct pair_record *pair)
{
    struct pair_record *old = &node->standby->pair;
    if (old->revision == pair->revision && old->role == pair->role) return;
    if (old->role != pair->role || old->generation != pair->generation ||
        !node_id_equal(&old->id, &pair->id)) {
        node->standby->pair_ms = node->clock.now_ms;
        node_emit(node, EVENT_STANDBY_ROLE_CHANGED, .name = bytes_text(pair_role_text(pair->role)),
                  .node = event_other_site(pair), .count = (int64_t)pair->generation);
    }
    /* A full sync may replace the writes of a WAIT, and the replicas would then acknowledge its
     * offset in another history. */
    if (pair_is_copied(old) && pair->role == PAIR_STANDBY) engine_send_waiting_away(node->engine);
    if (old->mark != pair->mark) node->standby->told_stop_ms = 0;
    *old = *pair;
    slot_marks_switch(node, MARKS_FOR_STANDBY, pair->role != PAIR_NONE);
    node->follow->yield = 0;
}

/* Returns false if the cluster's source, if it has one, decides whom a primary follows. */
bool standby_role_review(struct node *node)
{
    struct standby *standby = node->standby;
    const struct pair_record *pair = cluster_pair(node->cluster);
    if (pair->role == PAIR_NONE && standby->pair.role == PAIR_NONE) return false;
    if (!node->has_begun) return true;
    /* A script that is writing must finish first. A switch waits for this shard meanwhile. */
    if (!node->is_standby && !node_is_replica(node) && long_script_is_suspended(node)) return true;

    bool is_standby = pair_refuses_writes(pair);
    bool is_primary = cluster_peer_flags(node->cluster, 0) & NODE_PRIMARY;
    bool follows =
        is_standby && cluster_peer_slot_count(node->cluster, 0) > 0 && !must_reshape(node);
    if (is_primary && !follows && node->follow->is_from_active && !leave_active(node)) return true;
    take_record(node, pair);
    if (follows) follow_active(node);
    if (is_primary && !follows && standby->owes_new_id) backlog_fork_id(node->backlog);
    standby->owes_new_id = false;
    node->permit_is_stale |= node->is_standby != is_standby;
    node->is_standby = is_standby;
    heartbeats_drop_links(node);
    return true;
}

/* No link updates the function libraries of a standby's spare, and a slot migration would keep
 * them. So the spare drops them, and gets the present ones with its first slots. */
void standby_empty_spare(struct node *node)
{
    if (node->standby->pair.role != PAIR_STANDBY || node_is_replica(node)) return;
    if (cluster_peer_slot_count(node->cluster, 0) > 0 || node_has_keys(node)) return;
    if (!node->has_begun || node_is_loading(node) || slot_jobs_run(&node->migrations->jobs)) return;
    if (long_script_is_suspended(node) || engine_stream_is_paused(node->engine)) return;
    if (scripts_look(node->scripts).library_count == 0) return;
    scripts_drop_libraries(node->scripts);
    keyspace_dirty_add(node->keyspace, 1);
    engine_propagate(node->engine, -1, 2, (struct bytes[]){ BYTES("FUNCTION"), BYTES("FLUSH") });
}
