/* Sets coverage marks for rare situations that no single node can recognize (situations.h). */
#include "situations.h"

#include "base/test_hooks.h"
#include "cluster/group_view.h"
#include "commits.h"
#include "ledger.h"
#include "look.h"
#include "node/aof/aof.h"
#include "node/core/state.h"

#define RECORD_MS 1000 /* how far the record of a node's data in nodes.conf may lag behind them */
/* A primary that shuts down first tries to fail over to a replica. That attempt times out this long
 * before `stop.hand_over_by_ms`, when the shutdown stops waiting for the cluster core. */
#define PASS_ON_MS 2500

static int64_t offset_of(const struct deep_node *shell)
{
    return backlog_lineage(shell->node->backlog)->offset;
}

void situations_note_load(struct deep *deep, unsigned who)
{
    struct deep_node *shell = &deep->nodes[who];
    bool is_replica = shell->node->cluster != NULL && !look_is_primary(deep, who);
    shell->past.replica_offset = is_replica ? offset_of(shell) : 0;
    shell->past.unwritten_ms = 0;
}

void situations_observe(struct deep *deep, unsigned who)
{
    struct deep_node *shell = &deep->nodes[who];
    const struct aof_status *aof = &shell->node->aof->status;
    if (aof->safe_offset <= aof->loadable_offset) shell->past.synced_ms = deep->now_ms;
    if (!shell->has_loaded || shell->past.replica_offset == 0 || look_is_primary(deep, who)) return;
    shell->past.unwritten_ms = offset_of(shell) == shell->past.replica_offset ? deep->now_ms : 0;
}

/* If node `who` still acts as a primary although the newest committed metadata name another primary
 * for its shard, returns that other node. Otherwise returns DEEP_NOBODY. */
static unsigned unheard_successor(struct deep *deep, unsigned who)
{
    if (!(look_owners(deep) & NODE_BIT(who))) return DEEP_NOBODY;
    for (unsigned group = 0; group < GROUP_COUNT; group++)
        if (commits_shard(deep, group) & NODE_BIT(who) && commits_primary(deep, group) != who)
            return commits_primary(deep, group);
    return DEEP_NOBODY;
}

static bool has_asked_for_hand_over(struct deep *deep, unsigned who)
{
    if (who == DEEP_NOBODY || !deep_is_up(deep, who)) return false;
    struct group_view view;
    cluster_group_view(deep->nodes[who].node->cluster, &view);
    return view.paused_tenure != 0;
}

void situations_note_commit(struct deep *deep)
{
    for (unsigned who = 0; who < deep->node_count; who++) {
        const struct node *node = deep->nodes[who].node;
        if (node == NULL || node->cluster == NULL) continue;
        struct group_view view;
        cluster_group_view(node->cluster, &view);
        /* Note when a run reaches this rare case: a primary is replaced, without knowing it, while
         * it is still switching to consensus mode. The case matters with one or two shards, where a
         * primary in classic mode writes without a lease. */
        COVERAGE_MARK("switching-primary-replaced",
                      view.mode == MODE_PREPARING && deep->options.shards <= 2 &&
                          unheard_successor(deep, who) != DEEP_NOBODY);
        bool has_timed_out =
            node->is_stopping && deep->now_ms > node->stop.hand_over_by_ms - PASS_ON_MS;
        COVERAGE_MARK("stopping-primary-replaced-late",
                      has_timed_out && has_asked_for_hand_over(deep, unheard_successor(deep, who)));
    }
}

static bool runs_alone_in_shard(struct deep *deep, unsigned who)
{
    node_set others = look_shard(deep, who) & ~NODE_BIT(who);
    for (unsigned other = 0; other < deep->node_count; other++)
        if (others & NODE_BIT(other) && deep_is_up(deep, other)) return false;
    return true;
}

/* Records (by a coverage mark) that the run has reached this rare case: a power cut hits a shard's
 * last running process long after its last AOF sync. The AOF then ends in annotations, which are
 * not synced, while nodes.conf has had time to record their replication offset. */
void situations_note_power_cut(struct deep *deep, unsigned who)
{
    bool is_old = deep->now_ms - deep->nodes[who].past.synced_ms > RECORD_MS;
    COVERAGE_MARK("blackout-after-annotations", deep->options.syncs_always && is_old &&
                                                    deep->options.sync_copies > 0 &&
                                                    runs_alone_in_shard(deep, who));
}

/* Sets a coverage mark if a process ends in this situation: it was promoted with only the data that
 * it had loaded from its snapshot, and its first write is too recent for the periodic update of
 * nodes.conf to have recorded it. */
void situations_note_end(struct deep *deep, unsigned who)
{
    const struct deep_node *shell = &deep->nodes[who];
    if (!shell->has_loaded || shell->past.unwritten_ms == 0 || deep->options.has_aof) return;
    COVERAGE_MARK("restart-after-first-write",
                  deep->now_ms - shell->past.unwritten_ms < RECORD_MS &&
                      look_is_primary(deep, who) && offset_of(shell) > shell->past.replica_offset);
}
