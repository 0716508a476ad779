/* Scripted slot moves in consensus mode, with more simultaneous faults than trap.h can inject. Each
 * scenario builds the case that makes one rule of the slot move protocol necessary. */
#include "faults.h"

#include "client.h"
#include "cluster/view.h"
#include "commits.h"
#include "linear.h"
#include "look.h"
#include "node/core/state.h"
#include "operator.h"
#include "trace.h"

#define MOVE_MS 30000

enum mishap {
    UNHARMED,
    DEAF, /* on the bus, the node can send but not receive */
    MUTE, /* the node receives bus messages, but those it sends are held until the fault ends */
    RESTARTS,
    /* The node's outgoing bus messages are held back, and then an operator ends consensus mode at
     * all nodes. */
    ABANDONS,
};

/* The faults that strike the source and the target of a slot move, just before the target asks the
 * voters to commit it. The times assume that either node cancels the move after a second, and that
 * a lease lasts for more than two seconds (NEEDS_LONG_LEASE). */
static const struct script {
    const char *name;
    enum mishap source, target;
    /* The time until the fault at the slot move's target ends. The fault at the source ends a
     * second later. */
    time_ms target_ms;
} scripts[] = {
    { "the source misses the commit", DEAF, UNHARMED, 1000 },
    { "the target misses the commit", UNHARMED, DEAF, 2000 },
    { "the request comes after the source has resumed", UNHARMED, MUTE, 1800 },
    { "the request comes after the target was replaced", MUTE, MUTE, 5000 },
    { "the request comes after the source has restarted", RESTARTS, MUTE, 1200 },
    { "the group is abandoned before the request comes", MUTE, ABANDONS, 300 },
};

struct doubt {
    const struct script *script;
    unsigned slot, source, target;
};

static void allow_failover(struct deep *deep, node_set nodes, bool is_allowed)
{
    for (unsigned who = 0; who < deep->node_count; who++)
        if (nodes & NODE_BIT(who))
            operator_ask(deep, who, "CONFIG SET cluster-replica-no-failover %s",
                         is_allowed ? "no" : "yes");
}

static void befall(struct deep *deep, enum mishap mishap, unsigned who)
{
    if (mishap != UNHARMED) ledger_excuse(deep, NODE_BIT(who));
    if (mishap == DEAF) deep_cut(deep, ALL_NODES, NODE_BIT(who), CUT_BUS);
    if (mishap == MUTE || mishap == ABANDONS) deep_cut(deep, NODE_BIT(who), ALL_NODES, CUT_BUS);
    if (mishap == RESTARTS) harm_apply(deep, HARM_RESTART, who);
}

static void watch_target(struct deep *deep, void *context)
{
    const struct doubt *doubt = context;
    if (!cluster_slot_is_in_transfer(deep->nodes[doubt->target].node->cluster, doubt->slot)) return;
    deep->watch = NULL;
    trace_note(deep, "HARM: %s", doubt->script->name);
    befall(deep, doubt->script->source, doubt->source);
    befall(deep, doubt->script->target, doubt->target);
}

static bool is_struck_or_over(struct deep *deep)
{
    return deep->watch == NULL || look_is_healthy(deep);
}

void fault_move_in_doubt(struct deep *deep, struct episode *episode)
{
    episode->is_past_last_step = episode->point >= COUNT_OF(scripts) - 1;
    size_t drawn = prng_below(&deep->prng, COUNT_OF(scripts));
    struct doubt doubt = { &scripts[episode->point < COUNT_OF(scripts) ? episode->point : drawn],
                           episode->slot, episode->primary, fault_draw_target(deep, episode) };
    /* With synchronous writes on, skip the scenario that abandons consensus mode, since they need
     * that mode. */
    if (doubt.script->target == ABANDONS && deep->options.sync_copies > 0) return;
    /* This scenario needs the outcome of a slot move to stay unknown. A failover of the move's
     * source would settle it, so forbid that. */
    node_set replicas = look_replicas(deep, doubt.source);
    allow_failover(deep, replicas, false);
    deep->watch = watch_target;
    deep->watch_context = &doubt;
    fault_begin_move(deep, episode, doubt.target);
    deep_run_until(deep, is_struck_or_over, MOVE_MS);
    deep->watch = NULL;
    clients_hurry(deep, doubt.script->target_ms + 1000);
    deep_run(deep, doubt.script->target_ms);
    if (doubt.script->target == ABANDONS) operator_abandon(deep);
    deep_mend(deep, NODE_BIT(doubt.target));
    deep_run(deep, 1000);
    allow_failover(deep, replicas, true);
}

/* Moves a slot while the target's replicas are cut off. Then pauses the target, and reconnects its
 * replicas during that pause. */
void fault_move_unreplicated(struct deep *deep, struct episode *episode)
{
    unsigned target = fault_draw_target(deep, episode);
    node_set replicas = look_replicas(deep, target);
    deep_cut(deep, replicas, ~replicas, CUT_BUS | CUT_DATA);
    deep_cut(deep, ~replicas, replicas, CUT_BUS | CUT_DATA);
    operator_ask(deep, target, "CLIENT KILL TYPE replica");
    fault_begin_move(deep, episode, target);
    for (int waits = 0; waits < 100 && look_owner(deep, episode->slot) != target; waits++)
        deep_run(deep, MOVE_MS / 100);
    ledger_excuse(deep, NODE_BIT(target));
    deep_stop(deep, target, 2 * deep->options.node_timeout_ms);
    deep_heal(deep);
    deep_run(deep, 2 * deep->options.node_timeout_ms);
}

/* Cuts off a slot's owner, and forcibly assigns the slot to another primary, as `--cluster fix`
 * does. In one variant the owner has failed by then. In the other it still has a lease, although a
 * replica's forced failover has deposed it in the metadata; that replica then leaves the shard. */
void fault_forced_move(struct deep *deep, struct episode *episode)
{
    unsigned target = fault_draw_target(deep, episode);
    node_set replicas = look_replicas(deep, episode->primary);
    unsigned replica = harm_draw_node(deep, replicas);
    allow_failover(deep, replicas, false);
    harm_apply(deep, HARM_CUT, episode->primary);
    if (replica != DEEP_NOBODY && prng_chance(&deep->prng, 1, 2)) {
        operator_ask(deep, replica, "CLUSTER FAILOVER FORCE");
        deep_run(deep, 200);
        operator_replicate(deep, replica, target);
    }
    deep->ledger->forced_group = episode->group;
    linear_excuse(deep, episode->group, EXEMPT_SYNC_SLOT_WITHOUT_KEYS);
    clients_hurry(deep, 1500);
    operator_call(deep, target, "CLUSTER SETSLOT %u NODE %.40s", episode->slot,
                  ID_OF(deep, target));
    deep_run(deep, 1500);
    allow_failover(deep, replicas, true);
}
