/* Applies the planner's rules in order, and derives the state that the plan reports for the
 * cluster. */
#include "cluster/planner/internal.h"

#include <stdio.h>

struct shape_size planner_wanted_size(const struct metadata *metadata)
{
    if (metadata->shape.wanted.shards > 0) return metadata->shape.wanted;
    struct {
        uint16_t members;
        bool has_slots;
    } *shards = memory_alloc_zero((metadata->shard_count + 1) * sizeof(*shards));
    for (size_t i = 0; i < metadata->member_count; i++)
        if (metadata->members[i].shard != NO_SHARD) shards[metadata->members[i].shard].members++;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (metadata->owners[slot] != NO_SHARD) shards[metadata->owners[slot]].has_slots = true;
    uint16_t with_replicas[SHAPE_REPLICAS_MAX + 1] = { 0 };
    struct shape_size size = { 0 };
    for (size_t i = 0; i < metadata->shard_count; i++) {
        if (!shards[i].has_slots) continue;
        size.shards++;
        with_replicas[MIN(shards[i].members - 1, SHAPE_REPLICAS_MAX)]++;
    }
    memory_free(shards);
    for (unsigned seen = with_replicas[0]; size.shards > 0 && seen <= size.shards / 2u;)
        seen += with_replicas[++size.replicas];
    const struct shape_size *formed = &metadata->shape.spent_options;
    if (metadata->group.is_self_formed && formed->shards > 0)
        size.replicas = MAX(size.replicas, formed->replicas);
    return size;
}

/* The planner first decides which shards to add or remove, so that no shard gets a replica only to
 * be emptied. New shards leave enough spares for the existing ones. */
static void apply_rules(struct census *census)
{
    struct plan *plan = census->plan;
    if (census->active != NULL) {
        standby_match_shards(census);
        standby_share_nodes(census);
    }
    if (plan->missing_nodes > 0)
        plan_wait(census, "needs %u more node%s", plan->missing_nodes,
                  plan->missing_nodes == 1 ? "" : "s");
    shards_mark(census);
    census->has_marks |= plan->step_count > 0;
    replicas_add(census);
    replicas_remove(census);
    spread_shards(census);
    if (census->active != NULL)
        shards_finish(census, slots_follow_active(census));
    else if (census->has_marks)
        shards_finish(census, slots_move(census));
}

static void explain_unwanted(struct census *census, const struct census_member *member)
{
    const struct census_member *primary = member->shard->primary;
    for (size_t i = 0; i < census->spare_count; i++) {
        const struct census_member *spare = census->spares[i];
        if (spare->is_unwanted || !pinned_databases_differ(spare, primary)) continue;
        plan_await_pinned_databases(census, spare, primary);
        break;
    }
    plan_wait(census, "no spare with a lower name can replace node %.40s", ID_OF(member));
}

/* Records in the plan why a shard has to wait. This covers shards for which no rule of the planner
 * has produced a step or a reason. */
static void review_shard(struct census *census, const struct census_shard *shard)
{
    const struct census_member *awaited = shard->awaited;
    bool is_syncing = awaited != NULL && member_is_up(awaited) && shard->primary != NULL;
    if (is_syncing && pinned_databases_differ(awaited, shard->primary)) {
        /* The syncing replica and its primary differ in cluster-pinned-databases, which may make
         * the sync fail. Report that as the reason why the plan waits. */
        plan_await_pinned_databases(census, awaited, shard->primary);
        return;
    }
    if (shard->is_busy || shard->is_taken || is_syncing) {
        census->is_changing = true;
        return;
    }
    if (awaited != NULL && !member_is_up(awaited))
        plan_wait(census, "node %.40s is down, or does not serve yet", ID_OF(awaited));
    else if (shard->primary == NULL)
        plan_wait(census, "the shard of node %.40s has no working primary", ID_OF(shard->members));
    if (census->plan->reason[0] != 0) return;
    MEMBERS_EACH(shard, member)
    {
        if (!member->is_unwanted || census->has_marks) continue;
        explain_unwanted(census, member);
        return;
    }
}

static void list_draining(struct census *census)
{
    struct plan *plan = census->plan;
    size_t count = 0;
    for (size_t i = 0; i < census->member_count; i++)
        count += census->members[i].entry->is_draining;
    if (count > 0) plan->draining = memory_alloc(count * sizeof(*plan->draining));
    for (size_t i = 0; i < census->member_count; i++) {
        const struct census_member *member = &census->members[i];
        const struct census_shard *shard = member->shard;
        if (!member->entry->is_draining) continue;
        bool is_empty = shard == NULL || (!shard_is_used(shard) && !shard->has_keys);
        /* A draining member that is down cannot leave its shard. It counts as replaced if the shard
         * has a primary and enough other nodes with its data. */
        bool is_replaced = !is_empty && !member_is_up(member) && shard->primary != NULL &&
                           shard->copies >= census->least;
        bool can_go = (is_empty || is_replaced) && !member->facts->is_voter;
        if ((is_empty || is_replaced) && !can_go) census->is_changing = true;
        plan->draining[plan->draining_count++] =
            (struct draining_node){ member->entry->identity.node, can_go };
    }
}

/* Whether most voters are spares, which are nodes of shards without slots. Switching the spares off
 * would then cost the quorum, so that must wait until the leader has chosen other voters, which it
 * does at once. */
static bool do_spares_outvote(const struct census *census)
{
    int lead = 0;
    for (size_t i = 0; i < census->member_count; i++) {
        const struct census_member *member = &census->members[i];
        if (member->facts->is_voter)
            lead += member->shard != NULL && member->shard->slots == 0 ? 1 : -1;
    }
    return lead > 0;
}

static bool is_any_saving(const struct census *census)
{
    for (size_t i = 0; i < census->member_count; i++) {
        const struct census_member *member = &census->members[i];
        if (member_is_up(member) && member->facts->saves_imports) return true;
    }
    return false;
}

static bool is_reached(const struct census *census)
{
    SHARDS_EACH(census, shard)
    if (shard_is_used(shard) && shard->kept != census->size) return false;
    return !census->has_marks && census->plan->shards == census->plan->wanted.shards;
}

/* Reports the plan as waiting, not progressing, if all busy members have a slot in the MIGRATING or
 * IMPORTING state. An interrupted resharding tool leaves slots in that state, and the plan's steps
 * for such a member are stuck until an operator intervenes. */
static void review_open_slots(struct census *census)
{
    const struct census_member *open = NULL;
    for (size_t i = 0; i < census->member_count; i++) {
        const struct census_member *member = &census->members[i];
        if (member->shard == NULL || !member_is_up(member) || !member->facts->is_busy) continue;
        if (!member->facts->has_open_slot) return;
        open = member;
    }
    if (open == NULL || !census->is_changing) return;
    census->is_changing = false;
    plan_wait(census, "node %.40s has a slot that is migrating or importing", ID_OF(open));
}

static void conclude(struct census *census)
{
    struct plan *plan = census->plan;
    bool has_steps = plan->step_count > 0 && !plan->steps[0].is_hypothetical;
    if (!has_steps) review_open_slots(census);
    census->is_changing |= plan->is_declared && plan->shards > 0 && plan->degraded_shards == 0 &&
                           do_spares_outvote(census);
    census->is_changing |= plan->is_declared && is_any_saving(census);
    /* Report the cluster as still changing if a shard is marked as being added or removed, and a
     * node is busy, for example moving slots. Such a mark is cleared only when no node is busy. */
    census->is_changing |= census->has_marks && census->is_any_busy && plan->reason[0] == 0;
    if (plan->is_declared && !has_steps && !census->is_changing && plan->reason[0] == 0 &&
        !is_reached(census))
        plan_wait(census, "a spare is down, busy or holds keys");
    if (plan->degraded_shards > 0 && plan->reason[0] == 0 && !has_steps && !census->is_changing)
        plan_wait(census, "a shard has fewer working replicas than are wanted");
    if (census->input->pause_left_s > 0)
        plan->state = SHAPE_PAUSED;
    else if (has_steps || census->is_changing)
        plan->state = SHAPE_CHANGING;
    else if (plan->degraded_shards > 0)
        plan->state = SHAPE_DEGRADED;
    else
        plan->state = plan->reason[0] != 0 ? SHAPE_WAITING : SHAPE_OK;
}

struct plan *planner_plan(const struct planner_input *input)
{
    const struct metadata_shape *shape = &input->metadata->shape;
    struct plan *plan = memory_alloc_zero(sizeof(*plan));
    plan->is_declared = shape->wanted.shards > 0;
    plan->wanted = planner_wanted_size(input->metadata);
    plan->is_rebalancing = shape->rebalances;
    plan->pause_left_s = input->pause_left_s;
    plan->pinned = shape->pinned;
    struct census census;
    census_init(&census, input, plan);
    if (plan->is_declared) apply_rules(&census);
    SHARDS_EACH(&census, shard)
    {
        plan->shards += shard->slots > 0;
        plan->degraded_shards += shard->slots > 0 && shard->copies < census.size;
        if (plan->is_declared && shard_is_used(shard)) review_shard(&census, shard);
    }
    list_draining(&census);
    balance_find_hot_slots(&census);
    bool is_at_rest = plan->step_count == 0 && !census.is_changing && !census.has_marks;
    if (is_at_rest && !shared_is_standby(&input->metadata->shared.items)) balance_shards(&census);
    primaries_spread(&census);
    conclude(&census);
    census_fini(&census);
    return plan;
}
