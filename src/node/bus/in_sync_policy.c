/* The policy for the in-sync set. With S as the heartbeat timeout:
 *
 *     a replica answers a barrier within S/8      it joins: all barriers wait for it
 *     it has the offset at which it joined        its addition is requested
 *     its link closes, or it delays one by S/4    it is removed, if enough copies remain
 *     it delays one by S                          it counts as absent, even if it must stay
 *
 * The gap between S/8 and S/4 keeps a replica of middling speed from going in and out. */
#include "node/bus/in_sync_policy.h"

#include "base/ensure.h"

static bool is_same(const struct process *a, const struct process *b)
{
    return a->incarnation == b->incarnation && node_id_equal(&a->node, &b->node);
}

/* A replica that has reconnected may have two links for a while. The link with the higher offset
 * counts, since the old link's offset stands still. */
static const struct copy_facts *find_replica(const struct in_sync_facts *facts,
                                             const struct process *process)
{
    const struct copy_facts *found = NULL;
    for (unsigned i = 0; i < facts->replica_count; i++) {
        const struct copy_facts *replica = &facts->replicas[i];
        if (!is_same(&replica->process, process)) continue;
        if (found == NULL || replica->offset > found->offset) found = replica;
    }
    return found;
}

/* Collects the responsive processes of the in-sync set: the primary, and each connected replica
 * that has not kept a synchronous reply waiting for its acknowledgement for `delay_ms` or more. */
static void find_responsive(const struct in_sync_facts *facts, time_ms delay_ms,
                            struct processes *responsive)
{
    responsive->count = 0;
    processes_add(responsive, &facts->myself);
    for (unsigned i = 0; i < facts->committed.count; i++) {
        const struct copy_facts *replica = find_replica(facts, &facts->committed.items[i]);
        if (replica != NULL && replica->delay_ms < delay_ms)
            processes_add(responsive, &replica->process);
    }
}

static time_ms slow_ms(const struct in_sync_facts *facts)
{
    return MAX(facts->silence_ms / 4, 1);
}

unsigned in_sync_count_present(const struct in_sync_facts *facts)
{
    if (facts->committed.count == 0) return 0;
    struct processes present;
    find_responsive(facts, MAX(facts->silence_ms, 1), &present);
    return present.count;
}

/* ---- candidates ---- */

/* Gives a replica that may join the in-sync set a replication offset to acknowledge. The offset is
 * past everything that the set has acknowledged. The next barrier (a request for acknowledgements
 * in the replication stream) takes the stream beyond it. */
static void ask(struct in_sync_candidate *candidate, bool joins, const struct in_sync_facts *facts,
                struct in_sync_decision *decision)
{
    candidate->is_joining = joins;
    candidate->offset = facts->offset + 1;
    candidate->asked_ms = facts->now_ms;
    decision->needs_barrier = true;
}

/* Updates the state of a replica that is a candidate for the in-sync set. Normally it may join only
 * if it acknowledges quickly. While the set has too few members (`is_short`), a slow replica may
 * join too: no synchronous command completes then anyway, so it delays nobody. Returns false if the
 * replica is no longer a candidate. */
static bool advance(struct in_sync_candidate *candidate, const struct in_sync_facts *facts,
                    bool is_short, struct in_sync_decision *decision)
{
    const struct copy_facts *replica = find_replica(facts, &candidate->process);
    if (replica == NULL || !replica->may_be_added) return false;
    if (processes_have(&facts->committed, &candidate->process)) return false;
    if (candidate->is_joining) {
        if (!is_short && replica->delay_ms >= slow_ms(facts))
            ask(candidate, false, facts, decision);
    } else if (is_short || replica->offset >= candidate->offset) {
        bool is_quick = facts->now_ms - candidate->asked_ms <= facts->silence_ms / 8;
        ask(candidate, is_short || is_quick, facts, decision);
    }
    return true;
}

static bool is_candidate(const struct in_sync_policy *policy, const struct node_id *node)
{
    for (unsigned i = 0; i < policy->count; i++)
        if (node_id_equal(&policy->candidates[i].process.node, node)) return true;
    return false;
}

static void review_candidates(struct in_sync_policy *policy, const struct in_sync_facts *facts,
                              unsigned healthy_count, struct in_sync_decision *decision)
{
    bool is_short = healthy_count < facts->copies;
    unsigned kept = 0;
    for (unsigned i = 0; i < policy->count; i++)
        if (advance(&policy->candidates[i], facts, is_short, decision))
            policy->candidates[kept++] = policy->candidates[i];
    policy->count = kept;

    for (unsigned i = 0; i < facts->replica_count; i++) {
        const struct copy_facts *replica = &facts->replicas[i];
        if (healthy_count + policy->count >= IN_SYNC_MAX) return;
        if (!replica->may_be_added || processes_have(&facts->committed, &replica->process) ||
            is_candidate(policy, &replica->process.node))
            continue;
        struct in_sync_candidate *candidate = &policy->candidates[policy->count++];
        candidate->process = replica->process;
        ask(candidate, is_short, facts, decision);
    }
}

/* Adds to the in-sync set `set` each joining replica that has acknowledged the offset that it was
 * asked to reach. */
static void add_caught_up(const struct in_sync_policy *policy, const struct in_sync_facts *facts,
                          struct processes *set)
{
    for (unsigned i = 0; i < policy->count; i++) {
        const struct in_sync_candidate *candidate = &policy->candidates[i];
        const struct copy_facts *replica = find_replica(facts, &candidate->process);
        ensure(replica != NULL);
        if (!candidate->is_joining || replica->offset < candidate->offset) continue;
        /* The in-sync set lists processes. If the joining replica has restarted, the set may still
         * list its process from before the restart, so remove that entry. */
        processes_remove_node(set, &candidate->process.node);
        if (set->count < IN_SYNC_MAX) processes_add(set, &candidate->process);
    }
}

void in_sync_decide(struct in_sync_policy *policy, const struct in_sync_facts *facts,
                    struct in_sync_decision *decision)
{
    ensure(facts->copies > 0);
    struct processes *wanted = &decision->wanted;
    decision->needs_barrier = false;
    find_responsive(facts, slow_ms(facts), wanted);
    review_candidates(policy, facts, wanted->count, decision);
    decision->joining.count = 0;
    for (unsigned i = 0; i < policy->count; i++)
        if (policy->candidates[i].is_joining)
            processes_add(&decision->joining, &policy->candidates[i].process);

    add_caught_up(policy, facts, wanted);
    if (wanted->count >= facts->copies) return;
    /* The wanted in-sync set is too small to confirm any synchronous write, so no replica is
     * removed from the committed set. Replicas are still added, because a supervisor may start the
     * missing nodes only when the present replicas are in the set. But a shard's first set must
     * have cluster-sync-copies processes at once. */
    *wanted = facts->committed;
    if (wanted->count > 0) add_caught_up(policy, facts, wanted);
}
