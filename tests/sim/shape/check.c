/* Checks of the planner's steps, made when the leader takes one, when a node begins an export, and
 * at each commit.
 *
 *   pinned-slots-stay      no export begins with a slot that its source knows to be pinned
 *   rests-while-paused     no step begins at a node that knows of a pause
 *   data-fit               slots and replicas go only where there is memory for them
 *   lowers-greatest-load   no move for balancing memory raises it
 *   keeps-a-replica        no step takes the last synced replica from a shard with slots
 *   slots-rest             a slot moves for balance at most once in ten minutes
 *   slots-move-once        and for growing or shrinking once, while the goal stays the same and all
 *                          slots and machines are alike. unit/cluster/planner counts bytes
 * otherwise balance-only-if-on     cluster-rebalance spreads-one-at-a-time  failovers that spread
 * the primaries are more than a node timeout apart shrinks-only-on-order  a shard is emptied only
 * after the wanted number was lowered */
#include "base/event.h"
#include "cluster/planner/plan.h"
#include "sim/world.h"

#define FASTEST_CLOCK_PERCENT 106

/* --- steps --- */

static const struct metadata *metadata_at(const struct sim_node *node)
{
    struct group_view view;
    cluster_group_view(node->core, &view);
    ensure(view.metadata != NULL);
    return view.metadata;
}

/* Whether the pause that was ordered for the planner is certainly still in force. Its last second
 * does not count, because a node may end the pause that much early. */
static bool is_paused(const struct sim *sim, const struct metadata_shape *shape)
{
    if (shape->pause_s == 0 || shape->pause_version != sim->shape.pause_version) return false;
    time_us length_us = (time_us)(shape->pause_s - 1) * 1000 * MS / FASTEST_CLOCK_PERCENT * 100;
    return sim->now_us < sim->shape.paused_us + length_us;
}

static void check_not_paused(struct sim *sim, const struct sim_node *node)
{
    if (is_paused(sim, &metadata_at(node)->shape))
        sim_fail(sim, "rests-while-paused", "node %u begins a step", node->index);
}

/* Whether the planner's facts about the node must be up to date by now. The planner may rely on an
 * old report of the node's memory and replication stream for up to REPORT_AGE_US. */
static bool is_well_known(const struct sim *sim, const struct sim_node *node)
{
    time_us since_us = MAX(node->disturbed_us, sim->shape.load_changed_us);
    return node->state == NODE_RUNNING &&
           !exempt_if(EXEMPT_OLD_REPORT, sim->now_us - since_us <= REPORT_AGE_US);
}

static void check_replica_fits(struct sim *sim, const struct sim_node *replica,
                               const struct sim_node *primary)
{
    if (!is_well_known(sim, replica) || !is_well_known(sim, primary)) return;
    uint64_t bytes = MIN(load_used_bytes(sim, primary), load_limit_bytes(primary));
    if (bytes > load_limit_bytes(replica))
        sim_fail(sim, "data-fit", "node %u has no room for the %llu bytes of node %u",
                 replica->index, (unsigned long long)bytes, primary->index);
}

static struct sim_node *node_of_event(const struct sim *sim, const struct event_node *named)
{
    struct node_id id;
    memcpy(id.hex, named->id, NODE_ID_SIZE);
    return sim_find_node(sim, &id);
}

static void check_spread(struct sim *sim, const struct sim_node *node, const struct event *event)
{
    struct plan_step spread = { .action = STEP_FAILOVER, .reason = REASON_PRIMARIES };
    if (strcmp(event->cause, step_reason_text(&spread)) != 0) return;
    COVERAGE_MARK("primaries-are-spread", true);
    if (!sim->options.rebalances)
        sim_fail(sim, "balance-only-if-on", "node %u is told to take over", node->index);
    if (sim->now_us - sim->shape.spread_us <= sim->options.node_timeout_ms * MS)
        sim_fail(sim, "spreads-one-at-a-time", "node %u is told to take over too", node->index);
    sim->shape.spreads++;
    sim->shape.spread_us = sim->now_us;
}

void check_planned(struct sim *sim, struct sim_node *leader, const struct event *event)
{
    if (event->kind < EVENT_PLAN_ADDS_SHARD || event->kind > EVENT_PLAN_MOVES_SLOTS) return;
    check_not_paused(sim, leader);
    sim->shape.steps++;
    struct sim_node *node = node_of_event(sim, &event->node);
    if (node == NULL) return;
    if (event->kind == EVENT_PLAN_ADDS_REPLICA || event->kind == EVENT_PLAN_REMOVES_REPLICA)
        node->shape.is_placed_by_plan = true;
    struct sim_node *other = node_of_event(sim, &event->other);
    if (event->kind == EVENT_PLAN_ADDS_REPLICA && other != NULL)
        check_replica_fits(sim, node, other);
    if (event->kind == EVENT_PLAN_FAILS_OVER) check_spread(sim, node, event);
    if (event->kind != EVENT_PLAN_MOVES_SLOTS) return;
    bool is_current = leader->group.version >= sim->shape.goal;
    node->shape.step_goal = is_current ? sim->shape.goal : UINT64_MAX;
    struct plan_step balance = { .action = STEP_MOVE_SLOTS, .reason = REASON_BALANCE };
    struct plan_step traffic = { .action = STEP_MOVE_SLOTS, .reason = REASON_TRAFFIC };
    bool is_for_memory = strcmp(event->cause, step_reason_text(&balance)) == 0;
    bool is_for_traffic = strcmp(event->cause, step_reason_text(&traffic)) == 0;
    COVERAGE_MARK("slots-move-for-traffic", is_for_traffic);
    node->shape.moves_for_balance = is_for_memory || is_for_traffic;
    node->shape.moves_for_memory = is_for_memory;
    if (node->shape.moves_for_balance && !sim->options.rebalances)
        sim_fail(sim, "balance-only-if-on", "node %u is told to move slots", node->index);
}

static void check_slots_fit(struct sim *sim, const struct metadata *metadata,
                            const struct sim_export *export)
{
    const struct metadata_shard *shard = metadata_shard_of(metadata, &export->target);
    for (size_t i = 0; i < metadata->member_count && shard != NULL; i++) {
        if (metadata->members[i].shard != shard - metadata->shards) continue;
        const struct sim_node *node = sim_find_node(sim, &metadata->members[i].identity.node);
        if (node == NULL || !is_well_known(sim, node)) continue;
        uint64_t bytes = load_set_bytes(sim, &export->slots);
        if (bytes > 0 && load_used_bytes(sim, node) + bytes > load_limit_bytes(node))
            sim_fail(sim, "data-fit", "node %u has no room for %llu more bytes", node->index,
                     (unsigned long long)bytes);
    }
}

static void check_load_falls(struct sim *sim, const struct metadata *metadata,
                             const struct sim_export *export)
{
    for (size_t i = 0; i < metadata->member_count; i++) {
        const struct sim_node *node = sim_find_node(sim, &metadata->members[i].identity.node);
        if (node == NULL || !is_well_known(sim, node)) return;
    }
    const struct metadata_shard *target = metadata_shard_of(metadata, &export->target);
    double greatest = 0, after = 0;
    for (size_t i = 0; i < metadata->shard_count; i++) {
        double bytes = 0, capacity = (double)load_capacity(sim, metadata, i);
        for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
            if (metadata->owners[slot] == i) bytes += (double)load_slot_bytes(sim, slot);
        greatest = MAX(greatest, bytes / capacity);
        if (target == &metadata->shards[i])
            after = (bytes + (double)load_set_bytes(sim, &export->slots)) / capacity;
    }
    /* The planner knows sizes to 64 bytes. */
    if (after > greatest * 1.01)
        sim_fail(sim, "lowers-greatest-load", "a move raises it from %g to %g", greatest, after);
}

void check_export(struct sim *sim, const struct sim_node *source)
{
    const struct sim_export *export = &source->shape.export;
    const struct metadata *metadata = metadata_at(source);
    check_not_paused(sim, source);
    check_slots_fit(sim, metadata, export);
    if (source->shape.moves_for_memory) check_load_falls(sim, metadata, export);
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (slot_set_has(&export->slots, slot) && slot_set_has(&metadata->shape.pinned, slot))
            sim_fail(sim, "pinned-slots-stay", "node %u exports slot %u", source->index, slot);
}

/* --- commits: slots --- */

static const struct metadata_shard *owner_in(const struct metadata *metadata, unsigned slot)
{
    return metadata->owners[slot] == NO_SHARD ? NULL : &metadata->shards[metadata->owners[slot]];
}

static bool is_same_shard(const struct metadata_shard *a, const struct metadata_shard *b)
{
    return a == NULL || b == NULL ? a == b : node_id_equal(&a->id, &b->id);
}

static void check_planned_move(struct sim *sim, unsigned slot, const struct shape_node *source,
                               bool is_uniform)
{
    struct shape_world *world = &sim->shape;
    world->slots_moved++;
    if (!source->has_granted_for_balance) {
        if (source->granted_goal != world->goal) return;
        if (slot_set_has(&world->moved, slot) &&
            !exempt_if(EXEMPT_HINDERED_PLAN, world->was_hindered || !is_uniform))
            sim_fail(sim, "slots-move-once", "slot %u moves again", slot);
        slot_set_add(&world->moved, slot);
        return;
    }
    if (world->balanced_us == NULL)
        world->balanced_us = memory_alloc_zero(SLOT_COUNT * sizeof(time_us));
    time_us *last_us = &world->balanced_us[slot];
    time_ms rested_ms = (sim->now_us - *last_us) / MS;
    if (*last_us > world->began_us && rested_ms < SLOT_REST_MS * 100 / FASTEST_CLOCK_PERCENT)
        sim_fail(sim, "slots-rest", "slot %u moves for balance again after %lld ms", slot,
                 (long long)rested_ms);
    /* Do not record a move as rebalancing if the cluster began to grow or shrink during it. It then
     * counts as part of the scaling. */
    if (source->granted_goal == world->goal) *last_us = sim->now_us;
}

static void check_slots(struct sim *sim, const struct metadata *before,
                        const struct metadata *after)
{
    const struct metadata_shard *last_source = NULL;
    const struct sim_node *source = NULL;
    bool is_uniform = load_is_uniform(sim);
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        const struct metadata_shard *from = owner_in(before, slot);
        if (is_same_shard(from, owner_in(after, slot))) continue;
        sim->shape.changed_us = sim->now_us;
        if (from != NULL && from != last_source) source = sim_find_node(sim, &from->primary.node);
        last_source = from;
        if (from != NULL && source != NULL && slot_set_has(&source->shape.granted, slot))
            check_planned_move(sim, slot, &source->shape, is_uniform);
        else
            sim->shape.was_hindered = true;
    }
}

/* --- commits: members and marks --- */

/* Whether the shard has a replica that is in sync. Also true if the planner may still believe so,
 * as it may just after a fault. */
static bool has_synced_replica(const struct sim *sim, const struct metadata *metadata,
                               const struct metadata_shard *shard)
{
    const struct sim_node *primary = sim_find_node(sim, &shard->primary.node);
    for (size_t i = 0; i < metadata->member_count; i++) {
        const struct metadata_member *member = &metadata->members[i];
        const struct sim_node *node = sim_find_node(sim, &member->identity.node);
        if (member->shard != shard - metadata->shards || node == primary) continue;
        if (primary == NULL || node == NULL) return true;
        time_us calm_us = sim->now_us - MAX(node->disturbed_us, primary->disturbed_us);
        if (exempt_if(EXEMPT_OLD_REPORT, calm_us < REPORT_AGE_US)) return true;
        if (node->data.follows == primary->index && node->data.stream == STREAM_FLOWING)
            return true;
    }
    return false;
}

static void check_member(struct sim *sim, const struct metadata *before,
                         const struct metadata *after, const struct node_id *id)
{
    const struct metadata_shard *from = metadata_shard_of(before, id);
    const struct metadata_shard *to = metadata_shard_of(after, id);
    if (from == NULL || to == NULL) return;
    if (!is_same_shard(from, to) || !node_id_equal(&from->primary.node, &to->primary.node))
        sim->shape.changed_us = sim->now_us;
    struct sim_node *node = sim_find_node(sim, id);
    if (is_same_shard(from, to) || node == NULL || !node->shape.is_placed_by_plan) return;
    node->shape.is_placed_by_plan = false;
    const struct metadata_shard *left = metadata_find_shard(after, &from->id);
    if (left == NULL || !metadata_shard_has_slots(after, left)) return;
    if (node->data.stream != STREAM_FLOWING || node->shape.was_placed_by_order) return;
    bool wants_replicas = sim->now_us - sim->shape.unreplicated_us > REPORT_AGE_US;
    if (wants_replicas && !has_synced_replica(sim, after, left))
        sim_fail(sim, "keeps-a-replica", "node %u leaves its shard without a synced replica",
                 node->index);
}

static unsigned count_staying(const struct metadata *metadata)
{
    unsigned count = 0;
    for (size_t i = 0; i < metadata->shard_count; i++) {
        const struct metadata_shard *shard = &metadata->shards[i];
        count += shard->mark == MARK_FILLING ||
                 (shard->mark == MARK_NONE && metadata_shard_has_slots(metadata, shard));
    }
    return count;
}

static void check_marks(struct sim *sim, const struct metadata *before,
                        const struct metadata *after, uint64_t version)
{
    struct shape_world *world = &sim->shape;
    unsigned wanted = after->shape.wanted.shards, was_wanted = before->shape.wanted.shards;
    bool has_new_goal = wanted != was_wanted, has_marks = false;
    world->may_shrink |= wanted < was_wanted || was_wanted == 0;
    for (size_t i = 0; i < after->shard_count; i++) {
        const struct metadata_shard *shard = &after->shards[i];
        const struct metadata_shard *old = metadata_find_shard(before, &shard->id);
        has_marks |= shard->mark != MARK_NONE;
        if (old == NULL || old->mark == shard->mark) continue;
        world->changed_us = sim->now_us;
        has_new_goal |= shard->mark == MARK_FILLING;
        if (shard->mark == MARK_LEAVING && !world->may_shrink)
            sim_fail(sim, "shrinks-only-on-order", "the shard of %.8s is to be emptied",
                     shard->primary.node.hex);
    }
    if (has_new_goal) {
        world->goal = version;
        world->moved = (struct slot_set){ { 0 } };
    }
    if (!has_marks && count_staying(after) <= wanted) world->may_shrink = false;
}

void check_shape_commit(struct sim *sim, const struct metadata *before,
                        const struct metadata *after, uint64_t version)
{
    struct shape_world *world = &sim->shape;
    /* When consensus mode starts again after it was abandoned, the wanted numbers of shards and
     * replicas may come from any commit of the abandoned period. */
    if (before->group.phase == GROUP_PREPARING && before->shape.wanted.shards > 0) {
        check_shape_rescued(sim);
        world->goal = world->pause_version = 0;
    }
    if (after->shape.pause_version != before->shape.pause_version) {
        world->pause_version = after->shape.pause_version;
        world->paused_us = sim->now_us;
    } else if (after->shape.pause_s == 0 && is_paused(sim, &before->shape)) {
        sim_fail(sim, "rests-while-paused", "the pause ends early");
    }
    if (before->shape.wanted.shards == 0) {
        world->began_us = sim->now_us;
        /* Slot moves from before the number of shards was declared mean that an earlier consensus
         * group ended halfway through its plan. The checker then tolerates shards with unequal
         * numbers of slots. */
        world->was_hindered |= world->exports > 0;
    }
    if (after->shape.wanted.shards == 0 || sim->group.was_rolled_back) return;
    if (before->shape.wanted.shards > 0 && before->shape.wanted.replicas == 0)
        world->unreplicated_us = sim->now_us;
    world->was_hindered |= !slot_set_is_empty(&after->shape.pinned);
    check_marks(sim, before, after, version);
    check_slots(sim, before, after);
    for (size_t i = 0; i < after->member_count; i++)
        check_member(sim, before, after, &after->members[i].identity.node);
}

/* Relaxes the checks of the planner after a rescue, in which members go on without the lost
 * majority of voters. A rescue may undo commits, or commit a proposal that the checks have not
 * seen. */
void check_shape_rescued(struct sim *sim)
{
    struct shape_world *world = &sim->shape;
    world->began_us = world->unreplicated_us = sim->now_us;
    world->may_shrink = world->was_hindered = true;
}
