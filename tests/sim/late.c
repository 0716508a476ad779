/* Simulated runs with --late look for code that wrongly assumes that a deadline has not passed yet.
 *
 * A real event loop reads its input before it runs its timers, and may be late for both. So here
 * timers fire late, after the packets that have arrived meanwhile. With the usual timeouts few
 * packets would arrive near a deadline, so a simulated operator also sets the timeouts to about a
 * round trip, while planned failovers run. The safety invariants must still hold. When the faults
 * end, timers and options return to normal, and the cluster must heal. */
#include "sim/world.h"

#include <stdio.h>

/* The simulator keeps changing the nodes' timeout options. This is the longest time between two
 * changes. */
#define RETIME_APART_MS 600

/* Invariants that set a time limit, or depend on which nodes were heard within a time limit. */
static const char *const timely_invariants[] = {
    "failover-in-time", "service-in-time", "no-false-failure", "best-replica-wins", "reads-go-on",
};

bool late_excuses(const struct sim *sim, const char *invariant)
{
    for (size_t i = 0; sim->options.is_late && i < COUNT_OF(timely_invariants); i++)
        if (strcmp(invariant, timely_invariants[i]) == 0) return true;
    return false;
}

time_us late_timer_delay_us(struct sim *sim)
{
    if (!sim->has_late_timers) return 0;
    static const time_us longest_us[] = { 2 * MS, 20 * MS, 200 * MS };
    uint64_t choice = prng_below(&sim->prng, COUNT_OF(longest_us));
    return prng_between(&sim->prng, 0, longest_us[choice]);
}

struct timeouts {
    time_ms node_ms, silence_ms, manual_ms;
};

static struct timeouts usual_timeouts(const struct sim *sim)
{
    return (struct timeouts){ sim->options.node_timeout_ms, sim->options.silence_timeout_ms,
                              MANUAL_TIMEOUT_MS };
}

static void set_timeouts(struct sim *sim, struct sim_node *node, struct timeouts timeouts)
{
    node->options.node_timeout_ms = timeouts.node_ms;
    node->options.silence_timeout_ms = timeouts.silence_ms;
    node->options.manual_failover_timeout_ms = timeouts.manual_ms;
    sim_disturb(sim, node);
    if (node->core == NULL) return;
    cluster_configure(node->core, &node->options);
    node_pump(sim, node);
}

static void shorten(struct sim *sim, time_ms *timeout_ms, unsigned one_in)
{
    static const time_ms short_ms[] = { 1, 1, 2, 3, 5, 10, 30, 100 };
    if (prng_chance(&sim->prng, 1, one_in))
        *timeout_ms = short_ms[prng_below(&sim->prng, COUNT_OF(short_ms))];
}

static uint32_t any_member(struct sim *sim)
{
    return (uint32_t)prng_below(&sim->prng, sim->member_count);
}

void late_on_retime(struct sim *sim)
{
    if (!sim->has_late_timers) return;
    struct timeouts timeouts = usual_timeouts(sim);
    shorten(sim, &timeouts.node_ms, 8);
    shorten(sim, &timeouts.silence_ms, 8);
    shorten(sim, &timeouts.manual_ms, 2);
    /* Change the timeouts either on all nodes, as a shared option would, or on a single node. */
    uint32_t only = prng_chance(&sim->prng, 1, 2) ? NOBODY : any_member(sim);
    if (sim->options.is_verbose)
        printf("[%8lld ms] timeouts of %d: node %lld, silence %lld, manual %lld\n",
               (long long)sim_now_ms(sim), (int)only, (long long)timeouts.node_ms,
               (long long)timeouts.silence_ms, (long long)timeouts.manual_ms);
    for (uint32_t i = 0; i < sim->node_count; i++) {
        bool is_chosen = only == NOBODY || only == i;
        /* A frozen node runs no commands, so its timeouts cannot be changed. */
        if (sim->nodes[i].state == NODE_FROZEN) continue;
        set_timeouts(sim, &sim->nodes[i], is_chosen ? timeouts : usual_timeouts(sim));
    }
    (void)sim_failover(sim, any_member(sim), FAILOVER_PLAIN);
    /* Change the timeouts again sooner if the node timeout is short: it causes frequent PINGs,
     * which are costly to simulate. */
    time_ms longest_ms = MIN(RETIME_APART_MS, 30 * timeouts.node_ms);
    time_us apart_us = prng_between(&sim->prng, 1, longest_ms * MS);
    sim_put(sim, EVENT_RETIME, NOBODY, sim->now_us + apart_us, 0);
}

void late_begin(struct sim *sim)
{
    sim->has_late_timers = true;
    sim_put(sim, EVENT_RETIME, NOBODY, sim->now_us, 0);
}

void late_end(struct sim *sim)
{
    sim->has_late_timers = false;
    for (uint32_t i = 0; i < sim->node_count; i++)
        set_timeouts(sim, &sim->nodes[i], usual_timeouts(sim));
}
