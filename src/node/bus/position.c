/* Maintains the data epoch: the config epoch and shard id under which this node's data were last
 * written.
 *
 * A primary writes the epoch into the replication stream, so that replicas, snapshots and the AOF
 * all learn it at the same offset. The stream omits the shard id: a replica fills in its own
 * shard's id once it has synced with its primary. */
#include "node/bus/position.h"

#include "cluster/view.h"
#include "node/core/state.h"
#include "node/repl/follow.h"
#include "repl/primary.h"
#include "repl/replica.h"

static void update_replica(struct node *node, const struct data_epoch *epoch, size_t primary)
{
    struct replica_view view;
    replica_look(node->replica, &view);
    /* Adopt the primary's data epoch only if this replica really replicates from that primary.
     * While nodes.conf cannot be saved, it may still be connected to the former one. */
    bool is_followed =
        node_id_equal(&node->follow->primary_id, cluster_peer_id(node->cluster, primary));
    if (view.state == REPLICA_CONNECTED && is_followed) backlog_set_epoch(node->backlog, epoch);
}

/* Only a primary that may accept writes starts a new epoch in the stream. One that was replaced
 * while it was down leaves its stream unchanged, so that it can resume from its successor without a
 * full sync. */
static void update_primary(struct node *node, const struct data_epoch *epoch)
{
    const struct permit *permit = engine_permit(node->engine);
    if (node_is_replica(node) || !node_keyspace_is_consistent(node)) return;
    if (permit->not_serving != NULL || engine_stream_is_paused(node->engine)) return;
    if (!permit_has_lease(permit, node->clock.now_ms)) return;
    primary_write_epoch(node->primary, epoch);
    node->has_lineage = node->follow->has_been_primary = true;
}

static void position_turn(struct node *node)
{
    if (node->cluster == NULL || !node->has_begun) return;
    const struct data_epoch *present = &backlog_lineage(node->backlog)->epoch;
    struct data_epoch wanted = *present;
    if (!cluster_data_epoch(node->cluster, &wanted)) return;
    if (!node_is_replica(node))
        wanted.restart_ms = MAX(wanted.restart_ms, node->follow->restart_ms_min);
    if (data_epoch_equal(&wanted, present) && !primary_owes_epoch(node->primary)) return;
    ptrdiff_t primary = cluster_peer_primary(node->cluster, 0);
    if (primary >= 0)
        update_replica(node, &wanted, (size_t)primary);
    else
        update_primary(node, &wanted);
}

const struct service position_service = {
    .name = "position",
    .turn[PHASE_AFTER_CLIENTS] = position_turn,
};
