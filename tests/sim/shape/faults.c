/* Operator commands and faults that the simulator picks only if the cluster has a shape: a declared
 * number of shards and replicas. */
#include "sim/shape/faults.h"

#include "sim/world.h"

static unsigned data_node_count(const struct sim *sim)
{
    return sim->member_count - sim->options.witnesses;
}

/* Picks random numbers of shards and replicas to scale to. The result often has one shard. It
 * usually fits the available nodes, but sometimes needs more. */
static struct shape_size size_of(const struct sim *sim, const struct fault *fault)
{
    unsigned replicas = fault->mask % 3 != 0 ? sim->options.replicas : fault->mask / 3 % 3;
    unsigned most = MAX(data_node_count(sim) / (1 + replicas), 1) + (fault->mask / 9 % 8 == 0);
    unsigned shards = fault->number == 1 ? most : 1 + (unsigned)(fault->mask / 72 % most);
    return (struct shape_size){ (uint16_t)shards, (uint16_t)replicas };
}

void fault_scale(struct sim *sim, const struct fault *fault)
{
    struct shape_size size = size_of(sim, fault);
    sim_scale(sim, fault->a, size.shards, fault->b % 3 == 0 ? -1 : size.replicas);
}

/* Changes the nodes' options for the numbers of shards and replicas. In a real cluster this takes a
 * restart of each node. */
void fault_raise_options(struct sim *sim, const struct fault *fault)
{
    struct shape_size size = size_of(sim, fault);
    if (!sim->options.by_formation || group_in_force(sim) == NULL) return;
    for (uint32_t i = 0; i < sim->member_count; i++)
        if (i != fault->b) sim_set_shape_options(sim, i, size.shards, size.replicas);
}

static void order_about_a(struct sim *sim, const struct fault *fault, enum cluster_order_type type)
{
    sim_order(sim, fault->b, &(struct cluster_order){ .type = type, .id = sim_id(sim, fault->a) },
              NULL);
}

void fault_drain(struct sim *sim, const struct fault *fault)
{
    order_about_a(sim, fault, ORDER_DRAIN);
}

void fault_undrain(struct sim *sim, const struct fault *fault)
{
    if (fault->number % 2) order_about_a(sim, fault, ORDER_UNDRAIN);
}

static unsigned first_of(const struct fault *fault)
{
    return (unsigned)(fault->mask % SLOT_COUNT);
}

static unsigned last_of(const struct fault *fault)
{
    unsigned count = fault->number == 1 ? 0 : (unsigned)((fault->mask >> 16) % 5000);
    return MIN(first_of(fault) + count, SLOT_COUNT - 1);
}

void fault_pin(struct sim *sim, const struct fault *fault)
{
    sim_order_range(sim, fault->a, ORDER_PIN, first_of(fault), last_of(fault));
}

void fault_unpin(struct sim *sim, const struct fault *fault)
{
    if (fault->b % 2) sim_order_range(sim, fault->b, ORDER_UNPIN, first_of(fault), last_of(fault));
}

void fault_pause_plan(struct sim *sim, const struct fault *fault)
{
    sim_pause_plan(sim, fault->a, fault->number % 2 ? PAUSE_FOR_EVER : 1 + fault->mask % 20);
}

void fault_resume_plan(struct sim *sim, const struct fault *fault)
{
    if (fault->number % 2) sim_pause_plan(sim, fault->b, 0);
}

/* Sets the memory use of a range of slots to between 0 and 10 times the default. For a single slot
 * the factor is a thousand times larger. Half of the time, that range gets traffic too. */
void fault_skew(struct sim *sim, const struct fault *fault)
{
    uint64_t times = (fault->mask >> 32) % 11 * (fault->number == 1 ? 1000 : 1);
    load_set_slot_bytes(sim, first_of(fault), last_of(fault), times * SLOT_BYTES);
    if (fault->mask >> 48 & 1)
        load_add_traffic(sim, first_of(fault), last_of(fault),
                         20000 * (1 + (fault->mask >> 49) % 8));
}

/* Sets a memory limit that fits between a tenth and all of the slots, at their initial size. */
void fault_limit_memory(struct sim *sim, const struct fault *fault)
{
    uint64_t bytes = BASE_BYTES + (uint64_t)SLOT_COUNT * SLOT_BYTES * (1 + fault->mask % 10) / 10;
    for (uint32_t i = 0; i < sim->member_count; i++)
        if (i == fault->a || fault->number == 1) load_set_limit(sim, &sim->nodes[i], bytes);
}

void fault_lose_zone(struct sim *sim, const struct fault *fault)
{
    unsigned zones = sim->options.zones > 0 ? sim->options.zones : 3;
    for (uint32_t i = fault->a % zones; i < sim->member_count; i += zones) sim_power_off(sim, i);
}
