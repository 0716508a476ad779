/* A cluster of many nodes is cut in two, and heals: all agree again within two node timeouts.
 *
 *   sim_huge 1000 [--consensus] [--cost] [--grow]
 *
 * With --consensus one of three zones is cut off. With --cost nothing is: the program prints what
 * the bus costs while it is idle, and during one failover. With --grow a quarter of the nodes are
 * spares, and become new shards. */
#include "sim/sim.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>

#define TIMEOUT_MS 15000
#define ZONES      3
#define WINDOW_MS  10000 /* in which a cost is measured */

/* A twentieth of the nodes, primaries and replicas alike, is cut off. */
static bool is_cut_off(unsigned index)
{
    return index % 20 == 3;
}

static bool is_in_lost_zone(unsigned index)
{
    return index % ZONES == 0;
}

static void cut_in_two(struct sim *sim, bool (*is_apart)(unsigned))
{
    for (unsigned i = 0; i < sim_node_count(sim); i++)
        for (unsigned j = 0; j < sim_node_count(sim); j++)
            if (is_apart(i) != is_apart(j)) sim_cut(sim, i, j);
}

static bool the_other_zones_serve_all(struct sim *sim)
{
    unsigned slots = 0;
    for (unsigned i = 0; i < sim_node_count(sim); i++)
        if (!is_in_lost_zone(i) && sim_may_write(sim, i))
            slots += cluster_peer_slot_count(sim_core(sim, i), 0);
    return slots == SLOT_COUNT;
}

static bool some_primaries_are_replaced(struct sim *sim)
{
    return sim_owner_of(sim, 0) != 3 && !sim_agrees(sim);
}

static bool expect(struct sim *sim, const char *what, sim_condition condition, time_ms within_ms)
{
    time_ms start_ms = sim_now_ms(sim);
    uint64_t events = sim_event_count(sim);
    bool holds = sim_run_until(sim, condition, within_ms);
    printf("%s: %s after %lld ms of at most %lld, %llu events\n", what, holds ? "yes" : "NO",
           (long long)(sim_now_ms(sim) - start_ms), (long long)within_ms,
           (unsigned long long)(sim_event_count(sim) - events));
    if (!holds) printf("  %s\n", sim_complaint(sim));
    fflush(stdout);
    return holds;
}

/* What a run costs, so that a test's log shows when it grows. */
static void print_cost(const struct sim *sim, time_ms began_ms)
{
    struct rusage usage;
    if (getrusage(RUSAGE_SELF, &usage) != 0) return;
    printf("%u nodes, %lld virtual ms, %llu events: %lld s of CPU, %ld MB at most\n",
           sim_node_count(sim), (long long)(sim_now_ms(sim) - began_ms),
           (unsigned long long)sim_event_count(sim),
           (long long)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec), usage.ru_maxrss / 1024);
}

static bool survives_a_cut(struct sim *sim, bool has_consensus)
{
    cut_in_two(sim, has_consensus ? is_in_lost_zone : is_cut_off);
    sim_condition replaced =
        has_consensus ? the_other_zones_serve_all : some_primaries_are_replaced;
    if (!expect(sim, "the majority replaces primaries", replaced, TIMEOUT_MS * 3 / 2 + 5000))
        return false;
    sim_run(sim, 2000);
    sim_heal(sim);
    return expect(sim, "all agree again", has_consensus ? sim_has_consensus : sim_agrees,
                  2 * TIMEOUT_MS);
}

static void measure(struct sim *sim, const char *what)
{
    uint64_t bytes = sim_bus_bytes(sim);
    clock_t began = clock();
    sim_run(sim, WINDOW_MS);
    printf("%s: %llu bytes and %.3f s of CPU in %d ms\n", what,
           (unsigned long long)(sim_bus_bytes(sim) - bytes),
           (double)(clock() - began) / CLOCKS_PER_SEC, WINDOW_MS);
}

static bool measure_costs(struct sim *sim)
{
    sim_run(sim, TIMEOUT_MS);
    measure(sim, "idle");
    sim_crash(sim, PRIMARY(1));
    measure(sim, "one failover");
    return expect(sim, "healthy again", sim_is_healthy, 2 * TIMEOUT_MS);
}

static bool grows(struct sim *sim, unsigned shards)
{
    sim_scale(sim, PRIMARY(0), shards, -1);
    return expect(sim, "it has its shape", sim_is_in_shape, 20 * TIMEOUT_MS) &&
           expect(sim, "all have their share", sim_is_even, 0);
}

static bool has_flag(int argc, char **argv, const char *flag)
{
    for (int i = 2; i < argc; i++)
        if (strcmp(argv[i], flag) == 0) return true;
    return false;
}

int main(int argc, char **argv)
{
    unsigned nodes = argc > 1 ? (unsigned)atoi(argv[1]) : 1000;
    unsigned spares = has_flag(argc, argv, "--grow") ? nodes / 16 * 4 : 0;
    bool has_consensus = has_flag(argc, argv, "--consensus") || spares > 0;
    bool measures = has_flag(argc, argv, "--cost");
    unsigned copies = nodes < 12 ? 2 : 4;
    struct sim *sim = sim_create(&(struct sim_options){ .primaries = (nodes - spares) / copies,
                                                        .spare_members = spares,
                                                        .replicas = copies - 1,
                                                        .seed = 1,
                                                        .node_timeout_ms = TIMEOUT_MS,
                                                        .silence_timeout_ms = measures ? 2000 : 0,
                                                        .has_consensus = has_consensus,
                                                        .zones = has_consensus ? ZONES : 0,
                                                        .counts_bytes = measures,
                                                        .poll_ms = 250,
                                                        .no_writes = true,
                                                        .keeps_no_disk = true });
    time_ms began_ms = sim_now_ms(sim);
    bool is_kept = expect(sim, "healthy after the start", sim_is_healthy, 10000);
    if (is_kept && has_consensus)
        is_kept = expect(sim, "consensus is on", sim_has_consensus, 2 * TIMEOUT_MS);
    if (is_kept) {
        sim_run(sim, 2000);
        if (spares > 0)
            is_kept = grows(sim, nodes / copies);
        else
            is_kept = measures ? measure_costs(sim) : survives_a_cut(sim, has_consensus);
    }
    print_cost(sim, began_ms);
    if (sim_violation(sim) != NULL) printf("%s\n", sim_violation(sim));
    is_kept = is_kept && sim_violation(sim) == NULL;
    sim_destroy(sim);
    return is_kept ? EXIT_SUCCESS : EXIT_FAILURE;
}
