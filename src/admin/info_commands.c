/* The INFO sections Commandstats, Errorstats and Latencystats. */
#include "admin/info.h"
#include "base/histogram.h"
#include "base/memory.h"
#include "base/number.h"
#include "engine/builtin/hot_keys.h"
#include "node/core/state.h"
#include <stdio.h>

/* clang-format off */
static void print_command(void *context, const char *name,
                          const struct command_statistics *statistics)
{
    struct info_sink *sink = context;
    uint64_t us = statistics->ticks / 1000;
    double us_a_call = statistics->calls ? (double)us / (double)statistics->calls : 0.0;
    const struct info_row rows[] = {
        { "calls", INT(statistics->calls), COUNTER("commands_total", "Calls of a command") },
        { "usec", INT(us),
          COUNTER("commands_duration_seconds_total",
                  "Total execution time of a command"), MICROSECONDS },
        { "usec_per_call", REAL(us_a_call, 2) },
        { "rejected_calls", INT(statistics->rejected),
          COUNTER("commands_rejected_calls_total", "Calls rejected before execution") },
        { "failed_calls", INT(statistics->failed),
          COUNTER("commands_failed_calls_total", "Calls that ended with an error") },
    };
    const struct metric_label label = { "cmd", name };
    info_label(sink, &label, 1);
    info_add_line(sink, "cmdstat_", name, rows, COUNT_OF(rows));
}

void info_commandstats(struct node *node, struct info_sink *sink)
{
    engine_visit_commands(node->engine, print_command, sink);
    info_label(sink, NULL, 0);
}

static void print_error(void *context, const char *code, uint64_t count)
{
    struct info_sink *sink = context;
    const struct info_row row = {
        "count", INT(count), COUNTER("errors_total", "Error replies, by error code"),
    };
    const struct metric_label label = { "err", code };
    info_label(sink, &label, 1);
    info_add_line(sink, "errorstat_", code, &row, 1);
}

void info_errorstats(struct node *node, struct info_sink *sink)
{
    engine_visit_errors(node->engine, print_error, sink);
    info_label(sink, NULL, 0);
}

/* ---- Latencystats ------------------------------------------------------------------------- */

static const struct metric summary = {
    "latency_percentiles_usec", "Percentiles of command latency in microseconds", METRIC_SUMMARY,
};
static const struct metric histogram = {
    "commands_latencies_usec", "Histogram of command latency in microseconds", METRIC_HISTOGRAM,
};

/* The histogram's bounds are the powers of four from a microsecond to a second. They are fixed, so
 * that histograms of many nodes can be added, and few, so that a scrape stays short. */
#define BOUNDS 11

static uint64_t bound_us(unsigned i)
{
    return UINT64_C(1) << 2 * i;
}

struct latency_printing {
    struct info_sink *sink;
    const struct config_percentiles *percentiles;
    char (*names)[NUMBER_TEXT_MAX]; /* the name of each configured percentile, such as "p99.9" */
    struct info_row *rows; /* the INFO fields, one for each percentile */
    double *values; /* the values for /metrics: one for each percentile, then sum and count */
    struct metric_points quantiles, bounds;
};

/* Prints a command's latency percentiles in microseconds, with three decimals. */
static void print_latency(void *context, const char *name,
                          const struct command_statistics *statistics)
{
    const struct latency_printing *printing = context;
    const struct histogram *latencies = statistics->latencies;
    if (latencies == NULL || histogram_count(latencies) == 0) return;
    const struct config_percentiles *percentiles = printing->percentiles;
    for (size_t i = 0; i < percentiles->count; i++) {
        uint64_t ns = histogram_percentile(latencies, percentiles->items[i]);
        printing->rows[i] =
            (struct info_row){ printing->names[i], REAL((double)ns / 1000, 3) };
    }
    info_add_line(printing->sink, "latency_percentiles_usec_", name, printing->rows,
                  percentiles->count);
}

static void measure_latency(void *context, const char *name,
                            const struct command_statistics *statistics)
{
    const struct latency_printing *printing = context;
    const struct histogram *latencies = statistics->latencies;
    if (latencies == NULL || histogram_count(latencies) == 0) return;
    struct metric_page *page = printing->sink->page;
    metric_label(page, &(struct metric_label){ "cmd", name }, 1);
    uint64_t sum_us = histogram_sum(latencies) / 1000;
    double sum = (double)sum_us;
    double count = (double)histogram_count(latencies);

    size_t quantiles = printing->percentiles->count;
    double *values = printing->values;
    for (size_t i = 0; i < quantiles; i++)
        values[i] =
            (double)histogram_percentile(latencies, printing->percentiles->items[i]) / 1000;
    values[quantiles] = sum;
    values[quantiles + 1] = count;
    metric_add_spread(page, &summary, printing->quantiles, values);

    uint64_t bounds_ns[BOUNDS], counts[BOUNDS];
    for (unsigned i = 0; i < BOUNDS; i++) bounds_ns[i] = bound_us(i) * 1000;
    histogram_counts_up_to(latencies, bounds_ns, counts, BOUNDS);
    double spread[BOUNDS + 3];
    for (unsigned i = 0; i < BOUNDS; i++) spread[i] = (double)counts[i];
    /* The histogram's last bucket, "+Inf", counts all samples, so it equals the total count. */
    spread[BOUNDS] = spread[BOUNDS + 2] = count;
    spread[BOUNDS + 1] = sum;
    metric_add_spread(page, &histogram, printing->bounds, spread);
}

/* Builds the quantile and bucket labels of the latency metrics, which are the same for all
 * commands. */
static void name_points(struct latency_printing *printing)
{
    size_t count = printing->percentiles->count;
    const char **quantiles = memory_alloc((count + 1) * sizeof(*quantiles));
    for (size_t i = 0; i < count; i++) quantiles[i] = printing->names[i] + 1;
    printing->quantiles = metric_points(printing->sink->page, "quantile", quantiles, count);
    memory_free(quantiles);

    char texts[BOUNDS][NUMBER_TEXT_MAX];
    const char *bounds[BOUNDS + 1];
    for (unsigned i = 0; i < BOUNDS; i++) {
        texts[i][number_print((int64_t)bound_us(i), texts[i])] = '\0';
        bounds[i] = texts[i];
    }
    bounds[BOUNDS] = "+Inf";
    printing->bounds = metric_points(printing->sink->page, "le", bounds, COUNT_OF(bounds));
}
/* clang-format on */

void info_latencystats(struct node *node, struct info_sink *sink)
{
    if (!node->config->latency_tracking) return;
    const struct config_percentiles *percentiles = &node->config->latency_tracking_info_percentiles;
    struct latency_printing printing = { .sink = sink, .percentiles = percentiles };
    size_t room = percentiles->count + 2;
    printing.names = memory_alloc(room * sizeof(*printing.names));
    printing.rows = memory_alloc(room * sizeof(*printing.rows));
    printing.values = memory_alloc(room * sizeof(*printing.values));
    for (size_t i = 0; i < percentiles->count; i++)
        snprintf(printing.names[i], sizeof(*printing.names), "p%g", percentiles->items[i]);
    if (sink->page != NULL) name_points(&printing);
    engine_visit_commands(node->engine, sink->page != NULL ? measure_latency : print_latency,
                          &printing);
    info_label(sink, NULL, 0);
    memory_free(printing.names);
    memory_free(printing.rows);
    memory_free(printing.values);
}

void info_hotkeys(struct node *node, struct info_sink *sink)
{
    struct hot_keys_window last = hot_keys_last_window(node->engine, node->clock.now_ms);
    const struct info_row rows[] = {
        { "hotkeys_last_window_samples", INT(last.samples),
          ABOUT("Sampled accesses in the window that HOTKEYS GET reports") },
        { "hotkeys_last_window_duration_ms", INT(last.duration_ms),
          ABOUT("The length of that window; 0 if none is complete") },
    };
    info_add(sink, rows, COUNT_OF(rows));
}
