/* Plans the slot moves into shards that are being added, and out of shards that are being removed.
 *
 * Each shard that stays has a quota, an equal part of the slots. Slots move only from a shard above
 * its quota to a shard below its quota. So no slot moves twice, and no more slots move than
 * necessary. */
#include "cluster/planner/internal.h"

/* Returns how many more bytes fit on every running member of the shard. A tenth of each member's
 * memory limit is kept free, for errors in the size estimates and for writes while slots move. */
uint64_t shard_room(const struct census_shard *shard)
{
    ensure(shard->has_loads && shard->primary != NULL);
    uint64_t room = UINT64_MAX, used = shard->primary->facts->load.used_bytes;
    MEMBERS_EACH(shard, member)
    {
        if (!member_is_up(member)) continue;
        const struct member_load *load = &member->facts->load;
        uint64_t limit = load->limit_bytes - load->limit_bytes / 10;
        room = MIN(room, limit - MIN(limit, MAX(used, load->used_bytes)));
    }
    return room;
}

bool slot_is_movable(const struct census *census, const struct census_shard *shard, unsigned slot)
{
    return census->input->metadata->owners[slot] == shard - census->shards &&
           (!slot_set_has(&census->shape->pinned, slot) || TEST_HOOK(census->input->ignores_pins));
}

/* --- quotas --- */

/* Sets how many slots each shard is to own: an equal share. The remainder of the division goes
 * first to shards that are not being filled as new shards. */
static void set_quotas(struct census *census)
{
    unsigned total = 0, count = 0;
    SHARDS_EACH(census, shard)
    {
        total += shard->slots;
        count += shard_stays(shard);
    }
    if (count == 0) return;
    unsigned rest = total % count;
    for (unsigned pass = 0; pass < 2; pass++) {
        SHARDS_EACH(census, shard)
        {
            if (!shard_stays(shard) || (shard->entry->mark == MARK_FILLING) != pass) continue;
            shard->quota = total / count + (rest > 0);
            rest -= rest > 0;
        }
    }
}

static unsigned excess_of(const struct census_shard *shard)
{
    return shard->slots - MIN(shard->slots, MAX(shard->quota, shard->pinned));
}

static unsigned lack_of(const struct census_shard *shard)
{
    return shard->quota - MIN(shard->quota, shard->slots);
}

/* --- one move --- */

/* Whether `shard` may receive slots from `source`. It must have enough replicas to survive the
 * failure of its primary. That is waived if `source` is being removed, because the missing replica
 * may have to come from `source`, whose nodes are free only after the move. */
static bool can_take(const struct census *census, const struct census_shard *shard,
                     const struct census_shard *source)
{
    return shard_is_settled(shard) &&
           in_sync_set_allows_move(census->input->metadata, source->entry, shard->entry) &&
           (shard->copies >= census->least || source->entry->mark == MARK_LEAVING);
}

/* A standby's slots go where the active cluster has them, even if they are pinned here. */
static bool may_go(const struct census *census, const struct census_shard *source,
                   const struct census_shard *target, unsigned slot)
{
    if (census->active == NULL) return slot_is_movable(census, source, slot);
    return census->input->metadata->owners[slot] == source - census->shards &&
           census->matches[census->active->shards[slot]] == target;
}

/* Plans a move of up to `count` slots. They are chosen from the highest down, so that ranges stay
 * whole. Returns false if no slot fits in the target.
 *
 * A shard's last slot gets a separate move, so that clients learn the new owners of its other slots
 * while the shard is still in CLUSTER SLOTS. Once a node has left that list, node-redis drops the
 * connection to it, and fails the requests on it. */
static bool move(struct census *census, struct census_shard *source, struct census_shard *target,
                 unsigned count)
{
    struct slot_set slots = { { 0 } };
    /* A standby may exceed maxmemory until its next full sync. The target guards its machine. */
    uint64_t room = census->active != NULL ? UINT64_MAX : shard_room(target), bytes = 0;
    unsigned chosen = 0;
    census->work_left -= SLOT_COUNT / 8;
    if (source->slots > 1) count = MIN(count, source->slots - 1);
    for (unsigned slot = SLOT_COUNT; room > 0 && chosen < count && slot-- > 0;) {
        if (!may_go(census, source, target, slot)) continue;
        uint64_t size = census_slot_bytes(census, slot);
        if (bytes + size > room) continue;
        if (chosen > 0 && bytes + size > MOVE_BYTES_MAX) break;
        slot_set_add(&slots, slot);
        bytes += size;
        chosen++;
    }
    if (chosen == 0) return false;
    enum step_reason reason = source->entry->mark == MARK_LEAVING ? REASON_SHRINK : REASON_GROW;
    if (census->active != NULL) reason = REASON_STANDBY;
    struct plan_step *step =
        step_add(census, STEP_MOVE_SLOTS, reason, source->primary, target->primary);
    ensure(step != NULL);
    step->slots = slots;
    step->bytes = bytes;
    step->is_last_slot = source->slots == 1;
    return true;
}

/* --- all moves --- */

struct round {
    /* Whether to even out the slots among all shards. If false, a shard that is not being removed
     * gives slots only to newly added shards. */
    bool evens_all;
    const struct census_shard *full; /* a shard with too little memory for more slots */
    /* A shard that cannot move slots for a reason that this plan does not fix, such as a missing
     * primary or replica. */
    const struct census_shard *stuck;
    /* Two nodes whose pinned databases differ: a member of a slot move's target shard, and the
     * primary of its source shard. */
    const struct census_member *differing, *source;
};

static bool is_target(const struct round *round, const struct census_shard *source,
                      const struct census_shard *shard)
{
    return lack_of(shard) > 0 && (round->evens_all || source->entry->mark == MARK_LEAVING ||
                                  shard->entry->mark == MARK_FILLING);
}

/* Returns false, and records the reason, if the shard cannot take part in a move now. */
static bool is_ready(struct census *census, struct round *round, const struct census_shard *shard,
                     const struct census_shard *source)
{
    /* Move no slots to a shard with other pinned databases: it would refuse them, and the move
     * would be planned for ever. */
    const struct census_member *differing =
        shard == source ? NULL : shard_find_differing(shard, source->primary);
    if (differing != NULL) {
        round->differing = differing;
        round->source = source->primary;
        return false;
    }
    bool is_fit = shard == source ? shard_is_settled(shard) : can_take(census, shard, source);
    if (is_fit && shard->has_loads) return true;
    if (is_fit)
        plan_await_loads(census);
    else if (shard->is_taken || shard->is_busy)
        census->is_changing = true;
    else
        round->stuck = shard;
    return false;
}

/* Plans slot moves from `source` to shards that have fewer slots than they should. If all of those
 * are full and `source` is being removed, its slots go to any remaining shard with room. */
static void give(struct census *census, struct round *round, struct census_shard *source)
{
    bool are_all_full = true;
    for (unsigned pass = 0; pass < 2 && are_all_full; pass++) {
        SHARDS_EACH(census, target)
        {
            bool is_wanted = is_target(round, source, target);
            if (pass == 1) is_wanted = !is_wanted && shard_stays(target);
            if (!is_wanted || target == source) continue;
            if (!is_ready(census, round, source, source)) return;
            if (census->work_left <= 0) return;
            if (!is_ready(census, round, target, source)) {
                are_all_full = false;
                continue;
            }
            unsigned count = excess_of(source);
            if (move(census, source, target, pass == 0 ? MIN(count, lack_of(target)) : count))
                return;
            round->full = target;
        }
        if (source->entry->mark != MARK_LEAVING) return;
    }
}

/* Emptying only half of a shard would just fill the others up. So a leaving shard begins to give
 * slots away only if all its data fit, after those of the leaving shards before it. */
static void give_leaving(struct census *census, struct round *round)
{
    uint64_t room = 0;
    SHARDS_EACH(census, shard)
    {
        if (!shard_is_used(shard) || shard->primary == NULL) continue;
        if (!shard->has_loads) {
            plan_await_loads(census);
            return;
        }
        if (shard_stays(shard)) room += shard_room(shard);
    }
    SHARDS_EACH(census, shard)
    {
        if (shard->entry->mark != MARK_LEAVING || shard->slots == 0) continue;
        if (steps_are_full(census)) return;
        if (shard->primary == NULL) {
            round->stuck = shard;
        } else if (shard->pinned > 0) {
            plan_wait(census, "the leaving shard of node %.40s has pinned slots",
                      ID_OF(shard->primary));
        } else if (shard->bytes > room) {
            /* Compute how much more memory the other shards need to take the leaving shard's data.
             * It is 10/9 of the bytes that do not fit, because the planner keeps a tenth of their
             * memory free (shard_room). */
            uint64_t missing = (shard->bytes - room) / 9 * 10;
            plan_wait(census,
                      "the data of node %.40s would not fit: the other shards need %llu MB more "
                      "memory",
                      ID_OF(shard->primary), (unsigned long long)(missing >> 20) + 1);
        } else {
            room -= shard->bytes;
            give(census, round, shard);
        }
    }
}

/* Counts the slots to move. Shards that are being removed give up their slots first, since where
 * those slots end up decides what else must move. */
static unsigned count_moves(const struct census *census, const struct round *round,
                            bool *has_leaving)
{
    unsigned leaving = 0, excess = 0, lack = 0;
    SHARDS_EACH(census, shard)
    {
        if (shard->entry->mark == MARK_LEAVING) leaving += shard->slots;
        if (!shard_stays(shard)) continue;
        excess += excess_of(shard);
        if (is_target(round, shard, shard)) lack += lack_of(shard);
    }
    *has_leaving = leaving > 0;
    return MAX(leaving, MIN(leaving + excess, lack));
}

/* Whether every shard has at least 7/8 of the slots that it should have, which is accepted as
 * enough. Slot moves fill a target to only 90% of its memory limit. So in a large cache, whose
 * shards are all at their limits, a new shard can never get its whole share. */
static bool are_nearly_full(const struct census *census)
{
    SHARDS_EACH(census, shard) if (lack_of(shard) > shard->quota / 8) return false;
    return true;
}

static void explain(struct census *census, const struct round *round)
{
    const struct census_shard *stuck = round->stuck;
    if (round->full != NULL)
        plan_wait(census, "more slots would not fit in the memory of node %.40s or its replicas",
                  ID_OF(round->full->primary));
    if (round->differing != NULL)
        plan_await_pinned_databases(census, round->differing, round->source);
    if (stuck == NULL) return;
    if (stuck->primary == NULL)
        plan_wait(census, "the shard of node %.40s has no working primary", ID_OF(stuck->members));
    else if (stuck->awaited == NULL)
        plan_wait(census, "node %.40s takes no slots until it has a replica",
                  ID_OF(stuck->primary));
}

enum slots_progress slots_move(struct census *census)
{
    /* Do not even out all shards' slot counts once balancing has placed slots by their memory: the
     * counts are then unequal on purpose. */
    struct round round = { .evens_all =
                               !census->shape->rebalances || census->shape->resting_version == 0 };
    bool has_leaving;
    set_quotas(census);
    census->plan->slots_to_move = count_moves(census, &round, &has_leaving);
    if (census->plan->slots_to_move == 0) {
        SHARDS_EACH(census, shard)
        {
            if (shard->entry->mark == MARK_FILLING && shard->slots == 0 && shard->primary != NULL)
                plan_wait(census, "no slot is free for node %.40s", ID_OF(shard->primary));
        }
        return SLOTS_ARE_DONE;
    }
    /* Plan no slot moves while this plan marks a shard as filling or leaving: the shards' quotas of
     * slots are valid only once all such marks are committed. */
    for (size_t i = 0; i < census->plan->step_count; i++)
        if (step_is_mark(census->plan->steps[i].action)) return SLOTS_MOVE;
    census->work_left = MAX(census->work_left, PLAN_STEPS_MAX * SLOT_COUNT / 8);
    if (has_leaving) give_leaving(census, &round);
    for (size_t i = 0; !has_leaving && i < census->shard_count && !steps_are_full(census); i++) {
        struct census_shard *shard = &census->shards[i];
        census->work_left -= (long)census->shard_count / 8;
        if (census->work_left > 0 && excess_of(shard) > 0) give(census, &round, shard);
    }
    bool goes_on = census->is_changing || census->plan->step_count > 0 || round.stuck != NULL ||
                   round.differing != NULL;
    if (!goes_on && !has_leaving && are_nearly_full(census)) return SLOTS_ARE_DONE;
    explain(census, &round);
    return goes_on ? SLOTS_MOVE : SLOTS_ARE_BLOCKED;
}

enum slots_progress slots_follow_active(struct census *census)
{
    struct round round = { 0 };
    const uint16_t *owners = census->input->metadata->owners, *wanted = census->active->shards;
    census->work_left = MAX(census->work_left, PLAN_STEPS_MAX * SLOT_COUNT / 8);
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        if (owners[slot] == NO_SHARD) continue;
        struct census_shard *source = &census->shards[owners[slot]];
        struct census_shard *target = census->matches[wanted[slot]];
        if (source == target) continue;
        census->plan->slots_to_move++;
        if (slot > 0 && owners[slot - 1] == owners[slot] && wanted[slot - 1] == wanted[slot])
            continue;
        if (target == NULL || steps_are_full(census) || census->work_left <= 0) continue;
        /* A shard ends with its last slot, so one that stays must first get others. */
        if (source->slots == 1 && shard_stays(source)) continue;
        if (is_ready(census, &round, source, source) && is_ready(census, &round, target, source))
            (void)move(census, source, target, SLOT_COUNT);
    }
    explain(census, &round);
    return census->plan->slots_to_move == 0 ? SLOTS_ARE_DONE : SLOTS_MOVE;
}
