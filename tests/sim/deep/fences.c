/* Faults against which only synchronous clients are protected: clocks that stand still, false
 * evidence of a crash, and power cuts of all nodes. The first two break the assumptions of a lease,
 * so that two primaries serve at once. Each scripted scenario at the end of the file shows why one
 * rule exists. */
#include "faults.h"

#include "client.h"
#include "commits.h"
#include "copies.h"
#include "ledger.h"
#include "look.h"
#include "operator.h"
#include "sync_client.h"
#include "trace.h"
#include "trap.h"

static void void_leases(struct deep *deep)
{
    ledger_excuse(deep, ALL_NODES);
    deep->ledger->has_void_leases = true;
    exempt(EXEMPT_FALSE_CLOCKS);
}

static void cut_between(struct deep *deep, node_set one, node_set other, unsigned what)
{
    deep_cut(deep, one, other, what);
    deep_cut(deep, other, one, what);
}

/* Draws one side of a network partition: the primary, and sometimes one of its replicas. */
static node_set draw_side(struct deep *deep, unsigned primary)
{
    unsigned replica = harm_draw_node(deep, look_replicas(deep, primary));
    bool is_alone = replica == DEEP_NOBODY || prng_chance(&deep->prng, 2, 3);
    return NODE_BIT(primary) | (is_alone ? 0 : NODE_BIT(replica));
}

static unsigned draw_traffic(struct deep *deep)
{
    return prng_chance(&deep->prng, 1, 2) ? CUT_BUS : CUT_BUS | CUT_DATA;
}

/* Runs the simulation during a network partition. Some clients keep sending to the former primary,
 * while the others look for its successor. */
static void run_split(struct deep *deep, unsigned primary, time_ms duration_ms)
{
    sync_clients_pin(deep, primary);
    deep_run(deep, duration_ms);
    if (prng_chance(&deep->prng, 1, 3)) {
        harm_apply(deep, harm_draw(deep), harm_draw_node(deep, look_shard(deep, primary)));
        deep_run(deep, harm_draw_duration(deep));
    }
    /* In half of the cases, restore the replication links while the bus is still cut. */
    if (prng_chance(&deep->prng, 1, 2)) {
        for (unsigned from = 0; from < deep->node_count; from++)
            for (unsigned to = 0; to < deep->node_count; to++)
                deep->cut[from][to] &= (uint8_t)~CUT_DATA;
        deep_mend(deep, 0);
        deep_run(deep, harm_draw_duration(deep) / 2);
    }
    sync_clients_pin(deep, DEEP_NOBODY);
}

/* Begins a slot move with a chance of one in three. If a fault then makes two primaries serve the
 * slot at once, the second is the move's target instead of a promoted replica. */
static void maybe_begin_move(struct deep *deep, const struct episode *episode)
{
    if (prng_chance(&deep->prng, 2, 3)) return;
    struct trap trap = { .slot = episode->slot, .victim = DEEP_NOBODY };
    trap.steps_left = (unsigned)prng_below(&deep->prng, 40);
    fault_begin_move(deep, episode, fault_draw_target(deep, episode));
    trap_set(deep, &trap);
    for (int ms = 0; ms < 500 && !trap_is_gone(deep); ms++) deep_run(deep, 1);
    trap_remove(deep);
}

/* A primary is cut off while its clock stands still or creeps, or while the others' clocks race. */
void fault_stopped_clock(struct deep *deep, struct episode *episode)
{
    static const unsigned percents[] = { 0, 0, 5, 20, 100 };
    node_set side = draw_side(deep, episode->primary);
    unsigned percent = percents[prng_below(&deep->prng, COUNT_OF(percents))];
    void_leases(deep);
    maybe_begin_move(deep, episode);
    if (percent == 100)
        deep_set_clocks(deep, ~side, 400);
    else
        deep_set_clocks(deep, side, percent);
    cut_between(deep, side, ~side, draw_traffic(deep));
    run_split(deep, episode->primary, deep->options.node_timeout_ms + harm_draw_duration(deep));
    deep_set_clocks(deep, ALL_NODES, 100);
}

/* A firewall rejects connections to a running primary, so other nodes see the signs of a crash. */
void fault_false_evidence(struct deep *deep, struct episode *episode)
{
    node_set side = draw_side(deep, episode->primary);
    void_leases(deep);
    if (prng_chance(&deep->prng, 1, 3)) deep_set_clocks(deep, side, 10);
    clients_hurry(deep, 400);
    deep_run(deep, 50);
    maybe_begin_move(deep, episode);
    deep_reject(deep, side, draw_traffic(deep));
    run_split(deep, episode->primary, harm_draw_duration(deep));
    deep_set_clocks(deep, ALL_NODES, 100);
}

static void cut_power(struct deep *deep, node_set nodes)
{
    for (unsigned who = 0; who < deep->node_count; who++)
        if (nodes & NODE_BIT(who)) harm_apply(deep, HARM_POWER_OFF, who);
}

/* All nodes lose power at once, maybe in the middle of a failover or a move, and maybe again while
 * they recover. */
void fault_blackout(struct deep *deep, struct episode *episode)
{
    ledger_excuse(deep, ALL_NODES);
    if (prng_chance(&deep->prng, 1, 3))
        fault_begin_move(deep, episode, fault_draw_target(deep, episode));
    if (prng_chance(&deep->prng, 1, 2)) {
        harm_apply(deep, harm_draw(deep), harm_draw_node(deep, look_shard(deep, episode->primary)));
        deep_run(deep, harm_draw_duration(deep) / 2);
    }
    do {
        clients_hurry(deep, 200);
        deep_run(deep, prng_between(&deep->prng, 10, 200));
        cut_power(deep, look_members(deep));
        deep_heal(deep);
        for (unsigned who = 0; who < deep->node_count; who++)
            deep_start_later(deep, who, harm_draw_duration(deep) / 4);
        deep_run(deep, harm_draw_duration(deep));
    } while (prng_chance(&deep->prng, 1, 3));
}

/* ---- scripts ---- */

/* Picks, in random order, the two running replicas in the in-sync set of the shard that the current
 * fault hits. Returns false unless there are exactly two. */
static bool draw_replicas(struct deep *deep, const struct episode *episode, unsigned *one,
                          unsigned *other)
{
    node_set replicas = copies_living(deep, episode->group) & ~NODE_BIT(episode->primary);
    if (__builtin_popcount(replicas) != 2) return false;
    *one = harm_draw_node(deep, replicas);
    *other = harm_draw_node(deep, replicas & ~NODE_BIT(*one));
    ledger_excuse(deep, look_shard(deep, episode->primary));
    return true;
}

static void lose_stream(struct deep *deep, const struct episode *episode, unsigned replica)
{
    trace_note(deep, "HARM: n%u loses its stream", replica);
    cut_between(deep, NODE_BIT(episode->primary), NODE_BIT(replica), CUT_DATA);
}

/* One replica has left the in-sync set, or has restarted. The primary dies while the other replica
 * is cut off. */
void fault_outsider(struct deep *deep, struct episode *episode)
{
    unsigned outsider, member;
    if (!draw_replicas(deep, episode, &outsider, &member)) return;
    bool restarts = prng_chance(&deep->prng, 1, 2);
    if (!restarts) lose_stream(deep, episode, outsider);
    sync_clients_await_write(deep, episode->group, 2 * deep->options.node_timeout_ms);
    harm_apply(deep, HARM_CUT, member);
    harm_apply(deep, HARM_KILL, episode->primary);
    wires_drop_held(deep, episode->primary);
    if (restarts) harm_apply(deep, HARM_RESTART, outsider);
    deep_run(deep, 2 * deep->options.node_timeout_ms + 2000);
}

/* A fault that keeps a primary from learning whether its change of the in-sync set was committed.
 * In one variant, a replica loses its replication stream while the primary cannot send on the bus.
 * In the other, the replica returns and loses the stream again, while the primary cannot hear what
 * is committed. */
void fault_set_in_doubt(struct deep *deep, struct episode *episode)
{
    unsigned replica, other;
    if (!draw_replicas(deep, episode, &replica, &other)) return;
    node_set primary = NODE_BIT(episode->primary);
    lose_stream(deep, episode, replica);
    if (prng_chance(&deep->prng, 1, 2)) {
        deep_cut(deep, primary, ALL_NODES, CUT_BUS);
    } else {
        sync_clients_await_write(deep, episode->group, 2 * deep->options.node_timeout_ms);
        deep_run(deep, 500);
        deep_heal(deep);
        deep_cut(deep, ALL_NODES, primary, CUT_BUS);
        for (int ms = 0; ms < 2000 && !(copies_living(deep, episode->group) & NODE_BIT(replica));
             ms++)
            deep_run(deep, 1);
        lose_stream(deep, episode, replica);
    }
    deep_run(deep, harm_draw_duration(deep));
}

/* Replaces a primary without its knowledge. First the replica `outsider` drops out of the in-sync
 * set. Then the primary's clock stops, and the other replica takes over, adds `outsider` to the
 * in-sync set again, and acknowledges writes. */
static void replace_unawares(struct deep *deep, const struct episode *episode, unsigned outsider,
                             unsigned delayed)
{
    node_set primary = NODE_BIT(episode->primary);
    time_ms limit_ms = 2 * deep->options.node_timeout_ms + 2000;
    lose_stream(deep, episode, outsider);
    sync_clients_await_write(deep, episode->group, limit_ms);
    void_leases(deep);
    if (delayed != DEEP_NOBODY) deep->nodes[delayed].delays_metadata = true;
    deep_set_clocks(deep, primary, 0);
    cut_between(deep, primary, ~primary, CUT_BUS | CUT_DATA);
    sync_clients_pin(deep, episode->primary);
    deep_run(deep, 100);
    sync_clients_await_write(deep, episode->group, limit_ms);
}

/* Restarts the node `who`, with the network cut so that it reaches only the former primary. */
static void return_to_former(struct deep *deep, const struct episode *episode, unsigned who)
{
    ensure(who != DEEP_NOBODY);
    node_set side = NODE_BIT(episode->primary) | NODE_BIT(who);
    wires_drop_held(deep, who);
    memset(deep->cut, 0, sizeof(deep->cut));
    cut_between(deep, side, ~side, CUT_BUS | CUT_DATA);
    deep_mend(deep, 0);
    deep_set_clocks(deep, NODE_BIT(episode->primary), 5);
    deep_start(deep, who);
    deep_run(deep, 4000);
    sync_clients_pin(deep, DEEP_NOBODY);
    deep_set_clocks(deep, ALL_NODES, 100);
}

/* Kills a replica after it has received writes from a new primary, but before it has saved the
 * change of primary. So it restarts with data that are newer than its metadata. */
void fault_stale_replica(struct deep *deep, struct episode *episode)
{
    unsigned replica, successor;
    if (!draw_replicas(deep, episode, &replica, &successor)) return;
    replace_unawares(deep, episode, replica, replica);
    harm_apply(deep, HARM_KILL, replica);
    deep->nodes[replica].delays_metadata = false;
    return_to_former(deep, episode, replica);
}

/* A new primary restarts from a copy of its volume that was made when it was a replica. */
void fault_restored_successor(struct deep *deep, struct episode *episode)
{
    unsigned replica, successor;
    if (!draw_replicas(deep, episode, &replica, &successor)) return;
    /* Inject this fault only if the voters other than the primary and its successor are a majority.
     * The successor forgets its votes here, so otherwise those two could commit conflicting
     * metadata. */
    if (!commits_survive(deep, NODE_BIT(episode->primary) | NODE_BIT(successor))) return;
    struct memory_disk *volume = memory_disk_snapshot(deep_disk(deep, successor));
    replace_unawares(deep, episode, replica, DEEP_NOBODY);
    harm_apply(deep, HARM_KILL, successor);
    deep_wipe_disk(deep, successor);
    memory_disk_restore(deep_disk(deep, successor), volume);
    memory_disk_destroy(volume);
    return_to_former(deep, episode, successor);
}
