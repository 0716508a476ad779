/* Harms (harm.h) are single failures of one node, such as a kill or a network cut. This file
 * applies each harm in the deep simulator, and says which ones may lose writes. */
#include "harm.h"

#include "ledger.h"
#include "look.h"
#include "operator.h"
#include "trace.h"

enum harm harm_draw(struct deep *deep)
{
    return (enum harm)prng_below(&deep->prng, HARM_COUNT);
}

time_ms harm_draw_duration(struct deep *deep)
{
    time_ms long_ms = 2 * deep->options.node_timeout_ms + 2000;
    return prng_between(&deep->prng, 10, prng_chance(&deep->prng, 1, 4) ? 500 : long_ms);
}

unsigned harm_draw_node(struct deep *deep, node_set set)
{
    if (set == 0) return DEEP_NOBODY;
    for (uint64_t skip = prng_below(&deep->prng, (uint64_t)__builtin_popcount(set)); skip > 0;
         skip--)
        set &= set - 1;
    return (unsigned)__builtin_ctz(set);
}

static void restart(struct deep *deep, unsigned who)
{
    deep_kill(deep, who);
    deep_start_later(deep, who, prng_between(&deep->prng, 0, 100));
}

static void pause_process(struct deep *deep, unsigned who)
{
    deep_stop(deep, who, harm_draw_duration(deep));
}

static void cut(struct deep *deep, unsigned who)
{
    deep_cut(deep, NODE_BIT(who), ALL_NODES, CUT_BUS | CUT_DATA);
    deep_cut(deep, ALL_NODES, NODE_BIT(who), CUT_BUS | CUT_DATA);
}

static void cut_bus(struct deep *deep, unsigned who)
{
    deep_cut(deep, NODE_BIT(who), ALL_NODES, CUT_BUS);
    deep_cut(deep, ALL_NODES, NODE_BIT(who), CUT_BUS);
}

static void cut_direction(struct deep *deep, unsigned who, unsigned what)
{
    bool is_outward = prng_chance(&deep->prng, 1, 2);
    trace_note(deep, "the direction %s n%u is cut", is_outward ? "from" : "to", who);
    deep_cut(deep, is_outward ? NODE_BIT(who) : ALL_NODES, is_outward ? ALL_NODES : NODE_BIT(who),
             what);
}

static void cut_one_way(struct deep *deep, unsigned who)
{
    cut_direction(deep, who, CUT_BUS | CUT_DATA);
}

static void cut_dials(struct deep *deep, unsigned who)
{
    cut_direction(deep, who, CUT_DIALS);
}

static void fail_over(struct deep *deep, unsigned who)
{
    if (look_is_primary(deep, who)) who = harm_draw_node(deep, look_replicas(deep, who));
    operator_ask(deep, who, "CLUSTER FAILOVER");
}

static const struct {
    const char *name;
    void (*apply)(struct deep *deep, unsigned who);
} harms[HARM_COUNT] = {
    [HARM_KILL] = { "kill", deep_kill },
    [HARM_CRASH] = { "crash", deep_crash },
    [HARM_RESTART] = { "restart", restart },
    [HARM_POWER_OFF] = { "power-off", deep_power_off },
    [HARM_PAUSE] = { "pause", pause_process },
    [HARM_CUT] = { "cut", cut },
    [HARM_CUT_BUS] = { "cut-bus", cut_bus },
    [HARM_CUT_ONE_WAY] = { "cut-one-way", cut_one_way },
    [HARM_NO_DIAL] = { "no-dial", cut_dials },
    [HARM_SHUTDOWN] = { "shutdown", deep_terminate },
    [HARM_FAILOVER] = { "failover", fail_over },
};

const char *harm_name(enum harm harm)
{
    return harms[harm].name;
}

/* Whether this fault on node `who` must lose no write. That holds for any fault on a replica, for a
 * planned failover, and for a shutdown if a replica or a file keeps the data. */
static bool is_lossless(struct deep *deep, enum harm harm, unsigned who)
{
    if (!look_is_primary(deep, who) || harm == HARM_FAILOVER) return true;
    if (harm != HARM_SHUTDOWN) return false;
    node_set replicas = look_replicas(deep, who);
    for (unsigned other = 0; other < deep->node_count; other++)
        if (replicas & NODE_BIT(other) && look_is_attached(deep, other)) return true;
    return deep->options.saves || deep->options.has_aof;
}

void harm_apply(struct deep *deep, enum harm harm, unsigned who)
{
    if (who == DEEP_NOBODY) return;
    trace_note(deep, "HARM: %s of n%u", harms[harm].name, who);
    if (!is_lossless(deep, harm, who)) ledger_excuse(deep, NODE_BIT(who));
    if (harm == HARM_FAILOVER) deep->failover_ms = deep->now_ms;
    harms[harm].apply(deep, who);
}
