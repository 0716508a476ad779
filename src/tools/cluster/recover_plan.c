/* The plan of --cluster recover. It depends on the present state alone, so the tool can be
 * interrupted and repeated. */
#include "tools/cluster/recover_plan.h"

#include "base/ensure.h"
#include "base/memory.h"

struct node_span {
    const struct recover_node *first, *end;
};

#define NODES_EACH(cluster, node)                                                                  \
    for (const struct recover_node *node = (cluster)->first; (node) < (cluster)->end; (node)++)

bool recover_is_in_shard(const struct recover_node *node, const struct recover_node *primary)
{
    return node == primary || strcmp(node->member.primary_id, primary->member.id) == 0;
}

/* Returns the node that has this primary's first slot in the latest config epoch, which may be the
 * primary itself. Returns NULL if it has no slots. */
static const struct recover_node *find_owner(const struct node_span *cluster,
                                             const struct recover_node *primary)
{
    struct slot_range range;
    if (!slot_set_find_range(&primary->member.slots, 0, &range)) return NULL;
    const struct recover_node *owner = primary;
    NODES_EACH(cluster, node)
    {
        if (slot_set_has(&node->member.slots, range.first) &&
            node->member.epoch > owner->member.epoch)
            owner = node;
    }
    return owner;
}

static void block(struct recover_plan *plan, enum recover_obstacle obstacle,
                  const struct recover_node *node)
{
    if (plan->obstacle != RECOVER_POSSIBLE) return;
    plan->obstacle = obstacle;
    plan->obstacle_node = node;
}

static bool has_better_copy(const struct recover_node *node, const struct recover_shard *shard)
{
    if (shard->best == NULL) return true;
    struct ranked_copy its = { node->position, .is_primary = node == shard->primary };
    struct ranked_copy best = { shard->best->position,
                                .is_primary = shard->best == shard->primary };
    return rank_copies(&its, &best, RANK_FOR_OPERATOR).is_better;
}

static void add_shard(struct recover_plan *plan, const struct node_span *cluster,
                      const struct recover_node *primary)
{
    struct recover_shard shard = { primary, NULL, TIME_NEVER };
    NODES_EACH(cluster, node)
    {
        if (!recover_is_in_shard(node, primary)) continue;
        if (!node->answers && node->is_heard) block(plan, RECOVER_NODE_RUNS, node);
        if (!node->answers) continue;
        if (node->is_loading) block(plan, RECOVER_NODE_LOADS, node);
        if (has_better_copy(node, &shard)) shard.best = node;
        shard.heals_in_ms = MIN(shard.heals_in_ms, node->wait_ms);
    }
    plan->needs_stopped |= shard.best == NULL;
    plan->shards = memory_realloc(plan->shards, (plan->shard_count + 1) * sizeof(shard));
    plan->shards[plan->shard_count++] = shard;
}

static void find_quorum(struct recover_plan *plan, const struct node_span *cluster)
{
    size_t owner_count = 0, running_count = 0;
    NODES_EACH(cluster, node)
    {
        plan->is_in_consensus |= node->is_in_consensus;
        plan->has_quorum |= node->is_in_consensus && node->has_quorum;
        if (find_owner(cluster, node) != node) continue;
        owner_count++;
        running_count += node->answers || node->is_heard;
    }
    NODES_EACH(cluster, node) plan->has_quorum &= !node->is_forked;
    if (!plan->is_in_consensus) plan->has_quorum = 2 * running_count > owner_count;
    if (owner_count == 0) block(plan, RECOVER_NO_CLUSTER, NULL);
}

/* Blocks the recovery plan while a node has not heard of the last failover. The check is skipped in
 * consensus mode without a quorum, where nodes cannot catch up. They catch up after the switch to
 * classic mode, before any promotion. */
static void check_views(struct recover_plan *plan, const struct node_span *cluster,
                        const struct recover_node *former)
{
    if (plan->is_in_consensus && !plan->has_quorum) return;
    NODES_EACH(cluster, node)
    {
        if (node->answers && recover_is_in_shard(node, former))
            block(plan, RECOVER_NODES_DISAGREE, node);
    }
}

/* Whether the primary may lack its lease because of an absent replica. In classic mode, a node that
 * has voted for a replica stops renewing the lease of that replica's primary, until the replica is
 * heard again or removed by CLUSTER FORGET. */
static bool may_await_candidate(const struct node_span *cluster, const struct recover_node *primary)
{
    NODES_EACH(cluster, node)
    {
        if (!node->answers && recover_is_in_shard(node, primary)) return primary->lacks_lease;
    }
    return false;
}

static void find_shards(struct recover_plan *plan, const struct node_span *cluster)
{
    slot_set_add_range(&plan->unassigned, 0, SLOT_COUNT - 1);
    bool is_any_ok = false;
    plan->serves = plan->has_quorum;
    NODES_EACH(cluster, node)
    {
        const struct slot_bitmap *slots = &node->member.slots;
        is_any_ok |= node->is_ok;
        if (node->answers && !node->member.is_replica && !node->is_witness &&
            (plan->taker == NULL || slots->count < plan->taker->member.slots.count))
            plan->taker = node;
        if (slots->count == 0) continue;
        for (size_t slot = 0; slot < SLOT_COUNT; slot++)
            if (slot_set_has(slots, slot)) slot_set_remove(&plan->unassigned, slot);
        if (find_owner(cluster, node) != node) {
            check_views(plan, cluster, node);
            continue;
        }
        plan->serves &= node->answers ? node->is_ok : node->is_heard;
        if (node->is_loading) block(plan, RECOVER_NODE_LOADS, node);
        bool awaits_candidate = plan->has_quorum && may_await_candidate(cluster, node);
        plan->needs_stopped |= awaits_candidate;
        if (node->answers ? node->is_waiting || awaits_candidate : !node->is_heard)
            add_shard(plan, cluster, node);
    }
    plan->serves &= is_any_ok && plan->shard_count == 0;
    /* Do not repair unassigned slots if a node reports the cluster as ok. With
     * cluster-require-full-coverage no, they may be unassigned on purpose. */
    if (is_any_ok) plan->unassigned = (struct slot_bitmap){ 0 };
}

void recover_plan_init(struct recover_plan *plan, const struct recover_node *nodes, size_t count)
{
    ensure(count > 0);
    *plan = (struct recover_plan){ 0 };
    struct node_span cluster = { nodes, nodes + count };
    find_quorum(plan, &cluster);
    find_shards(plan, &cluster);
    plan->needs_stopped |= !plan->has_quorum || plan->unassigned.count > 0;
    bool has_step = plan->shard_count > 0 || plan->needs_stopped;
    NODES_EACH(&cluster, node)
    {
        if (has_step && !plan->needs_stopped) break;
        if (!node->answers && node->is_heard) block(plan, RECOVER_NODE_RUNS, node);
        if (node->answers && node->is_missed && !node->is_waiting)
            block(plan, RECOVER_NETWORK_CUT, node);
    }
    if (!has_step) block(plan, RECOVER_NO_STEP, NULL);
    if (plan->serves) plan->obstacle = RECOVER_POSSIBLE;
}

void recover_plan_fini(struct recover_plan *plan)
{
    memory_free(plan->shards);
}
