/* Operators' commands that change the cluster's layout, such as CLUSTER SCALE. Each becomes one
 * request to the voters.
 *
 * The request is sent even if this node's metadata already show the wanted state. They may lack the
 * commit of an earlier, opposite command, and the later command must win. */
#include "base/error_text.h"
#include "cluster/group/leader.h"
#include "cluster/group/planning.h"

bool shape_is_order(const struct cluster_order *order)
{
    return order->type >= ORDER_SCALE && order->type <= ORDER_SURVEY;
}

static enum order_progress survey(struct cluster *cluster, const struct group_order *pending)
{
    /* In a large cluster, reuse the members' recent load reports. Tools ask for the plan again and
     * again, and the members must not measure their memory use each time. */
    time_ms since_ms = pending->began_ms;
    if (cluster->peer_count > CROWD) since_ms -= member_reports_load_period_ms(cluster);
    bool is_late = cluster->now_ms - pending->began_ms >= MEMBERS_MS;
    return !is_late && member_reports_ask(cluster, true, since_ms) ? ORDER_WAITS : ORDER_IS_DONE;
}

static unsigned count_assigned(const struct metadata *metadata)
{
    unsigned count = 0;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) count += metadata->owners[slot] != NO_SHARD;
    return count;
}

static struct metadata_request request_for(const struct metadata *metadata,
                                           const struct group_order *pending)
{
    static const enum reshape_kind kinds[ORDER_TYPE_COUNT] = {
        [ORDER_SCALE] = RESHAPE_SCALE,     [ORDER_DRAIN] = RESHAPE_DRAIN,
        [ORDER_UNDRAIN] = RESHAPE_UNDRAIN, [ORDER_PAUSE_PLAN] = RESHAPE_PAUSE,
        [ORDER_PIN] = RESHAPE_PIN,         [ORDER_UNPIN] = RESHAPE_UNPIN,
    };
    const struct cluster_order *order = &pending->order;
    struct metadata_request request = { .type = REQUEST_RESHAPE,
                                        .members_revision = metadata->members_revision,
                                        .node = order->id,
                                        .slots = pending->slots };
    request.reshape =
        (struct reshape){ kinds[order->type], planner_wanted_size(metadata), order->pause_s };
    if (order->type != ORDER_SCALE) return request;
    ensure(order->shards >= 1 && order->shards <= SHAPE_SHARDS_MAX);
    ensure(order->replicas <= SHAPE_REPLICAS_MAX);
    request.reshape.size.shards = (uint16_t)order->shards;
    if (order->replicas >= 0) request.reshape.size.replicas = (uint16_t)order->replicas;
    return request;
}

enum order_progress shape_order_step(struct cluster *cluster, struct group_order *pending,
                                     struct cluster_answer *answer)
{
    const struct cluster_order *order = &pending->order;
    const struct metadata *metadata = group_metadata(cluster);
    if (order->type == ORDER_SURVEY) return survey(cluster, pending);
    if (pending->has_acted && request_is_open(cluster, PURPOSE_ORDER)) return ORDER_WAITS;
    bool names_node = order->type == ORDER_DRAIN || order->type == ORDER_UNDRAIN;
    if (names_node && metadata_find_member(metadata, &order->id) == NULL) {
        /* If the named node is known but is not a member yet, the order waits until that node is
         * admitted. */
        if (peers_find(cluster, &order->id) != NULL) return ORDER_WAITS;
        return REFUSE(answer, "ERR Unknown node " ID_FORMAT, ID_TEXT(order->id));
    }
    struct metadata_request request = request_for(metadata, pending);
    bool declares = order->type == ORDER_SCALE || order->type == ORDER_DRAIN;
    if (declares && MAX(request.reshape.size.shards, 1u) > count_assigned(metadata))
        return REFUSE(answer, "ERR The cluster has fewer assigned slots than shards");
    if (order->type == ORDER_SCALE && shared_is_standby(&metadata->shared.items) &&
        order->shards != planner_wanted_size(metadata).shards)
        return REFUSE(answer, error_standby_slots);
    unsigned copies = metadata_sync_copies(metadata);
    if (order->type == ORDER_SCALE && order->replicas >= 0 &&
        (unsigned)order->replicas + 1 < copies)
        return REFUSE(answer, "ERR cluster-sync-copies is %u, so each shard needs %u replica%s",
                      copies, copies - 1, copies == 2 ? "" : "s");
    if (!pending->has_acted) pending->old_version = group_version(cluster);
    if (pending->has_acted && reshape_holds(metadata, &request, pending->old_version)) {
        if (order->type == ORDER_SCALE)
            cluster_emit(cluster, EVENT_SHAPE_DECLARED, .count = request.reshape.size.shards,
                         .total = request.reshape.size.replicas, .cause = "CLUSTER SCALE was run");
        return ORDER_IS_DONE;
    }
    return request_for_order(cluster, pending, &request);
}
