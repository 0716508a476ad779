/* The random runs (histories) of the consensus simulator. Each run picks its own mix of faults,
 * because an even mix of all kinds rarely finds a bug that needs many faults of one kind. */
#include "history.h"

#include <stdio.h>

#define ACTIONS      400
#define HEALING_MS   (20 * SILENCE_MS)
#define ROUND_MS     20
#define HEALED_PROOF 3 /* how many proposals must commit after all faults have ended */

static unsigned draw_node(struct world *world)
{
    return (unsigned)prng_below(&world->prng, world->node_count);
}

static void detect_all(struct world *world)
{
    for (unsigned i = 0; i < world->node_count; i++) world_detect_failures(world, i);
}

/* --- actions --- */

static void propose(struct world *world)
{
    for (unsigned i = 0; i < world->node_count; i++) world_propose(world, i);
}

static void detect(struct world *world)
{
    if (prng_chance(&world->prng, 1, 2))
        detect_all(world);
    else
        world_detect_failures(world, draw_node(world));
}

static void relay(struct world *world)
{
    unsigned sender = draw_node(world);
    world_relay(world, sender, draw_node(world));
}

static void start(struct world *world)
{
    for (unsigned i = 0; i < world->node_count; i++)
        if (prng_chance(&world->prng, 1, 2)) world_start(world, i);
}

static void crash(struct world *world)
{
    unsigned index = draw_node(world);
    world_crash(world, index);
    if (prng_chance(&world->prng, 1, 2)) world_start(world, index);
}

static void split(struct world *world, unsigned side)
{
    world_trace(world, "partition %#x", side);
    for (unsigned i = 0; i < world->node_count; i++)
        world->nodes[i].unreachable = side >> i & 1 ? ~side : side;
}

static void partition(struct world *world)
{
    split(world, (unsigned)prng_below(&world->prng, 1u << world->node_count));
}

/* Cuts a leader off, alone or with one other node, just as it makes a proposal. That timing leaves
 * the most uncommitted proposals behind. */
static void cut_leader(struct world *world)
{
    unsigned first = draw_node(world);
    for (unsigned i = 0; i < world->node_count; i++) {
        unsigned index = (first + i) % world->node_count;
        const struct consensus *core = world->nodes[index].core;
        if (core == NULL || !consensus_view(core).is_leader) continue;
        split(world, 1u << index | 1u << draw_node(world));
        world_propose(world, index);
        detect_all(world);
        return;
    }
}

static void cut_one_way(struct world *world)
{
    unsigned sender = draw_node(world), receiver = draw_node(world);
    world_trace(world, "n%u does not reach n%u", sender, receiver);
    world->nodes[sender].unreachable |= 1u << receiver;
}

static void reconnect(struct world *world)
{
    split(world, 0);
    for (unsigned i = 0; i < world->node_count; i++) world->nodes[i].slandered = 0;
}

static void suspect_falsely(struct world *world)
{
    unsigned victim = draw_node(world);
    for (unsigned i = 0; i < world->node_count; i++)
        if (prng_chance(&world->prng, 2, 3)) world->nodes[i].slandered |= 1u << victim;
    detect_all(world);
}

static void change_disk(struct world *world)
{
    static const time_ms speeds_ms[] = { 1, 1, 10, 2 * SILENCE_MS };
    unsigned index = draw_node(world);
    world->nodes[index].save_takes_ms = speeds_ms[prng_below(&world->prng, COUNT_OF(speeds_ms))];
}

static void hand_over(struct world *world)
{
    for (unsigned i = 0; i < world->node_count; i++) world_hand_over(world, i);
}

static void lose_store(struct world *world)
{
    /* Destroy a node's metadata file only rarely; otherwise few consensus groups would survive
     * until the faults end. */
    if (!prng_chance(&world->prng, 1, 3)) return;
    unsigned index = draw_node(world);
    struct buffer *disk = &world->nodes[index].disk;
    world_crash(world, index);
    if (prng_chance(&world->prng, 1, 2))
        buffer_clear(disk);
    else
        disk->data[prng_below(&world->prng, disk->size)] ^= 0x10;
    world_start(world, index);
}

static const struct {
    void (*act)(struct world *world);
    unsigned weight;
    bool is_optional;
} actions[] = {
    { propose, 40, false },       { detect, 30, false },    { relay, 10, true },
    { start, 10, false },         { reconnect, 4, false },  { crash, 8, true },
    { partition, 12, true },      { cut_leader, 12, true }, { cut_one_way, 6, true },
    { suspect_falsely, 6, true }, { change_disk, 4, true }, { hand_over, 4, true },
    { lose_store, 1, true },
};

static void run_faults(struct world *world)
{
    struct prng *prng = &world->prng;
    unsigned limits[COUNT_OF(actions)], total = 0;
    for (size_t i = 0; i < COUNT_OF(actions); i++) {
        if (!actions[i].is_optional || prng_chance(prng, 1, 2)) total += actions[i].weight;
        limits[i] = total;
    }
    world->loss_percent = prng_chance(prng, 1, 2) ? 0 : (unsigned)prng_between(prng, 1, 25);
    world->delay_ms = prng_chance(prng, 1, 2) ? 2 : 20;
    world->change_percent = (unsigned)prng_below(prng, 4) * 30;
    time_ms pause_ms = prng_chance(prng, 1, 2) ? 10 : 60;
    for (unsigned done = 0; done < ACTIONS && world->violated == INVARIANT_NONE; done++) {
        size_t chosen = 0;
        for (uint64_t drawn = prng_below(prng, total); drawn >= limits[chosen];) chosen++;
        actions[chosen].act(world);
        world_run(world, prng_between(prng, 0, pause_ms));
    }
}

/* --- after the faults --- */

static void heal(struct world *world)
{
    reconnect(world);
    world->loss_percent = world->change_percent = 0;
    world->delay_ms = 2;
    for (unsigned i = 0; i < world->node_count; i++) {
        world->nodes[i].save_takes_ms = 2;
        world_start(world, i);
    }
}

static bool has_majority_left(const struct world *world, const struct voter_config *config)
{
    unsigned left = 0;
    for (unsigned i = 0; i < world->node_count; i++)
        left += voter_config_find(config, &world->nodes[i].identity) >= 0;
    return left >= voter_config_majority(config);
}

/* Whether the consensus group can still commit after some nodes have lost their metadata files. It
 * may be stuck forever in two cases. Either those nodes were a majority of a voter set whose
 * agreement may be needed. Or, in a group of two voters, one committed a version alone, and only
 * the lost files had that version. */
static bool can_progress(const struct world *world)
{
    const struct proposal *committed = world_proposal(world, world->newest_committed);
    struct stamp known = { 0 };
    for (unsigned i = 0; i < world->node_count; i++) {
        const struct consensus_store *store = consensus_view(world->nodes[i].core).store;
        struct stamp stamp = consensus_value_stamp(store->committed);
        if (stamp_compare(stamp, known) > 0) known = stamp;
        if (store->accepted == NULL || stamp_compare(store->accepted->stamp, committed->stamp) < 0)
            continue;
        if (!has_majority_left(world, &store->accepted->config)) return false;
    }
    for (size_t i = 0; i < world_proposal_count(world); i++) {
        const struct proposal *proposal = world_proposal(world, i);
        if (stamp_compare(proposal->stamp, known) >= 0 &&
            stamp_compare(proposal->stamp, committed->stamp) <= 0 &&
            !has_majority_left(world, &proposal->config))
            return false;
    }
    return known.term > 0;
}

/* Simulates one round of gossip and failure detection: each node sends its committed metadata to a
 * random node, and updates which voters it suspects. */
static void run_round(struct world *world)
{
    for (unsigned i = 0; i < world->node_count; i++) world_relay(world, i, draw_node(world));
    detect_all(world);
    world_run(world, ROUND_MS);
}

static void check_progress(struct world *world)
{
    uint64_t wanted = world->commits + HEALED_PROOF;
    for (time_ms end_ms = world->now_ms + HEALING_MS; world->commits < wanted;) {
        if (world->violated != INVARIANT_NONE) return;
        if (world->now_ms >= end_ms) {
            if (can_progress(world)) world_violate(world, INVARIANT_PROGRESS, "nothing commits");
            return;
        }
        propose(world);
        run_round(world);
    }
    /* Let delayed messages arrive. */
    for (int i = 0; i < 6 * SILENCE_MS / ROUND_MS; i++) run_round(world);
    for (unsigned i = 0; i < world->node_count * world->node_count; i++)
        world_relay(world, i / world->node_count, i % world->node_count);
    world_run(world, SILENCE_MS);

    struct stamp newest = world_proposal(world, world->newest_committed)->stamp;
    for (unsigned i = 0; i < world->node_count; i++) {
        const struct consensus_store *store = consensus_view(world->nodes[i].core).store;
        if (stamp_compare(consensus_value_stamp(store->committed), newest) != 0)
            world_violate(world, INVARIANT_PROGRESS, "n%u lacks the last committed value", i);
    }
    uint64_t activity = world->activity;
    world_run(world, 10 * SILENCE_MS);
    if (world->activity != activity) world_violate(world, INVARIANT_QUIET, "the cores are busy");
}

struct history_result history_run(const struct history_plan *plan)
{
    static const unsigned sizes[] = { 2, 3, 3, 4, 4, 5, 5, 5, 5, 6, 7, 9 };
    struct prng prng;
    prng_init(&prng, ~plan->seed);
    unsigned node_count = sizes[prng_below(&prng, COUNT_OF(sizes))];
    unsigned voter_count = (unsigned)prng_between(&prng, 1, MIN(node_count, VOTERS_WANTED_MAX));
    struct world *world =
        world_create(plan->seed, node_count, voter_count, plan->plant, plan->is_traced);
    world->keeps_lost_identity = plan->keeps_lost_identity;
    run_faults(world);
    world_trace(world, "healing");
    heal(world);
    uint64_t commits = world->commits;
    check_progress(world);

    struct history_result result = { .violated = world->violated,
                                     .commits = world->commits,
                                     .terms = world->leaders.size / sizeof(struct voter_identity),
                                     .digest = world->digest,
                                     .has_lost_majority = world->commits < commits + HEALED_PROOF };
    snprintf(result.violation, sizeof(result.violation), "%s", world->violation);
    world_destroy(world);
    return result;
}
