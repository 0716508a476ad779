/* Places the slots of a backup on empty shards (restore_placement.h).
 *
 * Large slots are placed first, the largest first, each where it leaves its shard least full, or
 * else where a search finds room for all. The small ones then level the shards out. They stay with
 * their owner as far as they can, and move in runs, so that a shard ends with few ranges. */
#include "tools/cluster/restore_placement.h"

#include "base/bin_packing.h"
#include "base/memory.h"
#include "base/units.h"
#include <stdlib.h>

/* A slot is large above this fraction of an even share, unless it is near the average of slots. */
#define LARGE_PER_SHARE   64
#define LARGE_PER_AVERAGE 4
#define LEVEL_STEPS       40 /* of a bisection: to within a byte in a terabyte */

struct placing_shard {
    uint64_t load, quota;
    bool is_giving; /* it has reached its quota with slots of its own */
};

struct placing {
    const struct placement_input *input;
    uint16_t *owners; /* borrowed; the result */
    struct slot_bitmap placed;
    struct placing_shard *shards; /* owned */
};

struct ranked {
    uint64_t bytes;
    size_t index;
};

static int largest_first(const void *left, const void *right)
{
    const struct ranked *a = left, *b = right;
    if (a->bytes != b->bytes) return a->bytes > b->bytes ? -1 : 1;
    return (a->index > b->index) - (a->index < b->index);
}

static void place(struct placing *placing, size_t slot, size_t shard)
{
    placing->owners[slot] = (uint16_t)shard;
    placing->shards[shard].load += placing->input->sizes[slot];
    slot_set_add(&placing->placed, slot);
}

/* Starts anew, with only the slots that stay: the fixed ones, and each shard's smallest. */
static void place_fixed(struct placing *placing)
{
    const struct placement_input *input = placing->input;
    placing->placed = (struct slot_bitmap){ 0 };
    for (size_t shard = 0; shard < input->shard_count; shard++) {
        size_t smallest = SLOT_COUNT;
        placing->shards[shard] = (struct placing_shard){ 0 };
        for (size_t slot = 0; slot < SLOT_COUNT; slot++) {
            if (input->owners[slot] != shard) continue;
            if (slot_set_has(&input->fixed, slot))
                place(placing, slot, shard);
            else if (smallest == SLOT_COUNT || input->sizes[slot] < input->sizes[smallest])
                smallest = slot;
        }
        if (smallest < SLOT_COUNT) place(placing, smallest, shard);
    }
}

static bool fits(const struct placing *placing)
{
    for (size_t shard = 0; shard < placing->input->shard_count; shard++)
        if (placing->shards[shard].load > placing->input->rooms[shard]) return false;
    return true;
}

/* ---- filling evenly ---- */

static double fullness_with(const struct placing *placing, size_t shard, size_t slot)
{
    return (double)(placing->shards[shard].load + placing->input->sizes[slot]) /
           (double)MAX(placing->input->rooms[shard], 1);
}

static void place_on_least_full(struct placing *placing, size_t slot)
{
    size_t best = placing->input->owners[slot];
    for (size_t shard = 0; shard < placing->input->shard_count; shard++)
        if (fullness_with(placing, shard, slot) < fullness_with(placing, best, slot)) best = shard;
    place(placing, slot, best);
}

static bool search_large(struct placing *placing, const struct ranked *large, size_t count)
{
    const struct placement_input *input = placing->input;
    if (!fits(placing)) return false;
    uint64_t *rooms = memory_alloc(input->shard_count * sizeof(*rooms));
    for (size_t shard = 0; shard < input->shard_count; shard++)
        rooms[shard] = input->rooms[shard] - placing->shards[shard].load;
    struct bin_item *items = memory_alloc((count + 1) * sizeof(*items));
    for (size_t i = 0; i < count; i++)
        items[i] = (struct bin_item){ large[i].bytes, input->owners[large[i].index] };
    bool is_found =
        bin_packing_search(&(struct bin_packing){ items, count, rooms, input->shard_count });
    for (size_t i = 0; is_found && i < count; i++) place(placing, large[i].index, items[i].bin);
    memory_free(items);
    memory_free(rooms);
    return is_found;
}

static void place_large(struct placing *placing, uint64_t total, bool searches)
{
    const struct placement_input *input = placing->input;
    uint64_t small_max =
        MAX(total / input->shard_count / LARGE_PER_SHARE, total / SLOT_COUNT * LARGE_PER_AVERAGE);
    struct ranked *large = memory_alloc(SLOT_COUNT * sizeof(*large));
    size_t count = 0;
    for (size_t slot = 0; slot < SLOT_COUNT; slot++)
        if (input->sizes[slot] > small_max && !slot_set_has(&placing->placed, slot))
            large[count++] = (struct ranked){ input->sizes[slot], slot };
    qsort(large, count, sizeof(*large), largest_first);
    if (!searches || !search_large(placing, large, count))
        for (size_t i = 0; i < count; i++) place_on_least_full(placing, large[i].index);
    memory_free(large);
}

/* Gives each shard the quota that fills it to `level` of its room. Returns their sum. */
static uint64_t set_quotas(struct placing *placing, double level)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < placing->input->shard_count; i++) {
        struct placing_shard *shard = &placing->shards[i];
        shard->quota = MAX(shard->load, (uint64_t)(level * (double)placing->input->rooms[i]));
        sum += shard->quota;
    }
    return sum;
}

static bool has_quota_for(const struct placing *placing, size_t shard, size_t slot)
{
    const struct placing_shard *at = &placing->shards[shard];
    return !at->is_giving && at->load + placing->input->sizes[slot] <= at->quota;
}

static void place_small(struct placing *placing, uint64_t total)
{
    const struct placement_input *input = placing->input;
    double low = 0, high = 1;
    for (int i = 0; i < LEVEL_STEPS; i++) {
        double level = (low + high) / 2;
        *(set_quotas(placing, level) < total ? &low : &high) = level;
    }
    (void)set_quotas(placing, high);
    for (size_t slot = 0; slot < SLOT_COUNT; slot++) {
        if (slot_set_has(&placing->placed, slot)) continue;
        if (has_quota_for(placing, input->owners[slot], slot))
            place(placing, slot, input->owners[slot]);
        else
            placing->shards[input->owners[slot]].is_giving = true;
    }
    for (size_t slot = 0, taker = 0; slot < SLOT_COUNT; slot++) {
        if (slot_set_has(&placing->placed, slot)) continue;
        while (taker < input->shard_count && !has_quota_for(placing, taker, slot)) taker++;
        if (taker < input->shard_count)
            place(placing, slot, taker);
        else if (input->sizes[slot] == 0) /* it follows its neighbour, to keep the range whole */
            place(placing, slot, slot > 0 ? placing->owners[slot - 1] : input->owners[slot]);
        else
            place_on_least_full(placing, slot);
    }
}

static bool fill_evenly(struct placing *placing, bool searches)
{
    uint64_t total = 0;
    for (size_t slot = 0; slot < SLOT_COUNT; slot++) total += placing->input->sizes[slot];
    place_fixed(placing);
    place_large(placing, total, searches);
    place_small(placing, total);
    return fits(placing);
}

/* ---- the backup's own division ---- */

/* Gives the largest part to the largest shard, and so on. Placing large slots one by one can miss a
 * tight fit, but the machines that held the backup hold it again this way. */
static bool follow_parts(struct placing *placing)
{
    const struct placement_input *input = placing->input;
    size_t count = input->shard_count;
    for (size_t slot = 0; slot < SLOT_COUNT; slot++)
        if (input->parts[slot] != PLACEMENT_NO_PART && input->parts[slot] >= count) return false;
    struct ranked *parts = memory_alloc(2 * count * sizeof(*parts)), *shards = parts + count;
    size_t *shard_of_part = memory_alloc(count * sizeof(*shard_of_part));
    for (size_t i = 0; i < count; i++) {
        parts[i] = (struct ranked){ 0, i };
        shards[i] = (struct ranked){ input->rooms[i], i };
    }
    for (size_t slot = 0; slot < SLOT_COUNT; slot++)
        if (input->parts[slot] != PLACEMENT_NO_PART)
            parts[input->parts[slot]].bytes += input->sizes[slot];
    qsort(parts, count, sizeof(*parts), largest_first);
    qsort(shards, count, sizeof(*shards), largest_first);
    for (size_t i = 0; i < count; i++) shard_of_part[parts[i].index] = shards[i].index;
    place_fixed(placing);
    for (size_t slot = 0; slot < SLOT_COUNT; slot++) {
        if (slot_set_has(&placing->placed, slot)) continue;
        uint16_t part = input->parts[slot];
        place(placing, slot, part == PLACEMENT_NO_PART ? input->owners[slot] : shard_of_part[part]);
    }
    memory_free(shard_of_part);
    memory_free(parts);
    return fits(placing);
}

bool placement_find(const struct placement_input *input, uint16_t owners[SLOT_COUNT])
{
    struct placing placing = { .input = input };
    placing.owners = owners;
    placing.shards = memory_alloc(input->shard_count * sizeof(*placing.shards));
    bool is_found =
        fill_evenly(&placing, false) || follow_parts(&placing) || fill_evenly(&placing, true);
    memory_free(placing.shards);
    return is_found;
}
