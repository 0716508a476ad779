/* The fault storm: many faults, repairs and operator commands in a row, with no time for the
 * cluster to recover between them. It lasts long enough for the voters to change several times. */
#include "faults.h"

#include "commits.h"
#include "ledger.h"
#include "look.h"
#include "operator.h"
#include "trace.h"
#include "trap.h"

/* Picks a random node, mostly among those that matter for the slot under test: the nodes of its
 * shard, the voters and their leader. */
static unsigned draw_node(struct deep *deep, const struct episode *episode)
{
    node_set among = commits_shard(deep, episode->group);
    if (prng_chance(&deep->prng, 1, 3)) among = commits_voters(deep);
    if (prng_chance(&deep->prng, 1, 5) && commits_leader(deep) != DEEP_NOBODY)
        return commits_leader(deep);
    return harm_draw_node(deep, among != 0 ? among : look_members(deep));
}

static void harm(struct deep *deep, const struct episode *episode)
{
    unsigned who = draw_node(deep, episode);
    harm_apply(deep, harm_draw(deep), who);
}

static void repair(struct deep *deep, const struct episode *episode)
{
    (void)episode;
    trace_note(deep, "cuts end, and most nodes start");
    deep_heal(deep);
    for (unsigned who = 0; who < deep->node_count; who++)
        if (prng_chance(&deep->prng, 3, 4)) deep_start(deep, who);
}

static void cut_pair(struct deep *deep, const struct episode *episode)
{
    unsigned one = draw_node(deep, episode);
    node_set others = (node_set)prng_next(&deep->prng) & look_members(deep);
    trace_note(deep, "HARM: the bus between n%u and the nodes %#x is cut", one, others);
    deep_cut(deep, NODE_BIT(one), others, CUT_BUS);
    deep_cut(deep, others, NODE_BIT(one), CUT_BUS);
}

static void lose_store(struct deep *deep, const struct episode *episode)
{
    unsigned who = draw_node(deep, episode);
    fault_lose_store(deep, who);
    deep_start_later(deep, who, harm_draw_duration(deep) / 4);
}

static void move(struct deep *deep, const struct episode *episode)
{
    if (look_owner(deep, episode->slot) != DEEP_NOBODY)
        fault_begin_move(deep, episode, fault_draw_target(deep, episode));
}

static void force_failover(struct deep *deep, const struct episode *episode)
{
    unsigned who = draw_node(deep, episode);
    if (look_is_attached(deep, who) &&
        look_primary_of(deep, who) == look_owner(deep, episode->slot))
        operator_ask(deep, who, "CLUSTER FAILOVER FORCE");
}

static void bump_epoch(struct deep *deep, const struct episode *episode)
{
    if (commits_are_on(deep)) operator_ask(deep, draw_node(deep, episode), "CLUSTER BUMPEPOCH");
}

static void resync(struct deep *deep, const struct episode *episode)
{
    unsigned owner = look_owner(deep, episode->slot);
    if (owner != DEEP_NOBODY) fault_force_full_syncs(deep, owner, episode->group);
}

static void (*const actions[])(struct deep *deep, const struct episode *episode) = {
    harm,   harm,     harm,       harm, harm, repair,         repair,     repair,
    repair, cut_pair, lose_store, move, move, force_failover, bump_epoch, resync,
};

/* Lets the cluster run between two actions: for a few protocol steps, or for a random time. */
static void pause_between(struct deep *deep, const struct episode *episode)
{
    if (prng_chance(&deep->prng, 1, 3)) {
        deep_run(deep, harm_draw_duration(deep));
        return;
    }
    struct trap trap = { .slot = episode->slot, .victim = DEEP_NOBODY };
    trap.steps_left = (unsigned)prng_below(&deep->prng, (uint64_t)4 * deep->node_count);
    trap_set(deep, &trap);
    for (time_ms ms = 0; ms < deep->options.node_timeout_ms && !trap_is_gone(deep); ms++)
        deep_run(deep, 1);
    trap_remove(deep);
}

void fault_storm(struct deep *deep, struct episode *episode)
{
    ledger_excuse(deep, ALL_NODES);
    for (int64_t left = prng_between(&deep->prng, 6, 16); left > 0; left--) {
        actions[prng_below(&deep->prng, COUNT_OF(actions))](deep, episode);
        pause_between(deep, episode);
    }
    for (unsigned who = 0; who < deep->node_count; who++)
        operator_ask(deep, who, "CONFIG SET rdb-key-save-delay 0");
}
