/* Measuring turns: a mark behind each part says what the time since the last one was spent on.
 *
 * The usual turn has five marks, which is 0.1 us; parts that are rare (a save, expiry) set
 * theirs when they come. */
#include "node/core/turns.h"

#include "base/memory.h"
#include "engine/builtin/slot_samples.h"
#include "node/core/events.h"
#include "node/core/state.h"
#include <stdio.h>

/* A turn that is this long makes clients time out, and is an event. */
#define STALL_NS 250000000

void turns_init(struct node *node)
{
    node->turns.durations = histogram_create();
}

void turns_fini(struct node *node)
{
    histogram_destroy(node->turns.durations);
}

void turns_reset(struct node *node)
{
    struct turns *turns = &node->turns;
    histogram_reset(turns->durations);
    turns->count = turns->ns = 0;
    turns->notable_ns = turns->worst_ns = 0;
    turns->slow_count = 0;
    turns->worst_cause[0] = 0;
    turns->worst_wall_ms = 0;
    memset(turns->rates, 0, sizeof(turns->rates));
}

void turns_begin(struct node *node)
{
    struct turns *turns = &node->turns;
    turns->started_at = turns->marked_at = node->options.ticks();
    turns->longest_ns = 0;
    turns->longest_part = "";
    wait_statistics_set_time(node->engine, node->clock.now_ms);
}

static uint64_t mark(struct turns *turns, const char *part, uint64_t now)
{
    uint64_t taken = now - turns->marked_at;
    turns->marked_at = now;
    if (taken <= turns->longest_ns) return taken;
    turns->longest_ns = taken;
    turns->longest_part = part;
    turns->command[0] = 0;
    return taken;
}

void node_mark(struct node *node, const char *part)
{
    if (node->turns.started_at != 0) mark(&node->turns, part, node->options.ticks());
}

void turns_mark_commands(struct node *node)
{
    struct turns *turns = &node->turns;
    struct engine_counters *counters = engine_counted(node->engine);
    uint64_t taken = mark(turns, "commands", node->options.ticks());
    /* One command is named when it made at least half of it. */
    if (taken == turns->longest_ns && counters->longest_ns >= taken / 2 &&
        counters->longest_name != NULL)
        snprintf(turns->command, sizeof(turns->command), "%s", counters->longest_name);
    counters->longest_ns = 0;
    counters->longest_name = NULL;
}

static void note_slow(struct turns *turns, const char *cause, uint64_t taken)
{
    size_t at = 0;
    while (at < turns->slow_count && strcmp(turns->slow[at].cause, cause) != 0) at++;
    if (at >= SLOW_CAUSES - 1) {
        at = SLOW_CAUSES - 1;
        cause = "others";
    }
    struct slow_turns *slow = &turns->slow[at];
    if (at >= turns->slow_count) {
        *slow = (struct slow_turns){ .count = 0 };
        snprintf(slow->cause, sizeof(slow->cause), "%s", cause);
        turns->slow_count = at + 1;
    }
    slow->count++;
    slow->ns += taken;
}

static void note_notable(struct node *node, uint64_t taken)
{
    struct turns *turns = &node->turns;
    char cause[CAUSE_SIZE];
    if (turns->command[0] != 0)
        snprintf(cause, sizeof(cause), "command %s", turns->command);
    else
        snprintf(cause, sizeof(cause), "%s", turns->longest_part);
    if (taken >= SLOW_TURN_NS) note_slow(turns, cause, taken);
    if (taken >= STALL_NS)
        node_emit(node, EVENT_STALLED, .duration_ms = (time_ms)(taken / 1000000), .cause = cause);
    if (taken <= turns->worst_ns) return;
    turns->worst_ns = taken;
    turns->notable_ns = MIN(taken, SLOW_TURN_NS - 1);
    turns->worst_wall_ms = node->clock.wall_ms;
    memcpy(turns->worst_cause, cause, sizeof(cause));
}

void node_turn_done(struct node *node)
{
    struct turns *turns = &node->turns;
    if (turns->started_at == 0) return;
    uint64_t now = node->options.ticks();
    mark(turns, "sending", now);
    uint64_t taken = now - turns->started_at;
    turns->started_at = 0;
    turns->count++;
    turns->ns += taken;
    histogram_record(turns->durations, MAX(taken, (uint64_t)1));
    if (taken > turns->notable_ns) note_notable(node, taken);
}

/* ---- rates -------------------------------------------------------------------------------- */

static void rate_sample(struct turns *turns, enum turn_rate which, uint64_t counter,
                        time_ms passed_ms)
{
    struct rate *rate = &turns->rates[which];
    uint64_t more = counter >= rate->before ? counter - rate->before : counter; /* it was reset */
    rate->before = counter;
    rate->samples[turns->rate_next] = more * 1000 / (uint64_t)passed_ms;
}

static void tell_cpu(struct node *node)
{
    if (node->options.measure == NULL) return;
    struct node_measures measures = { 0 };
    node->options.measure(&measures);
    engine_note_cpu(node->engine, node->clock.now_ms,
                    measures.cpu_user_main_us + measures.cpu_system_main_us);
}

void turns_cron(struct node *node)
{
    struct turns *turns = &node->turns;
    time_ms passed_ms = node->clock.now_ms - turns->rated_ms;
    if (passed_ms <= 0) return;
    if (node->clock.now_ms / 1000 != turns->rated_ms / 1000) tell_cpu(node);
    turns->rated_ms = node->clock.now_ms;
    const struct engine_counters *counters = engine_counters(node->engine);
    uint64_t internal = MIN(counters->internal_commands, counters->commands);
    rate_sample(turns, RATE_COMMANDS, counters->commands, passed_ms);
    rate_sample(turns, RATE_CLIENT_COMMANDS, counters->commands - internal, passed_ms);
    rate_sample(turns, RATE_COMMAND_NS, counters->command_ns, passed_ms);
    rate_sample(turns, RATE_ERRORS, counters->error_replies, passed_ms);
    rate_sample(turns, RATE_NET_IN, node->traffic.net_in, passed_ms);
    rate_sample(turns, RATE_NET_OUT, node->traffic.net_out, passed_ms);
    rate_sample(turns, RATE_REPL_IN, node->traffic.net_repl_in, passed_ms);
    rate_sample(turns, RATE_REPL_OUT, node->traffic.net_repl_out, passed_ms);
    const struct read_counts *reads = &node->traffic.replica_reads;
    rate_sample(turns, RATE_READS_SERVED, reads->keys_served + reads->queries_served, passed_ms);
    rate_sample(turns, RATE_READS_RETURNED, reads->returned[RETURN_NONE], passed_ms);
    rate_sample(turns, RATE_TURNS, turns->count, passed_ms);
    rate_sample(turns, RATE_TURN_NS, turns->ns, passed_ms);
    turns->rate_next = (turns->rate_next + 1) % RATE_SAMPLES;
}

uint64_t turns_rate(const struct node *node, enum turn_rate which)
{
    const struct rate *rate = &node->turns.rates[which];
    uint64_t sum = 0;
    for (size_t i = 0; i < RATE_SAMPLES; i++) sum += rate->samples[i];
    return sum / RATE_SAMPLES;
}
