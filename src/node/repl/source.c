/* Starts and stops replication from the cluster's source (a server outside the cluster), as the
 * metadata and this node's role require. */
#include "node/repl/source.h"

#include "base/error_text.h"
#include "cluster/shared_view.h"
#include "cluster/view.h"
#include "node/core/events.h"
#include "node/core/long_script.h"
#include "node/core/state.h"
#include "node/core/stream.h"
#include "node/repl/follow.h"
#include "repl/replica.h"

/* Returns the source: the outside server that the cluster replicates, as the metadata name it.
 * Removing the source leaves an empty item in the metadata. If there is no item at all, the last
 * known source is kept. Otherwise lost or recreated metadata would end the replication, and the
 * primary would accept writes. */
static struct source find_source(const struct node *node)
{
    const struct metadata *metadata = cluster_shared_metadata(node->cluster);
    const struct shared_item *item =
        metadata == NULL
            ? NULL
            : shared_items_find(&metadata->shared.items, SHARED_OPTION, BYTES(SHARED_SOURCE));
    struct source source = node->follow->source;
    if (item != NULL)
        (void)source_parse(item->value, &source);
    else if (cluster_peer_count(node->cluster) == 1 &&
             cluster_peer_slot_count(node->cluster, 0) == 0)
        /* A lone node without slots, as after CLUSTER RESET, has no source to replicate. */
        source = (struct source){ .port = 0 };
    return source;
}

void source_follow(struct node *node, const char *host, uint16_t port)
{
    struct follow *follow = node->follow;
    long_script_undo(node, error_script_role);
    if (!node_is_replica(node)) propagate_writes(node);
    replica_leave_primary(node->replica, node->clock.now_ms, node->repl_effects);
    follow->primary_id = (struct node_id){ { 0 } };
    follow->is_from_source = true;
    follow->keeps_own_data = false;
    follow_start(node, host, port);
    node->permit_is_stale = true;
}

void source_leave(struct node *node)
{
    node->follow->is_from_source = node->follow->keeps_own_data = false;
    long_script_undo(node, error_script_role);
    replica_promote(node->replica, node->clock.now_ms, node->repl_effects);
    node->permit_is_stale = true;
}

void source_review(struct node *node)
{
    struct follow *follow = node->follow;
    if (follow->standby->review(node) || !config_hides_cluster(node->config)) return;
    struct source source = find_source(node);
    bool has_changed = !source_equal(&source, &follow->source);
    /* When the cluster stops replicating from an outside server, new writes need a later data epoch
     * than the data copied from that server. They then rank as newer, and are not mistaken for the
     * copied data. */
    if (has_changed && source.port == 0) follow->restart_ms_min = follow->source.mark_ms + 1;
    follow->source = source;

    if (!node->has_begun || cluster_peer_primary(node->cluster, 0) >= 0) return;
    bool is_owner = cluster_peer_slot_count(node->cluster, 0) > 0;
    if (source.port == 0 && follow->is_from_source) {
        node_emit(node, EVENT_SOURCE_LEFT, .offset = backlog_lineage(node->backlog)->offset);
        source_leave(node);
    } else if (source.port != 0 && (follow->is_from_source ? has_changed : is_owner)) {
        node_emit(node, EVENT_SOURCE_FOLLOWED,
                  .node = { .host = source.host, .port = source.port });
        source_follow(node, source.host, source.port);
    }
}
