/* Simulated operator commands that change the cluster's shape, such as its number of shards
 * (reshape.h). This file checks the result against what the nodes do, not against what the planner
 * says. The data are checked by audit.c. */
#include "reshape.h"

#include "client.h"
#include "cluster/group_view.h"
#include "commits.h"
#include "look.h"
#include "node/core/state.h"
#include "operator.h"
#include "trap.h"
#include <stdarg.h>
#include <stdio.h>

#define DATA_NODES_MAX 10
#define SHAPE_MS       180000
#define TRIES          5 /* attempts for an order, which may fail while a leader is being elected */

/* Returns the leader's metadata, or NULL if the leader does not run or consensus is off. */
static const struct metadata *leaders_metadata(struct deep *deep)
{
    unsigned leader = commits_leader(deep);
    struct group_view view = { 0 };
    if (leader != DEEP_NOBODY && deep_is_up(deep, leader))
        cluster_group_view(deep->nodes[leader].node->cluster, &view);
    return view.metadata;
}

static node_set data_nodes(struct deep *deep)
{
    node_set nodes = look_members(deep);
    for (unsigned who = 0; who < deep->node_count; who++)
        if (strstr(deep->nodes[who].config, "cluster-voter-only") != NULL) nodes &= ~NODE_BIT(who);
    return nodes;
}

static unsigned count_of(node_set nodes)
{
    return (unsigned)__builtin_popcount(nodes);
}

static void start_nodes_up_to(struct deep *deep, unsigned count)
{
    while (count_of(data_nodes(deep)) < count && deep_violation(deep) == NULL)
        operator_introduce(deep, operator_start_node(deep));
}

/* Sends a command to a random member, and retries if it is refused. */
__attribute__((format(printf, 2, 3))) static void order(struct deep *deep, const char *format, ...)
{
    char command[100];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(command, sizeof(command), format, arguments);
    va_end(arguments);
    for (int tries = 0; tries < TRIES; tries++)
        if (operator_call(deep, harm_draw_node(deep, look_members(deep)), "%s", command)) return;
    deep_violate(deep, "no reshape: %s is refused: %s", command, deep->answer.data);
}

/* ---- orders ---- */

/* Sends CLUSTER SCALE with random numbers of shards and replicas. The nodes needed for that start
 * before the command, or after it, or when the episode ends. */
static void scale(struct deep *deep, const struct episode *episode)
{
    (void)episode;
    unsigned replicas = prng_chance(&deep->prng, 1, 4) ? 2 : 1;
    unsigned shards = (unsigned)prng_between(&deep->prng, 1, DATA_NODES_MAX / (1 + replicas) - 1);
    if (prng_chance(&deep->prng, 2, 3)) start_nodes_up_to(deep, shards * (1 + replicas));
    order(deep, "CLUSTER SCALE SHARDS %u REPLICAS %u", shards, replicas);
    if (prng_chance(&deep->prng, 1, 2)) start_nodes_up_to(deep, shards * (1 + replicas));
}

static void drain(struct deep *deep, const struct episode *episode)
{
    unsigned count = count_of(data_nodes(deep));
    if (count < DATA_NODES_MAX && prng_chance(&deep->prng, 3, 4))
        start_nodes_up_to(deep, count + 1);
    node_set among = commits_shard(deep, episode->group) | NODE_BIT(commits_leader(deep));
    operator_call(deep, harm_draw_node(deep, among), "CLUSTER DRAIN");
}

static void pin(struct deep *deep, const struct episode *episode)
{
    order(deep, "CLUSTER PIN %u %u", episode->slot / 2, episode->slot);
}

static void pause_plan(struct deep *deep, const struct episode *episode)
{
    (void)episode;
    order(deep, "CLUSTER PAUSE-PLAN %u", (unsigned)prng_between(&deep->prng, 1, 3));
}

/* Runs the simulation until the planner has done a few steps. Progress is measured by counting
 * changes in the nodes' state (trap.h); each step of the planner makes many such changes. */
static void run_some_steps(struct deep *deep, const struct episode *episode)
{
    struct trap trap = { .slot = episode->slot, .victim = DEEP_NOBODY };
    trap.steps_left = (unsigned)prng_below(&deep->prng, (uint64_t)16 * deep->node_count);
    trap_set(deep, &trap);
    deep_run_until(deep, trap_is_gone, 4000);
    trap_remove(deep);
}

void reshape_begin(struct deep *deep, const struct episode *episode)
{
    static void (*const others[])(
        struct deep *deep, const struct episode *episode) = { scale, drain, pin, pause_plan };
    /* Slow snapshots down. In the simulator they would otherwise take no time, so no write would
     * ever arrive during a snapshot. */
    for (unsigned who = 0; who < deep->node_count; who++)
        operator_ask(deep, who, "CONFIG SET rdb-key-save-delay 3000");
    (prng_chance(&deep->prng, 3, 4) ? scale : drain)(deep, episode);
    for (int left = 2; left > 0 && prng_chance(&deep->prng, 1, 3); left--) {
        run_some_steps(deep, episode);
        others[prng_below(&deep->prng, COUNT_OF(others))](deep, episode);
    }
    clients_hurry(deep, 250);
    run_some_steps(deep, episode);
}

/* ---- the outcome ---- */

static bool is_draining(struct deep *deep, const struct metadata *metadata, unsigned who)
{
    const struct metadata_member *member = metadata_find_member(metadata, &deep->nodes[who].id);
    return member != NULL && member->is_draining;
}

static const char *why_out_of_shape(struct deep *deep)
{
    const struct metadata *metadata = leaders_metadata(deep);
    if (metadata == NULL || !look_is_healthy(deep)) return "the cluster is not healthy";
    node_set owners = look_owners(deep);
    if (count_of(owners) != metadata->shape.wanted.shards) return "the number of shards differs";
    for (size_t i = 0; i < metadata->shard_count; i++)
        if (metadata->shards[i].mark != MARK_NONE) return "a shard is still marked";
    for (unsigned who = 0; who < deep->node_count; who++) {
        if (!(owners & NODE_BIT(who))) continue;
        node_set replicas = look_replicas(deep, who);
        if (count_of(replicas) != metadata->shape.wanted.replicas)
            return "the number of replicas differs";
        for (unsigned other = 0; other < deep->node_count; other++)
            if ((replicas | NODE_BIT(who)) & NODE_BIT(other) && is_draining(deep, metadata, other))
                return "a draining node holds data";
    }
    return NULL;
}

static bool is_in_shape(struct deep *deep)
{
    for (unsigned who = 0; who < deep->node_count; who++) deep_start(deep, who);
    return why_out_of_shape(deep) == NULL;
}

void reshape_finish(struct deep *deep)
{
    const struct metadata *metadata = leaders_metadata(deep);
    if (metadata == NULL || metadata->shape.wanted.shards == 0) return;
    unsigned needed = metadata->shape.wanted.shards * (1u + metadata->shape.wanted.replicas);
    node_set draining = 0;
    for (unsigned who = 0; who < deep->node_count; who++)
        if (data_nodes(deep) & NODE_BIT(who) && is_draining(deep, metadata, who))
            draining |= NODE_BIT(who);
    if (!slot_set_is_empty(&metadata->shape.pinned))
        order(deep, "CLUSTER UNPIN 0 %d", SLOT_COUNT - 1);
    start_nodes_up_to(deep, needed + count_of(draining));
    if (!deep_run_until(deep, is_in_shape, SHAPE_MS) && deep_violation(deep) == NULL) {
        operator_call(deep, commits_leader(deep), "CLUSTER PLAN");
        deep_violate(deep, "no shape: %s", why_out_of_shape(deep));
    }
    for (unsigned who = 0; who < deep->node_count; who++)
        if (draining & NODE_BIT(who)) operator_call(deep, who, "CLUSTER UNDRAIN");
}
