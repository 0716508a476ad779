/* Simulates `eir-cli --cluster recover` after an outage from which the cluster is not required to
 * heal by itself. Afterwards every shard must serve, and the cluster must be in the same mode
 * (classic or consensus) as before. This is the invariant recover-works. */
#include "sim/outage/internal.h"

#include "cluster/recovery_view.h"
#include "cluster/state/rules.h"

/* How often a recovery command is repeated: just above the five seconds after which CLUSTER
 * FAILOVER times out. */
#define REPEAT_MS 6000

static bool all_are_in(struct outage *outage, enum cluster_mode mode)
{
    NODES_EACH(outage, node)
    {
        struct group_view view = { .mode = mode };
        if (outage_node_runs(node)) cluster_group_view(node->core, &view);
        if (view.mode != mode) return false;
    }
    return true;
}

static bool is_classic(struct outage *outage)
{
    return all_are_in(outage, MODE_CLASSIC);
}

static bool serves_by_consensus(struct outage *outage)
{
    return (outage->result.is_alone || all_are_in(outage, MODE_CONSENSUS)) &&
           outage_is_over(outage);
}

static void abandon(struct outage *outage)
{
    NODES_EACH(outage, node) if (outage_node_runs(node)) outage_act(outage, node, OUTAGE_ABANDON);
}

static struct outage_node *find_best(struct outage *outage, const struct outage_shard *shard)
{
    struct outage_node *best = NULL;
    struct position highest = { 0 }, position;
    NODES_EACH(outage, node)
    {
        if (node->shard != shard || !node->is_heard || !node->is_placed) continue;
        if (!cluster_own_position(node->core, &position)) continue;
        int order = best == NULL ? 1 : position_compare(&position, &highest);
        if (order < 0 || (order == 0 && cluster_peer_slot_count(node->core, 0) == 0)) continue;
        best = node;
        highest = position;
    }
    return best;
}

const struct node_id *outage_primary_id(const struct cluster *core)
{
    return cluster_peer_id(core, (size_t)MAX(cluster_peer_primary(core, 0), 0));
}

static void forget_absent_of(struct outage *outage, struct outage_shard *shard)
{
    NODES_EACH(outage, absent)
    {
        if (absent->shard != shard || outage_node_runs(absent)) continue;
        COVERAGE_MARK("operator-forgets-dead-candidate", true);
        if (absent->hangs) outage_act(outage, absent, OUTAGE_CRASH);
        outage->result.forgotten |= 1u << absent->who;
        /* If it had won unheard, its epoch goes with it, and its predecessor owns the slots. */
        if (node_id_equal(&shard->primary, &absent->id)) shard->epoch = 0;
        NODES_EACH(outage, node)
        {
            if (outage_node_runs(node))
                outage->world->forget(outage->world->context, node->who, &absent->id);
        }
    }
}

static void promote_best_copies(struct outage *outage)
{
    bool can_vote = is_classic(outage) && truth_has_quorum(outage);
    SHARDS_EACH(outage, shard)
    {
        struct outage_node *best = shard->is_served ? NULL : find_best(outage, shard);
        if (best == NULL) continue;
        if (is_classic(outage) && (!can_vote || outage->settings->has_consensus))
            outage_act(outage, best, OUTAGE_RECOVER);
        else if (can_vote && peer_is_owner(best->core->me) && lineage_serves(best->core))
            /* The node with the best data is already the primary, and lacks only its lease. So
             * promote no node, and only forget the shard's absent nodes. */
            forget_absent_of(outage, shard);
        else if (cluster_peer_slot_count(best->core, 0) > 0)
            outage_act(outage, best, OUTAGE_SERVE_EMPTY);
        else
            outage_act(outage, best, can_vote ? OUTAGE_FORCE : OUTAGE_TAKEOVER);
    }
}

static void forget_absent(struct outage *outage)
{
    NODES_EACH(outage, node)
    {
        if (!outage_node_runs(node)) {
            outage->result.forgotten |= 1u << node->who;
            continue;
        }
        for (size_t i = cluster_peer_count(node->core); i-- > 1;) {
            if (i >= cluster_peer_count(node->core)) continue;
            struct node_id id = *cluster_peer_id(node->core, i);
            const struct outage_node *other = truth_find_node(outage, &id);
            if (other == NULL || !outage_node_runs(other))
                outage->world->forget(outage->world->context, node->who, &id);
        }
    }
    unsigned forgotten_count = (unsigned)__builtin_popcount(outage->result.forgotten);
    outage->result.is_alone = forgotten_count + 1 == outage->settings->node_count;
}

static void repeat_until(struct outage *outage, void (*step)(struct outage *outage),
                         bool (*is_done)(struct outage *outage), const char *complaint)
{
    /* Recovery may end the consensus group, and the next one is founded only ten seconds later. The
     * time limit includes that delay. */
    time_ms limit_ms = 25000 + 4 * outage->settings->node_timeout_ms + outage->settings->disk_ms;
    for (time_ms ms = 0; !outage->has_failed; ms += OUTAGE_POLL_MS) {
        if (ms % REPEAT_MS == 0) step(outage);
        outage_step(outage);
        if (is_done(outage)) return;
        if (ms > limit_ms) outage_fail(outage, "recover-works", "%s", complaint);
    }
}

bool outage_can_recover(struct outage *outage)
{
    SHARDS_EACH(outage, shard) if (find_best(outage, shard) == NULL) return false;
    return true;
}

void outage_recover(struct outage *outage)
{
    bool has_quorum = truth_has_quorum(outage);
    bool abandons = outage->settings->has_consensus && !has_quorum;
    outage->is_operated = true;
    outage->result.counts.operated++;
    /* Without a quorum, the operator must make sure that the absent nodes are stopped. */
    NODES_EACH(outage, node) if (node->hangs && !has_quorum) outage_act(outage, node, OUTAGE_CRASH);
    if (abandons) repeat_until(outage, abandon, is_classic, "the group does not end");
    repeat_until(outage, promote_best_copies, outage_is_over, "a shard stays down");
    if (abandons)
        repeat_until(outage, forget_absent, serves_by_consensus, "consensus mode does not return");
}
