/* Balance: moving slots from the shards with most memory to those with least.
 *
 * Balancing begins at a larger difference than it stops at, each move lowers the larger of its two
 * shards, and a slot that has moved stays for a while. So slots do not move back and forth, even
 * where the estimates swing. */
#include "cluster/planner/internal.h"

#define BEGIN_PERCENT 10 /* how far above the mean a shard's memory starts the balancing */
#define STOP_PERCENT  3
/* A memory imbalance between shards below this many bytes is ignored as noise. */
#define EXCESS_MIN ((uint64_t)256 << 10)
/* When two slots chosen for a move are at most this far apart, the empty slots between them move
 * too, so that slot ranges do not fragment. */
#define GAP_MAX       16
#define HOT_PER_S_MIN 100 /* a slot with fewer requests per second is never called hot */

struct totals {
    unsigned shards;
    uint64_t bytes, requests_per_s;
};

/* Sums up the loads of the shards with slots. Returns false if a load is unknown, or if there are
 * fewer than two such shards. */
static bool sum_up(const struct census *census, struct totals *totals)
{
    *totals = (struct totals){ 0 };
    SHARDS_EACH(census, shard)
    {
        if (shard->slots == 0) continue;
        if (shard->primary == NULL || !shard->primary->facts->has_load) return false;
        totals->shards++;
        totals->bytes += shard->bytes;
        totals->requests_per_s += shard->primary->facts->load.requests_per_s;
    }
    return totals->shards > 1;
}

/* Finds the slots that each hold more data than an average shard. Moving such a slot would not
 * help, because it overloads whichever shard has it. */
void balance_find_hot_slots(struct census *census)
{
    struct totals totals;
    if (!sum_up(census, &totals)) return;
    uint64_t share = MAX(totals.bytes / totals.shards, EXCESS_MIN);
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        uint64_t bytes = census_slot_bytes(census, slot);
        if (bytes <= share || census->input->metadata->owners[slot] == NO_SHARD) continue;
        slot_set_add(&census->plan->hot, slot);
        plan_note(census, "slot %u is hot: it holds %u %% of all data; moving it would not help",
                  slot, (unsigned)(bytes * 100 / totals.bytes));
    }
    SHARDS_EACH(census, shard)
    {
        if (shard->slots == 0) continue;
        const struct member_load *load = &shard->primary->facts->load;
        uint64_t requests = MIN(load->busiest_requests_per_s, load->requests_per_s);
        if (requests < HOT_PER_S_MIN || requests <= totals.requests_per_s / totals.shards) continue;
        slot_set_add(&census->plan->hot, load->busiest_slot);
        plan_note(census, "slot %u is hot: it gets %u %% of all requests; moving it would not help",
                  load->busiest_slot, (unsigned)(requests * 100 / totals.requests_per_s));
    }
}

static bool may_move(const struct census *census, const struct census_shard *shard, unsigned slot)
{
    return slot_is_movable(census, shard, slot) && !slot_set_has(&census->shape->resting, slot) &&
           !slot_set_has(&census->plan->hot, slot);
}

/* Chooses slots to move away from `source`, with at most `wanted` bytes of data in total. If every
 * slot is larger than that, chooses the smallest one, provided that it has fewer than `most`
 * bytes. */
static uint64_t choose_slots(const struct census *census, const struct census_shard *source,
                             uint64_t wanted, uint64_t most, struct slot_set *slots)
{
    uint64_t bytes = 0, smallest = most;
    unsigned smallest_slot = SLOT_COUNT, count = 0;
    /* The slot that the scan last chose to move. It is reset to 0 when the scan skips a slot that
     * has data or may not move. */
    unsigned last = 0;
    for (unsigned slot = SLOT_COUNT; slot-- > 0;) {
        bool is_free = may_move(census, source, slot);
        uint64_t size = is_free ? census_slot_bytes(census, slot) : 0;
        if (is_free && size == 0) continue;
        unsigned end = last != 0 && last - slot <= GAP_MAX ? last : slot + 1;
        last = 0;
        if (!is_free) continue;
        if (size < smallest) smallest = size, smallest_slot = slot;
        if (bytes + size > wanted || count + (end - slot) >= source->slots) continue;
        slot_set_fill(slots, slot, end, true);
        count += end - slot;
        bytes += size;
        last = slot;
    }
    if (bytes > 0 || smallest_slot == SLOT_COUNT || source->slots == 1) return bytes;
    slot_set_add(slots, smallest_slot);
    return smallest;
}

/* Plans one move away from the shard with most memory. Returns false if no move is needed or
 * possible. */
static bool move_from_largest(struct census *census, uint64_t mean, uint64_t threshold)
{
    struct census_shard *source = NULL, *target = NULL;
    SHARDS_EACH(census, shard)
    {
        if (shard->slots == 0 || shard->is_taken) continue;
        if (source == NULL || shard->bytes > source->bytes) source = shard;
        bool can_take = shard->copies >= census->least && shard_room(shard) >= EXCESS_MIN;
        if (can_take && (target == NULL || shard->bytes < target->bytes)) target = shard;
    }
    if (source == NULL || source->bytes <= threshold) return false;
    struct slot_set slots = { { 0 } };
    uint64_t bytes = 0;
    if (target != NULL && target->bytes < mean) {
        uint64_t room = shard_room(target), gap = source->bytes - target->bytes;
        uint64_t wanted = MIN(MIN(source->bytes - mean, mean - target->bytes), MOVE_BYTES_MAX);
        bytes = choose_slots(census, source, MIN(wanted, room), MIN(gap - gap / 4, room), &slots);
        /* Skip a slot move that would transfer very few bytes. Otherwise a shard that is overloaded
         * by one huge slot would give away each of its remaining slots as soon as that slot gets a
         * key, without improving the balance. */
        if (bytes < MIN(MIN(wanted, room) / 8, source->bytes / 100)) bytes = 0;
    }
    if (bytes == 0) {
        plan_note(census,
                  "node %.40s holds more than its share, but its slots are pinned, hot, recently "
                  "moved or too large for the other shards",
                  ID_OF(source->primary));
        return false;
    }
    struct plan_step *step =
        step_add(census, STEP_MOVE_SLOTS, REASON_BALANCE, source->primary, target->primary);
    ensure(step != NULL);
    step->slots = slots;
    step->bytes = bytes;
    step->is_hypothetical = !census->shape->rebalances;
    return true;
}

const char *balance_find_obstacle(const struct census *census)
{
    if (census->input->versions_differ) return "the nodes run different versions";
    for (size_t i = 0; i < census->member_count; i++) {
        const struct census_member *member = &census->members[i];
        bool has_data = member->shard != NULL && member->shard->slots > 0;
        if (!member_is_up(member) && (has_data || member->is_kept)) return "a node is down";
    }
    return NULL;
}

static bool do_shards_differ(const struct census *census)
{
    SHARDS_EACH(census, shard)
    if (shard->slots > 0 && shard_find_differing(shard, census->reference) != NULL) return true;
    return false;
}

/* The limit on slot moves in one plan, which keeps the search within a fraction of a
 * millisecond. */
#define MOVES_MAX 4

void balance_shards(struct census *census)
{
    const char *obstacle = balance_find_obstacle(census);
    if (obstacle == NULL && do_shards_differ(census))
        obstacle = "nodes differ in cluster-pinned-databases";
    if (obstacle != NULL && census->shape->rebalances)
        plan_note(census, "balancing rests while %s", obstacle);
    if (obstacle != NULL) return;
    census->plan->needs_loads |= census->shape->rebalances;
    SHARDS_EACH(census, shard)
    {
        if (shard->slots > 0 && !(shard_is_settled(shard) && shard->has_loads)) return;
    }
    struct totals totals;
    if (!sum_up(census, &totals)) return;
    uint64_t mean = totals.bytes / totals.shards;
    unsigned percent = slot_set_is_empty(&census->shape->resting) ? BEGIN_PERCENT : STOP_PERCENT;
    uint64_t threshold = mean + MAX(mean * percent / 100, EXCESS_MIN);
    for (unsigned i = 0; i < MOVES_MAX && !steps_are_full(census); i++)
        if (!move_from_largest(census, mean, threshold)) return;
}
