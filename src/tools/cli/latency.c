/* --latency and --latency-history: the round-trip times of about 100 PINGs per second. */
#include "tools/cli/modes.h"

#include "os/clock.h"
#include "os/terminal.h"
#include <stdio.h>

#define PAUSE_US           10000
#define SAMPLE_DEFAULT_US  1000000
#define HISTORY_DEFAULT_US 15000000

struct latency {
    uint64_t min_ms;
    uint64_t max_ms;
    uint64_t total_ms;
    uint64_t count;
};

/* Times one PING in nanoseconds; an error reply counts too. False if the connection is lost. */
static bool measure(struct cli_link *link, uint64_t *taken)
{
    struct bytes ping = BYTES("PING");
    struct resp_value *value;
    uint64_t start = clock_ticks();
    enum err err = cli_link_ask_patiently(link, 1, &ping, &value);
    *taken = clock_ticks() - start;
    if (!err) resp_value_destroy(value);
    if (err) fprintf(stderr, "\nError: %s\n", cli_link_reason(link, err));
    return !err;
}

static void latency_add(struct latency *latency, uint64_t taken)
{
    uint64_t taken_ms = taken / 1000000;
    if (latency->count == 0 || taken_ms < latency->min_ms) latency->min_ms = taken_ms;
    latency->max_ms = MAX(latency->max_ms, taken_ms);
    latency->total_ms += taken_ms;
    ++latency->count;
}

static double latency_average(const struct latency *latency)
{
    return latency->count == 0 ? 0 : (double)latency->total_ms / (double)latency->count;
}

/* Shows the latency on a terminal, in one line that is updated in place. */
static void show(const struct latency *latency)
{
    printf("\x1b[0G\x1b[2Kmin: %llu, max: %llu, avg: %.2f (%llu samples)",
           (unsigned long long)latency->min_ms, (unsigned long long)latency->max_ms,
           latency_average(latency), (unsigned long long)latency->count);
    fflush(stdout);
}

/* Prints the latency for scripts, in one line per interval. */
static void print(const struct cli_options *options, const struct latency *latency)
{
    const char *format = "%llu %llu %.2f %llu\n";
    if (cli_options_wants_json(options))
        format = "{\"min\": %llu, \"max\": %llu, \"avg\": %.2f, \"count\": %llu}\n";
    else if (options->format == CLI_FORMAT_CSV)
        format = "%llu,%llu,%.2f,%llu\n";
    /* NOLINTNEXTLINE(clang-diagnostic-format-nonliteral): one of the three above */
    printf(format, (unsigned long long)latency->min_ms, (unsigned long long)latency->max_ms,
           latency_average(latency), (unsigned long long)latency->count);
    fflush(stdout);
}

int cli_latency(struct cli_link *link)
{
    const struct cli_options *options = link->options;
    bool is_history = options->mode == CLI_MODE_LATENCY_HISTORY;
    bool is_terminal = options->format == CLI_FORMAT_TERMINAL;
    uint64_t range = 1000 * (uint64_t)(options->interval_us > 0 ? options->interval_us
                                       : is_history             ? HISTORY_DEFAULT_US
                                                                : SAMPLE_DEFAULT_US);
    struct latency latency = { 0 };
    if (cli_link_open(link)) return 1;
    for (uint64_t start = clock_ticks();;) {
        uint64_t taken;
        if (!measure(link, &taken)) return 1;
        latency_add(&latency, taken);
        if (is_terminal) show(&latency);
        uint64_t passed = clock_ticks() - start;
        if (passed > range && (is_history || !is_terminal)) {
            if (is_terminal)
                printf(" -- %.2f seconds range\n", (double)passed / 1e9);
            else
                print(options, &latency);
            if (!is_history) return 0;
            latency = (struct latency){ 0 };
            start = clock_ticks();
        }
        terminal_pause(PAUSE_US);
    }
}
