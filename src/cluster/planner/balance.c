/* Balance: when the loads of the shards are evened out, and which slots are too hot for that.
 *
 * No move raises the greatest load, and a slot that has moved stays for a while. So slots do not
 * move back and forth, even where the estimates swing. */
#include "cluster/planner/placement.h"

/* A slot is never called too large with fewer bytes. */
#define HOT_BYTES_MIN ((uint64_t)256 << 10)

struct totals {
    unsigned shards;
    uint64_t bytes, cpu_us_per_s;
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
        totals->cpu_us_per_s += shard->cpu_us_per_s;
    }
    return totals->shards > 1;
}

static void note_hot(struct census *census, unsigned slot, const char *verb, uint64_t percent,
                     const char *whole)
{
    const struct census_shard *shard = &census->shards[census->input->metadata->owners[slot]];
    const struct member_load *load = &shard->primary->facts->load;
    const struct slot_name *name =
        load->busiest.slot == slot && load->busiest.size > 0 ? &load->busiest : &load->largest;
    struct plan *plan = census->plan;
    slot_set_add(&plan->hot, slot);
    if (name->slot == slot && plan->note_count < PLAN_NOTES_MAX)
        plan->note_names[plan->note_count] = *name;
    plan_note(census, "slot %u is hot, and moving it would not help: it %s %u %% of all %s", slot,
              verb, (unsigned)percent, whole);
}

/* Finds the slots that each have more data or traffic than an average shard. Such a slot overloads
 * whichever shard has it. */
void balance_find_hot_slots(struct census *census)
{
    struct totals totals;
    if (!sum_up(census, &totals)) return;
    uint64_t bytes_max = MAX(totals.bytes / totals.shards, HOT_BYTES_MIN);
    uint64_t cpu_max = totals.cpu_us_per_s / totals.shards;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        uint16_t owner = census->input->metadata->owners[slot];
        if (owner == NO_SHARD) continue;
        uint64_t bytes = census_slot_bytes(census, slot), cpu = census_slot_cpu(census, slot);
        if (bytes > bytes_max) note_hot(census, slot, "holds", bytes * 100 / totals.bytes, "data");
        if (cpu > cpu_max && census->shards[owner].cpu_us_per_s >= BUSY_US_PER_S)
            note_hot(census, slot, "takes", cpu * 100 / totals.cpu_us_per_s, "CPU time");
    }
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

static void note_overload(struct census *census)
{
    SHARDS_EACH(census, shard)
    {
        if (shard->slots == 0 || shard->bytes <= shard->bytes_max + HOT_BYTES_MIN) continue;
        plan_note(census,
                  "node %.40s holds more than its share, but its slots are pinned, recently moved "
                  "or too large for the other shards",
                  ID_OF(shard->primary));
        return;
    }
}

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
    struct placement *placement = placement_create(census, PLACE_FOR_BALANCE);
    slots_balance(census, placement);
    memory_free(placement);
    if (census->plan->step_count > 0) return;
    note_overload(census);
    traffic_balance(census);
}
