/* Faults and operator commands that the simulator picks only in runs with consensus mode. */
#include "sim/group/faults.h"

#include "cluster/codec/eir_messages.h"
#include "sim/world.h"

#include <stdio.h>

uint32_t fault_aim(struct sim *sim, const struct fault *fault)
{
    unsigned found = NOBODY;
    if (fault->aim == AIM_LEADER) found = sim_leader(sim);
    if (fault->aim == AIM_PRIMARY) found = sim_owner_of(sim, fault->a * 5461 % SLOT_COUNT);
    return found < sim->member_count ? found : fault->a;
}

/* --- processes and disks --- */

void fault_crash_many(struct sim *sim, const struct fault *fault)
{
    for (uint32_t i = 0; i < sim->member_count; i++) {
        if (!(fault->mask >> i % 64 & 1) && fault->number % 4 != 0) continue;
        node_die(sim, &sim->nodes[i], fault->b % 2);
    }
}

void fault_back_without_store(struct sim *sim, const struct fault *fault)
{
    if (sim->nodes[fault->a].state != NODE_DOWN) return;
    sim_lose_store(sim, fault->a, fault->mask % 2);
    sim_restart(sim, fault->a, RESTART_WITH_DATA);
}

void fault_crash_voters(struct sim *sim, const struct fault *fault)
{
    const struct group_record *record = group_in_force(sim);
    if (record == NULL || sim->node_count > 64) return;
    const struct voter_config *config = &group_last_value(record)->config;
    unsigned count = voter_config_majority(config) + (fault->number == 1 && config->count > 3);
    for (unsigned i = 0; i < count; i++) {
        struct sim_node *voter =
            group_node_of(sim, &config->voters[(fault->a + i) % config->count]);
        if (voter == NULL) continue;
        node_die(sim, voter, fault->b % 2);
        sim->group.doomed |= (uint64_t)1 << voter->index;
    }
}

void fault_replace_voters(struct sim *sim, const struct fault *fault)
{
    for (uint32_t i = 0; i < MIN(sim->node_count, 64u); i++) {
        if (!(sim->group.doomed >> i & 1) || sim->nodes[i].state != NODE_DOWN) continue;
        if (sim->nodes[i].options.member_name[0] != 0 && fault->mask >> i % 32 * 2 & 3) {
            sim_restart(sim, i, RESTART_WIPED);
            continue;
        }
        sim_lose_store(sim, i, fault->mask % 2);
        sim_restart(sim, i, RESTART_WITH_DATA);
    }
    sim->group.doomed = 0;
}

void fault_set_step_trap(struct sim *sim, const struct fault *fault)
{
    unsigned most = fault->number % 2 ? 12 : 12 * sim->member_count;
    sim->group.trap = (struct step_trap){ .countdown = 1 + (unsigned)(fault->mask % most),
                                          .fault = (fault->mask >> 16) % STEP_FAULTS,
                                          .freeze_ms = 1 + (time_ms)(fault->mask >> 32) % 5000 };
}

void step_trap_count(struct sim *sim, struct sim_node *node)
{
    struct step_trap *trap = &sim->group.trap;
    if (trap->countdown == 0 || --trap->countdown > 0) return;
    if (sim->options.is_verbose) printf("the trap springs at node %u\n", node->index);
    if (trap->fault == STEP_FREEZE)
        node_freeze(sim, node, trap->freeze_ms);
    else if (trap->fault == STEP_ISOLATE)
        sim_isolate(sim, node->index);
    else
        node_die(sim, node, trap->fault == STEP_POWER);
    if (trap->fault == STEP_LOSE_STORE) sim_lose_store(sim, node->index, false);
}

/* Cuts random network links: each pair of nodes is cut with the same probability, in both
 * directions or in one. */
void fault_cut_pairs(struct sim *sim, const struct fault *fault)
{
    struct prng prng;
    prng_init(&prng, fault->mask);
    uint64_t sixths = 1 + prng_below(&prng, 3);
    bool is_one_way = prng_chance(&prng, 1, 4);
    for (uint32_t i = 0; i < sim->node_count; i++) {
        for (uint32_t j = 0; j < (is_one_way ? sim->node_count : i); j++) {
            if (i == j || !prng_chance(&prng, sixths, 6)) continue;
            sim_cut(sim, i, j);
            if (!is_one_way) sim_cut(sim, j, i);
        }
    }
}

/* --- settings and versions --- */

static void nobody_says(struct sim *sim, enum consensus_setting setting)
{
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (sim->nodes[i].options.consensus == setting) sim_set_consensus(sim, i, CONSENSUS_AUTO);
}

void fault_say_no(struct sim *sim, const struct fault *fault)
{
    if (fault->mask % 8 != 0) nobody_says(sim, CONSENSUS_YES);
    sim_set_consensus(sim, fault->a, CONSENSUS_NO);
}

void fault_say_yes(struct sim *sim, const struct fault *fault)
{
    if (fault->mask / 8 % 4 == 0) return; /* in one case of four, leave consensus mode off */
    sim_set_consensus(sim, fault->a, CONSENSUS_YES);
}

/* Whether the node was promoted, but its nodes.conf still calls it a replica of the old primary. If
 * it restarted as Valkey, the two nodes would be replicas of each other, and Valkey never breaks
 * such a cycle. That is one reason why the manual forbids downgrading a primary. */
static bool has_unsaved_promotion(const struct sim *sim, const struct sim_node *node)
{
    static const char role[] = "myself,slave";
    if (sim->group.group_count == 0 || node->disk.size == 0) return false;
    const struct group_record *record = &sim->group.groups[sim->group.group_count - 1];
    if (record->group.phase != GROUP_ON) return false;
    const struct metadata_shard *shard = metadata_shard_of(record->metadata, &node->id);
    return shard != NULL && node_id_equal(&shard->primary.node, &node->id) &&
           memmem(node->disk.data, node->disk.size, role, sizeof(role) - 1) != NULL;
}

/* Whether a node has locked a set, and does not know yet that it is formed. That node may be down,
 * and the others healthy. Valkey would erase a lock that it still needs, and "a member which
 * vanishes after locking blocks the others until CLUSTER RESET" (docs/internals/formation.md). */
static bool is_lock_awaited(const struct sim *sim)
{
    static const char locked[] = "eir-lock 2:";
    static_assert(FORMATION_LOCKED == 2);
    for (uint32_t i = 0; i < sim->node_count; i++) {
        const struct buffer *disk = &sim->nodes[i].disk;
        if (disk->size > 0 && memmem(disk->data, disk->size, locked, sizeof(locked) - 1) != NULL)
            return true;
    }
    return false;
}

void fault_downgrade(struct sim *sim, const struct fault *fault)
{
    if (sim->nodes[fault->a].options.is_witness) return;
    if (has_unsaved_promotion(sim, &sim->nodes[fault->a])) return;
    /* Do not downgrade the node to Valkey while the cluster may still be forming itself, because
     * Valkey takes no part in automatic formation. */
    bool is_down = sim->nodes[fault->a].core == NULL;
    if (sim->options.by_formation && (is_down || !sim_is_healthy(sim))) return;
    bool is_too_early = is_lock_awaited(sim);
    COVERAGE_MARK("downgrade-while-lock-is-awaited", is_too_early);
    if (is_too_early) return;
    if (fault->mask % 4 != 0) nobody_says(sim, CONSENSUS_YES);
    sim_restart_as(sim, fault->a, true);
}

void fault_upgrade(struct sim *sim, const struct fault *fault)
{
    if (!sim->nodes[fault->a].is_classic) return;
    sim_restart_as(sim, fault->a, false);
    if (fault->mask / 4 % 2 == 0) sim_set_consensus(sim, fault->a, CONSENSUS_YES);
}

/* --- slots and roles --- */

static unsigned sample_of(const struct fault *fault)
{
    return (unsigned)(fault->mask % SAMPLE_SLOTS);
}

static bool takes_orders(const struct sim *sim, uint32_t index)
{
    return index < sim->node_count && sim->nodes[index].state == NODE_RUNNING &&
           sim->nodes[index].group.mode == MODE_CONSENSUS;
}

/* Returns the target of a slot move: the owner of another slot, which the fault names. */
static uint32_t target_of(struct sim *sim, const struct fault *fault)
{
    return sim_owner_of(sim, (unsigned)((fault->mask >> 8) % SLOT_COUNT));
}

/* Begins to move a slot key by key, as the cluster tools do. In half of the cases no keys are
 * moved, so that SETSLOT NODE races with the clients. */
void fault_begin_move(struct sim *sim, const struct fault *fault)
{
    unsigned sample = sample_of(fault), slot = sample * SAMPLE_STRIDE;
    uint32_t from = sim_owner_of(sim, slot), to = target_of(sim, fault);
    if (from == to || !takes_orders(sim, from) || !takes_orders(sim, to) || fault->b % 2) return;
    if (!sim_set_slot(sim, to, slot, SET_SLOT_IMPORTING, from)) return;
    if (!sim_set_slot(sim, from, slot, SET_SLOT_MIGRATING, to)) return;
    struct sim_node *source = &sim->nodes[from], *target = &sim->nodes[to];
    if (!data_may_write(sim, source) || !data_may_write(sim, target)) return;
    uint64_t bit = (uint64_t)1 << sample;
    target->data.keys.filled |= source->data.keys.filled & bit;
    source->data.keys.filled &= ~bit;
}

void fault_end_move(struct sim *sim, const struct fault *fault)
{
    unsigned slot = sample_of(fault) * SAMPLE_STRIDE;
    uint32_t from = sim_owner_of(sim, slot), to = target_of(sim, fault);
    if (!takes_orders(sim, to)) return;
    sim_set_slot(sim, to, slot, SET_SLOT_NODE, to);
    if (takes_orders(sim, from)) sim_set_slot(sim, from, slot, SET_SLOT_NODE, to);
    if (takes_orders(sim, fault->a)) sim_set_slot(sim, fault->a, slot, SET_SLOT_NODE, to);
}

void fault_delete_slot(struct sim *sim, const struct fault *fault)
{
    unsigned slot = sample_of(fault) * SAMPLE_STRIDE;
    uint32_t owner = sim_owner_of(sim, slot);
    if (!takes_orders(sim, owner)) return;
    sim_order_slot(sim, owner, ORDER_DEL_SLOTS, slot);
}

void fault_add_slot(struct sim *sim, const struct fault *fault)
{
    uint32_t target = target_of(sim, fault);
    if (!takes_orders(sim, target)) return;
    sim_order_slot(sim, target, ORDER_ADD_SLOTS, sample_of(fault) * SAMPLE_STRIDE);
}

void fault_replicate(struct sim *sim, const struct fault *fault)
{
    uint32_t primary = target_of(sim, fault);
    if (primary == NOBODY || !takes_orders(sim, fault->a)) return;
    struct cluster_order order = { .type = ORDER_REPLICATE, .id = sim->nodes[primary].id };
    sim_order(sim, fault->a, &order, NULL);
}

void fault_abandon(struct sim *sim, const struct fault *fault)
{
    sim_order(sim, fault->a, &(struct cluster_order){ .type = ORDER_ABANDON }, NULL);
}

void fault_set_copies(struct sim *sim, const struct fault *fault)
{
    if (sim->options.sync_copies > 0) sim_set_copies(sim, fault->a, fault->number);
}
