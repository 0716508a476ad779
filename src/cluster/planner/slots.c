/* Plans the steps that take slots to their targets, which a placement has chosen, or at a standby
 * the active cluster.
 *
 * A slot moves only when its target has the room for it now. So a shard that is to get a large slot
 * first gives small ones away. */
#include "cluster/planner/placement.h"

struct round {
    const uint16_t *targets; /* the shard of each slot, or NO_SHARD */
    enum step_reason reason;
    const struct census_shard *full; /* a shard with too little memory for more slots */
    /* A shard that cannot move slots for a reason that this plan does not fix, such as a missing
     * primary or replica. */
    const struct census_shard *stuck;
    /* Two nodes whose pinned databases differ: a member of a slot move's target shard, and the
     * primary of its source shard. */
    const struct census_member *differing, *source;
};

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

/* No move for balance may raise the greatest load, whichever of this plan's moves ends first. */
static uint64_t room_of(const struct census *census, const struct round *round,
                        const struct census_shard *target)
{
    /* A standby may exceed maxmemory until its next full sync. The target guards its machine. */
    if (round->reason == REASON_STANDBY) return UINT64_MAX;
    if (round->reason != REASON_BALANCE) return shard_room(target);
    double greatest = 0;
    SHARDS_EACH(census, shard)
    {
        if (shard->slots > 0 && !shard->is_taken)
            greatest = MAX(greatest, (double)shard->bytes / (double)shard_capacity(shard));
    }
    uint64_t most = (uint64_t)MIN(greatest * (double)shard_capacity(target), LOAD_BYTES_MAX);
    return MIN(shard_room(target), most - MIN(most, target->bytes));
}

/* Plans the move of the slot `first`, and of lower ones with the same source and target.
 *
 * A shard's last slot gets a separate move, so that clients learn the new owners of its other slots
 * while the shard is still in CLUSTER SLOTS. Once a node has left that list, node-redis drops the
 * connection to it, and fails the requests on it. */
static void move(struct census *census, const struct round *round, unsigned first, uint64_t room)
{
    const uint16_t *owners = census->input->metadata->owners;
    struct census_shard *source = &census->shards[owners[first]];
    bool shrinks = round->reason == REASON_GROW && (source->is_leaving || census->has_leaving);
    struct plan_step *step =
        step_add(census, STEP_MOVE_SLOTS, shrinks ? REASON_SHRINK : round->reason, source->primary,
                 census->shards[round->targets[first]].primary);
    ensure(step != NULL);
    step->is_last_slot = source->slots == 1;
    step->is_hypothetical = round->reason == REASON_BALANCE && !census->shape->rebalances;
    unsigned left = MAX(source->slots - 1, 1u);
    for (unsigned slot = first + 1; left > 0 && slot-- > 0;) {
        if (owners[slot] != owners[first] || round->targets[slot] != round->targets[first])
            continue;
        uint64_t bytes = step->bytes + census_slot_bytes(census, slot);
        if (bytes > room) continue;
        if (slot < first && bytes > MOVE_BYTES_MAX) break;
        slot_set_add(&step->slots, slot);
        step->bytes = bytes;
        left--;
    }
    ensure(slot_set_has(&step->slots, first));
}

/* --- all moves --- */

/* Slots are chosen from the highest down, so that ranges stay whole. */
static void move_all(struct census *census, struct round *round)
{
    const uint16_t *owners = census->input->metadata->owners, *targets = round->targets;
    unsigned asked = SLOT_COUNT; /* a slot whose two shards `is_pair_ready` and `room` are about */
    bool is_pair_ready = false;
    uint64_t room = 0;
    for (unsigned slot = SLOT_COUNT; slot-- > 0 && !steps_are_full(census);) {
        if (targets[slot] == owners[slot] || targets[slot] == NO_SHARD) continue;
        struct census_shard *source = &census->shards[owners[slot]];
        struct census_shard *target = &census->shards[targets[slot]];
        /* A shard ends with its last slot, so one that stays must first get others. */
        if (source->slots == 1 && shard_stays(source)) continue;
        if (asked == SLOT_COUNT || owners[asked] != owners[slot] ||
            targets[asked] != targets[slot]) {
            asked = slot;
            is_pair_ready =
                is_ready(census, round, source, source) && is_ready(census, round, target, source);
            room = is_pair_ready ? room_of(census, round, target) : 0;
        }
        if (!is_pair_ready) continue;
        if (census_slot_bytes(census, slot) > room) {
            round->full = target;
            continue;
        }
        move(census, round, slot, room);
        is_pair_ready = false;
    }
}

static void explain(struct census *census, const struct round *round)
{
    const struct census_shard *stuck = round->stuck;
    if (round->full != NULL && census->plan->step_count == 0)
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

/* While slots move they count at both ends, so all steps of one placement end before the next. */
struct placement *slots_place(struct census *census)
{
    struct round round = { 0 };
    bool is_known = true;
    SHARDS_EACH(census, shard)
    {
        if (!shard_is_used(shard)) continue;
        if (shard->primary == NULL)
            round.stuck = shard;
        else if (shard->is_busy)
            census->is_changing = true;
        else if (!shard->has_loads)
            plan_await_loads(census);
        else
            continue;
        is_known = false;
    }
    explain(census, &round);
    return is_known ? placement_create(census, PLACE_FOR_SCALING) : NULL;
}

bool slots_fit(struct census *census, const struct placement *placement)
{
    unsigned slot = placement->largest_unplaced;
    if (slot == SLOT_COUNT) return true;
    const struct census_member *primary =
        census->shards[census->input->metadata->owners[slot]].primary;
    uint64_t allowed = 0, bytes = census_slot_bytes(census, slot);
    SHARDS_EACH(census, shard)
    if (shard_stays(shard)) allowed = MAX(allowed, shard_bytes_allowed(shard));
    /* The other shards keep a tenth of their memory free (shard_bytes_allowed). */
    unsigned long long missing_mb = (placement->missing_bytes / 9 * 10 >> 20) + 1;
    if (primary->shard->pinned > 0)
        plan_wait(census, "the leaving shard of node %.40s has pinned slots", ID_OF(primary));
    else if (bytes > allowed)
        plan_wait(census,
                  "slot %u of node %.40s would not fit: the other shards each need %llu MB more "
                  "memory",
                  slot, ID_OF(primary), missing_mb);
    else
        plan_wait(census,
                  "the data of node %.40s would not fit: the other shards each need %llu MB more "
                  "memory",
                  ID_OF(primary), missing_mb);
    return false;
}

/* Without a placement, an equal number of slots for each shard is the best guess. */
static unsigned guess_moves(const struct census *census)
{
    unsigned leaving = 0, lacking = 0, share = SLOT_COUNT / MAX(census->plan->wanted.shards, 1);
    SHARDS_EACH(census, shard)
    {
        if (shard->is_leaving) leaving += shard->slots;
        if (shard->entry->mark == MARK_FILLING) lacking += share - MIN(share, shard->slots);
    }
    return MAX(leaving, lacking);
}

/* Returns a shard that scaling cannot end without: one that has yet to get a slot, or to lose its
 * last. */
static const struct census_shard *find_unfinished(const struct census *census)
{
    SHARDS_EACH(census, shard)
    if (shard_is_used(shard) && shard_stays(shard) == (shard->slots == 0)) return shard;
    return NULL;
}

enum slots_progress slots_move(struct census *census)
{
    census->plan->slots_to_move = guess_moves(census);
    /* A placement is valid only once the marks of this plan are committed. */
    for (size_t i = 0; i < census->plan->step_count; i++)
        if (step_is_mark(census->plan->steps[i].action)) return SLOTS_ARE_UNKNOWN;
    struct placement *placement = slots_place(census);
    if (placement == NULL) return census->is_changing ? SLOTS_ARE_UNKNOWN : SLOTS_MOVE;
    census->plan->slots_to_move = placement->move_count;
    struct round round = { placement->targets, REASON_GROW };
    /* Emptying only half of a shard would just fill the others up. */
    bool fits = slots_fit(census, placement), has_moves = placement->move_count > 0;
    if (fits) move_all(census, &round);
    memory_free(placement);
    bool goes_on = fits && has_moves &&
                   (census->is_changing || census->plan->step_count > 0 || round.stuck != NULL ||
                    round.differing != NULL);
    const struct census_shard *unfinished = find_unfinished(census);
    if (!goes_on && unfinished == NULL) return SLOTS_ARE_DONE;
    explain(census, &round);
    if (!goes_on && fits && round.full == NULL)
        plan_wait(census, "no slot is free for node %.40s, or none would fit in its memory",
                  ID_OF(unfinished->primary));
    return goes_on ? SLOTS_MOVE : SLOTS_ARE_BLOCKED;
}

void slots_balance(struct census *census, const struct placement *placement)
{
    struct round round = { placement->targets, REASON_BALANCE };
    bool was_changing = census->is_changing;
    move_all(census, &round);
    census->is_changing = was_changing; /* a step that is only shown changes nothing */
}

enum slots_progress slots_follow_active(struct census *census)
{
    const uint16_t *owners = census->input->metadata->owners;
    uint16_t *targets = memory_alloc(SLOT_COUNT * sizeof(*targets));
    /* A standby's slots go where the active cluster has them, even if they are pinned here. */
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        targets[slot] = NO_SHARD;
        if (owners[slot] == NO_SHARD) continue;
        const struct census_shard *target = census->matches[census->active->shards[slot]];
        if (target != NULL) targets[slot] = (uint16_t)(target - census->shards);
        census->plan->slots_to_move += targets[slot] != owners[slot];
    }
    struct round round = { targets, REASON_STANDBY };
    move_all(census, &round);
    memory_free(targets);
    explain(census, &round);
    return census->plan->slots_to_move == 0 ? SLOTS_ARE_DONE : SLOTS_MOVE;
}
