/* Checks a cluster that has reached its wanted numbers of shards and replicas. The checks use the
 * leader's metadata and what the nodes do, not what the planner says. */
#include "sim/world.h"

#include <stdarg.h>
#include <stdio.h>

/* The planner ignores an excess below this size, as noise. */
#define UNEVEN_BYTES (384 * KIB)

__attribute__((format(printf, 2, 3))) static bool complain(struct sim *sim, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(sim->complaint, sizeof(sim->complaint), format, arguments);
    va_end(arguments);
    return false;
}

const struct metadata *shape_leaders_metadata(struct sim *sim)
{
    unsigned leader = sim_leader(sim);
    struct group_view view = { 0 };
    if (leader != NOBODY) cluster_group_view(sim_core(sim, leader), &view);
    return view.mode == MODE_CONSENSUS ? view.metadata : NULL;
}

bool shape_member_runs(const struct sim *sim, const struct metadata_member *member)
{
    const struct sim_node *node = sim_find_node(sim, &member->identity.node);
    return node != NULL && node->core != NULL;
}

/* Counts the shard's running members in `zone`, or in all zones if that is NULL. */
static unsigned count_members(const struct sim *sim, const struct metadata *metadata, size_t shard,
                              const char *zone)
{
    unsigned count = 0;
    for (size_t i = 0; i < metadata->member_count; i++) {
        const struct metadata_member *member = &metadata->members[i];
        if (member->shard != shard || !shape_member_runs(sim, member)) continue;
        const char *its = sim_find_node(sim, &member->identity.node)->options.zone;
        count += zone == NULL || strcmp(its, zone) == 0;
    }
    return count;
}

/* Whether the member shares its zone with another node of its shard, while a spare runs in a zone
 * that the shard lacks. Spares with a member name do not count, since placement by name takes
 * precedence over zones. */
static bool could_be_spread(const struct sim *sim, const struct metadata *metadata,
                            const struct metadata_member *member, const char *zone)
{
    if (zone[0] == 0 || count_members(sim, metadata, member->shard, zone) == 1) return false;
    for (size_t i = 0; i < metadata->member_count; i++) {
        const struct metadata_member *spare = &metadata->members[i];
        if (spare->shard == NO_SHARD || spare->is_draining || spare->name[0] != 0) continue;
        if (!shape_member_runs(sim, spare)) continue;
        if (metadata_shard_has_slots(metadata, &metadata->shards[spare->shard])) continue;
        const char *its = sim_find_node(sim, &spare->identity.node)->options.zone;
        if (count_members(sim, metadata, member->shard, its) == 0) return true;
    }
    return false;
}

/* Whether a running spare has a lower member name than `node`. Names rise with the nodes'
 * indexes. */
static bool has_lower_spare(const struct sim *sim, const struct metadata *metadata,
                            const struct sim_node *node)
{
    for (uint32_t i = 0; i < node->index && sim->options.has_names; i++) {
        const struct metadata_member *spare = metadata_find_member(metadata, &sim->nodes[i].id);
        if (spare == NULL || spare->shard == NO_SHARD || spare->is_draining) continue;
        if (!shape_member_runs(sim, spare)) continue;
        if (!metadata_shard_has_slots(metadata, &metadata->shards[spare->shard])) return true;
    }
    return false;
}

static bool is_in_place(struct sim *sim, const struct metadata *metadata,
                        const struct metadata_member *member)
{
    const struct metadata_shard *shard = &metadata->shards[member->shard];
    const struct sim_node *node = sim_find_node(sim, &member->identity.node);
    const struct sim_node *primary = sim_find_node(sim, &shard->primary.node);
    ensure(node != NULL);
    if (shard->mark != MARK_NONE)
        return complain(sim, "the shard of node %u is marked", node->index);
    if (!metadata_shard_has_slots(metadata, shard)) return true;
    if (member->is_draining) return complain(sim, "node %u is not drained", node->index);
    unsigned replicas = count_members(sim, metadata, member->shard, NULL) - 1;
    if (replicas != metadata->shape.wanted.replicas)
        return complain(sim, "the shard of node %u has %u replicas", node->index, replicas);
    bool follows = primary != NULL && node->data.follows == primary->index &&
                   node->data.stream == STREAM_FLOWING;
    if (node != primary && !follows) return complain(sim, "node %u is not in sync", node->index);
    if (has_lower_spare(sim, metadata, node))
        return complain(sim, "a spare has a lower name than node %u", node->index);
    if (could_be_spread(sim, metadata, member, node->options.zone))
        return complain(sim, "node %u shares its zone, though a spare would not", node->index);
    return true;
}

bool sim_is_in_shape(struct sim *sim)
{
    const struct metadata *metadata = shape_leaders_metadata(sim);
    if (metadata == NULL) return complain(sim, "there is no leader");
    unsigned shards = 0;
    for (size_t i = 0; i < metadata->shard_count; i++)
        shards += metadata_shard_has_slots(metadata, &metadata->shards[i]);
    if (shards != metadata->shape.wanted.shards)
        return complain(sim, "%u shards of %u", shards, metadata->shape.wanted.shards);
    for (size_t i = 0; i < metadata->member_count; i++) {
        const struct metadata_member *member = &metadata->members[i];
        if (member->shard == NO_SHARD || !shape_member_runs(sim, member)) continue;
        if (!is_in_place(sim, metadata, member)) return false;
    }
    return sim_is_healthy(sim);
}

struct share {
    unsigned slots;
    uint64_t bytes;
};

static struct share share_of(const struct sim *sim, const struct metadata *metadata, size_t shard)
{
    struct share share = { 0 };
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        if (shard != NO_SHARD && metadata->owners[slot] != shard) continue;
        share.slots++;
        share.bytes += load_slot_bytes(sim, slot);
    }
    return share;
}

unsigned shape_count_primaries_at(struct sim *sim, const char *ip)
{
    unsigned count = 0;
    for (uint32_t i = 0; i < sim->member_count; i++)
        count += sim_is_primary(sim, i) && strcmp(sim->nodes[i].ip, ip) == 0;
    return count;
}

bool sim_are_primaries_spread(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->member_count; i++) {
        const struct sim_node *replica = &sim->nodes[i];
        if (replica->core == NULL || replica->data.follows == NOBODY) continue;
        const struct sim_node *primary = &sim->nodes[replica->data.follows];
        if (shape_count_primaries_at(sim, primary->ip) >=
            shape_count_primaries_at(sim, replica->ip) + 2)
            return complain(sim, "node %u should take over from node %u", i, primary->index);
    }
    return true;
}

/* Returns the greatest load of a greedy packing into the shards that have slots. */
static double find_level(const struct sim *sim, const struct metadata *metadata)
{
    uint64_t *capacities = memory_alloc(metadata->shard_count * sizeof(*capacities));
    size_t count = 0;
    for (size_t i = 0; i < metadata->shard_count; i++)
        if (metadata_shard_has_slots(metadata, &metadata->shards[i]))
            capacities[count++] = load_capacity(sim, metadata, i);
    double level = load_of_greedy_packing(sim, capacities, count);
    memory_free(capacities);
    return level;
}

/* With cluster-rebalance the loads must be even. Otherwise scaling must have left them so, and
 * where all slots and machines are alike, with equal numbers of slots. */
bool sim_is_even(struct sim *sim)
{
    const struct metadata *metadata = shape_leaders_metadata(sim);
    if (metadata == NULL) return complain(sim, "there is no leader");
    unsigned shards = metadata->shape.wanted.shards;
    ensure(shards > 0);
    struct share all = share_of(sim, metadata, NO_SHARD);
    bool counts_slots = !sim->options.rebalances && load_is_uniform(sim);
    double level = counts_slots ? 0 : find_level(sim, metadata);
    for (size_t i = 0; i < metadata->shard_count; i++) {
        struct share share = share_of(sim, metadata, i);
        double most = 1.1 * level * (double)load_capacity(sim, metadata, i) + UNEVEN_BYTES;
        bool is_even =
            counts_slots ? share.slots - SLOT_COUNT / shards <= 1 : (double)share.bytes <= most;
        if (share.slots == 0 || is_even) continue;
        if (sim->options.rebalances || !exempt_if(EXEMPT_HINDERED_PLAN, sim->shape.was_hindered))
            return complain(sim, "one of %u shards has %u slots with %llu of %llu bytes", shards,
                            share.slots, (unsigned long long)share.bytes,
                            (unsigned long long)all.bytes);
    }
    return true;
}

bool sim_would_shape_fit(struct sim *sim)
{
    const struct metadata *metadata = shape_leaders_metadata(sim);
    uint64_t limit = UINT64_MAX, *capacities = memory_alloc(sim->node_count * sizeof(*capacities));
    for (uint32_t i = 0; i < sim->member_count; i++)
        limit = MIN(limit, load_limit_bytes(&sim->nodes[i]));
    size_t count = MIN(metadata->shape.wanted.shards, sim->node_count);
    for (size_t i = 0; i < count; i++) capacities[i] = limit - limit / 10 - BASE_BYTES;
    bool fits = load_of_greedy_packing(sim, capacities, count) < 0.99;
    memory_free(capacities);
    return fits;
}
