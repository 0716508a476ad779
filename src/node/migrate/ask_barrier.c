/* The ASK barrier delays ASK redirects until the replicas have the write that causes them
 * (ask_barrier.h). */
#include "node/migrate/ask_barrier.h"

#include "cluster/view.h"
#include "node/core/state.h"
#include "node/migrate/migrate.h"
#include "repl/primary.h"

void ask_barrier_raise(struct node *node)
{
    struct ask_barrier *barrier = &node->migrations->ask_barrier;
    unsigned replicas = primary_count_online(node->primary);
    if (node->cluster == NULL || node_is_replica(node) || replicas == 0) return;
    /* During a slot migration, ASK redirects wait, with a timeout, until the replicas have
     * acknowledged the move of keys. Do not restart a timeout that is already running, or a hung
     * replica would block clients for as long as keys move. */
    if (!barrier->is_up) barrier->raised_ms = node->clock.now_ms;
    barrier->is_up = true;
    barrier->has_offset = false;
    barrier->goal.replica_count = replicas;
    commit_request_acks(node);
    wait_set(node->engine, WAIT_ASK_BARRIER, TIME_NEVER);
}

/* Whether ASK redirects may stop waiting for a replica's acknowledgement. A silent replica has
 * either failed, or is partitioned and about to be elected. If this primary's lease is renewed
 * after the wait has timed out, the second case is ruled out. */
static bool may_give_up(struct node *node, struct ask_barrier *barrier)
{
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    if (node_waited_ms(node, barrier->raised_ms) < REPLICA_ACK_TIMEOUT_MS) {
        barrier->lease_until_ms = status.lease_until_ms;
        return false;
    }
    return status.lease_until_ms == TIME_NEVER || status.lease_until_ms > barrier->lease_until_ms;
}

void ask_barrier_turn(struct node *node)
{
    struct ask_barrier *barrier = &node->migrations->ask_barrier;
    ensure(barrier->is_up);
    if (!barrier->has_offset) barrier->goal.offset = backlog_lineage(node->backlog)->offset;
    barrier->has_offset = true;
    bool is_known = commit_is_reached(node, &barrier->goal);
    if (!is_known && !node_is_replica(node) && !may_give_up(node, barrier)) return;
    *barrier = (struct ask_barrier){ 0 };
    wait_lift(node->engine, WAIT_ASK_BARRIER);
}
