/* Single losses in every order, in the five small shapes: losses [--all | --every-node] [SHAPE]
 *
 * Each of six steps kills or stops one node, and the cluster has time to settle in between. An
 * order is played in four ways: by kills or by stops, and with each node back before the next loss,
 * or with none back until the order names one that is down, which brings back all.
 *
 * What survives a loss, exactly:
 *
 *   - The voters work, unless the sole voter was killed, or was the last node. With two nodes left,
 *     one of them is the sole voter. When it stops, the other one gets its vote.
 *   - If the voters work, a shard has a writer if and only if one of its nodes lives. If they do
 *     not, no shard has one.
 *   - A stop loses no write. When all nodes are back, all slots are served.
 *
 * By default a sample of the orders is played. --all takes hours for 3x2. --every-node plays the
 * orders that lose each node once before they lose one again: 720 for 3x2. */
#include "sim/world.h"

#include <stdio.h>
#include <stdlib.h>

#define LOSSES     6
#define TIMEOUT_MS 1000
#define SAMPLE     6 /* orders of each shape, each played in four ways */

static const struct shape {
    const char *name;
    unsigned primaries, replicas, witnesses;
} shapes[] = {
    { "1x2", 1, 1, 0 }, { "1x3", 1, 2, 0 }, { "1x2+witness", 1, 1, 1 },
    { "2x2", 2, 1, 0 }, { "3x2", 3, 1, 0 },
};

struct game {
    const struct shape *shape;
    uint64_t order; /* its digits, to the base of the number of nodes, name the nodes */
    bool stops;
    bool returns_at_once;
};

static unsigned living_count(struct sim *sim)
{
    unsigned count = 0;
    for (uint32_t i = 0; i < sim->node_count; i++) count += sim->nodes[i].core != NULL;
    return count;
}

static bool shard_lives(struct sim *sim, unsigned shard)
{
    bool lives = sim_core(sim, PRIMARY(shard)) != NULL;
    for (unsigned i = 0; i < sim->options.replicas; i++)
        lives |= sim_core(sim, REPLICA(shard, i)) != NULL;
    return lives;
}

static bool shard_has_writer(struct sim *sim, unsigned shard)
{
    unsigned owner = sim_owner_of(sim, SLOT_COUNT * shard / sim->options.primaries);
    return owner != NOBODY && sim_may_write(sim, owner);
}

static bool all_are_in_sync(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->node_count; i++) {
        const struct sim_data *data = &sim->nodes[i].data;
        if (data->follows_ip != NOBODY && data->stream != STREAM_FLOWING) return false;
    }
    return sim_has_consensus(sim);
}

static void bring_back_all(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (sim->nodes[i].core == NULL) sim_restart(sim, i, RESTART_WITH_DATA);
    if (!sim_run_until(sim, all_are_in_sync, 20 * TIMEOUT_MS))
        sim_fail(sim, "losses-survived", "all are back, but %s", sim->complaint);
    sim_run(sim, 200);
}

static bool is_sole_voter(struct sim *sim, unsigned index)
{
    struct group_view view;
    cluster_group_view(sim->nodes[index].core, &view);
    return view.voter_count == 1 && node_id_equal(&view.voters[0].id, &sim->nodes[index].id);
}

static void lose(struct sim *sim, const struct game *game, unsigned index)
{
    bool is_fatal = living_count(sim) == 1 || (!game->stops && is_sole_voter(sim, index));
    if (game->stops)
        sim_stop(sim, index);
    else
        sim_crash(sim, index);
    for (unsigned i = 0; i < 100 && sim->nodes[index].core != NULL; i++) sim_run(sim, 50);
    /* A voter is replaced after two and a half time-outs. */
    sim_run(sim, TIMEOUT_MS * 7 / 2);
    for (unsigned shard = 0; shard < sim->options.primaries; shard++) {
        bool must = !is_fatal && shard_lives(sim, shard);
        if (shard_has_writer(sim, shard) != must)
            sim_fail(sim, "losses-survived", "without node %u, shard %u has %s writer", index,
                     shard, must ? "no" : "a");
    }
}

static bool play(const struct game *game)
{
    struct sim *sim = sim_create(&(struct sim_options){ .primaries = game->shape->primaries,
                                                        .replicas = game->shape->replicas,
                                                        .witnesses = game->shape->witnesses,
                                                        .seed = game->order,
                                                        .node_timeout_ms = TIMEOUT_MS,
                                                        .poll_ms = 100,
                                                        .has_consensus = true,
                                                        .serves_partly = true });
    sim->group.keeps_writes = game->stops;
    bring_back_all(sim);
    sim_run(sim,
            TIMEOUT_MS); /* the first writes have reached the replicas, and they have said so */
    uint64_t rest = game->order;
    for (unsigned step = 0; step < LOSSES && sim->violation == NULL; step++) {
        unsigned index = (unsigned)(rest % sim->node_count);
        rest /= sim->node_count;
        if (game->returns_at_once || sim->nodes[index].core == NULL) bring_back_all(sim);
        if (sim->violation == NULL) lose(sim, game, index);
    }
    if (sim->violation == NULL) bring_back_all(sim);
    bool is_kept = sim->violation == NULL;
    if (!is_kept)
        printf("FAILED %s, order %llu, by %s, back %s: %s\n", game->shape->name,
               (unsigned long long)game->order, game->stops ? "stops" : "kills",
               game->returns_at_once ? "at once" : "together", sim->violation);
    sim_destroy(sim);
    return is_kept;
}

static bool begins_with_every_node(uint64_t order, unsigned nodes)
{
    unsigned lost = 0;
    for (unsigned i = 0; i < nodes; i++, order /= nodes) lost |= 1u << order % nodes;
    return lost + 1 == 1u << nodes;
}

enum choice { CHOICE_SAMPLE, CHOICE_EVERY_NODE, CHOICE_ALL };

static unsigned play_shape(const struct shape *shape, enum choice choice)
{
    unsigned nodes = shape->primaries * (1 + shape->replicas) + shape->witnesses;
    uint64_t orders = 1, played = 0;
    for (unsigned i = 0; i < LOSSES; i++) orders *= nodes;
    struct prng prng;
    prng_init(&prng, 1);
    unsigned failures = 0;
    for (uint64_t i = 0; i < (choice == CHOICE_SAMPLE ? SAMPLE : orders); i++) {
        uint64_t order = choice == CHOICE_SAMPLE ? prng_below(&prng, orders) : i;
        if (choice == CHOICE_EVERY_NODE && !begins_with_every_node(order, nodes)) continue;
        for (unsigned way = 0; way < 4; way++)
            failures += !play(&(struct game){ shape, order, way % 2, way / 2 });
        played++;
    }
    printf("%s: %llu of %llu orders, in four ways each; %u failed\n", shape->name,
           (unsigned long long)played, (unsigned long long)orders, failures);
    return failures;
}

int main(int argc, char **argv)
{
    enum choice choice = CHOICE_SAMPLE;
    const char *only = NULL;
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--all") == 0)
            choice = CHOICE_ALL;
        else if (strcmp(argv[i], "--every-node") == 0)
            choice = CHOICE_EVERY_NODE;
        else
            only = argv[i];
    }
    unsigned failures = 0, played = 0;
    setvbuf(stdout, NULL, _IOLBF, 0);
    for (size_t i = 0; i < COUNT_OF(shapes); i++) {
        if (only != NULL && strcmp(only, shapes[i].name) != 0) continue;
        failures += play_shape(&shapes[i], choice);
        played++;
    }
    return played > 0 && failures == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
