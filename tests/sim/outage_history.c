/* Outages in the simulator of the cluster core (the wide simulator): which cluster configurations
 * are tested, and how an outage's actions on nodes are carried out. */
#include "sim/outage_history.h"

#include "sim/group/faults.h"
#include "sim/world.h"

#include <stdio.h>

#define HANG_MS 3600000 /* how long a hanging node is frozen: longer than any simulated outage */
/* One outage in so many has no writes. Otherwise a restarted replica has nearly always missed some,
 * which hides the other rules for a primary that stays away. */
#define IDLE_SEEDS 7

/* The cluster shapes to draw from. Classic mode uses only the first three. */
static const struct {
    unsigned primaries, replicas, witnesses;
} shapes[] = {
    { 3, 1, 0 }, { 3, 1, 0 }, { 3, 2, 0 }, { 1, 2, 0 }, { 1, 2, 0 }, { 1, 2, 0 },
    { 1, 1, 0 }, { 1, 1, 1 }, { 1, 4, 0 }, { 2, 1, 0 }, { 2, 2, 0 }, { 3, 1, 1 },
};

/* The timeouts that a run may use. Some recovery rules wait for the node timeout and others do not;
 * only a long node timeout shows the difference. */
static const struct {
    time_ms node_ms, silence_ms;
} timeouts[] = { { 2000, 0 }, { 3000, 2000 }, { 5000, 1000 }, { 15000, 2000 } };

/* Draws faults that end before the outage, so that roles, epochs and voters differ from those of a
 * new cluster. */
static void draw_earlier_faults(struct history *history, struct prng *prng)
{
    static const enum fault_kind kinds[] = { FAULT_ISOLATE, FAULT_PARTITION, FAULT_FREEZE,
                                             FAULT_FAILOVER };
    history->active_ms = 8000;
    for (int64_t left = prng_between(prng, 1, 3); left > 0; left--) {
        enum fault_kind kind = kinds[prng_below(prng, COUNT_OF(kinds))];
        group_history_draw_fault(history, prng, kind, prng_between(prng, 2000, 6000));
    }
}

void outage_history_draw(struct history *history)
{
    static const enum loss_policy policies[] = { LOSS_AUTO, LOSS_AUTO, LOSS_YES, LOSS_NO };
    static const enum sim_files files[] = { SIM_FILES_NONE, SIM_FILES_SNAPSHOTS, SIM_FILES_AOF,
                                            SIM_FILES_AOF };
    struct sim_options *options = &history->options;
    struct prng prng;
    prng_init(&prng, history->seed * 11 + 7);
    options->has_outage = true;
    options->seed = prng_next(&prng);
    options->has_consensus |= prng_chance(&prng, 3, 4) && !options->never_consensus;
    size_t shape = prng_below(&prng, options->has_consensus ? COUNT_OF(shapes) : 3);
    if (options->primaries == 0) {
        options->primaries = shapes[shape].primaries;
        options->replicas = shapes[shape].replicas;
        options->witnesses = shapes[shape].witnesses;
    }
    size_t timing = prng_below(&prng, COUNT_OF(timeouts));
    if (options->node_timeout_ms == 0) {
        options->node_timeout_ms = timeouts[timing].node_ms;
        options->silence_timeout_ms = timeouts[timing].silence_ms;
    }
    options->has_names |= prng_chance(&prng, 1, 3) && options->has_consensus;
    options->by_formation |= prng_chance(&prng, 1, 3) || options->has_names;
    options->drifts = prng_chance(&prng, 1, 3);
    options->serves_partly = prng_chance(&prng, 1, 2);
    options->accept_loss = policies[prng_below(&prng, COUNT_OF(policies))];
    options->files = files[prng_below(&prng, COUNT_OF(files))];
    if (prng_chance(&prng, 1, 3) && options->files == SIM_FILES_AOF)
        options->always_sync = UINT64_MAX;
    if ((prng_chance(&prng, 1, 8) || options->draws_copies) && options->has_consensus)
        options->sync_copies = MIN(options->replicas + 1, 2u);
    if (prng_chance(&prng, 1, 8)) (void)prng_next(&prng); /* so that pinned seeds stay the same */
    options->poll_ms = 200;
    if (prng_chance(&prng, 1, 4)) draw_earlier_faults(history, &prng);
}

/* --- the world of an outage --- */

static bool run(void *context, time_ms duration_ms)
{
    sim_run(context, duration_ms);
    return sim_violation(context) == NULL;
}

static struct outage_process look(void *context, unsigned who)
{
    const struct sim_node *node = sim_node(context, who);
    return (struct outage_process){ node->core, node_local_ms(context, node) };
}

static uint64_t count_writes(void *context, unsigned who)
{
    return sim_offset(context, who);
}

static void start(struct sim *sim, struct sim_node *node, enum sim_restart how)
{
    if (how == RESTART_WITH_DATA && node->data.has_keys && prng_chance(&sim->prng, 1, 8))
        node->loaded_us =
            sim->now_us + prng_between(&sim->prng, 1, 2 * sim->options.node_timeout_ms) * MS;
    sim_restart(sim, node->index, how);
    check_accept_empty(node, EXEMPT_EMPTY_START_IN_OUTAGE);
}

static void order(struct sim *sim, unsigned who, enum cluster_order_type type)
{
    sim_order(sim, who, &(struct cluster_order){ .type = type }, NULL);
}

static void act(void *context, unsigned who, enum outage_action action)
{
    struct sim *sim = context;
    struct sim_node *node = sim_node(sim, who);
    switch (action) {
    case OUTAGE_CRASH: sim_crash(sim, who); break;
    case OUTAGE_POWER_OFF: sim_power_off(sim, who); break;
    case OUTAGE_STOP: sim_stop(sim, who); break;
    case OUTAGE_HANG: sim_freeze(sim, who, HANG_MS); break;
    case OUTAGE_RESUME:
        node->thaw_us = sim->now_us;
        node_thaw(sim, node);
        break;
    case OUTAGE_START: start(sim, node, RESTART_WITH_DATA); break;
    case OUTAGE_START_LOADING: sim_restart_loading(sim, who); break;
    case OUTAGE_START_EMPTY: start(sim, node, RESTART_EMPTY); break;
    case OUTAGE_START_WIPED: start(sim, node, RESTART_WIPED); break;
    case OUTAGE_ABANDON: order(sim, who, ORDER_ABANDON); break;
    case OUTAGE_SERVE_EMPTY: order(sim, who, ORDER_SERVE_EMPTY); break;
    case OUTAGE_TAKEOVER: sim_failover(sim, who, FAILOVER_TAKEOVER); break;
    case OUTAGE_FORCE: sim_failover(sim, who, FAILOVER_FORCE); break;
    case OUTAGE_RECOVER: {
        struct cluster_order recover = { .type = ORDER_RECOVER,
                                         .id = *outage_primary_id(node->core) };
        sim_order(sim, who, &recover, NULL);
        break;
    }
    case OUTAGE_ACTION_COUNT: ensure_unreachable();
    }
}

static void forget(void *context, unsigned who, const struct node_id *id)
{
    sim_order(context, who, &(struct cluster_order){ .type = ORDER_FORGET, .id = *id }, NULL);
}

static void swap(void *context, unsigned a, unsigned b)
{
    sim_swap_addresses(context, a, b);
}

static void note(void *context, const char *text)
{
    const struct sim *sim = context;
    if (sim->options.is_verbose) printf("[%8lld ms] %s\n", (long long)sim_now_ms(sim), text);
}

static void fail(void *context, const char *invariant, const char *text)
{
    sim_fail(context, invariant, "%s", text);
}

/* --- the history --- */

static bool is_whole(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->node_count; i++) {
        const struct sim_node *node = &sim->nodes[i];
        if (node->core == NULL || node->data.follows_ip == NOBODY) continue;
        if (node->data.stream == STREAM_FLOWING) continue;
        snprintf(sim->complaint, sizeof(sim->complaint), "node %u has no stream", i);
        return false;
    }
    return sim->options.has_consensus ? sim_has_consensus(sim) : sim_is_healthy(sim);
}

static void await_whole(struct sim *sim, const char *when)
{
    if (!sim_run_until(sim, is_whole, 10 * sim->options.node_timeout_ms + 25000))
        sim_fail(sim, "convergence", "%s the outage: %s", when, sim->complaint);
}

static void share_settings(struct sim *sim)
{
    enum loss_policy policy = sim->options.accept_loss;
    if (policy != LOSS_AUTO)
        sim_share_option(sim, 0, SHARED_ACCEPT_LOSS, policy == LOSS_YES ? "yes" : "no");
    sim_run(sim, 500);
    if (sim->options.sync_copies > 0) sim_set_copies(sim, 0, sim->options.sync_copies);
}

struct outage_world outage_world_of(struct sim *sim)
{
    const struct cluster_options *options = &sim->nodes[0].options;
    return (struct outage_world){
        .settings = { .node_count = sim->node_count,
                      .node_timeout_ms = options->node_timeout_ms,
                      .silence_timeout_ms = options->silence_timeout_ms,
                      .accept_loss = options->accept_loss,
                      .has_consensus = sim->options.has_consensus,
                      .has_names = sim->options.has_names,
                      .keeps_files = options->keeps_files,
                      .has_aof = options->has_aof,
                      .syncs_every_write = options->syncs_every_write,
                      .can_load_for_ever = true },
        .context = sim,
        .run = run,
        .look = look,
        .count_writes = count_writes,
        .act = act,
        .forget = forget,
        .swap = swap,
        .note = note,
        .fail = fail,
    };
}

struct outage_counts outage_history_play(const struct history *history, struct sim *sim)
{
    struct outage_world world = outage_world_of(sim);
    await_whole(sim, "before");
    if (sim->options.has_consensus) share_settings(sim);
    sim_run(sim, prng_between(&sim->prng, 3000, 6000));
    sim->options.is_idle = world.settings.is_idle = history->seed % IDLE_SEEDS == 0;
    if (sim->options.is_idle) sim_run(sim, 3000);
    if (sim->violation != NULL) return (struct outage_counts){ 0 };
    struct outage_result result = outage_play(&world, history->seed);
    sim->options.is_idle = false;
    if (!result.is_alone) await_whole(sim, "after");
    return result.counts;
}
