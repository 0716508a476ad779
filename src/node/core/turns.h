/* How long the turns of the loop take, what made the longest of them long, and how much happens a
 * second. A turn counts from the first input to the last effect; waiting for the next is not in it,
 * nor what the loop sends while it waits. */
#ifndef EIR_NODE_CORE_TURNS_H
#define EIR_NODE_CORE_TURNS_H

#include "base/histogram.h"
#include "base/units.h"

struct node;

#define RATE_SAMPLES 16 /* as many as Valkey averages over, one at each run of the cron */

enum turn_rate {
    RATE_COMMANDS,
    RATE_CLIENT_COMMANDS,
    RATE_COMMAND_NS,
    RATE_ERRORS,
    RATE_NET_IN,
    RATE_NET_OUT,
    RATE_REPL_IN,
    RATE_REPL_OUT,
    RATE_READS_SERVED,
    RATE_READS_RETURNED,
    RATE_TURNS,
    RATE_TURN_NS,
    TURN_RATES,
};

struct rate {
    uint64_t before;                /* the counter at the last sample */
    uint64_t samples[RATE_SAMPLES]; /* a second */
};

/* A turn that is this long is felt by clients, and is counted by its cause. */
#define SLOW_TURN_NS 10000000
#define SLOW_CAUSES  32 /* different ones that are told apart; the last is for all others */
#define CAUSE_SIZE   48

struct slow_turns {
    char cause[CAUSE_SIZE];
    uint64_t count;
    uint64_t ns;
};

struct turns {
    struct histogram *durations; /* owned; nanoseconds, since the last reset */
    uint64_t count;
    uint64_t ns; /* of all turns */

    uint64_t started_at; /* ticks; 0: no turn is under way */
    uint64_t marked_at;  /* up to here the turn is accounted for */
    uint64_t longest_ns; /* of the parts of this turn */
    const char *longest_part;
    char command[32]; /* the longest one of this turn, when it made most of its part */

    uint64_t notable_ns; /* only turns above it are looked at: the worst so far, or a slow one */
    uint64_t worst_ns;
    char worst_cause[CAUSE_SIZE];
    time_ms worst_wall_ms;

    struct slow_turns slow[SLOW_CAUSES];
    size_t slow_count;

    struct rate rates[TURN_RATES];
    unsigned rate_next;
    time_ms rated_ms;
};

void turns_init(struct node *node);
void turns_fini(struct node *node);
void turns_reset(struct node *node); /* CONFIG RESETSTAT */
void turns_begin(struct node *node);
void turns_mark_commands(struct node *node);
void turns_cron(struct node *node);
uint64_t turns_rate(const struct node *node, enum turn_rate which);

#endif
