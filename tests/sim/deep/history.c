/* Runs one simulation (a history): creates a cluster and writes its first keys, then repeatedly
 * injects a fault, heals it, and audits the data. */
#include "history.h"

#include "backup.h"
#include "client.h"
#include "commits.h"
#include "copies.h"
#include "from_redis.h"
#include "indexes.h"
#include "linear.h"
#include "listeners.h"
#include "look.h"
#include "node/proxy/proxy.h"
#include "operator.h"
#include "query_client.h"
#include "reshape.h"
#include "restoring.h"
#include "scans.h"
#include "sharing.h"
#include "standby.h"
#include "sync_client.h"
#include "trace.h"
#include "way_in.h"
#include <stdio.h>

#define EPISODES_MAX 4
#define REST_MS      30000

/* The numbers of shards and replicas from which a run in consensus mode picks at random. The entry
 * with 0 shards selects the same cluster size as in classic mode. */
static const struct shape {
    unsigned shards, replicas;
    bool has_witness;
} shapes[] = {
    { 1, 1, false }, { 1, 2, false }, { 1, 1, true },  { 2, 1, false },
    { 2, 1, false }, { 3, 1, false }, { 3, 1, false }, { 0, 0, false },
};

static uint64_t kinds_without(uint64_t kinds, unsigned needs)
{
    uint64_t rest = 0;
    for (size_t i = 0; faults[i].name != NULL; i++)
        if (!(faults[i].needs & needs)) rest |= (uint64_t)1 << i;
    return kinds & rest;
}

/* The cluster sizes for runs with synchronous clients. Most shards have one node more than
 * synchronous writes need. */
static const struct shape sync_shapes[COUNT_OF(shapes)] = {
    { 1, 1, false }, { 1, 2, false }, { 1, 2, false }, { 1, 1, true },
    { 2, 1, false }, { 2, 2, false }, { 3, 1, false }, { 3, 2, false },
};

/* Picks random numbers of shards and replicas for a run in consensus mode, or returns NULL for
 * classic mode. Sets `kinds` to the kinds of fault that fit the choice. */
static const struct shape *draw_shape(const struct history_plan *plan, uint64_t *kinds)
{
    struct prng prng;
    prng_init(&prng, plan->seed * 3 + 1);
    bool is_drawn = prng_chance(&prng, 1, 3);
    bool is_classic = plan->mode == HISTORY_ANY_MODE ? is_drawn : plan->mode == HISTORY_CLASSIC;
    uint64_t allowed = kinds_without(plan->kinds, NEEDS_NAMES);
    if (plan->has_names || allowed == 0) allowed = plan->kinds;
    *kinds = kinds_without(allowed, NEEDS_CONSENSUS);
    if (is_classic && *kinds != 0) return NULL;
    for (;;) {
        const struct shape *table = plan->has_sync_clients ? sync_shapes : shapes;
        const struct shape *shape = &table[prng_below(&prng, COUNT_OF(shapes))];
        if (plan->hides_cluster && shape->shards != 1) continue;
        unsigned lacks = shape->shards == 1 ? NEEDS_TWO_SHARDS : 0;
        if (shape->shards == 1 || shape->shards == 2) lacks |= NEEDS_LONG_LEASE;
        if (shape->replicas == 1) lacks |= NEEDS_TWO_REPLICAS;
        *kinds = kinds_without(allowed, lacks);
        if (*kinds != 0) return shape;
    }
}

static const struct fault *draw_fault(struct prng *prng, uint64_t kinds)
{
    const struct fault *drawn = NULL;
    unsigned total = 0;
    for (size_t i = 0; faults[i].name != NULL; i++) {
        if (!(kinds >> i & 1)) continue;
        total += faults[i].weight;
        if (prng_chance(prng, faults[i].weight, total)) drawn = &faults[i];
    }
    ensure(drawn != NULL);
    return drawn;
}

static bool has_outage(const struct history_plan *plan)
{
    return plan->has_outage || (plan->draws_outages && plan->seed % 8 == 0);
}

static size_t draw_episodes(struct prng *prng, const struct history_plan *plan, uint64_t kinds,
                            struct episode episodes[EPISODES_MAX])
{
    if (has_outage(plan)) {
        episodes[0] = (struct episode){ .fault = &fault_outage };
        return 1;
    }
    size_t count = plan->point != POINT_ANY ? 1 : (size_t)prng_between(prng, 2, EPISODES_MAX);
    for (size_t i = 0; i < count; i++) {
        episodes[i] = (struct episode){ .fault = draw_fault(prng, kinds), .point = plan->point };
        if (!(episodes[i].fault->needs & NEEDS_TO_BE_ALONE)) continue;
        episodes[0] = episodes[i];
        return 1;
    }
    return count;
}

static void draw_sync_options(struct prng *prng, const struct history_plan *plan,
                              struct deep_options *options)
{
    options->has_sync_clients = true;
    options->stays_asynchronous = plan->stays_asynchronous;
    options->syncs_always = options->has_aof && prng_chance(prng, 5, 6);
    options->sync_copies = 2;
    /* Leave cluster-sync-copies at 2 if the run scales the cluster, since it may ask for shards of
     * two nodes. */
    if (prng_chance(prng, 1, 3) && !plan->reshapes)
        options->sync_copies = (unsigned)prng_between(prng, 1, options->replicas + 1);
    if (plan->stays_asynchronous) options->sync_copies = 0;
}

static void draw_outage_options(struct prng *prng, struct deep_options *options)
{
    static const enum loss_policy policies[] = { LOSS_AUTO, LOSS_AUTO, LOSS_YES, LOSS_NO };
    options->accept_loss = policies[prng_below(prng, COUNT_OF(policies))];
    options->syncs_always = prng_chance(prng, 1, 3) && options->has_aof;
    options->has_names |= prng_chance(prng, 1, 3) && options->has_consensus;
    options->has_seeds |= options->has_names;
    options->shards = MIN(options->shards, 3);
}

static struct deep_options draw_options(struct prng *prng, const struct history_plan *plan,
                                        const struct shape *shape, unsigned needs)
{
    struct deep_options options = {
        .seed = plan->seed,
        .reads_when_down = plan->reads_when_down,
        .snapshot_iterators_miss = plan->snapshot_iterators_miss,
        .shares = plan->shares,
        .hides_cluster = plan->hides_cluster,
        .pins = plan->pins,
        .has_proxy = plan->has_proxy,
        .proxy_plant = plan->proxy_plant,
        .has_credential = plan->has_credential,
        .has_documents = plan->has_documents,
        .has_queries = plan->has_queries,
        .reads_replicas = plan->reads_replicas,
        .is_tight = plan->is_tight,
        .offloaded_stands = plan->offloaded_stands,
        .restores = plan->restores,
        .discards_silently = plan->discards_silently,
        .keeps_id = plan->keeps_id,
        .counts_expired_hold = plan->counts_expired_hold,
        .parts_count_all_slots = plan->parts_count_all_slots,
        .skips_stale_keys = plan->skips_stale_keys,
        .misses_edits = plan->misses_edits,
        .cluster_plant = plan->cluster_plant,
        .has_consensus = shape != NULL,
        .trace = plan->trace,
    };
    options.shards = prng_chance(prng, 3, 4) ? 3 : (unsigned)prng_between(prng, 4, 5);
    options.replicas = prng_chance(prng, 2, 3) ? 1 : 2;
    options.node_timeout_ms = prng_chance(prng, 1, 2) ? 1000 : 3000;
    options.silence_timeout_ms = prng_between(prng, 0, 3) * 700;
    options.has_names = (plan->has_names || needs & NEEDS_NAMES) && shape != NULL;
    options.has_seeds = prng_chance(prng, 1, 2) || options.has_names;
    options.saves = prng_chance(prng, 1, 2);
    options.has_aof = prng_chance(prng, 1, 3) || needs & NEEDS_AOF;
    if (needs & NEEDS_TWO_REPLICAS) options.replicas = 2;
    if (needs & NEEDS_FOUR_SHARDS) options.shards = MAX(options.shards, 4);
    if (shape != NULL && shape->shards > 0) {
        options.shards = shape->shards;
        options.replicas = shape->replicas;
        options.has_witness = shape->has_witness;
    }
    if (needs & NEEDS_LONG_LEASE) {
        options.node_timeout_ms = 6000;
        options.silence_timeout_ms = 2800;
    }
    if (needs & NEEDS_SHORT_SILENCE) {
        options.node_timeout_ms = 6000;
        options.silence_timeout_ms = 1000;
    }
    if (plan->has_sync_clients) draw_sync_options(prng, plan, &options);
    if (has_outage(plan)) draw_outage_options(prng, &options);
    return options;
}

/* Creates the initial keys. The last key of each group of keys is left for the clients to create,
 * so that some keys are created during a fault. */
static void write_first_keys(struct deep *deep)
{
    for (unsigned key = 0; key < KEY_COUNT; key++) {
        if (key % KEYS_A_GROUP == KEYS_A_GROUP - 1) continue;
        unsigned owner = look_owner(deep, deep->ledger->slots[key / KEYS_A_GROUP]);
        unsigned number = ledger_sent(deep, key, false);
        if (operator_call(deep, owner, "APPEND %s " TOKEN_FORMAT, deep->ledger->keys[key], number))
            ledger_acknowledged(deep, number, look_author(deep, owner), TOKEN_SIZE);
    }
    if (deep->options.has_proxy) scans_write_fillers(deep);
    if (deep->options.has_queries) query_clients_begin(deep);
}

/* Whether a proxy still holds requests to forward. A proxy runs the requests of a client that
 * closes right after sending them, as `nc` does. If the node's clock is slow, every client that
 * gives up waiting looks like such a client. */
static bool has_unsent_requests(const struct deep *deep)
{
    for (unsigned who = 0; deep->options.has_proxy && who < deep->node_count; who++) {
        if (deep->nodes[who].node == NULL) continue;
        struct proxy_view view = proxy_look(deep->nodes[who].node);
        if (view.opening_count + view.waiting_count > 0) return true;
    }
    return false;
}

static bool is_quiet(struct deep *deep)
{
    for (unsigned who = 0; who < deep->node_count; who++) deep_start(deep, who);
    return clients_are_idle(deep) && sync_clients_are_idle(deep) && proxy_clients_are_idle(deep) &&
           query_clients_are_idle(deep) && look_is_at_rest(deep) && !has_unsent_requests(deep);
}

static void heal_and_audit(struct deep *deep)
{
    if (deep_violation(deep) != NULL || !operator_heal(deep)) return;
    deep_run(deep, 200);
    if (deep->options.shares) sharing_audit(deep);
    if (deep->options.restores) {
        restoring_audit(deep);
        return;
    }
    clients_pause(deep, true);
    if (deep_run_until(deep, is_quiet, REST_MS)) {
        trace_note(deep, "audit");
        if (deep->options.has_sync_clients) linear_audit(deep);
        if (deep->options.has_proxy) proxy_clients_audit(deep);
        bool has_process_ended = deep->ledger->ended != 0;
        ledger_audit(deep);
        if (deep->options.hides_cluster || deep->options.has_queries) indexes_audit(deep);
        backup_tool_audit(deep);
        if (deep->options.has_proxy) listeners_audit(deep);
        if (deep->options.has_queries) query_clients_audit(deep, has_process_ended);
        if (deep->options.has_queries && deep_violation(deep) == NULL) indexes_complete(deep);
    } else if (operator_heal(deep)) {
        deep_violate(deep, "no recovery: replicas do not catch up, or keys of moved slots stay");
    }
}

/* Checks that a client can make a synchronous write once the cluster has healed. The health check
 * does not prove that: it shows only that each shard has enough in-sync replicas. */
static void expect_sync_service(struct deep *deep, const struct episode *episode)
{
    if (deep_violation(deep) != NULL || clients_are_paused(deep) || !operator_heal(deep)) return;
    if (copies_are_enough(deep, look_owner(deep, episode->slot)) &&
        !sync_clients_await_write(deep, episode->group, SYNC_SERVICE_MS))
        deep_violate(deep, "no recovery: slot %u takes no synchronous write", episode->slot);
}

/* Whether the episode was a planned failover, or a slot move that ended before its fault's step. */
static bool was_calm(const struct deep *deep, const struct episode *episode)
{
    return deep->ledger->failed == 0 &&
           (episode->is_past_last_step || episode->fault->harm == HARM_FAILOVER);
}

static void play(struct deep *deep, struct episode *episode, bool reshapes)
{
    while (operator_spread_replicas(deep) && deep_violation(deep) == NULL) heal_and_audit(deep);
    episode->group = (unsigned)prng_below(&deep->prng, GROUP_COUNT);
    episode->slot = deep->ledger->slots[episode->group];
    clients_focus(deep, episode->group);
    clients_pause(deep, deep->options.restores || episode->fault->needs & NEEDS_NO_KEYS);
    if (deep->options.restores) restoring_begin(deep);
    if (deep->options.shares) sharing_pause(deep, false);
    uint64_t epoch = commits_highest_epoch(deep);
    deep_run(deep, prng_between(&deep->prng, 200, 1500));
    if (epoch != commits_highest_epoch(deep))
        deep_violate(deep, "no rest: a primary or an owner changes without a fault");
    if (!operator_heal(deep)) return;
    /* Skip a fault that needs two shards if only one still owns slots. An earlier fault may have
     * moved all slots out of the other. */
    if (episode->fault->needs & NEEDS_TWO_SHARDS && __builtin_popcount(look_owners(deep)) < 2) {
        episode->is_past_last_step = true;
        heal_and_audit(deep);
        return;
    }
    deep->bad_replicas = 0;
    if (deep->options.has_proxy && episode->fault->is_planned) proxy_clients_expect_calm(deep);
    if (reshapes && !(episode->fault->needs & NEEDS_FIXED_ROLES)) reshape_begin(deep, episode);
    episode->primary = look_owner(deep, episode->slot);
    if (episode->primary == DEEP_NOBODY) episode->primary = commits_primary(deep, episode->group);
    trace_note(deep, "EPISODE %s: slot %u at n%u", episode->fault->name, episode->slot,
               episode->primary);
    if ((deep->options.hides_cluster || deep->options.has_queries) &&
        deep->nodes[episode->primary].node != NULL)
        indexes_change(deep, episode->primary);
    episode->fault->play(deep, episode);
    if (reshapes && deep_violation(deep) == NULL && operator_heal(deep)) reshape_finish(deep);
    if (deep->options.has_queries && was_calm(deep, episode)) query_clients_expect_calm(deep);
    if (deep->options.has_sync_clients) expect_sync_service(deep, episode);
    heal_and_audit(deep);
}

static void trace_options(struct deep *deep, const struct history_plan *plan)
{
    const struct deep_options *options = &deep->options;
    trace_note(deep, "%u shards, %u replicas each, timeouts %lld and %lld ms%s%s%s%s%s",
               options->shards, options->replicas, (long long)options->node_timeout_ms,
               (long long)options->silence_timeout_ms, options->has_seeds ? ", seeds" : "",
               options->saves ? ", snapshots" : "", options->has_aof ? ", AOF" : "",
               options->has_consensus ? ", consensus" : "",
               options->has_witness ? ", witness" : "");
    if (options->has_sync_clients)
        trace_note(deep, "%u synchronous copies%s", options->sync_copies,
                   options->syncs_always ? ", appendfsync always" : "");
    if (has_outage(plan))
        trace_note(deep, "loss policy %u%s%s", options->accept_loss,
                   options->has_names ? ", names" : "",
                   options->syncs_always ? ", appendfsync always" : "");
}

/* Picks the options and the episodes (one fault each) of a run from its seed. Returns the number of
 * episodes. */
static size_t draw_history(const struct history_plan *plan, struct deep_options *options,
                           struct episode episodes[EPISODES_MAX])
{
    struct prng prng;
    /* Invert the seed, to get other random numbers than the simulated world, which uses it
     * unchanged. */
    prng_init(&prng, ~plan->seed);
    uint64_t kinds;
    const struct shape *shape = draw_shape(plan, &kinds);
    size_t count = draw_episodes(&prng, plan, kinds, episodes);
    unsigned needs = 0;
    for (size_t i = 0; i < count; i++) needs |= episodes[i].fault->needs;
    *options = draw_options(&prng, plan, shape, needs);
    return count;
}

static size_t take_script(const struct history_plan *plan, struct deep_options *options,
                          struct episode episodes[EPISODES_MAX])
{
    *options = script_options(plan->script, plan->seed, plan->trace);
    options->cluster_plant = plan->cluster_plant;
    episodes[0] = (struct episode){ .fault = &plan->script->fault, .point = POINT_ANY };
    return 1;
}

void history_run(const struct history_plan *plan, struct history_result *result)
{
    if (plan->has_standby) {
        standby_history_run(plan, result);
        return;
    }
    if (plan->moves_in || plan->is_from_redis) {
        (plan->moves_in ? way_in_run : from_redis_run)(plan, result);
        return;
    }
    struct deep_options options;
    struct episode episodes[EPISODES_MAX];
    size_t count = (plan->script != NULL ? take_script : draw_history)(plan, &options, episodes);
    ensure(count > 0);
    bool stays_empty = options.restores || episodes[0].fault->needs & NEEDS_NO_KEYS;

    struct deep *deep = deep_create(&options);
    trace_options(deep, plan);
    operator_create_cluster(deep);
    if (operator_heal(deep) && !stays_empty) write_first_keys(deep);
    heal_and_audit(deep);
    if (plan->takes_backups) backup_tool_create(deep);
    *result = (struct history_result){ .is_past_last_step = true };
    const char *stage = "formation";
    for (size_t i = 0; i < count && deep_violation(deep) == NULL; i++) {
        stage = episodes[i].fault->name;
        play(deep, &episodes[i], plan->reshapes);
        result->episodes++;
        result->is_past_last_step = episodes[i].is_past_last_step;
    }
    if (deep_violation(deep) != NULL) {
        snprintf(result->why, sizeof(result->why), "[%s, %lld ms] %s", stage,
                 (long long)(deep->now_ms - DEEP_START_MS), deep_violation(deep));
        snprintf(result->invariant, sizeof(result->invariant), "%.*s",
                 (int)strcspn(deep_violation(deep), ":"), deep_violation(deep));
        trace_nodes(deep);
    }
    result->outage = episodes[0].outage;
    result->digest = deep->digest;
    result->counts = deep->ledger->counts;
    if (options.shares) result->shared_changes = sharing_acknowledged(deep);
    if (options.restores) result->restores = restoring_finished(deep);
    if (options.restores) result->failed_restores = restoring_failed(deep);
    deep_destroy(deep);
}
