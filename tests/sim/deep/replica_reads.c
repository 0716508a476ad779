/* Faults around replicas that serve reads. The clients' own checks judge them. */
#include "faults.h"

#include "client.h"
#include "cluster/view.h"
#include "commits.h"
#include "ledger.h"
#include "look.h"
#include "node/core/state.h"
#include "operator.h"
#include "proxy_client.h"
#include "query_client.h"
#include "trace.h"

#define HARM_MS 3000

/* The replica receives its stream, but applies it only now and then, within the patience of its
 * reads. */
static void apply_late(struct deep *deep, unsigned replica, time_ms duration_ms)
{
    for (time_ms end_ms = deep->now_ms + duration_ms; deep->now_ms < end_ms;) {
        time_ms pause_ms = prng_between(&deep->prng, 20, 48);
        operator_ask(deep, replica, "CLIENT PAUSE %d WRITE", (int)pause_ms);
        deep_run(deep, pause_ms + 1);
    }
}

static void gather_readers(struct deep *deep, unsigned replica)
{
    operator_ask(deep, replica, "CONFIG SET replica-reads all");
    proxy_clients_gather_readers(deep, replica);
}

/* Only the replica's own clients may notice what happens to it. */
void fault_bad_replica(struct deep *deep, struct episode *episode)
{
    node_set replicas = look_replicas(deep, episode->primary);
    if (replicas == 0) return;
    unsigned replica = harm_draw_node(deep, replicas);
    uint64_t harm = prng_below(&deep->prng, commits_voters(deep) & NODE_BIT(replica) ? 3 : 5);
    trace_note(deep, "harm %d to the replica n%u", (int)harm, replica);
    deep->bad_replicas = NODE_BIT(replica);
    if (deep->options.has_proxy) proxy_clients_expect_calm(deep);
    clients_hurry(deep, HARM_MS);
    switch (harm) {
    case 0: apply_late(deep, replica, HARM_MS); break;
    case 1: operator_ask(deep, replica, "CLIENT PAUSE %d WRITE", HARM_MS); break;
    case 2: deep_cut(deep, ~NODE_BIT(replica) & ALL_NODES, NODE_BIT(replica), CUT_DATA); break;
    case 3: deep_stop(deep, replica, HARM_MS); break;
    default: deep_kill(deep, replica); break;
    }
    if (harm != 0) deep_run(deep, HARM_MS);
    if (deep->options.has_queries) query_clients_expect_calm(deep);
}

/* The primary and one replica lose the bus, so that another replica takes over. The two can still
 * reach each other, and proxies can reach them. */
void fault_cut_with_replica(struct deep *deep, struct episode *episode)
{
    node_set replicas = look_replicas(deep, episode->primary);
    if (replicas == 0) return;
    unsigned replica = harm_draw_node(deep, replicas);
    node_set side = NODE_BIT(episode->primary) | NODE_BIT(replica);
    gather_readers(deep, replica);
    ledger_excuse(deep, side);
    clients_hurry(deep, 2 * deep->options.node_timeout_ms);
    deep_cut(deep, side, ~side, CUT_BUS);
    deep_cut(deep, ~side, side, CUT_BUS);
    deep_run(deep, 2 * deep->options.node_timeout_ms);
}

/* A slot leaves while a replica of its source hears nothing on the bus. That replica applies its
 * stream late, or the source does not learn for a while that the slot has gone. */
void fault_move_past_replica(struct deep *deep, struct episode *episode)
{
    unsigned source = episode->primary;
    node_set replicas = look_replicas(deep, source);
    if (replicas == 0 || cluster_peer_slot_count(deep->nodes[source].node->cluster, 0) < 8) return;
    unsigned replica = harm_draw_node(deep, replicas);
    gather_readers(deep, replica);
    clients_hurry(deep, HARM_MS);
    deep_run(deep, 300);
    deep_cut(deep, ALL_NODES, NODE_BIT(replica), CUT_BUS);
    if (source != commits_leader(deep) && prng_chance(&deep->prng, 1, 2)) {
        fault_undecided_source(deep, episode);
    } else {
        /* By its slow clock, reads wait until it applies their answer together with the move. */
        deep_set_clocks(deep, NODE_BIT(replica), 20);
        operator_ask(deep, replica, "CLIENT PAUSE 40 WRITE");
        deep_run(deep, 20);
        operator_ask(deep, source, "CLUSTER MIGRATESLOTS SLOTSRANGE %u %u NODE %.40s",
                     episode->slot, episode->slot, ID_OF(deep, fault_draw_target(deep, episode)));
        deep_run(deep, 300);
        deep_set_clocks(deep, NODE_BIT(replica), 100);
    }
}
