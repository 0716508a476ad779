/* The course of an outage: one or two waves of faults, and the wait for what must heal. The rest
 * is ended by the late return of all nodes, or by an operator. */
#include "sim/outage/internal.h"

#include "base/prng.h"

#include <stdio.h>

#define LASTS_MAX_MS 540000 /* below the ten minutes after which members are removed */

/* What a wave does to a node. A time is TIME_NEVER if that does not happen, or has happened. */
struct fate {
    enum outage_action fault, start;
    time_ms fails_ms, returns_ms;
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

/* Independent faults would seldom take a whole shard, so a wave has a focus and a common cause. */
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
        *fate = (struct fate){ OUTAGE_STOP, OUTAGE_START, TIME_NEVER, TIME_NEVER };
        unsigned share = node->serves ? MAX(replicas, 5u) : replicas;
        if (!prng_chance(prng, node->shard == focus ? share : others, 6)) continue;
        fate->fails_ms = outage->now_ms + (is_sudden ? 0 : draw_delay(outage, prng));
        if (prng_chance(prng, node->serves ? 5 : 4, 6))
            fate->returns_ms = fate->fails_ms + draw_delay(outage, prng);
        if (only_stops) continue;
        fate->fault = prng_chance(prng, 1, 2) ? cause : draw_fault(prng);
        if (prng_chance(prng, 1, 6)) fate->start = OUTAGE_START_EMPTY;
        /* If no node kept its files, they would form another cluster. */
        if (outage->settings->has_names && node->who != 1 && prng_chance(prng, 1, 4))
            fate->start = OUTAGE_START_WIPED;
    }
}

static void step(struct outage *outage)
{
    outage_step(outage);
    if (outage->now_ms > LASTS_MAX_MS) outage_fail(outage, "heals-in-time", "there is no rest");
}

static void bring_back(struct outage *outage, struct outage_node *node, enum outage_action start)
{
    if (!outage_node_runs(node)) outage_act(outage, node, node->hangs ? OUTAGE_RESUME : start);
}

static void play_wave(struct outage *outage, struct prng *prng, bool only_stops)
{
    struct fate fates[OUTAGE_NODES_MAX] = { 0 };
    draw_wave(outage, prng, only_stops, fates);
    for (bool has_more = true; has_more && !outage->has_failed; step(outage)) {
        has_more = false;
        NODES_EACH(outage, node)
        {
            struct fate *fate = &fates[node->who];
            if (fate->fails_ms <= outage->now_ms) {
                if (node->is_heard) outage_act(outage, node, fate->fault);
                fate->fails_ms = TIME_NEVER;
            } else if (fate->returns_ms <= outage->now_ms && !node->process.is_stopping) {
                bring_back(outage, node, fate->start);
                fate->returns_ms = TIME_NEVER;
            }
            has_more |= MIN(fate->fails_ms, fate->returns_ms) != TIME_NEVER;
            has_more |= node->process.is_stopping;
        }
    }
}

static bool is_anything_due(struct outage *outage)
{
    NODES_EACH(outage, node) if (outage_node_runs(node) && !node->is_heard) return true;
    SHARDS_EACH(outage, shard)
    {
        /* Without a quorum, a primary serves for the rest of its lease. */
        if (shard->is_served
                ? outage->now_ms - outage->changed_ms < outage->settings->node_timeout_ms &&
                      !truth_has_quorum(outage)
                : shard->due.wait_ms != TIME_NEVER)
            return true;
    }
    return false;
}

/* A shard that need not serve is watched for `patience_ms`, since perhaps it must not. */
static void await_healing(struct outage *outage, time_ms patience_ms)
{
    do {
        step(outage);
    } while (!outage->has_failed &&
             (is_anything_due(outage) ||
              (!outage_is_over(outage) && outage->now_ms - outage->changed_ms < patience_ms)));
}

/* No command brings back a shard of which nothing runs. */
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

struct outage_result outage_play(const struct outage_world *world, uint64_t seed)
{
    const struct outage_settings *settings = &world->settings;
    struct outage outage = { .world = world, .settings = settings, .result.counts.outages = 1 };
    struct prng prng;
    prng_init(&prng, seed * 7 + 5);
    ensure(settings->node_count <= OUTAGE_NODES_MAX);
    for (unsigned who = 0; who < settings->node_count; who++) outage.nodes[who].who = who;
    outage.result.has_only_stops = settings->keeps_files && settings->accept_loss != LOSS_YES;
    truth_find_shards(&outage);
    truth_refresh(&outage);
    outage.version = 0; /* it was read before all ids were known */
    step(&outage);

    bool only_stops = prng_chance(&prng, 1, 6);
    time_ms patience_ms = 2 * settings->node_timeout_ms + 2000;
    play_wave(&outage, &prng, only_stops);
    if (prng_chance(&prng, 1, 3)) {
        if (prng_chance(&prng, 1, 2)) await_healing(&outage, 0);
        play_wave(&outage, &prng, only_stops);
    }
    await_healing(&outage, 0);
    bring_back_one_of_each_shard(&outage);
    await_healing(&outage, patience_ms + (prng_chance(&prng, 1, 6) ? ORACLE_MINUTE_MS : 0));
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
    printf("%llu outages, %llu with an operator; shards that healed in rows 1 to 7:",
           (unsigned long long)counts->outages, (unsigned long long)counts->operated);
    for (unsigned row = TABLE_ALL_HEARD; row <= TABLE_OTHER; row++)
        printf(" %llu", (unsigned long long)counts->healed[row]);
    printf(", with an in-sync set: %llu\n", (unsigned long long)counts->healed[TABLE_IN_SYNC]);
}
