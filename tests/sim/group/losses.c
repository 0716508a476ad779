/* Single losses in every order, in the five small shapes: losses [--all] [SHAPE]
 *
 * Each of six steps kills or stops one node, and the cluster has time to settle in between. An
 * order is played in four ways: by kills or by stops, and with each node back before the next loss,
 * or with none back until the order names one that is down, which brings back all.
 *
 * What survives a loss, exactly:
 *
 *   - The voters work while two nodes are left. The last node goes on alone only in a cluster of
 *     one shard: if the other has stopped gracefully, or if it is the sole voter of two members.
 *   - If the voters work, a shard has a writer if and only if one of its nodes lives. If they do
 *     not, no shard has one.
 *   - A stop loses no write. When all nodes are back, all slots are served.
 *
 * By default a sample of the orders is played, each in a world of its own. --all plays a common
 * beginning only once, and forks the process for each node that may be lost next. */
#include "sim/world.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define LOSSES     6
#define TIMEOUT_MS 1000
#define WAYS       4
#define SAMPLE     6 /* sequences of node failures tried per cluster layout, without --all */

static const struct shape {
    const char *name;
    unsigned primaries, replicas, witnesses;
} shapes[] = {
    { "1x2", 1, 1, 0 }, { "1x3", 1, 2, 0 }, { "1x2+witness", 1, 1, 1 },
    { "2x2", 2, 1, 0 }, { "3x2", 3, 1, 0 },
};

struct game {
    const struct shape *shape;
    /* The order in which nodes are lost. Written in base N, for N nodes, each digit is a node's
     * index. */
    uint64_t order;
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
    bool leaves_vote = game->stops || (sim->node_count == 2 && !is_sole_voter(sim, index));
    bool is_fatal = living_count(sim) <= (sim->options.primaries == 1 && leaves_vote ? 1 : 2);
    if (game->stops)
        sim_stop(sim, index);
    else
        sim_crash(sim, index);
    for (unsigned i = 0; i < 100 && sim->nodes[index].core != NULL; i++) sim_run(sim, 50);
    /* Wait until a lost voter has been replaced, which takes two and a half node timeouts. */
    sim_run(sim, TIMEOUT_MS * 7 / 2);
    for (unsigned shard = 0; shard < sim->options.primaries; shard++) {
        bool must = !is_fatal && shard_lives(sim, shard);
        if (shard_has_writer(sim, shard) != must)
            sim_fail(sim, "losses-survived", "without node %u, shard %u has %s writer", index,
                     shard, must ? "no" : "a");
    }
}

static struct sim *begin(const struct game *game)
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
    /* Wait until the replicas have the first writes and have reported that. */
    sim_run(sim, TIMEOUT_MS);
    return sim;
}

static void play_step(struct sim *sim, const struct game *game, unsigned index)
{
    if (game->returns_at_once || sim->nodes[index].core == NULL) bring_back_all(sim);
    if (sim->violation == NULL) lose(sim, game, index);
}

/* Counts of played and failed runs, kept in memory that the forked processes share. */
struct tally {
    atomic_uint played, failed;
};

static void finish(struct sim *sim, const struct game *game, struct tally *tally)
{
    if (sim->violation == NULL) bring_back_all(sim);
    unsigned played = ++tally->played;
    if (played % (1000 * WAYS) == 0)
        printf("%s: %u orders so far\n", game->shape->name, played / WAYS);
    if (sim->violation == NULL) return;
    tally->failed++;
    printf("FAILED %s, order %llu, by %s, back %s: %s\n", game->shape->name,
           (unsigned long long)game->order, game->stops ? "stops" : "kills",
           game->returns_at_once ? "at once" : "together", sim->violation);
}

static void play_order(const struct game *game, struct tally *tally)
{
    struct sim *sim = begin(game);
    uint64_t rest = game->order;
    for (unsigned step = 0; step < LOSSES && sim->violation == NULL; step++) {
        play_step(sim, game, (unsigned)(rest % sim->node_count));
        rest /= sim->node_count;
    }
    finish(sim, game, tally);
    sim_destroy(sim);
}

/* Simulates every order in which nodes can be lost. Each iteration of the outer loop adds one loss,
 * and forks so that every choice of node gets its own process. If a process dies, the orders that
 * it had left to simulate are missing from `tally`. */
[[noreturn]] static void play_all_orders(struct game game, struct tally *tally)
{
    struct sim *sim = begin(&game);
    uint64_t digit = 1;
    for (unsigned step = 0; step < LOSSES && sim->violation == NULL; step++) {
        unsigned index = 0;
        for (; index + 1 < sim->node_count; index++) {
            pid_t child = fork();
            ensure(child >= 0);
            if (child == 0) break;
            waitpid(child, NULL, 0);
        }
        game.order += index * digit;
        digit *= sim->node_count;
        play_step(sim, &game, index);
    }
    finish(sim, &game, tally);
    _exit(EXIT_SUCCESS);
}

static bool play_shape(const struct shape *shape, bool plays_all, struct tally *tally)
{
    unsigned nodes = shape->primaries * (1 + shape->replicas) + shape->witnesses, orders = 1;
    for (unsigned i = 0; i < LOSSES; i++) orders *= nodes;
    tally->played = tally->failed = 0;
    for (unsigned way = 0; way < WAYS; way++) {
        struct game game = { shape, 0, way % 2, way / 2 };
        if (plays_all && fork() == 0) play_all_orders(game, tally);
        struct prng prng;
        prng_init(&prng, 1);
        for (unsigned i = 0; i < SAMPLE && !plays_all; i++) {
            game.order = prng_below(&prng, orders);
            play_order(&game, tally);
        }
    }
    while (wait(NULL) > 0) continue;
    printf("%s: %u of %u orders, in four ways each; %u failed\n", shape->name, tally->played / WAYS,
           orders, (unsigned)tally->failed);
    return tally->failed == 0 && tally->played == WAYS * (plays_all ? orders : SAMPLE);
}

int main(int argc, char **argv)
{
    bool plays_all = false;
    const char *only = NULL;
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--all") == 0)
            plays_all = true;
        else
            only = argv[i];
    }
    struct tally *tally =
        mmap(NULL, sizeof(*tally), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    ensure(tally != MAP_FAILED);
    unsigned failures = 0, played = 0;
    setvbuf(stdout, NULL, _IOLBF, 0);
    for (size_t i = 0; i < COUNT_OF(shapes); i++) {
        if (only != NULL && strcmp(only, shapes[i].name) != 0) continue;
        failures += !play_shape(&shapes[i], plays_all, tally);
        played++;
    }
    return played > 0 && failures == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
