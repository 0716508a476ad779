/* The way in (docs/standalone.md). Node 0 is a server without a cluster, and a client appends to
 * one of its keys all along.
 *
 * Offline, node 0 restarts as one of three forming nodes. Online, three others replicate it, and
 * faults hit before and during cut-overs. The invariants:
 *
 *   two writers   no member would run a write while the source would
 *   lost          in the end every member has the source's last value, and what was confirmed after
 *                 the cut-over follows it
 *
 * A fault takes the data of one member at most, and the cluster heals before the next. */
#include "way_in.h"

#include "cluster/view.h"
#include "look.h"
#include "node/core/state.h"
#include "node/repl/follow.h"
#include "operator.h"
#include "repl/replica.h"
#include "trace.h"
#include <stdio.h>

#define OLD     0
#define HEAL_MS 90000 /* the time that nodes get to settle after faults; exceeds repl-timeout */
#define MEMBER_CONFIG                                                                              \
    "cluster-client-mode standalone\ncluster-seeds node%u:7000 node%u:7000 node%u:7000\n"

struct way_in {
    struct deep *deep;
    struct prng prng;
    unsigned first;         /* the lowest node number of the three nodes that form the cluster */
    struct buffer expected; /* the value that the test's key must have after the writes so far */
    unsigned token;
    uint64_t write_count;
    unsigned fault_count;
    /* Whether this run follows a fixed scenario: the cluster takes over a standalone server's data
     * by replication, and the first fault is tear_increments. */
    bool is_scripted;
};

static unsigned draw(struct way_in *way, unsigned bound)
{
    return (unsigned)prng_below(&way->prng, bound);
}

static unsigned first_member(const struct deep *deep)
{
    return deep->node_count - 3;
}

static bool would_write(struct deep *deep, unsigned who)
{
    const struct node *node = deep->nodes[who].node;
    if (node == NULL || !node->has_begun || node_is_replica(node)) return false;
    if (node->cluster == NULL) return node->config->min_replicas_to_write == 0;
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    return status.is_owner && status.serves && deep->now_ms < status.lease_until_ms;
}

static unsigned find_writer(struct deep *deep)
{
    for (unsigned who = first_member(deep); who < deep->node_count; who++)
        if (would_write(deep, who)) return who;
    return DEEP_NOBODY;
}

static void watch_writers(struct deep *deep, void *context)
{
    if (would_write(deep, OLD) && find_writer(deep) != DEEP_NOBODY)
        deep_violate(deep, "two writers: n%u and the source", find_writer(deep));
}

/* Whether all members run, the replicas replicate from the primary, and the primary either accepts
 * writes or replicates the cluster's source. */
static bool is_settled(struct deep *deep)
{
    unsigned owner = look_owner(deep, 0);
    for (unsigned who = first_member(deep); who < deep->node_count; who++) {
        if (!node_shell_runs(&deep->nodes[who]) || deep->nodes[who].node->is_stopping) return false;
        if (who == owner && would_write(deep, who)) continue;
        if (owner == DEEP_NOBODY) return false;
        if (who != owner && look_primary_of(deep, who) != owner) return false;
        struct replica_view view;
        replica_look(deep->nodes[who].node->replica, &view);
        if (view.state != REPLICA_CONNECTED || deep->now_ms - view.last_io_ms > 20) {
            const struct node *primary = deep->nodes[who == owner ? OLD : owner].node;
            if (view.state != REPLICA_CONNECTED || primary == NULL) return false;
            if (view.offset_received != backlog_lineage(primary->backlog)->offset) return false;
        }
    }
    return owner != DEEP_NOBODY;
}

static void append(struct way_in *way, unsigned who)
{
    char token[16];
    snprintf(token, sizeof(token), "t%u,", way->token++);
    if (who == DEEP_NOBODY) return;
    /* Skip the write if the server is under CLIENT PAUSE: it would not answer, and the write's
     * outcome would be unknown. */
    const struct node *node = way->deep->nodes[who].node;
    if (node == NULL || wait_until_ms(node->engine, WAIT_CLIENT_PAUSE) > way->deep->now_ms) return;
    if (!operator_call(way->deep, who, "APPEND log %s", token)) return;
    buffer_append_text(&way->expected, token);
    way->write_count++;
}

/* Runs the simulation while a client writes to the stand-alone server that the cluster is to
 * replace. */
static void run(struct way_in *way, time_ms duration_ms)
{
    struct deep *deep = way->deep;
    time_ms until_ms = deep->now_ms + duration_ms;
    while (deep->now_ms < until_ms && deep_violation(deep) == NULL) {
        if (way->first != OLD && would_write(deep, OLD)) append(way, OLD);
        time_ms step_ms = 1 + draw(way, 60);
        deep_run(deep, MIN(step_ms, until_ms - deep->now_ms));
    }
}

static bool heal(struct way_in *way)
{
    struct deep *deep = way->deep;
    deep_heal(deep);
    for (time_ms until_ms = deep->now_ms + HEAL_MS; deep_violation(deep) == NULL; run(way, 100)) {
        for (unsigned who = 0; who < deep->node_count; who++) deep_start(deep, who);
        if (is_settled(deep)) return true;
        if (deep->now_ms >= until_ms) deep_violate(deep, "unhealthy: the shard does not settle");
    }
    return false;
}

static void harm(struct way_in *way)
{
    struct deep *deep = way->deep;
    unsigned owner = look_owner(deep, 0);
    unsigned who = way->first + draw(way, 3);
    if (owner != DEEP_NOBODY && draw(way, 2) == 0) who = owner;
    unsigned kind = draw(way, 10);
    trace_note(deep, "FAULT %u at n%u", kind, who);
    way->fault_count++;
    if (kind == 0) deep_kill(deep, who);
    if (kind == 1) deep_crash(deep, who);
    if (kind == 2) deep_power_off(deep, who);
    if (kind == 3) deep_terminate(deep, who);
    if (kind == 4) deep_stop(deep, who, 1 + draw(way, 8000));
    if (kind == 5) deep_cut(deep, NODE_BIT(who), ALL_NODES, CUT_BUS | CUT_DATA);
    if (kind == 6) deep_cut(deep, NODE_BIT(who), ALL_NODES, CUT_BUS);
    if (kind == 7) deep_cut(deep, NODE_BIT(OLD), ALL_NODES, CUT_DATA);
    if (kind == 8) (void)operator_ask(deep, who, "CLUSTER FAILOVER");
    /* Kill all three cluster members at once only if they have an AOF. Otherwise the data would
     * survive only on the standalone server from which they were imported, or nowhere. */
    for (unsigned i = 0; kind == 9 && deep->options.has_aof && i < 3; i++)
        deep_kill(deep, way->first + i);
    if (draw(way, 3) == 0) deep_start_later(deep, who, draw(way, 300));
    run(way, draw(way, 8000));
}

static void audit(struct way_in *way)
{
    struct deep *deep = way->deep;
    if (!heal(way)) return;
    deep_run(deep, 3000);
    for (unsigned who = way->first; who < deep->node_count; who++) {
        struct bytes value = look_value(deep, who, "log");
        if (!bytes_equal(value, buffer_bytes(&way->expected)))
            deep_violate(deep, "lost: n%u has %zu bytes, and %zu were written", who, value.size,
                         way->expected.size);
    }
}

static void add_members(struct way_in *way)
{
    struct deep *deep = way->deep;
    char config[sizeof(deep->nodes[0].config)];
    snprintf(config, sizeof(config), MEMBER_CONFIG, way->first, way->first + 1, way->first + 2);
    while (deep->node_count < way->first + 3) deep_add_node(deep, config);
    if (way->first == OLD) memcpy(deep->nodes[OLD].config, config, sizeof(config));
}

static void move_offline(struct way_in *way)
{
    struct deep *deep = way->deep;
    (void)operator_call(deep, OLD, "SAVE");
    deep_kill(deep, OLD);
    add_members(way);
    deep_start_later(deep, OLD, draw(way, 2000));
    run(way, draw(way, 3500));
    harm(way);
}

/* While the cluster replicates an outside server, all its nodes lose power just after rewriting
 * their AOFs. */
static void tear_increments(struct way_in *way)
{
    struct deep *deep = way->deep;
    if (!heal(way)) return;
    for (unsigned who = way->first; who < deep->node_count; who++) script_rewrite_aof(deep, who);
    for (unsigned who = way->first; who < deep->node_count; who++) {
        deep_power_off(deep, who);
        script_tear_increment(deep, who);
    }
    run(way, 500);
}

static void move_online(struct way_in *way)
{
    struct deep *deep = way->deep;
    deep->nodes[OLD].membership = FOREIGNER;
    add_members(way);
    while (heal(way) &&
           !operator_call(deep, find_writer(deep), "CLUSTER SOURCE %s 7000", deep->nodes[OLD].ip))
        run(way, 100);
    deep->watch = watch_writers;
    run(way, draw(way, 2) == 0 ? draw(way, 100) : 3000);
    if (way->is_scripted) tear_increments(way);
    for (unsigned count = way->is_scripted ? 0 : draw(way, 3); count > 0; count--) {
        harm(way);
        (void)heal(way);
    }
    for (unsigned tries = 0; heal(way) && find_writer(deep) == DEEP_NOBODY; tries++) {
        if (tries == 30) deep_violate(deep, "unhealthy: no cut-over succeeds");
        time_ms timeout_ms = draw(way, 3) == 0 ? 1 + draw(way, 1000) : 5000;
        (void)operator_ask(deep, look_owner(deep, 0), "CLUSTER CUTOVER %lld",
                           (long long)timeout_ms);
        /* Sometimes wait until the old server refuses writes, so that the next fault can hit the
         * remaining steps of CLUSTER CUTOVER, which take only milliseconds. */
        if (draw(way, 2) == 0)
            for (time_ms ms = 0; ms < timeout_ms && would_write(deep, OLD); ms++) run(way, 1);
        run(way, draw(way, 2) == 0 ? draw(way, 40) : draw(way, 1500));
        if (tries < 4) harm(way);
        run(way, 2000);
    }
}

void way_in_run(const struct history_plan *plan, struct history_result *result)
{
    struct way_in way = { .is_scripted = plan->script != NULL };
    way.first = plan->seed % 4 == 0 && !way.is_scripted ? OLD : OLD + 1;
    prng_init(&way.prng, ~plan->seed);
    struct deep_options options = { .seed = plan->seed,
                                    .node_timeout_ms = 5000,
                                    .silence_timeout_ms = 2000,
                                    .has_consensus = true,
                                    .has_seeds = true,
                                    .trace = plan->trace };
    options.has_quick_disks = way.is_scripted;
    options.has_aof = draw(&way, 2) == 0 || way.is_scripted;
    options.saves = draw(&way, 2) == 0;
    struct deep *deep = way.deep = deep_create(&options);
    deep_add_node(deep, "cluster-enabled no\n");
    deep_run(deep, 3000);
    for (unsigned i = 0; i < 10; i++) append(&way, OLD);
    if (way.first == OLD)
        move_offline(&way);
    else
        move_online(&way);
    audit(&way);
    if (deep_violation(deep) == NULL) append(&way, find_writer(deep));
    deep_run(deep, 3000);
    harm(&way);
    audit(&way);

    *result = (struct history_result){ .digest = deep->digest, .episodes = way.fault_count };
    result->counts.acknowledged = way.write_count;
    if (deep_violation(deep) != NULL) {
        snprintf(result->why, sizeof(result->why), "[%lld ms] %s",
                 (long long)(deep->now_ms - DEEP_START_MS), deep_violation(deep));
        trace_nodes(deep);
    }
    buffer_fini(&way.expected);
    deep_destroy(deep);
}
