/* Runs a simulated outage: one or two waves of faults, and then a wait for the shards that must
 * recover by themselves. Any other shard recovers by the late return of all nodes, or by an
 * operator's command. */
#include "sim/outage/internal.h"

#include "base/prng.h"

#include <stdio.h>

/* The longest simulated time of one run. It is below the ten minutes after which dead members are
 * removed from the cluster. */
#define LASTS_MAX_MS 540000

/* What one wave of faults does to a node. A time is TIME_NEVER if its event does not happen, or has
 * happened already. */
struct fate {
    enum outage_action fault, start;
    time_ms fails_ms, returns_ms;
    time_ms loads_until_ms; /* until this time, the node crashes whenever it loads its files */
};

static time_ms draw_delay(const struct outage *outage, struct prng *prng)
{
    const time_ms most_ms[] = { 40, 500, 3000, 2 * outage->settings->node_timeout_ms + 2000 };
    return prng_between(prng, 0, most_ms[prng_below(prng, COUNT_OF(most_ms))]);
}

static enum outage_action draw_fault(struct prng *prng)
{
    return (enum outage_action)prng_between(prng, OUTAGE_CRASH, OUTAGE_HANG);
}

/* Draws one wave of faults. Independent faults would seldom take down a whole shard, so the faults
 * concentrate on one shard and have a common cause. */
static void draw_wave(struct outage *outage, struct prng *prng, bool only_stops, struct fate *fates)
{
    const struct outage_shard *focus = &outage->shards[prng_below(prng, outage->shard_count)];
    static const unsigned sixths[] = { 0, 0, 0, 1, 3, 6 };
    unsigned others = sixths[prng_below(prng, COUNT_OF(sixths))];
    enum outage_action cause = prng_chance(prng, 1, 2) ? OUTAGE_POWER_OFF : OUTAGE_CRASH;
    unsigned replicas = others == 6 ? 6 : (unsigned)prng_between(prng, 3, 6);
    bool is_sudden = prng_chance(prng, 1, 2);
    NODES_EACH(outage, node)
    {
        struct fate *fate = &fates[node->who];
        *fate = (struct fate){ OUTAGE_STOP, OUTAGE_START, TIME_NEVER, TIME_NEVER, 0 };
        unsigned share = node->serves ? MAX(replicas, 5u) : replicas;
        if (!prng_chance(prng, node->shard == focus ? share : others, 6)) continue;
        fate->fails_ms = outage->now_ms + (is_sudden ? 0 : draw_delay(outage, prng));
        if (prng_chance(prng, node->serves ? 5 : 4, 6))
            fate->returns_ms = fate->fails_ms + draw_delay(outage, prng);
        if (only_stops) continue;
        fate->fault = prng_chance(prng, 1, 2) ? cause : draw_fault(prng);
        if (prng_chance(prng, 1, 6)) fate->start = OUTAGE_START_EMPTY;
        /* Node 1 is never wiped: if no node kept its files, the nodes would form a new cluster. */
        if (outage->settings->has_names && node->who != 1 && prng_chance(prng, 1, 4))
            fate->start = OUTAGE_START_WIPED;
    }
}

/* --- what a first wave may have beside that --- */

static struct outage_node *draw_victim(struct outage *outage, struct prng *prng,
                                       const struct fate *fates, bool may_serve)
{
    struct outage_node *victim = NULL;
    unsigned count = 0;
    NODES_EACH(outage, node)
    {
        if (fates[node->who].fails_ms == TIME_NEVER || node->shard == NULL) continue;
        if ((may_serve || !node->serves) && prng_below(prng, ++count) == 0) victim = node;
    }
    return victim;
}

/* Returns a long random duration. It can exceed the age limit for a replica's data, or at least the
 * minute for which a shard's recovery waits for absent nodes. */
static time_ms draw_long_ms(const struct outage *outage, struct prng *prng)
{
    time_ms timeout_ms = MIN(outage->settings->node_timeout_ms, 5000);
    return prng_between(prng, 20000, 50000 + 14 * timeout_ms);
}

/* Makes one replica fail long before the other failing nodes, and return only after them. */
static void let_replica_go_first(struct outage *outage, struct prng *prng, struct fate *fates)
{
    const struct outage_node *first = draw_victim(outage, prng, fates, false);
    if (first == NULL) return;
    time_ms lead_ms = draw_long_ms(outage, prng);
    NODES_EACH(outage, node)
    {
        struct fate *fate = &fates[node->who];
        if (node != first && fate->fails_ms != TIME_NEVER) fate->fails_ms += lead_ms;
        if (fate->returns_ms != TIME_NEVER) fate->returns_ms += lead_ms;
    }
}

/* Schedules a primary to fail last, and to stay away for over a minute after the other failed nodes
 * return. So its shard has to decide whether to go on without it. With `only_stops`, all nodes are
 * shut down, since a voter that kept running would simply hear the primary announce its
 * shutdown. */
static void let_primary_stay_away(struct outage *outage, struct prng *prng, bool only_stops,
                                  const struct outage_node *primary, struct fate *fates)
{
    if (primary == NULL) return;
    time_ms gone_ms = outage->now_ms, back_ms = 0;
    NODES_EACH(outage, node)
    {
        struct fate *fate = &fates[node->who];
        if (only_stops) fate->fails_ms = outage->now_ms + draw_delay(outage, prng);
        if (fate->fails_ms != TIME_NEVER) gone_ms = MAX(gone_ms, fate->fails_ms);
    }
    gone_ms += draw_delay(outage, prng);
    NODES_EACH(outage, node)
    {
        struct fate *fate = &fates[node->who];
        if (node != primary && fate->fails_ms == TIME_NEVER) continue;
        fate->returns_ms = gone_ms + draw_delay(outage, prng);
        back_ms = MAX(back_ms, fate->returns_ms);
    }
    fates[primary->who].fails_ms = gone_ms;
    fates[primary->who].returns_ms = back_ms + ORACLE_MINUTE_MS + prng_between(prng, 0, 30000);
}

static void draw_long_outage(struct outage *outage, struct prng *prng, bool only_stops,
                             struct fate *fates)
{
    const struct outage_settings *settings = outage->settings;
    uint64_t kind = prng_below(prng, only_stops ? 4 : 12);
    const struct outage_node *victim = draw_victim(outage, prng, fates, true);
    struct fate *fate = victim != NULL ? &fates[victim->who] : NULL;
    if (kind == 0 || kind == 5) let_replica_go_first(outage, prng, fates);
    if (fate == NULL) return;
    if (kind == 2 || kind == 5)
        let_primary_stay_away(outage, prng, only_stops, victim->shard->server, fates);
    if (kind == 1) fate->returns_ms = fate->fails_ms + draw_long_ms(outage, prng);
    bool can_crash_load =
        settings->can_load_for_ever && settings->keeps_files && fate->fault != OUTAGE_HANG;
    if (kind == 4 && can_crash_load && fate->start == OUTAGE_START) {
        fate->returns_ms = fate->fails_ms + draw_delay(outage, prng);
        fate->loads_until_ms = fate->returns_ms + 2 * draw_long_ms(outage, prng);
    }
}

/* --- playing --- */

static void step(struct outage *outage)
{
    outage_step(outage);
    if (outage->now_ms > LASTS_MAX_MS) outage_fail(outage, "heals-in-time", "there is no rest");
}

static void bring_back(struct outage *outage, struct outage_node *node, enum outage_action start)
{
    if (!outage_node_runs(node)) outage_act(outage, node, node->hangs ? OUTAGE_RESUME : start);
}

/* Swaps the addresses of `node` and a random node if both are down, because containers that start
 * together get their addresses in any order. */
static void shuffle_address(struct outage *outage, struct prng *prng,
                            const struct outage_node *node)
{
    const struct outage_node *other =
        &outage->nodes[prng_below(prng, outage->settings->node_count)];
    if (outage->world->swap == NULL || other == node) return;
    if (node->core == NULL && other->core == NULL)
        outage->world->swap(outage->world->context, node->who, other->who);
}

static void let_return(struct outage *outage, struct prng *prng, struct outage_node *node,
                       struct fate *fate)
{
    const struct outage_settings *settings = outage->settings;
    if (fate->loads_until_ms != 0 && outage_node_runs(node) && !node->is_heard)
        outage_act(outage, node, OUTAGE_CRASH);
    fate->returns_ms = TIME_NEVER;
    if (outage->now_ms >= fate->loads_until_ms || outage_node_runs(node)) {
        if (outage->shuffles) shuffle_address(outage, prng, node);
        bring_back(outage, node, fate->start);
        return;
    }
    bring_back(outage, node, OUTAGE_START_LOADING);
    /* Let the loading node run for longer than a lease before its next restart. A voter that never
     * runs that long could not confirm that an old primary's lease has ended. */
    time_ms lease_ms =
        settings->silence_timeout_ms > 0 ? settings->silence_timeout_ms : settings->node_timeout_ms;
    fate->returns_ms = outage->now_ms + 2 * lease_ms + prng_between(prng, 3000, 6000);
}

static void play_wave(struct outage *outage, struct prng *prng, bool only_stops, bool is_first)
{
    struct fate fates[OUTAGE_NODES_MAX] = { 0 };
    draw_wave(outage, prng, only_stops, fates);
    if (is_first) draw_long_outage(outage, prng, only_stops, fates);
    for (bool has_more = true; has_more && !outage->has_failed; step(outage)) {
        has_more = false;
        NODES_EACH(outage, node)
        {
            struct fate *fate = &fates[node->who];
            if (fate->fails_ms <= outage->now_ms) {
                if (node->is_heard) outage_act(outage, node, fate->fault);
                fate->fails_ms = TIME_NEVER;
            } else if (fate->returns_ms <= outage->now_ms && !node->process.is_stopping) {
                let_return(outage, prng, node, fate);
            }
            has_more |= MIN(fate->fails_ms, fate->returns_ms) != TIME_NEVER;
            has_more |= node->process.is_stopping;
        }
    }
}

/* A primary fails briefly, and the replica that replaces it dies just after it has begun to
 * serve. */
static void let_successor_die(struct outage *outage, struct prng *prng)
{
    struct outage_shard *shard = &outage->shards[prng_below(prng, outage->shard_count)];
    struct outage_node *first = shard->server;
    if (first == NULL) return;
    unsigned tenure = shard->tenure;
    outage_act(outage, first, draw_fault(prng));
    time_ms until_ms = outage->now_ms + 3 * outage->settings->node_timeout_ms;
    while (!outage->has_failed && outage->now_ms < until_ms && shard->tenure == tenure)
        step(outage);
    until_ms = outage->now_ms + prng_between(prng, 0, 1500);
    while (!outage->has_failed && (outage->now_ms < until_ms || first->process.is_stopping))
        step(outage);
    if (shard->tenure != tenure && shard->server != NULL)
        outage_act(outage, shard->server,
                   prng_chance(prng, 1, 2) ? OUTAGE_CRASH : OUTAGE_POWER_OFF);
    bring_back(outage, first, OUTAGE_START);
}

/* Crashes a random node unless it is a serving primary, and sometimes restarts it. This loses no
 * data, so the outage is still checked as one of clean stops if it has no other failure. */
static void crash_one_replica(struct outage *outage, struct prng *prng)
{
    struct outage_node *node = &outage->nodes[prng_below(prng, outage->settings->node_count)];
    bool has_only_stops = outage->result.has_only_stops;
    if (node->serves) return;
    outage_act(outage, node, OUTAGE_CRASH);
    outage->result.has_only_stops = has_only_stops;
    for (time_ms left_ms = draw_delay(outage, prng); left_ms > 0; left_ms -= OUTAGE_POLL_MS)
        step(outage);
    if (prng_chance(prng, 1, 2)) bring_back(outage, node, OUTAGE_START);
}

static bool is_anything_due(struct outage *outage)
{
    NODES_EACH(outage, node) if (outage_node_runs(node) && !node->is_heard) return true;
    SHARDS_EACH(outage, shard)
    {
        /* Keep watching a shard that still serves although the quorum is lost: its primary serves
         * only until its lease ends. */
        if (shard->is_served
                ? outage->now_ms - outage->changed_ms < outage->settings->node_timeout_ms &&
                      !truth_has_quorum(outage)
                : shard->due.wait_ms != TIME_NEVER)
            return true;
    }
    return false;
}

/* Runs the simulation until every shard that must recover serves again. Any other shard is watched
 * for `patience_ms`, to catch a shard that serves when it must not. */
static void await_healing(struct outage *outage, time_ms patience_ms)
{
    do {
        step(outage);
    } while (!outage->has_failed &&
             (is_anything_due(outage) ||
              (!outage_is_over(outage) && outage->now_ms - outage->changed_ms < patience_ms)));
}

/* Starts one node in each shard that has none running, since no operator's command can recover such
 * a shard. */
static void bring_back_one_of_each_shard(struct outage *outage)
{
    for (unsigned who = outage->settings->node_count; who-- > 0;) {
        struct outage_node *node = &outage->nodes[who];
        bool is_needed = node->shard != NULL;
        NODES_EACH(outage, other)
        is_needed &= other->shard != node->shard || !outage_node_runs(other);
        if (is_needed) bring_back(outage, node, OUTAGE_START);
    }
}

static void bring_back_all(struct outage *outage)
{
    NODES_EACH(outage, node)
    {
        if (!(outage->result.forgotten >> node->who & 1)) bring_back(outage, node, OUTAGE_START);
    }
}

void outage_init(struct outage *outage, const struct outage_world *world)
{
    const struct outage_settings *settings = &world->settings;
    *outage = (struct outage){ .world = world, .settings = settings, .result.counts.outages = 1 };
    ensure(settings->node_count <= OUTAGE_NODES_MAX);
    for (unsigned who = 0; who < settings->node_count; who++) outage->nodes[who].who = who;
    outage->result.has_only_stops = settings->keeps_files && settings->accept_loss != LOSS_YES;
    truth_find_shards(outage);
    truth_refresh(outage);
    outage->version = 0; /* read the metadata again, now that all node ids are known */
    step(outage);
}

struct outage_result outage_play(const struct outage_world *world, uint64_t seed)
{
    const struct outage_settings *settings = &world->settings;
    struct outage outage;
    outage_init(&outage, world);
    struct prng prng;
    prng_init(&prng, seed * 7 + 5);

    bool only_stops = prng_chance(&prng, 1, 6);
    time_ms patience_ms = 2 * settings->node_timeout_ms + 2000;
    outage.shuffles = only_stops && prng_chance(&prng, 1, 3);
    if (only_stops && prng_chance(&prng, 1, 4)) crash_one_replica(&outage, &prng);
    if (!only_stops && prng_chance(&prng, 1, 12))
        let_successor_die(&outage, &prng);
    else
        play_wave(&outage, &prng, only_stops, true);
    if (prng_chance(&prng, 1, 3)) {
        if (prng_chance(&prng, 1, 2)) await_healing(&outage, 0);
        play_wave(&outage, &prng, only_stops, false);
    }
    await_healing(&outage, 0);
    bring_back_one_of_each_shard(&outage);
    await_healing(&outage,
                  patience_ms + (prng_chance(&prng, 1, only_stops ? 2 : 6) ? ORACLE_MINUTE_MS : 0));
    if (only_stops || outage_is_over(&outage) || prng_chance(&prng, 1, 3) ||
        !outage_can_recover(&outage)) {
        bring_back_all(&outage);
        await_healing(&outage, patience_ms);
    }
    if (!outage_is_over(&outage) && !outage.has_failed) outage_recover(&outage);
    bring_back_all(&outage);
    return outage.result;
}

void outage_counts_add(struct outage_counts *sum, const struct outage_counts *counts)
{
    sum->outages += counts->outages;
    sum->operated += counts->operated;
    for (unsigned row = 0; row < TABLE_COUNT; row++) sum->healed[row] += counts->healed[row];
}

void outage_counts_print(const struct outage_counts *counts)
{
    if (counts->outages == 0) return;
    printf("%llu outages, %llu with an operator; shards that healed in rows 1 to 6:",
           (unsigned long long)counts->outages, (unsigned long long)counts->operated);
    for (unsigned row = TABLE_ALL_HEARD; row <= TABLE_OTHER; row++)
        printf(" %llu", (unsigned long long)counts->healed[row]);
    printf(", with an in-sync set: %llu\n", (unsigned long long)counts->healed[TABLE_IN_SYNC]);
}
