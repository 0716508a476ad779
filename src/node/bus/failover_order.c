/* Passes the replica that FAILOVER has chosen (repl/failover.c) on to the cluster core, which the
 * replication code cannot reach. The rest is a plain CLUSTER FAILOVER at that replica. */
#include "node/bus/failover_order.h"

#include "node/bus/bus.h"
#include "node/core/events.h"
#include "node/core/state.h"
#include "node/repl/failover.h"

static bool is_requested(const struct node *node)
{
    return !node_id_is_none(&node->failover->member);
}

static void failover_order_turn(struct node *node)
{
    if (!is_requested(node)) return;
    struct cluster_order order = { .type = ORDER_FAILOVER,
                                   .failover = FAILOVER_PLAIN,
                                   .id = node->failover->member,
                                   .now_ms = node->clock.now_ms,
                                   .wall_ms = node->clock.wall_ms };
    node->failover->member = (struct node_id){ 0 };
    struct cluster_answer answer;
    bus_order(node, &order, &answer);
    if (answer.is_error)
        node_emit(node, EVENT_FAILOVER_ABORTED, .name = bytes_of(order.id.hex, NODE_ID_SIZE),
                  .cause = answer.text);
}

const struct service failover_order_service = {
    .name = "failover_order",
    .turn[PHASE_AFTER_CLIENTS] = failover_order_turn,
    .is_busy = is_requested,
};
