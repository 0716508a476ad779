/* Plans changes of the number of shards: which shards are marked as filling or leaving, and when a
 * mark ends.
 *
 * A mark records the choice of a shard, so that it is made only once. Without marks a new shard
 * would count as complete after its first slots, and the shard to be emptied would change with
 * every move. */
#include "cluster/planner/placement.h"

static const struct census_member *find_last_primary(const struct census_shard *shard)
{
    MEMBERS_EACH(shard, member) if (member_is_primary(member)) return member;
    return shard->members;
}

static void mark(struct census *census, struct census_shard *shard, enum step_action action,
                 enum step_reason reason)
{
    step_add(census, action, reason, find_last_primary(shard), NULL);
}

/* --- growing --- */

static struct census_member *find_new_primary(const struct census *census, bool is_primary)
{
    struct census_member *best = NULL;
    for (size_t i = 0; i < census->spare_count; i++) {
        struct census_member *spare = census->spares[i];
        if (spare->shard->is_busy || spare->shard->is_taken) continue;
        if (pinned_databases_differ(spare, census->reference)) continue;
        if (is_primary ? spare != spare->shard->primary : member_is_primary(spare)) continue;
        if (best == NULL ||
            (spare->is_unwanted == best->is_unwanted ? member_is_preferred(spare, best)
                                                     : best->is_unwanted))
            best = spare;
    }
    return best;
}

/* Plans the first step of adding a shard. A replica whose pinned databases differ from its
 * primary's would make the shard refuse slots, so that replica is removed first. */
static void begin_shard(struct census *census, const struct census_member *primary)
{
    const struct census_member *differing = shard_find_differing(primary->shard, primary);
    if (differing != NULL)
        step_add(census, STEP_REMOVE_REPLICA, REASON_GROW, differing, primary);
    else
        mark(census, primary->shard, STEP_ADD_SHARD, REASON_GROW);
}

/* A new shard is begun only if there are spares for all its members, beyond the spares that
 * existing shards need. */
static void grow(struct census *census, unsigned missing)
{
    size_t needed = 0;
    SHARDS_EACH(census, shard)
    {
        bool returns = missing > 0 && shard->entry->mark == MARK_LEAVING && shard->slots > 0;
        if (returns && !shard->is_taken) mark(census, shard, STEP_ADD_SHARD, REASON_GROW);
        missing -= returns;
        if (shard_stays(shard) || returns) needed += census->size - MIN(census->size, shard->kept);
    }
    size_t usable = census->spare_count;
    const struct census_member *differing = NULL;
    for (size_t i = 0; i < census->spare_count; i++) {
        if (!pinned_databases_differ(census->spares[i], census->reference)) continue;
        differing = census->spares[i];
        usable--;
    }
    for (; missing > 0 && needed + census->size <= usable; missing--) {
        if (steps_are_full(census)) return;
        needed += census->size;
        census->is_changing = true;
        struct census_member *spare = find_new_primary(census, true);
        if (spare != NULL) {
            begin_shard(census, spare);
            continue;
        }
        /* Any remaining spares are replicas in an empty shard whose primary cannot be used. Take
         * one of them out of that shard. */
        spare = find_new_primary(census, false);
        if (spare != NULL)
            step_add(census, STEP_REMOVE_REPLICA, REASON_GROW, spare,
                     find_last_primary(spare->shard));
        return;
    }
    if (missing > 0 && differing != NULL)
        plan_await_pinned_databases(census, differing, census->reference);
}

/* --- shrinking --- */

/* Costs of removal that differ by less than an eighth of this count as equal. */
#define COST_BYTES_MIN ((uint64_t)16 << 20)

/* Estimates the bytes that move if the shard leaves. A large slot displaces about as much again. */
static uint64_t cost_of_leaving(const struct census_shard *shard)
{
    return shard->bytes + shard->largest_bytes;
}

/* Scores a shard for removal: when the cluster shrinks, the shard with the highest score leaves
 * first. */
static uint64_t rank_for_leaving(const struct census_shard *shard, uint64_t most_bytes)
{
    uint64_t going = 0, eighths = 8 * (most_bytes - cost_of_leaving(shard)) / most_bytes;
    MEMBERS_EACH(shard, member) going += member->is_unwanted || !member->is_kept;
    return (uint64_t)(shard->slots == 0) << 40 | (uint64_t)(shard->primary != NULL) << 39 |
           going << 20 | eighths << 16 | (SLOT_COUNT - shard->slots);
}

/* Makes so many more shards count as leaving. False: there are too few that may. */
static bool choose_leaving(struct census *census, unsigned count, bool by_capacity)
{
    uint64_t most_bytes = COST_BYTES_MIN;
    SHARDS_EACH(census, shard) most_bytes = MAX(most_bytes, cost_of_leaving(shard));
    for (; count > 0; count--) {
        struct census_shard *leaving = NULL;
        uint64_t highest = 0;
        SHARDS_EACH(census, shard)
        {
            if (!shard_stays(shard) || shard->pinned > 0 || shard->is_matched) continue;
            uint64_t rank = by_capacity ? UINT64_MAX - shard_capacity(shard)
                                        : rank_for_leaving(shard, most_bytes) + 1;
            if (TEST_HOOK(census->input->leaving_changes)) rank = shard->slots + 1;
            if (rank <= highest) continue;
            leaving = shard;
            highest = rank;
        }
        if (leaving == NULL) return false;
        leaving->is_leaving = true;
    }
    return true;
}

static bool is_newly_leaving(const struct census_shard *shard)
{
    return shard->is_leaving && shard->entry->mark != MARK_LEAVING;
}

static void forget_leaving(struct census *census)
{
    SHARDS_EACH(census, shard) shard->is_leaving = shard->entry->mark == MARK_LEAVING;
}

/* Whether the slots of the chosen shards fit into the others. If they do not, the smallest shards
 * are tried in their place, unless the members' names have decided. */
static bool make_fit(struct census *census, unsigned count)
{
    bool has_slots = false, has_unwanted = false;
    SHARDS_EACH(census, shard) has_slots |= is_newly_leaving(shard) && shard->slots > 0;
    if (!has_slots || census->active != NULL) return true;
    for (size_t i = 0; i < census->member_count; i++)
        has_unwanted |= census->members[i].is_unwanted;
    struct placement *placement = slots_place(census);
    if (placement == NULL) return false;
    if (placement->largest_unplaced < SLOT_COUNT && !has_unwanted) {
        forget_leaving(census);
        bool has_chosen = choose_leaving(census, count, true);
        ensure(has_chosen);
        memory_free(placement);
        placement = placement_create(census, PLACE_FOR_SCALING);
    }
    bool fits = slots_fit(census, placement);
    memory_free(placement);
    census->plan->needs_loads |= !fits;
    return fits;
}

/* No shard is marked unless all can go, so a shape that does not fit changes nothing. */
static void shrink(struct census *census, unsigned surplus)
{
    if (!choose_leaving(census, surplus, false)) {
        plan_wait(census, "too many shards have pinned slots");
    } else if (make_fit(census, surplus)) {
        SHARDS_EACH(census, shard)
        {
            if (is_newly_leaving(shard) && !steps_are_full(census))
                mark(census, shard, STEP_REMOVE_SHARD, REASON_SHRINK);
        }
    }
    forget_leaving(census);
}

/* Deliberate bugs for the simulator to find: the planner acts as if it did not remember which
 * shards are filling or leaving. */
static bool has_planted_step(struct census *census)
{
    bool fills = TEST_HOOK(census->input->first_slots_fill);
    bool changes = TEST_HOOK(census->input->leaving_changes);
    if ((!fills && !changes) || census->is_any_busy) return false;
    unsigned most = 0;
    SHARDS_EACH(census, shard) most = MAX(most, shard->slots);
    SHARDS_EACH(census, shard)
    {
        bool ends = fills ? shard->entry->mark == MARK_FILLING
                          : shard->entry->mark == MARK_LEAVING && shard->slots + 1 < most;
        if (ends && shard->slots > 0) mark(census, shard, STEP_UNMARK_SHARD, REASON_GROW);
    }
    return census->plan->step_count > 0;
}

void shards_mark(struct census *census)
{
    unsigned staying = 0, wanted = census->plan->wanted.shards;
    if (has_planted_step(census)) return;
    SHARDS_EACH(census, shard) staying += shard_stays(shard);
    if (staying < wanted) grow(census, wanted - staying);
    if (staying > wanted) shrink(census, staying - wanted);
}

/* --- finishing a shard that is marked as filling or leaving --- */

static void release(struct census *census, struct census_shard *shard, bool may_end)
{
    const struct census_member *primary = find_last_primary(shard);
    MEMBERS_EACH(shard, member)
    {
        if (member_is_primary(member) || !member_is_up(member)) continue;
        step_add(census, STEP_REMOVE_REPLICA, REASON_SHRINK, member, primary);
        return;
    }
    if (may_end) mark(census, shard, STEP_UNMARK_SHARD, REASON_SHRINK);
}

/* Whether a new shard that has no slot yet cannot be completed, so that its nodes become spares
 * again. */
static bool is_given_up(const struct census *census, const struct census_shard *shard)
{
    const struct census_member *primary = find_last_primary(shard);
    if (shard->slots > 0) return false;
    if (shard_find_differing(shard, census->reference) != NULL) return true;
    return !primary->is_kept || !member_is_primary(primary) ||
           (shard->primary != NULL && shard->kept < census->least);
}

/* The planner evens out the numbers of slots only while some shard is marked as filling or leaving.
 * An emptied shard must lose its mark to free its nodes, which could stop the remaining moves. So
 * this function first gets another shard marked. Returns false if no other shard has a mark yet. */
static bool pass_mark_on(struct census *census)
{
    enum step_reason reason = REASON_GROW;
    SHARDS_EACH(census, shard)
    {
        if (shard->entry->mark != MARK_NONE && shard_is_used(shard)) return true;
        if (shard->entry->mark == MARK_LEAVING) reason = REASON_SHRINK;
    }
    SHARDS_EACH(census, shard)
    {
        if (!shard_stays(shard) || shard->is_taken || shard->is_busy) continue;
        mark(census, shard, STEP_ADD_SHARD, reason);
        break;
    }
    return false;
}

/* Finishes adding and removing shards. A new shard stays marked as being filled while any node is
 * busy, because a slot move to the shard may have begun without its knowledge. A move to an
 * unmarked shard would be taken for an operator's move, and would change the wanted number of
 * shards. */
void shards_finish(struct census *census, enum slots_progress progress)
{
    bool needs_mark = progress == SLOTS_MOVE && census->active == NULL;
    bool may_end = (!needs_mark || pass_mark_on(census)) && !census->is_any_busy &&
                   progress != SLOTS_ARE_UNKNOWN;
    SHARDS_EACH(census, shard)
    {
        if (shard->entry->mark == MARK_NONE || shard->is_taken || shard->is_busy) continue;
        if (steps_are_full(census)) return;
        if (shard->entry->mark == MARK_LEAVING) {
            if (shard->slots == 0) release(census, shard, may_end);
            continue;
        }
        bool is_full = progress == SLOTS_ARE_DONE && shard->slots > 0;
        if (!census->is_any_busy && (is_full || is_given_up(census, shard)))
            mark(census, shard, STEP_UNMARK_SHARD, REASON_GROW);
    }
}
