/* Simulated faults in which a member's address, or an address in cluster-seeds, leads to an
 * unexpected node. */
#include "faults.h"

#include "cluster/view.h"
#include "commits.h"
#include "ledger.h"
#include "look.h"
#include "node/core/state.h"
#include "operator.h"
#include "trace.h"
#include <stdio.h>

#define FORM_MS 20000

static bool is_listed(struct deep *deep, const struct node_id *id)
{
    for (unsigned who = 0; who < deep->node_count; who++)
        if (deep_is_up(deep, who) && cluster_peer_find(deep->nodes[who].node->cluster, id) >= 0)
            return true;
    return false;
}

/* Checks that all running nodes forget the dead id `former`, without an operator's help. */
static void expect_removal(struct deep *deep, unsigned who, struct node_id former)
{
    for (time_ms waited_ms = 0; is_listed(deep, &former); waited_ms += 100) {
        if (waited_ms > FORM_MS) deep_violate(deep, "no removal: the dead id of n%u stays", who);
        if (deep_violation(deep) != NULL) return;
        deep_run(deep, 100);
    }
}

static void set_removal_timeout(struct deep *deep, time_ms timeout_ms)
{
    for (unsigned who = 0; who < deep->node_count; who++) {
        operator_ask(deep, who, "CONFIG SET cluster-blacklist-ttl 1");
        operator_ask(deep, who, "DEBUG CLUSTER-REMOVAL-TIMEOUT %lld", (long long)timeout_ms);
    }
}

/* Keeps a node down until the cluster has removed it as dead. The node then returns with its old
 * files. */
static void outstay_removal(struct deep *deep, struct episode *episode, unsigned who)
{
    set_removal_timeout(deep, 2 * deep->options.node_timeout_ms);
    harm_apply(deep, HARM_KILL, who);
    fault_expect_service(deep, episode->slot, NODE_BIT(who));
    expect_removal(deep, who, deep->nodes[who].id);
    set_removal_timeout(deep, 0);
}

/* A node returns at its address with an empty disk, and so with a new id. */
void fault_wipe(struct deep *deep, struct episode *episode)
{
    if (look_replicas(deep, episode->primary) == 0) return;
    node_set shard = look_shard(deep, episode->primary);
    unsigned who = harm_draw_node(deep, shard);
    struct node_id former = deep->nodes[who].id;
    bool has_successor = deep->options.has_names && commits_are_on(deep);
    if (has_successor && commits_survive(deep, NODE_BIT(who)) && prng_chance(&deep->prng, 1, 3)) {
        outstay_removal(deep, episode, who);
        return;
    }
    harm_apply(deep, HARM_KILL, who);
    commits_note_lost_store(deep, who);
    deep_wipe_disk(deep, who);
    deep_run(deep, harm_draw_duration(deep) / 4);
    deep_start(deep, who);
    /* Without cluster-member-name, a node whose disk was wiped does not take the place of the
     * member that it was before. If that member was the sole voter, only an operator can replace
     * it. */
    if (!has_successor && commits_are_on(deep) && !commits_survive(deep, 0)) {
        /* With cluster-sync-copies, CLUSTER FAILOVER TAKEOVER is refused here unless the operator
         * first abandons the consensus group. */
        if (deep->options.sync_copies > 0) operator_abandon(deep);
        operator_call(deep, harm_draw_node(deep, shard & ~NODE_BIT(who)),
                      "CLUSTER FAILOVER TAKEOVER");
    }
    fault_expect_service(deep, episode->slot, 0);
    deep_run(deep, 1000);
    if (has_successor) {
        expect_removal(deep, who, former);
        return;
    }
    operator_forget(deep, former);
    operator_introduce(deep, who);
    unsigned owner = look_owner(deep, episode->slot);
    if (owner != DEEP_NOBODY && look_is_primary(deep, who)) operator_replicate(deep, who, owner);
}

static void swap_addresses(struct deep *deep, unsigned one, unsigned other)
{
    ensure(!deep_is_up(deep, one) && !deep_is_up(deep, other));
    char ip[sizeof(deep->nodes[one].ip)];
    memcpy(ip, deep->nodes[one].ip, sizeof(ip));
    memcpy(deep->nodes[one].ip, deep->nodes[other].ip, sizeof(ip));
    memcpy(deep->nodes[other].ip, ip, sizeof(ip));
    trace_note(deep, "n%u and n%u swap their addresses", one, other);
}

/* Kills two nodes together, and soon restarts one at the other's address, as can happen to
 * Kubernetes pods. */
void fault_reused_address(struct deep *deep, struct episode *episode)
{
    node_set others = look_owners(deep) & ~NODE_BIT(episode->primary);
    if (others == 0) return; /* this fault needs two shards, and only one is left */
    unsigned other = harm_draw_node(deep, others);
    if (prng_chance(&deep->prng, 1, 3)) other = harm_draw_node(deep, look_shard(deep, other));
    harm_apply(deep, HARM_KILL, episode->primary);
    harm_apply(deep, HARM_KILL, other);
    swap_addresses(deep, episode->primary, other);
    deep_run(deep, prng_between(&deep->prng, 0, 1000));
    deep_start(deep, other);
    deep_run(deep, harm_draw_duration(deep) + 2000);
}

/* Starts enough empty nodes to form a separate cluster. Their cluster-seeds option lists the first
 * new node and node `seed`, a member of the existing cluster. */
static node_set start_strangers(struct deep *deep, unsigned seed, unsigned shards,
                                enum membership membership)
{
    char config[200];
    if (deep->options.hides_cluster) shards = 1;
    snprintf(config, sizeof(config),
             "cluster-shards %u\ncluster-replicas-per-shard 0\n"
             "cluster-seeds node%u:7000 node%u:7000\n%s",
             shards, seed, deep->node_count, membership == FOREIGNER ? "cluster-name other\n" : "");
    node_set strangers = 0;
    for (unsigned i = 0; i < shards; i++) {
        unsigned who = deep_add_node(deep, config);
        deep->nodes[who].membership = membership;
        strangers |= NODE_BIT(who);
    }
    return strangers;
}

static void retire(struct deep *deep, node_set nodes)
{
    for (unsigned who = 0; who < deep->node_count; who++) {
        if (!(nodes & NODE_BIT(who))) continue;
        deep_kill(deep, who);
        deep->nodes[who].membership = RETIRED;
    }
}

/* New nodes may join or stay out, but must never form a second cluster, even if their seed is
 * slow. */
void fault_fresh_nodes(struct deep *deep, struct episode *episode)
{
    unsigned seed = harm_draw_node(deep, look_shard(deep, episode->primary));
    if (prng_chance(&deep->prng, 1, 3)) harm_apply(deep, HARM_PAUSE, seed);
    node_set fresh =
        start_strangers(deep, seed, (unsigned)prng_between(&deep->prng, 3, 4), APPLICANT);
    deep_run(deep, 2 * deep->options.node_timeout_ms + 4000);
    node_set owners = look_owners(deep) & fresh;
    for (unsigned who = 0; who < deep->node_count; who++) {
        if (!(fresh & NODE_BIT(who))) continue;
        /* New nodes must not form a second cluster and give themselves slots. Their slots are
         * tolerated if they have joined the existing cluster: as a majority of its members, they
         * may have made it add shards through their options. */
        bool has_joined = commits_are_on(deep) && look_is_known(deep, who);
        if (owners & NODE_BIT(who) && (look_shard(deep, who) & ~fresh) == 0 &&
            !exempt_if(EXEMPT_NEWCOMERS_GET_SLOTS, has_joined))
            deep_violate(deep, "second cluster: the fresh node n%u has given itself slots", who);
        if (look_is_known(deep, who)) deep->nodes[who].membership = MEMBER;
    }
    for (unsigned who = 0; who < deep->node_count; who++)
        if (deep->nodes[who].membership == APPLICANT) {
            retire(deep, NODE_BIT(who));
            operator_forget(deep, deep->nodes[who].id);
        }
}

static bool owns_slots(struct deep *deep, unsigned who)
{
    return cluster_peer_slot_count(deep->nodes[who].node->cluster, 0) > 0;
}

static void expect_apart(struct deep *deep, node_set foreigners)
{
    for (unsigned who = 0; who < deep->node_count; who++)
        for (unsigned other = 0; other < deep->node_count && deep_is_up(deep, who); other++) {
            if (!(foreigners & NODE_BIT(who)) == !(foreigners & NODE_BIT(other))) continue;
            if (cluster_peer_find(deep->nodes[who].node->cluster, &deep->nodes[other].id) >= 0)
                deep_violate(deep, "clusters mix: n%u knows n%u", who, other);
        }
}

/* A second cluster, with another name, forms while one of its seed addresses leads to a member of
 * the tested cluster. Then one of its nodes takes over the address of a primary of the tested
 * cluster. */
void fault_foreign_cluster(struct deep *deep, struct episode *episode)
{
    node_set foreigners = start_strangers(deep, episode->primary, 3, FOREIGNER);
    unsigned foreigner = harm_draw_node(deep, foreigners);
    if (!deep_await(deep, owns_slots, foreigner, FORM_MS))
        deep_violate(deep, "no formation: a seed of another cluster keeps n%u waiting", foreigner);
    deep_run(deep, 1000);
    expect_apart(deep, foreigners);
    deep_kill(deep, foreigner);
    harm_apply(deep, HARM_KILL, episode->primary);
    swap_addresses(deep, episode->primary, foreigner);
    deep_start(deep, foreigner);
    deep_run(deep, harm_draw_duration(deep));
    deep_start(deep, episode->primary);
    deep_run(deep, 2000);
    expect_apart(deep, foreigners);
    retire(deep, foreigners);
}
