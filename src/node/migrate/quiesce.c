/* Lets running writes finish before a planned failover or a shutdown.
 *
 * MIGRATE deletes a key only when the target replies. If that deletion were not replicated, both
 * the new primary and the target would have the key. A failover pauses the replication stream, so
 * that pause must wait until no MIGRATE runs. New writes wait meanwhile; otherwise a busy
 * resharding would always have a MIGRATE running. */
#include "node/migrate/quiesce.h"

#include "cluster/view.h"
#include "node/core/commit.h"
#include "node/core/state.h"
#include "node/migrate/migrate.h"

/* How long a planned failover waits for held-back replies to be sent. The wait is limited because
 * they may be waiting for a failed disk, which may be the reason for the failover. */
#define REPLIES_AWAITED_MS 1000

static time_ms waited_ms(const struct node *node)
{
    time_ms since_ms = node->migrations->quiesce.since_ms;
    return since_ms == 0 ? 0 : node->clock.now_ms - since_ms;
}

bool quiesce_has_unfinished_writes(const struct node *node)
{
    if (node_is_replica(node)) return false;
    if (!list_is_empty(&node->migrations->keys.running) || commit_is_confirming(node)) return true;
    bool has_replies = commit_deferred_count(node) > 0 || commit_has_new_barrier(node);
    return has_replies && waited_ms(node) < REPLIES_AWAITED_MS;
}

/* Whether the shutdown must still wait for unfinished writes. They get at most half of
 * shutdown-timeout; the other half is for the replicas to catch up. */
bool quiesce_delays_stop(const struct node *node)
{
    return node->is_stopping && !wait_is_set(node->engine, WAIT_SHUTDOWN) &&
           node->clock.now_ms + waited_ms(node) < node->stop.by_ms &&
           quiesce_has_unfinished_writes(node);
}

void quiesce_turn(struct node *node)
{
    struct migrations *migrations = node->migrations;
    bool is_wanted = (node->is_stopping && !wait_is_set(node->engine, WAIT_SHUTDOWN) &&
                      !node->stop.is_unsaved) ||
                     (node->cluster != NULL && cluster_failover_is_deferred(node->cluster));
    is_wanted &= !node_is_replica(node) && node_keyspace_is_consistent(node);
    if (is_wanted != (migrations->quiesce.since_ms != 0)) {
        migrations->quiesce.since_ms = is_wanted ? node->clock.now_ms : 0;
        wait_switch(node->engine, WAIT_QUIESCE, is_wanted);
    }
    /* Check every millisecond whether the unfinished writes are done, because sending their replies
     * does not cause another turn. */
    if (is_wanted) node->next_cron_ms = MIN(node->next_cron_ms, node->clock.now_ms + 1);
}
