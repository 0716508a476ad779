/* Simulates the nodes' memory use. Each slot has a size. A node uses the total size of the slots
 * that it believes its shard owns, and of the slots that it imports. */
#include "sim/world.h"

#include <math.h>
#include <stdlib.h>

#define PLENTY_BYTES ((uint64_t)1 << 40)

uint64_t load_slot_bytes(const struct sim *sim, unsigned slot)
{
    return sim->shape.slot_bytes != NULL ? sim->shape.slot_bytes[slot] : SLOT_BYTES;
}

uint64_t load_set_bytes(const struct sim *sim, const struct slot_set *slots)
{
    uint64_t bytes = 0;
    unsigned next = 0, first, last;
    while (slot_set_next_range(slots, &next, &first, &last))
        for (unsigned slot = first; slot <= last; slot++) bytes += load_slot_bytes(sim, slot);
    return bytes;
}

/* Records when the load changed. A change before the first measurement is ignored, because it
 * cannot mislead the planner. */
static void note_change(struct sim *sim)
{
    if (sim->shape.has_measured) sim->shape.load_changed_us = sim->now_us;
}

void load_set_slot_bytes(struct sim *sim, unsigned first, unsigned last, uint64_t bytes)
{
    ensure(first <= last && last < SLOT_COUNT);
    if (sim->shape.slot_bytes == NULL) {
        sim->shape.slot_bytes = memory_alloc(SLOT_COUNT * sizeof(uint64_t));
        for (unsigned slot = 0; slot < SLOT_COUNT; slot++) sim->shape.slot_bytes[slot] = SLOT_BYTES;
    }
    for (unsigned slot = first; slot <= last; slot++) sim->shape.slot_bytes[slot] = bytes;
    note_change(sim);
    sim->shape.was_hindered |= sim->shape.has_measured;
}

bool load_is_uniform(const struct sim *sim)
{
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (sim->nodes[i].shape.limit_bytes != 0) return false;
    for (unsigned slot = 1; slot < SLOT_COUNT; slot++)
        if (load_slot_bytes(sim, slot) != load_slot_bytes(sim, 0)) return false;
    return true;
}

void load_add_traffic(struct sim *sim, unsigned first, unsigned last, uint32_t us_per_s)
{
    ensure(first <= last && last < SLOT_COUNT);
    if (sim->shape.slot_cpu == NULL)
        sim->shape.slot_cpu = memory_alloc_zero(SLOT_COUNT * sizeof(uint32_t));
    for (unsigned rank = 1; rank <= 100; rank++)
        sim->shape.slot_cpu[first + rank * 7919 % (last - first + 1)] += us_per_s / rank;
}

static int by_size(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a, right = *(const uint64_t *)b;
    return (left < right) - (left > right);
}

double load_of_greedy_packing(const struct sim *sim, const uint64_t *capacities, size_t count)
{
    uint64_t *sizes = memory_alloc(SLOT_COUNT * sizeof(*sizes));
    double *loads = memory_alloc_zero(count * sizeof(*loads)), greatest = 0;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) sizes[slot] = load_slot_bytes(sim, slot);
    qsort(sizes, SLOT_COUNT, sizeof(*sizes), by_size);
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        size_t best = 0;
        double best_load = INFINITY;
        for (size_t i = 0; i < count; i++) {
            double load = loads[i] + (double)sizes[slot] / (double)capacities[i];
            if (load >= best_load) continue;
            best = i;
            best_load = load;
        }
        loads[best] = best_load;
        greatest = MAX(greatest, best_load);
    }
    memory_free(loads);
    memory_free(sizes);
    return greatest;
}

uint64_t load_capacity(const struct sim *sim, const struct metadata *metadata, size_t shard)
{
    uint64_t limit = PLENTY_BYTES;
    for (size_t i = 0; i < metadata->member_count; i++) {
        const struct sim_node *node = sim_find_node(sim, &metadata->members[i].identity.node);
        if (metadata->members[i].shard == shard && node != NULL && node->core != NULL)
            limit = MIN(limit, load_limit_bytes(node));
    }
    ensure(limit > BASE_BYTES);
    return limit - BASE_BYTES;
}

void load_set_limit(struct sim *sim, struct sim_node *node, uint64_t bytes)
{
    if (node->shape.limit_bytes != bytes) note_change(sim);
    node->shape.limit_bytes = bytes;
    sim->shape.was_hindered |= bytes != 0;
}

uint64_t load_used_bytes(const struct sim *sim, const struct sim_node *node)
{
    const int16_t *owners = cluster_slot_owners(node->core);
    ptrdiff_t primary = MAX(cluster_peer_primary(node->core, 0), 0);
    const struct sim_import *import = &node->shape.import;
    uint64_t bytes = BASE_BYTES;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        bool is_imported = import->state != IMPORT_NONE && slot_set_has(&import->slots, slot);
        if (owners[slot] == primary || is_imported) bytes += load_slot_bytes(sim, slot);
    }
    return bytes;
}

uint64_t load_limit_bytes(const struct sim_node *node)
{
    return node->shape.limit_bytes != 0 ? node->shape.limit_bytes : PLENTY_BYTES;
}

struct cluster_load load_measure(struct sim *sim, const struct sim_node *node, uint64_t *slot_bytes)
{
    const int16_t *owners = cluster_slot_owners(node->core);
    sim->shape.has_measured = true;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        slot_bytes[slot] = owners[slot] == 0 ? load_slot_bytes(sim, slot) : 0;
    return (struct cluster_load){ .used_bytes = load_used_bytes(sim, node),
                                  .limit_bytes = load_limit_bytes(node),
                                  .slot_bytes = node->data.follows_ip == NOBODY ? slot_bytes : NULL,
                                  .slot_cpu = sim->shape.slot_cpu };
}
