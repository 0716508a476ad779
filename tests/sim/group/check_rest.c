/* Checks a simulated cluster that uses consensus, after all faults have healed: all nodes must be
 * in the same mode and have the same metadata, and no change may still be prepared, pending or in
 * doubt. */
#include "cluster/consensus/voter_choice.h"
#include "sim/world.h"

#include <stdio.h>

static bool complain(struct sim *sim, const struct sim_node *node, const char *what)
{
    snprintf(sim->complaint, sizeof(sim->complaint), "node %u: %s", node->index, what);
    return false;
}

static bool holds_nothing_back(struct sim *sim, struct sim_node *node)
{
    struct transfer_view transfer;
    if (node->group.orders_pending > 0) return complain(sim, node, "an order is pending");
    if (cluster_transfer_view(node->core, &transfer))
        return complain(sim, node, "slots are in doubt");
    if (node->data.paused_until_ms > node_local_ms(sim, node))
        return complain(sim, node, "writes are paused");
    return node->group.mode != MODE_PREPARING || complain(sim, node, "it is prepared");
}

/* Counts the members of shards with slots. This count limits the number of voters, because spare
 * nodes must be a minority of the voters. */
static unsigned count_with_data(const struct metadata *metadata)
{
    unsigned count = 0;
    for (size_t i = 0; i < metadata->member_count; i++) {
        const struct metadata_member *member = &metadata->members[i];
        count += !member->is_witness &&
                 metadata_shard_has_slots(metadata, &metadata->shards[member->shard]);
    }
    return count;
}

/* Counts the members that could be voters: those that run and are not draining. In a group of three
 * voters, an absent voter keeps its vote unless such a member can replace it. */
static unsigned count_candidates(const struct sim *sim, const struct metadata *metadata)
{
    unsigned count = 0;
    for (size_t i = 0; i < metadata->member_count; i++) {
        const struct sim_node *node = group_node_of(sim, &metadata->members[i].identity);
        count += node != NULL && node->core != NULL && !metadata->members[i].is_draining;
    }
    return count;
}

/* Checks that no replica is a voter while a primary is not, unless zones or hosts constrain the
 * choice of voters. */
static bool primaries_vote_first(struct sim *sim, const struct group_view *view)
{
    const struct sim_options *options = &sim->options;
    if (options->zones > 0 || options->nodes_per_host > 1 || options->reshapes) return true;
    if (sim->members_may_change || sim->nodes[0].options.prefers_replica_voters) return true;
    bool has_replica = false, lacks_owner = false;
    for (uint32_t i = 0; i < sim->member_count; i++) {
        bool votes = false;
        for (unsigned j = 0; j < view->voter_count; j++)
            votes |= node_id_equal(&view->voters[j].id, &sim->nodes[i].id);
        has_replica |= votes && sim->nodes[i].data.follows_ip != NOBODY;
        lacks_owner |= !votes && sim_is_primary(sim, i);
    }
    return !has_replica || !lacks_owner;
}

static bool has_final_value(struct sim *sim, struct sim_node *node, const struct group_view *view)
{
    if (!view->is_member) return complain(sim, node, "it is no member");
    if (!view->has_quorum) return complain(sim, node, "it has no quorum");
    if (stamp_compare(view->store->accepted->stamp, view->store->committed->stamp) != 0)
        return complain(sim, node, "a proposal is not committed");
    bool is_at_floor = view->voter_count == 3 && count_candidates(sim, view->metadata) < 3;
    if (view->voters_reachable != view->voter_count &&
        !exempt_if(EXEMPT_ABSENT_THIRD_VOTER, is_at_floor))
        return complain(sim, node, "it does not reach all voters");
    if (view->voter_count % 2 == 0) return complain(sim, node, "the number of voters is even");
    for (size_t i = 0; i < view->metadata->shard_count && !sim->members_may_change; i++)
        if (view->metadata->shards[i].state == SHARD_FENCING)
            return complain(sim, node, "a fence is not complete");
    /* Demand the final set of voters only after more than a minute without changes. The cluster
     * chooses three voters at once, but improves on that choice only after such a minute. In a
     * simulated outage a node's return counts as a change too, and the run may end less than a
     * minute later. */
    time_us changed_us = sim->group.committed_us;
    if (sim->options.has_outage) changed_us = MAX(changed_us, sim->group.changed_us);
    bool is_settled = sim->now_us - changed_us > (VOTER_IMPROVEMENT_WAIT_MS + 9000) * MS;
    if (is_settled && !primaries_vote_first(sim, view))
        return complain(sim, node, "a replica votes in place of a primary");
    unsigned candidates = sim->member_count;
    for (size_t i = 0; i < view->metadata->member_count && candidates > 1; i++)
        candidates -= view->metadata->members[i].is_draining;
    if (view->metadata->shape.wanted.shards > 0)
        candidates = MIN(candidates, 2 * MAX(count_with_data(view->metadata), 1u) - 1);
    unsigned wanted = MIN((candidates - 1) | 1, is_settled ? VOTERS_WANTED_MAX : 3u);
    for (uint32_t i = 0; i < sim->member_count; i++)
        if (sim->nodes[i].core == NULL) wanted = 1;
    return view->voter_count >= wanted || sim->members_may_change ||
           complain(sim, node, "there are too few voters");
}

bool sim_is_at_rest(struct sim *sim)
{
    const struct sim_node *first = NULL;
    for (uint32_t i = 0; i < sim->member_count; i++) {
        struct sim_node *node = &sim->nodes[i];
        if (node->core == NULL) continue;
        if (!holds_nothing_back(sim, node)) return false;
        struct group_view view;
        cluster_group_view(node->core, &view);
        /* Skip non-members: a node that was reset, forgotten or wiped may never have rejoined the
         * cluster. */
        if (sim->members_may_change && !view.is_member) continue;
        if (first == NULL) first = node;
        if (view.mode != first->group.mode) return complain(sim, node, "its mode is another");
        if (view.group_number != first->group.group_number || view.version != first->group.version)
            return complain(sim, node, "its value is another");
        if (view.mode == MODE_CONSENSUS && !has_final_value(sim, node, &view)) return false;
    }
    return true;
}

static bool all_are_in(struct sim *sim, enum cluster_mode mode)
{
    for (uint32_t i = 0; i < sim->member_count; i++) {
        struct sim_node *node = &sim->nodes[i];
        if (node->core == NULL || node->group.mode == mode) continue;
        struct group_view view;
        cluster_group_view(node->core, &view);
        return complain(sim, node, view.reason);
    }
    return sim_is_at_rest(sim) && sim_is_healthy(sim);
}

bool sim_has_consensus(struct sim *sim)
{
    return all_are_in(sim, MODE_CONSENSUS);
}

bool sim_is_classic(struct sim *sim)
{
    return all_are_in(sim, MODE_CLASSIC);
}

/* Prints ID>PRIMARY or ID@EPOCH/SLOTS for each node that `node` knows, with ! after the id of a
 * failed node. */
static void print_view(const struct sim_node *node)
{
    printf("state   ");
    for (size_t i = 0; i < cluster_peer_count(node->core); i++) {
        struct cluster_peer_view peer;
        cluster_peer_view(node->core, i, &peer);
        printf(" %.4s%s", peer.id.hex, peer.flags & NODE_FAIL ? "!" : "");
        if (peer.flags & NODE_REPLICA)
            printf(">%.4s", peer.primary_id.hex);
        else
            printf("@%llu/%u", (unsigned long long)peer.config_epoch, peer.slot_count);
    }
    printf("\n");
}

static void print_store(const struct consensus_store *store)
{
    const struct consensus_value *value = store->accepted;
    printf("state    term %llu, accepted %llu.%llu with voters", (unsigned long long)store->term,
           (unsigned long long)value->stamp.term, (unsigned long long)value->stamp.version);
    for (unsigned i = 0; i < value->config.count; i++)
        printf(" %.4s", value->config.voters[i].node.hex);
    printf("\n");
}

void group_print_nodes(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->node_count; i++) {
        struct sim_node *node = &sim->nodes[i];
        if (node->core == NULL) continue;
        struct group_view view;
        cluster_group_view(node->core, &view);
        node_refresh(sim, node);
        printf(
            "state %u: %.6s, knows %zu, follows %d, offset %llu; mode %u, group %llx.%llu, %u of "
            "%u voters%s%s%s; %s; %s\n",
            i, node->id.hex, cluster_peer_count(node->core), (int)node->data.follows,
            (unsigned long long)node->data.offset, view.mode,
            (unsigned long long)(view.group_number >> 32), (unsigned long long)view.version,
            view.voters_reachable, view.voter_count, view.is_member ? ", member" : "",
            view.is_started ? ", started" : "", node->status.is_ok ? ", ok" : "", view.reason,
            node->status.serves ? "serves" : node->status.why_not);
        print_view(node);
        if (view.store != NULL && view.store->accepted != NULL) print_store(view.store);
    }
}
