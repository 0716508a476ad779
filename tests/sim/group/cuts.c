/* Partial cuts at the default timeouts: a shard that could have a writer has one within three
 * silence timeouts, as tools/chaos demands of real processes. As soon after their end, no
 * primary is marked FAIL. Only the cuts of needs_node_timeout get that timeout in addition.
 *
 * Random histories allow some node timeouts for that, so they miss a failover that only the node
 * timeout brings about. Each direction of each link is cut or whole. Shapes with few nodes try
 * all such graphs in turn, and larger ones random graphs.
 *
 *   sim_cuts [GRAPHS]      at most so many graphs of each shape (64)
 *   sim_cuts SHAPE SEED    tells one of them */
#include "base/number.h"
#include "sim/group/faults.h"
#include "sim/world.h"

#include <stdio.h>
#include <stdlib.h>

#define SILENCE_MS 2000
#define TIMEOUT_MS 15000

static const struct shape {
    unsigned primaries, replicas, witnesses;
} shapes[] = { { 1, 2, 0 }, { 1, 1, 1 }, { 2, 1, 0 }, { 3, 1, 0 }, { 5, 1, 0 } };

static unsigned node_count(const struct shape *shape)
{
    return shape->primaries * (1 + shape->replicas) + shape->witnesses;
}

static uint64_t graph_count(const struct shape *shape)
{
    unsigned directions = node_count(shape) * (node_count(shape) - 1);
    return directions <= 12 ? (uint64_t)1 << directions : UINT64_MAX;
}

static void cut_graph(struct sim *sim, const struct shape *shape, uint64_t seed)
{
    if (graph_count(shape) == UINT64_MAX) {
        struct prng prng;
        prng_init(&prng, seed);
        fault_cut_pairs(sim, &(struct fault){ .mask = prng_next(&prng) });
        return;
    }
    /* Each bit of `graph` cuts one direction of one link. Multiplying the seed by an odd number
     * still reaches every combination, but shuffles them, so that the first few seeds are a fair
     * sample. */
    uint64_t graph = seed * 2531 % graph_count(shape);
    for (unsigned from = 0; from < node_count(shape); from++) {
        for (unsigned to = 0; to < node_count(shape); to++) {
            if (from == to) continue;
            if (graph & 1) sim_cut(sim, from, to);
            graph >>= 1;
        }
    }
}

static bool are_linked(const struct sim *sim, uint32_t a, uint32_t b)
{
    return net_reaches(sim, a, b) && net_reaches(sim, b, a);
}

/* Whether a failover must wait for the node timeout. That is so if a primary is cut off from most
 * voters and from its replica, but still reaches another voter. The primary then tells that voter
 * that no replica can take over. */
static bool needs_node_timeout(struct sim *sim, const struct shape *shape)
{
    const struct voter_config *config = &group_last_value(group_in_force(sim))->config;
    for (unsigned primary = 0; primary < shape->primaries; primary++) {
        unsigned linked = 0, others = 0;
        for (unsigned i = 0; i < config->count; i++) {
            uint32_t voter = group_node_of(sim, &config->voters[i])->index;
            linked += are_linked(sim, primary, voter);
            others += are_linked(sim, primary, voter) && voter != primary;
        }
        if (linked < voter_config_majority(config) && others > 0 &&
            !are_linked(sim, primary, sim_index(sim, REPLICA(primary, 0))))
            return true;
    }
    return false;
}

static void print_cuts(const struct sim *sim)
{
    printf("cut:");
    for (uint32_t from = 0; from < sim->node_count; from++)
        for (uint32_t to = 0; to < sim->node_count; to++)
            if (!net_reaches(sim, from, to)) printf(" %u>%u", from, to);
    printf("\n");
}

/* Whether no node has marked an owner of slots as FAIL. A node that has done so refuses all
 * commands, unless cluster-require-full-coverage is off. */
static bool nobody_sees_a_failed_owner(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->node_count; i++) {
        for (size_t at = 0; at < cluster_peer_count(sim->nodes[i].core); at++) {
            struct cluster_peer_view peer;
            cluster_peer_view(sim->nodes[i].core, at, &peer);
            if (peer.slot_count > 0 && peer.flags & NODE_FAIL) return false;
        }
    }
    return true;
}

static bool survives(size_t index, uint64_t seed, bool is_verbose)
{
    const struct shape *shape = &shapes[index];
    struct sim *sim = sim_create(&(struct sim_options){ .primaries = shape->primaries,
                                                        .replicas = shape->replicas,
                                                        .witnesses = shape->witnesses,
                                                        .node_timeout_ms = TIMEOUT_MS,
                                                        .silence_timeout_ms = SILENCE_MS,
                                                        .seed = seed,
                                                        .has_consensus = true,
                                                        .serves_partly = true,
                                                        .is_verbose = is_verbose });
    if (!sim_run_until(sim, sim_has_consensus, 60000))
        sim_fail(sim, "convergence", "%s", sim_complaint(sim));
    sim_run(sim, 3000 + (time_ms)(seed * 97 % 1000)); /* give the replicas time to get in sync */
    /* Only a replica that has the last heartbeat's writes gets a fast failover, and the model's
     * stream may be some ticks late. So the replicas catch up before the cut. */
    sim->options.no_writes = true;
    sim_run(sim, 500);
    sim->options.no_writes = false;
    sim->group.service_bound_ms = 3 * SILENCE_MS;
    /* The checker expects a failover even if the replica lags by this much. Such lag is normal,
     * because a primary that is cut off goes on writing until its lease ends. */
    sim->group.service_lag_ms = SILENCE_MS;
    cut_graph(sim, shape, seed);
    if (is_verbose) print_cuts(sim);
    if (needs_node_timeout(sim, shape)) sim->group.service_bound_ms += TIMEOUT_MS;
    sim_run(sim, MAX(20000, sim->group.service_bound_ms + 2 * SILENCE_MS));
    sim_heal(sim);
    if (!sim_run_until(sim, nobody_sees_a_failed_owner, 3 * SILENCE_MS))
        sim_fail(sim, "service-in-time", "a FAIL has outlasted the cuts");
    bool has_survived = sim_violation(sim) == NULL;
    if (!has_survived) {
        printf("FAILED %zu %llu: %s\n", index, (unsigned long long)seed, sim_violation(sim));
        if (is_verbose) group_print_nodes(sim);
    }
    sim_destroy(sim);
    return has_survived;
}

int main(int argc, char **argv)
{
    uint64_t numbers[2] = { 64, 0 };
    bool is_valid = argc <= 3;
    for (int i = 1; is_valid && i < argc; i++)
        is_valid = number_parse_unsigned(bytes_text(argv[i]), &numbers[i - 1]);
    if (!is_valid || (argc == 3 && numbers[0] >= COUNT_OF(shapes))) {
        fprintf(stderr, "usage: sim_cuts [GRAPHS | SHAPE SEED]\n");
        return 2;
    }
    setvbuf(stdout, NULL, _IOLBF, 0);
    if (argc == 3) return survives(numbers[0], numbers[1], true) ? EXIT_SUCCESS : EXIT_FAILURE;
    unsigned failures = 0;
    for (size_t i = 0; i < COUNT_OF(shapes); i++) {
        uint64_t count = MIN(numbers[0], graph_count(&shapes[i]));
        for (uint64_t seed = 1; seed <= count; seed++) failures += !survives(i, seed, false);
        printf("shape %zu: %llu graphs, %u failures so far\n", i, (unsigned long long)count,
               failures);
    }
    return failures == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
