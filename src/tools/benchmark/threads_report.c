/* The tables of the scenario "threads": medians over the rounds, and ratios round by round. */
#include "tools/benchmark/threads_report.h"

#include <stdio.h>

static const struct column {
    const char *name; /* the column's key in the JSON output */
    const char *title;
    int decimals;
} columns[THREADS_FIGURES] = {
    [THREADS_MAIN_CPU] = { "main_thread_cpu_us_per_request", "main us/r", 3 },
    [THREADS_MAIN_ACTIVE] = { "main_thread_active_us_per_request", "active us/r", 3 },
    [THREADS_IO_CPU] = { "io_threads_cpu_us_per_request", "I/O us/r", 3 },
    [THREADS_ALL_CPU] = { "cpu_us_per_request", "all us/r", 3 },
    [THREADS_PER_ITERATION] = { "requests_per_iteration", "r/iteration", 1 },
    [THREADS_RATE] = { "requests_per_second", "requests/s", 0 },
    [THREADS_MEAN_MS] = { "mean_ms", "mean ms", 4 },
    [THREADS_P50_MS] = { "p50_ms", "p50 ms", 3 },
    [THREADS_P99_MS] = { "p99_ms", "p99 ms", 3 },
    [THREADS_LOAD_BUSY] = { "client_threads_busy_share", "clients busy", 2 },
};

struct ratio {
    const char *name; /* the field name of this benchmark ratio in the JSON report */
    const char *title;
    double value;
};

#define RATIOS_MAX 4

static double ratio_of(const struct comparison *comparison, const double *a, const double *b)
{
    return ratio_quantile(a, b, comparison->rounds, 50);
}

/* Compares Eir with I/O threads to two baselines: Eir without I/O threads, and the other server
 * with I/O threads. The other server's threads may busy-wait, which inflates its CPU time. So the
 * comparison uses the time in which they did real work. */
static size_t ratios_of(const struct comparison *comparison, const struct threads_row *row,
                        struct ratio *ratios)
{
    const struct threads_subject *without = &row->subjects[0];
    const struct threads_subject *with = &row->subjects[comparison->count / 2];
    const struct threads_subject *peer = &row->subjects[comparison->count - 1];
    if (with->io_threads == without->io_threads) return 0;
    static const struct {
        enum threads_figure figure;
        struct ratio ratio;
    } own[] = {
        { THREADS_MAIN_CPU, { "main_thread_cpu", "CPU time of the main thread" } },
        { THREADS_ALL_CPU, { "cpu", "CPU time of all threads" } },
        { THREADS_MEAN_MS, { "mean_latency", "mean latency" } },
    };
    size_t count = 0;
    for (size_t i = 0; i < COUNT_OF(own); i++) {
        enum threads_figure figure = own[i].figure;
        if (!(row->figures & THREADS_SHOWS(figure))) continue;
        ratios[count] = own[i].ratio;
        ratios[count++].value =
            ratio_of(comparison, with->samples[figure], without->samples[figure]);
    }
    if (peer == with || !(row->figures & THREADS_SHOWS(THREADS_MAIN_ACTIVE))) return count;
    double value =
        ratio_of(comparison, with->samples[THREADS_MAIN_CPU], peer->samples[THREADS_MAIN_ACTIVE]);
    if (value > 0) /* not every server compared with Eir reports its main thread's active time */
        ratios[count++] =
            (struct ratio){ "main_thread_cpu_to_peer_active",
                            "the main thread's, relative to the peer's active time", value };
    return count;
}

static double median(const struct comparison *comparison, const struct threads_subject *subject,
                     int figure)
{
    return quantile(subject->samples[figure], comparison->rounds, 50);
}

static void json_row(struct comparison *comparison, const struct threads_row *row)
{
    struct json *json = &comparison->json;
    json_open(json, NULL, '{');
    json_text(json, "part", row->part);
    json_text(json, "test", row->load->test->title);
    json_integer(json, "value_size", row->load->value_size);
    json_integer(json, "clients", row->load->client_count);
    json_integer(json, "pipeline", row->load->pipeline);
    json_integer(json, "client_threads", (int64_t)row->subjects[0].load_count);
    json_integer(json, "rounds", (int64_t)comparison->rounds);
    json_boolean(json, "shares_cores", comparison->options->shares_cores);
    json_open(json, "servers", '[');
    for (size_t i = 0; i < comparison->count; i++) {
        const struct threads_subject *subject = &row->subjects[i];
        json_open(json, NULL, '{');
        json_text(json, "server", subject->contestant->label);
        json_integer(json, "io_threads", subject->io_threads);
        json_integer(json, "io_threads_running", (int64_t)subject->io_threads_running);
        for (int figure = 0; figure < THREADS_FIGURES; figure++)
            if (row->figures & THREADS_SHOWS(figure))
                json_number(json, columns[figure].name, median(comparison, subject, figure));
        json_close(json, '}');
    }
    json_close(json, ']');
    struct ratio ratios[RATIOS_MAX];
    size_t count = ratios_of(comparison, row, ratios);
    json_open(json, "ratios", '{');
    for (size_t i = 0; i < count; i++) json_number(json, ratios[i].name, ratios[i].value);
    json_close(json, '}');
    json_close(json, '}');
}

static void print_row(const struct comparison *comparison, const struct threads_row *row)
{
    const struct comparison_row *load = row->load;
    printf("%s: %s, %lld bytes, %lld clients (threads: %zu), pipeline %lld: %zu rounds\n",
           row->part, load->test->title, (long long)load->value_size, (long long)load->client_count,
           row->subjects[0].load_count, (long long)load->pipeline, comparison->rounds);
    printf("  %-24s %10s %11s", "medians", "io-threads", "I/O threads");
    for (int figure = 0; figure < THREADS_FIGURES; figure++)
        if (row->figures & THREADS_SHOWS(figure)) printf(" %12s", columns[figure].title);
    for (size_t i = 0; i < comparison->count; i++) {
        const struct threads_subject *subject = &row->subjects[i];
        printf("\n  %-24s %10lld %11zu", subject->contestant->label, (long long)subject->io_threads,
               subject->io_threads_running);
        for (int figure = 0; figure < THREADS_FIGURES; figure++)
            if (row->figures & THREADS_SHOWS(figure))
                printf(" %12.*f", columns[figure].decimals, median(comparison, subject, figure));
    }
    struct ratio ratios[RATIOS_MAX];
    size_t count = ratios_of(comparison, row, ratios);
    if (count > 0)
        printf("\n  %s with threads, relative to without:", row->subjects->contestant->label);
    for (size_t i = 0; i < count; i++) printf("\n    %6.3f  %s", ratios[i].value, ratios[i].title);
    printf("\n\n");
    fflush(stdout);
}

void threads_report(struct comparison *comparison, const struct threads_row *row)
{
    if (comparison->options->is_json)
        json_row(comparison, row);
    else
        print_row(comparison, row);
}

void threads_report_skipped(struct comparison *comparison, const char *part, int64_t io_threads,
                            const char *sentence)
{
    if (!comparison->options->is_json) {
        printf("%s: %s\n\n", part, sentence);
        return;
    }
    struct json *json = &comparison->json;
    json_open(json, NULL, '{');
    json_text(json, "part", part);
    json_integer(json, "io_threads", io_threads);
    json_text(json, "skipped", sentence);
    json_close(json, '}');
}
