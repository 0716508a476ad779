/* The placement of slots, as a greedy bin packing that begins with where the slots are.
 *
 * A packing from nothing, largest slots first, gives the *level*: the load that the greatest need
 * not pass. Large slots then stay unless they alone put their shard above it. Small ones fill the
 * gaps. If that does not empty the leaving shards, an exact search places the large slots.
 *
 * The planner places again after each step, with estimates that swing. So a shard takes slots only
 * up to a little above the level, and gives them away only when it is well above that. */
#include "cluster/planner/placement.h"

#include "base/bin_packing.h"
#include "cluster/planner/move_order.h"
#include <stdlib.h>

/* How far above the level a shard must be to give slots away: at rest, and while slots move. Both
 * are counted from where a shard stops taking slots, which is two margins above the level. */
#define BEGIN_PERCENT 6
#define GO_ON_PERCENT 2
/* A shard's margin is a hundredth of its bytes at the level, but at least a small slot, or this. */
#define MARGIN_BYTES_MIN ((uint64_t)16 << 10)
/* An estimate may swing by so much, however small the shard is. */
#define NOISE_BYTES ((uint64_t)128 << 10)
/* A slot is large if it has more than this part of a mean shard, and so many times a mean slot. */
#define LARGE_PART  256
#define LARGE_TIMES 4
/* Empty slots move with their neighbours, or so many together, so that ranges do not fragment. */
#define RUN_SLOTS 16
/* Balance leaves a small slot with more CPU time where it is, so that it does not undo traffic.c.
 */
#define BUSY_SLOT_US_PER_S 1000
/* How often the numbers of slots are shared out anew, because a shard could not take its number. */
#define ATTEMPTS_MAX 4
/* Numbers that cannot be equal are evened out only by more than this part of a shard's slots. */
#define UNEVEN_COUNT_PART 16
/* As a target: the slot has left its shard, and has no new one yet. */
#define LOOSE (NO_SHARD - 1)

struct bin {
    bool stays;
    uint64_t capacity;
    /* The bytes up to which it begins to take small slots; takes them; keeps them once it gives any
     * away; gives none away; and may take any at all. */
    uint64_t open_bytes, fill_bytes, keep_bytes, rest_bytes, room_bytes;
    uint64_t fixed_bytes; /* of the slots that may not move, and the large ones that it has got */
    uint64_t bytes;
    unsigned fixed_count, count;
    unsigned quota, count_max;
    unsigned last_loose; /* the slot that it has last given away, or 0 */
};

struct large_slot {
    uint64_t bytes;
    unsigned slot;
};

/* The ways to place the large slots, in the order in which they are tried. */
enum method {
    METHOD_GREEDY,
    METHOD_GAPS,           /* greedy too, but no slot displaces another */
    METHOD_SEARCH_LEAVING, /* only the large slots of the leaving shards move */
    METHOD_SEARCH_ALL,
};

struct packing {
    struct census *census;
    enum placement_goal goal;
    const uint16_t *owners;
    struct placement *placement;
    struct bin *bins; /* owned; one for each shard */
    size_t bin_count;
    struct large_slot *large; /* owned; the largest first */
    size_t large_count;
    struct slot_set small; /* the other slots that may move */
    uint64_t small_bytes_max;
    unsigned slot_count;
};

#define BINS_EACH(packing, bin)                                                                    \
    for (struct bin *bin = (packing)->bins; bin != (packing)->bins + (packing)->bin_count; bin++)

static double load_of(const struct bin *bin, uint64_t bytes)
{
    return (double)bytes / (double)bin->capacity;
}

static void take_out(struct packing *packing, unsigned slot)
{
    struct bin *bin = &packing->bins[packing->placement->targets[slot]];
    bin->bytes -= census_slot_bytes(packing->census, slot);
    bin->count--;
    packing->placement->targets[slot] = LOOSE;
}

static void put_in(struct packing *packing, unsigned slot, struct bin *bin)
{
    if (packing->placement->targets[slot] != LOOSE) take_out(packing, slot);
    bin->bytes += census_slot_bytes(packing->census, slot);
    bin->count++;
    packing->placement->targets[slot] = (uint16_t)(bin - packing->bins);
}

/* --- sorting the slots --- */

static int compare_large(const void *first, const void *second)
{
    const struct large_slot *a = first, *b = second;
    if (a->bytes != b->bytes) return a->bytes > b->bytes ? -1 : 1;
    return a->slot < b->slot ? -1 : 1;
}

static void sort_slots(struct packing *packing, uint64_t total_bytes, unsigned staying_count)
{
    const struct census *census = packing->census;
    uint64_t large_bytes = MAX(total_bytes / staying_count / LARGE_PART,
                               MAX(total_bytes / SLOT_COUNT * LARGE_TIMES, NOISE_BYTES));
    packing->large = memory_alloc((total_bytes / large_bytes + 1) * sizeof(*packing->large));
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        if (packing->owners[slot] == NO_SHARD) continue;
        uint64_t bytes = census_slot_bytes(census, slot);
        struct bin *bin = &packing->bins[packing->owners[slot]];
        if (slot_is_pinned(census, slot)) {
            bin->fixed_bytes += bytes;
            bin->fixed_count++;
        } else if (bytes > large_bytes) {
            packing->large[packing->large_count++] = (struct large_slot){ bytes, slot };
        } else {
            packing->small_bytes_max = MAX(packing->small_bytes_max, bytes);
            slot_set_add(&packing->small, slot);
        }
    }
    qsort(packing->large, packing->large_count, sizeof(*packing->large), compare_large);
}

/* --- large slots --- */

/* Returns the shard that this slot would give the lowest load, without counting small slots. In a
 * tie that is its owner. With `needs_room` it is NULL if none has the room. */
static struct bin *find_lowest(struct packing *packing, struct large_slot large, bool needs_room)
{
    struct bin *best = NULL, *owner = &packing->bins[packing->owners[large.slot]];
    double best_load = 0;
    BINS_EACH(packing, bin)
    {
        if (!bin->stays) continue;
        uint64_t bytes = bin->fixed_bytes + large.bytes;
        if (needs_room && bin != owner && bytes > bin->room_bytes) continue;
        double load = load_of(bin, bytes);
        if (best != NULL && (load > best_load || (load == best_load && bin != owner))) continue;
        best = bin;
        best_load = load;
    }
    return best;
}

static struct bin *copy_bins(const struct packing *packing)
{
    size_t size = packing->bin_count * sizeof(struct bin);
    return memcpy(memory_alloc(size), packing->bins, size);
}

static void restore_bins(struct packing *packing, const struct bin *saved)
{
    memcpy(packing->bins, saved, packing->bin_count * sizeof(struct bin));
}

static double find_level(struct packing *packing, uint64_t total_bytes)
{
    struct bin *saved = copy_bins(packing);
    for (size_t i = 0; i < packing->large_count; i++) {
        struct bin *bin = find_lowest(packing, packing->large[i], false);
        ensure(bin != NULL);
        bin->fixed_bytes += packing->large[i].bytes;
    }
    double level = 0, capacity = 0;
    BINS_EACH(packing, bin)
    {
        if (!bin->stays) continue;
        level = MAX(level, load_of(bin, bin->fixed_bytes));
        capacity += (double)bin->capacity;
    }
    restore_bins(packing, saved);
    memory_free(saved);
    return MAX(level, (double)total_bytes / capacity);
}

static void set_limits(struct packing *packing, double level)
{
    bool goes_on =
        packing->goal == PLACE_FOR_SCALING || !slot_set_is_empty(&packing->census->shape->resting);
    BINS_EACH(packing, bin)
    {
        if (!bin->stays) continue;
        uint64_t even = (uint64_t)MIN(level * (double)bin->capacity, (double)LOAD_BYTES_MAX);
        uint64_t margin = MAX(even / 100, MAX(packing->small_bytes_max, MARGIN_BYTES_MIN));
        uint64_t most = MAX(bin->room_bytes, bin->bytes), keep = even + 2 * margin;
        uint64_t rest =
            keep + MAX(even / 100 * (goes_on ? GO_ON_PERCENT : BEGIN_PERCENT), NOISE_BYTES);
        bin->open_bytes = even + margin;
        bin->fill_bytes = MIN(keep, bin->room_bytes);
        bin->keep_bytes = MIN(keep, most);
        bin->rest_bytes = MIN(rest, most);
        packing->census->shards[bin - packing->bins].bytes_max =
            MIN(keep + even / 100 * BEGIN_PERCENT, most);
    }
}

/* Of the shards that can take the slot within the level, the emptiest has to give the fewest others
 * away for it. */
static struct bin *find_home(struct packing *packing, struct large_slot large, bool displaces)
{
    struct bin *owner = &packing->bins[packing->owners[large.slot]], *best = NULL;
    if (owner->stays &&
        (owner->count == 1 || owner->fixed_bytes + large.bytes <= owner->rest_bytes))
        return owner;
    BINS_EACH(packing, bin)
    {
        uint64_t bytes = displaces ? bin->fixed_bytes : bin->bytes;
        if (!bin->stays || bytes + large.bytes > bin->fill_bytes) continue;
        if (best == NULL ||
            load_of(bin, bin->bytes + large.bytes) < load_of(best, best->bytes + large.bytes))
            best = bin;
    }
    if (best != NULL) return best;
    return displaces ? find_lowest(packing, large, true) : owner->stays ? owner : NULL;
}

static void put_large(struct packing *packing, struct large_slot large, struct bin *bin)
{
    /* A shard that is too full may stay so, but not if it is to take a slot. */
    if (bin != &packing->bins[packing->owners[large.slot]]) {
        bin->keep_bytes = MIN(bin->keep_bytes, bin->room_bytes);
        bin->rest_bytes = MIN(bin->rest_bytes, bin->room_bytes);
    }
    put_in(packing, large.slot, bin);
    bin->fixed_bytes += large.bytes;
    bin->fixed_count++;
}

static void place_large(struct packing *packing, bool displaces)
{
    for (size_t i = 0; i < packing->large_count; i++) {
        struct large_slot large = packing->large[i];
        if (large.bytes == 0) continue;
        struct bin *bin = find_home(packing, large, displaces);
        if (bin != NULL) put_large(packing, large, bin);
    }
}

static bool is_leaving(const struct packing *packing, unsigned slot)
{
    return !packing->bins[packing->owners[slot]].stays;
}

static void keep_staying_large(struct packing *packing)
{
    for (size_t i = 0; i < packing->large_count; i++) {
        struct large_slot large = packing->large[i];
        if (!is_leaving(packing, large.slot))
            put_large(packing, large, &packing->bins[packing->owners[large.slot]]);
    }
}

/* If the search finds nothing, the slots stay where they are. */
static void search_large(struct packing *packing, bool moves_all)
{
    if (!moves_all) keep_staying_large(packing);
    uint64_t *rooms = memory_alloc_zero(packing->bin_count * sizeof(*rooms));
    BINS_EACH(packing, bin)
    {
        if (bin->stays && bin->room_bytes > bin->fixed_bytes)
            rooms[bin - packing->bins] = bin->room_bytes - bin->fixed_bytes;
    }
    struct bin_item *items = memory_alloc((packing->large_count + 1) * sizeof(*items));
    struct bin_packing search = { items, 0, rooms, packing->bin_count };
    for (size_t i = 0; i < packing->large_count; i++) {
        struct large_slot large = packing->large[i];
        if (moves_all || is_leaving(packing, large.slot))
            items[search.item_count++] =
                (struct bin_item){ large.bytes, packing->owners[large.slot] };
    }
    bool is_found = bin_packing_search(&search);
    for (size_t i = 0, at = 0; is_found && i < packing->large_count; i++) {
        if (moves_all || is_leaving(packing, packing->large[i].slot))
            put_large(packing, packing->large[i], &packing->bins[items[at++].bin]);
    }
    memory_free(items);
    memory_free(rooms);
}

/* The level does not depend on which slots rest, or it would swing with them. */
static void fix_resting(struct packing *packing)
{
    const struct slot_set *resting = &packing->census->shape->resting;
    for (size_t i = 0; i < packing->large_count; i++) {
        struct large_slot *large = &packing->large[i];
        if (!slot_set_has(resting, large->slot)) continue;
        packing->bins[packing->owners[large->slot]].fixed_bytes += large->bytes;
        large->bytes = 0;
    }
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        if (!slot_set_has(resting, slot) || !slot_set_has(&packing->small, slot)) continue;
        slot_set_remove(&packing->small, slot);
        packing->bins[packing->owners[slot]].fixed_bytes +=
            census_slot_bytes(packing->census, slot);
    }
}

/* --- small slots. They are visited from the highest down, so that ranges stay whole --- */

static bool is_small_of(const struct packing *packing, unsigned slot, const struct bin *bin)
{
    return slot_set_has(&packing->small, slot) &&
           packing->placement->targets[slot] == bin - packing->bins;
}

/* A shard that is above the level for its fixed slots would otherwise give each other slot away as
 * soon as that has a key. */
static bool must_give(const struct bin *bin)
{
    return bin->bytes > bin->rest_bytes &&
           (bin->bytes - bin->fixed_bytes >= NOISE_BYTES || bin->bytes > bin->room_bytes);
}

static void loosen(struct packing *packing)
{
    uint32_t busy_us_per_s = packing->goal == PLACE_FOR_BALANCE ? BUSY_SLOT_US_PER_S : UINT32_MAX;
    BINS_EACH(packing, bin) if (!must_give(bin)) bin->keep_bytes = UINT64_MAX;
    for (unsigned slot = SLOT_COUNT; slot-- > 0;) {
        if (!slot_set_has(&packing->small, slot)) continue;
        struct bin *bin = &packing->bins[packing->owners[slot]];
        if (!bin->stays) {
            take_out(packing, slot);
            continue;
        }
        if (bin->bytes <= bin->keep_bytes || bin->count == 1) continue;
        if (census_slot_bytes(packing->census, slot) == 0) continue;
        if (census_slot_cpu(packing->census, slot) > busy_us_per_s) continue;
        take_out(packing, slot);
        for (unsigned at = slot + 1; bin->last_loose - slot <= RUN_SLOTS && at < bin->last_loose;
             at++)
            if (is_small_of(packing, at, bin) && bin->count > 1) take_out(packing, at);
        bin->last_loose = slot;
    }
}

static unsigned clamp_count(const struct packing *packing, const struct bin *bin, unsigned count)
{
    unsigned least = packing->goal == PLACE_FOR_SCALING ? bin->fixed_count : bin->count;
    return bin->stays ? MAX(MIN(count, bin->count_max), MAX(least, 1u)) : 0;
}

static unsigned sum_counts(const struct packing *packing, unsigned count)
{
    unsigned sum = 0;
    BINS_EACH(packing, bin) sum += clamp_count(packing, bin, count);
    return sum;
}

/* Gives all shards the same number of slots, as far as each can have that. The remainder goes first
 * to those that have it. */
static void set_quotas(struct packing *packing)
{
    unsigned low = 0, high = SLOT_COUNT;
    while (low < high) {
        unsigned middle = (low + high + 1) / 2;
        if (sum_counts(packing, middle) <= packing->slot_count)
            low = middle;
        else
            high = middle - 1;
    }
    unsigned rest = packing->slot_count - MIN(sum_counts(packing, low), packing->slot_count);
    for (unsigned pass = 0; pass < 2; pass++) {
        BINS_EACH(packing, bin)
        {
            const struct census_shard *shard = &packing->census->shards[bin - packing->bins];
            if ((shard->slots <= low) != pass) continue;
            bin->quota = clamp_count(packing, bin, low + (rest > 0));
            rest -= bin->quota > clamp_count(packing, bin, low);
        }
    }
}

enum offer { OFFER_LOOSE, OFFER_SURPLUS, OFFER_EMPTY };

static bool is_in_empty_run(const struct packing *packing, unsigned slot)
{
    for (unsigned at = slot / RUN_SLOTS * RUN_SLOTS, i = 0; i < RUN_SLOTS; i++, at++)
        if (slot_set_has(&packing->small, at) && census_slot_bytes(packing->census, at) > 0)
            return false;
    return true;
}

static bool is_offered(const struct packing *packing, unsigned slot, enum offer offer)
{
    uint16_t target = packing->placement->targets[slot];
    if (!slot_set_has(&packing->small, slot) || (target == LOOSE) != (offer == OFFER_LOOSE))
        return false;
    if (target == LOOSE) return true;
    return packing->bins[target].count > packing->bins[target].quota &&
           (offer == OFFER_SURPLUS || is_in_empty_run(packing, slot));
}

/* Fills one shard after the other up to its quota. False: one was full before it had that. */
static bool fill_quotas(struct packing *packing, enum offer offer)
{
    bool have_all_fitted = true;
    struct bin *bin = packing->bins, *end = bin + packing->bin_count;
    for (unsigned slot = SLOT_COUNT; bin < end && slot-- > 0;) {
        if (!is_offered(packing, slot, offer)) continue;
        uint64_t bytes = census_slot_bytes(packing->census, slot);
        for (; bin < end; bin++) {
            if (bin->count >= MIN(bin->quota, bin->count_max)) continue;
            if (bytes == 0 || bin->bytes + bytes <= bin->fill_bytes) break;
            bin->count_max = bin->count;
            have_all_fitted = false;
        }
        if (bin == end) break;
        /* Each slot that moves only for the numbers brings them closer, so such moves end. */
        if (offer == OFFER_LOOSE ||
            packing->bins[packing->placement->targets[slot]].count > bin->count + 1)
            put_in(packing, slot, bin);
    }
    return have_all_fitted;
}

/* A loose slot that no quota has room for goes wherever it fits, or else back. */
static void place_rest(struct packing *packing)
{
    struct bin *end = packing->bins + packing->bin_count,
               *bins[] = { packing->bins, packing->bins };
    for (unsigned slot = SLOT_COUNT; slot-- > 0;) {
        if (packing->placement->targets[slot] != LOOSE) continue;
        uint64_t bytes = census_slot_bytes(packing->census, slot);
        struct bin *owner = &packing->bins[packing->owners[slot]];
        while (bins[0] < end && (!bins[0]->stays || bins[0]->bytes + bytes > bins[0]->fill_bytes))
            bins[0]++;
        bool may_stay = owner->stays && owner->bytes + bytes <= owner->rest_bytes;
        while (bins[0] == end && !may_stay && packing->goal == PLACE_FOR_SCALING && bins[1] < end &&
               (!bins[1]->stays || bins[1]->bytes + bytes > bins[1]->room_bytes))
            bins[1]++;
        bool may_pass_level = !may_stay && packing->goal == PLACE_FOR_SCALING && bins[1] < end;
        put_in(packing, slot, bins[0] < end ? bins[0] : may_pass_level ? bins[1] : owner);
    }
}

/* Quotas that rose afterwards would pass slots on from shard to shard. So each attempt begins anew,
 * with what the last one has learnt. */
static void place_small(struct packing *packing, bool evens_counts)
{
    loosen(packing);
    BINS_EACH(packing, bin)
    bin->count_max = bin->bytes <= bin->open_bytes ? SLOT_COUNT : bin->count;
    struct bin *saved = copy_bins(packing);
    struct placement *begun = memory_alloc(sizeof(*begun));
    *begun = *packing->placement;
    for (unsigned attempt = 1;; attempt++) {
        set_quotas(packing);
        bool has_fitted = fill_quotas(packing, OFFER_LOOSE);
        if (evens_counts) has_fitted &= fill_quotas(packing, OFFER_SURPLUS);
        if (has_fitted || attempt == ATTEMPTS_MAX) break;
        BINS_EACH(packing, bin) saved[bin - packing->bins].count_max = bin->count_max;
        restore_bins(packing, saved);
        *packing->placement = *begun;
    }
    memory_free(begun);
    memory_free(saved);
    place_rest(packing);
    if (!evens_counts) return;
    BINS_EACH(packing, bin) bin->count_max = bin->bytes < bin->room_bytes ? SLOT_COUNT : bin->count;
    set_quotas(packing);
    (void)fill_quotas(packing, OFFER_EMPTY);
}

/* --- the whole --- */

/* Returns the bytes that the shard has got without room for them, or has not got rid of. */
static uint64_t overflow_of(const struct packing *packing, const struct bin *bin)
{
    uint64_t most = MAX(bin->room_bytes, packing->census->shards[bin - packing->bins].bytes);
    return bin->stays ? bin->bytes - MIN(bin->bytes, most) : bin->bytes;
}

/* Unless `can_move`, no slot of a leaving shard counts as placed. */
static void count_moves(const struct packing *packing, struct placement *placement, bool can_move)
{
    const struct census *census = packing->census;
    placement->largest_unplaced = SLOT_COUNT;
    placement->move_count = 0;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        uint16_t target = placement->targets[slot];
        ensure(target != LOOSE);
        placement->move_count += target != packing->owners[slot];
        if (target == NO_SHARD || !is_leaving(packing, slot)) continue;
        if (can_move && packing->bins[target].stays &&
            overflow_of(packing, &packing->bins[target]) == 0)
            continue;
        if (placement->largest_unplaced == SLOT_COUNT ||
            census_slot_bytes(census, slot) >
                census_slot_bytes(census, placement->largest_unplaced))
            placement->largest_unplaced = slot;
    }
}

static void place_all(struct packing *packing, const struct bin *begun, enum method method,
                      bool evens_counts)
{
    restore_bins(packing, begun);
    memcpy(packing->placement->targets, packing->owners, sizeof(packing->placement->targets));
    if (method < METHOD_SEARCH_LEAVING)
        place_large(packing, method == METHOD_GREEDY);
    else
        search_large(packing, method == METHOD_SEARCH_ALL);
    place_small(packing, evens_counts);
    struct placement *placement = packing->placement;
    count_moves(packing, placement, true);
    if (packing->goal == PLACE_FOR_BALANCE || placement->largest_unplaced < SLOT_COUNT) return;
    /* Only the search may make room with large slots. It keeps to its packing after each move,
     * while a greedy one may change, and send a slot back. */
    const struct slot_set *movable = method == METHOD_SEARCH_ALL ? NULL : &packing->small;
    if (!move_order_narrow(packing->census, placement->targets, movable))
        count_moves(packing, placement, false);
}

static int64_t free_bytes_of(const struct bin *bin)
{
    return (int64_t)bin->room_bytes - (int64_t)bin->fixed_bytes;
}

/* Returns how much more room each staying shard needs for all slots together. That includes what a
 * full shard has above its room, and the gap that the last small slot may leave. */
static int64_t find_mean_shortfall(const struct packing *packing)
{
    int64_t sum = 0, count = 0;
    BINS_EACH(packing, bin)
    {
        sum += (int64_t)bin->bytes - (bin->stays ? (int64_t)bin->room_bytes : 0);
        count += bin->stays;
    }
    ensure(count > 0);
    return sum / count + (int64_t)packing->small_bytes_max;
}

/* Returns an amount of room that is enough if each staying shard gets it: with it, no large slot
 * need move but those of the leaving shards. */
static uint64_t find_shortfall(struct packing *packing, const struct bin *begun)
{
    restore_bins(packing, begun);
    int64_t shortfall = MAX(find_mean_shortfall(packing), 0);
    for (size_t i = 0; i < packing->large_count; i++)
        packing->bins[packing->owners[packing->large[i].slot]].fixed_bytes +=
            packing->large[i].bytes;
    for (size_t i = 0; i < packing->large_count; i++) {
        if (!is_leaving(packing, packing->large[i].slot)) continue;
        struct bin *best = NULL;
        BINS_EACH(packing, bin)
        if (bin->stays && (best == NULL || free_bytes_of(bin) > free_bytes_of(best))) best = bin;
        ensure(best != NULL);
        best->fixed_bytes += packing->large[i].bytes;
        shortfall = MAX(shortfall, -free_bytes_of(best));
    }
    return (uint64_t)shortfall;
}

static bool are_counts_even(const struct packing *packing)
{
    unsigned least = SLOT_COUNT, most = 0;
    BINS_EACH(packing, bin)
    {
        if (!bin->stays) continue;
        least = MIN(least, bin->count);
        most = MAX(most, bin->count);
    }
    return most <= least + 1;
}

static bool has_empty_bin(const struct packing *packing)
{
    BINS_EACH(packing, bin) if (bin->stays && bin->count == 0) return true;
    return false;
}

/* A slot that displaces others needs room for those. Without it only some of the moves could be
 * made, and the next placement might undo them. */
static bool has_succeeded(const struct packing *packing, enum method method)
{
    BINS_EACH(packing, bin)
    if (method == METHOD_GREEDY && overflow_of(packing, bin) > 0) return false;
    return packing->placement->largest_unplaced == SLOT_COUNT;
}

/* Where sizes keep the numbers of slots from being equal, the quotas change a little with each
 * move. They are then evened out only after the loads, and only if that gains much. */
static void pack_for_scaling(struct packing *packing, const struct bin *begun, unsigned share)
{
    struct placement *placement = packing->placement;
    enum method method = METHOD_GREEDY;
    place_all(packing, begun, method, true);
    if (has_succeeded(packing, method) && are_counts_even(packing)) return;
    bool gains_much = placement->move_count > share / UNEVEN_COUNT_PART;
    place_all(packing, begun, method, false);
    /* The methods differ only in the large slots. */
    while (!has_succeeded(packing, method) && packing->large_count > 0 &&
           method < METHOD_SEARCH_ALL)
        place_all(packing, begun, ++method, false);
    if (placement->largest_unplaced < SLOT_COUNT)
        placement->missing_bytes = find_shortfall(packing, begun);
    else if (placement->move_count == 0 && (gains_much || has_empty_bin(packing)))
        place_all(packing, begun, method, true);
}

static void pack(struct packing *packing, uint64_t total_bytes, unsigned staying_count)
{
    sort_slots(packing, total_bytes, staying_count);
    set_limits(packing, find_level(packing, total_bytes));
    if (packing->goal == PLACE_FOR_BALANCE) fix_resting(packing);
    struct bin *begun = copy_bins(packing);
    if (packing->goal == PLACE_FOR_BALANCE)
        place_all(packing, begun, METHOD_GREEDY, false);
    else
        pack_for_scaling(packing, begun, packing->slot_count / staying_count);
    memory_free(begun);
    memory_free(packing->large);
}

struct placement *placement_create(struct census *census, enum placement_goal goal)
{
    struct placement *placement = memory_alloc_zero(sizeof(*placement));
    struct packing packing = { census, goal, census->input->metadata->owners, placement };
    memcpy(placement->targets, packing.owners, sizeof(placement->targets));
    ensure(census->shard_count < LOOSE);
    packing.bin_count = census->shard_count;
    packing.bins = memory_alloc_zero((packing.bin_count + 1) * sizeof(*packing.bins));
    uint64_t total_bytes = 0;
    unsigned staying_count = 0;
    SHARDS_EACH(census, shard)
    {
        if (!shard_is_used(shard)) continue;
        packing.bins[shard - census->shards] =
            (struct bin){ .stays = shard_stays(shard),
                          .capacity = shard_capacity(shard),
                          .room_bytes = shard_bytes_allowed(shard),
                          .bytes = shard->bytes,
                          .count = shard->slots };
        total_bytes += shard->bytes;
        packing.slot_count += shard->slots;
        staying_count += shard_stays(shard);
    }
    if (staying_count > 0)
        pack(&packing, total_bytes, staying_count);
    else
        count_moves(&packing, placement, false);
    memory_free(packing.bins);
    return placement;
}
