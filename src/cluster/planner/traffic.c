/* Evens out the CPU time of the shards, within the limits of memory.
 *
 * It acts on a busy shard whose excess has lasted, and each move leaves both its shards less busy
 * than the first was. A target may get a little fuller than the others. The next placement then
 * gives quiet slots away in exchange. */
#include "cluster/planner/internal.h"

#include <stdlib.h>

/* How far a shard must be above the mean, and above its busiest slot: at rest, and while slots
 * move. A move must gain the third. */
#define BEGIN_PERCENT 20
#define GO_ON_PERCENT 10
#define GAIN_PERCENT  4
/* The busiest slots lie apart, so each of them adds two ranges to the slot map. */
#define MOVED_SLOTS_MAX 256
#define TARGETS_MAX     4

struct busy_slot {
    uint32_t cpu_us_per_s;
    unsigned slot;
};

struct busy_shard {
    struct census_shard *shard;
    uint64_t level_us_per_s; /* it need not become less busy */
    struct busy_slot *slots; /* owned; those that may move, the busiest first */
    size_t count;
};

static int compare_busy(const void *first, const void *second)
{
    const struct busy_slot *a = first, *b = second;
    if (a->cpu_us_per_s != b->cpu_us_per_s) return a->cpu_us_per_s > b->cpu_us_per_s ? -1 : 1;
    return a->slot > b->slot ? -1 : 1;
}

static void list_slots(const struct census *census, struct busy_shard *source)
{
    source->slots = memory_alloc(source->shard->slots * sizeof(*source->slots));
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        uint32_t cpu = census_slot_cpu(census, slot);
        if (cpu == 0 || census->input->metadata->owners[slot] != source->shard - census->shards)
            continue;
        source->level_us_per_s = MAX(source->level_us_per_s, cpu);
        if (!slot_is_pinned(census, slot) && !slot_set_has(&census->shape->resting, slot))
            source->slots[source->count++] = (struct busy_slot){ cpu, slot };
    }
    qsort(source->slots, source->count, sizeof(*source->slots), compare_busy);
}

/* Takes the busiest slots that bring neither shard past the other. Until it has one, it also takes
 * a slot that makes the target the busier, if that still gains enough. */
static bool try_target(struct census *census, const struct busy_shard *source,
                       struct census_shard *target, uint64_t mean)
{
    uint64_t busy = source->shard->cpu_us_per_s, gap = busy - target->cpu_us_per_s;
    uint64_t gain_min = busy * GAIN_PERCENT / 100, cpu = 0, bytes = 0;
    uint64_t wanted = MIN(MIN(busy - source->level_us_per_s, gap / 2),
                          MAX(mean, source->level_us_per_s) - target->cpu_us_per_s);
    uint64_t room =
        MIN(shard_room(target), target->bytes_max - MIN(target->bytes_max, target->bytes));
    struct slot_set slots = { { 0 } };
    unsigned left = MIN(source->shard->slots - 1, MOVED_SLOTS_MAX);
    for (unsigned pass = 0; pass < 2 && cpu < gain_min; pass++) {
        for (size_t i = 0; i < source->count && left > 0 && (pass == 0 || cpu < gain_min); i++) {
            struct busy_slot slot = source->slots[pass == 0 ? i : source->count - 1 - i];
            uint64_t size = census_slot_bytes(census, slot.slot);
            uint64_t most = pass == 0 ? wanted : gap - MIN(gap, 2 * gain_min);
            if (cpu + slot.cpu_us_per_s > most || slot_set_has(&slots, slot.slot)) continue;
            if (bytes + size > (cpu == 0 ? room : MIN(room, MOVE_BYTES_MAX))) continue;
            slot_set_add(&slots, slot.slot);
            cpu += slot.cpu_us_per_s;
            bytes += size;
            left--;
        }
    }
    if (cpu < gain_min) return false;
    census->plan->has_uneven_traffic = true;
    if (!census->input->has_traffic_lasted || !census->shape->rebalances) return true;
    struct plan_step *step =
        step_add(census, STEP_MOVE_SLOTS, REASON_TRAFFIC, source->shard->primary, target->primary);
    ensure(step != NULL);
    step->slots = slots;
    step->bytes = bytes;
    return true;
}

/* Returns the least busy shard that comes after `after` in that order, and may take slots. */
static struct census_shard *find_target(struct census *census, const struct census_shard *source,
                                        const struct census_shard *after)
{
    struct census_shard *best = NULL;
    SHARDS_EACH(census, shard)
    {
        if (shard->slots == 0 || shard->is_taken || shard->copies < census->least) continue;
        if (after != NULL &&
            (shard->cpu_us_per_s != after->cpu_us_per_s ? shard->cpu_us_per_s < after->cpu_us_per_s
                                                        : shard <= after))
            continue;
        if (!in_sync_set_allows_move(census->input->metadata, source->entry, shard->entry))
            continue;
        if (best == NULL || shard->cpu_us_per_s < best->cpu_us_per_s) best = shard;
    }
    return best;
}

static void relieve(struct census *census, struct census_shard *shard, uint64_t mean)
{
    struct busy_shard source = { shard, mean };
    list_slots(census, &source);
    unsigned percent = slot_set_is_empty(&census->shape->resting) ? BEGIN_PERCENT : GO_ON_PERCENT;
    bool is_over = shard->cpu_us_per_s > source.level_us_per_s * (100 + percent) / 100;
    bool can_move = false;
    struct census_shard *target = NULL;
    for (unsigned i = 0; is_over && !can_move && i < TARGETS_MAX; i++) {
        target = find_target(census, shard, target);
        if (target == NULL || target->cpu_us_per_s >= mean) break;
        can_move = try_target(census, &source, target, mean);
    }
    memory_free(source.slots);
    if (!is_over || shard->is_taken) return;
    plan_note(census, "node %.40s takes %u %% of a core, and the mean is %u %%; %s",
              ID_OF(shard->primary), (unsigned)(shard->cpu_us_per_s / 10000),
              (unsigned)(mean / 10000),
              !can_move ? "its busy slots are pinned, have just moved, or find no free memory"
              : census->shape->rebalances ? "slots will move if that lasts"
                                          : "cluster-rebalance would move slots");
}

void traffic_balance(struct census *census)
{
    uint64_t total = 0, count = 0, below = UINT64_MAX;
    SHARDS_EACH(census, shard)
    {
        total += shard->cpu_us_per_s;
        count += shard->slots > 0;
    }
    ensure(count > 0);
    /* The busiest shards come first. One that a hot slot keeps busy must not hold up the next. */
    for (unsigned i = 0; i < TARGETS_MAX && !steps_are_full(census); i++) {
        struct census_shard *busiest = NULL;
        SHARDS_EACH(census, shard)
        {
            if (shard->is_taken || shard->cpu_us_per_s >= below) continue;
            if (busiest == NULL || shard->cpu_us_per_s > busiest->cpu_us_per_s) busiest = shard;
        }
        if (busiest == NULL || busiest->cpu_us_per_s < MAX(BUSY_US_PER_S, total / count)) return;
        below = busiest->cpu_us_per_s;
        relieve(census, busiest, total / count);
    }
}
