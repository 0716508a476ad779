/* The scenario "fairness": the latency of one light client while many others send long pipelines.
 *
 * The light client sends one request at a time, at most 1000 per second. The others send a new
 * pipeline as soon as the last is answered. Their throughput is reported too, to show that low
 * latency is not achieved by doing less work. */
#include "tools/benchmark/fairness.h"

#include "os/clock.h"
#include "os/worker.h"
#include <stdio.h>

#define LOADERS       256
#define LONG_PIPELINE 1000
#define ROUND_S       3
#define PROBES_PER_S  1000

static const struct benchmark_test loading = { .title = "ZADD",
                                               .words = "ZADD zset __rand_1st__ mbr:__rand_int__" };
static const struct benchmark_test probing = { .title = "PING", .words = "PING" };

/* The client whose latency is measured. It sends one PING at a time, from its own thread. */
struct probe {
    struct load *load; /* owned; the load generator that sends the PINGs */
    struct load_work work;
    struct load_tally tally;
    struct histogram *latency_us; /* owned; the latencies of the probe's requests */
};

static void run_probe(void *context)
{
    struct probe *probe = context;
    probe->tally = (struct load_tally){ .started_ns = clock_ticks() };
    load_run(probe->load, &probe->work, &probe->tally, probe->latency_us);
}

static void print_result(struct comparison *comparison, const struct contestant *contestant,
                         const struct histogram *latency_us)
{
    double p50_ms = (double)histogram_percentile(latency_us, 50) / 1e3;
    double p99_ms = (double)histogram_percentile(latency_us, 99) / 1e3;
    double max_ms = (double)histogram_max(latency_us) / 1e3;
    double rate = quantile(contestant->samples[FIGURE_RATE], comparison->rounds, 50);
    if (!comparison->options->is_json) {
        printf("  %-24s %9.3f %9.3f %9.3f %14.0f\n", contestant->label, p50_ms, p99_ms, max_ms,
               rate);
        fflush(stdout);
        return;
    }
    struct json *json = &comparison->json;
    json_open(json, NULL, '{');
    json_text(json, "server", contestant->label);
    json_number(json, "ping_p50_ms", p50_ms);
    json_number(json, "ping_p99_ms", p99_ms);
    json_number(json, "ping_max_ms", max_ms);
    json_number(json, "loaded_per_second", rate);
    json_close(json, '}');
}

/* Runs all rounds on one server, and records their latencies in one histogram. */
static bool measure(struct comparison *comparison, struct contestant *contestant,
                    struct load_work *work, struct probe *probe)
{
    size_t loaders = comparison->options->clients.count > 0
                         ? (size_t)comparison->options->clients.numbers[0]
                         : LOADERS;
    if (!contestant_connect(contestant, loaders, comparison->seed)) return false;
    probe->load = load_create(&(struct load_options){
        .targets = &contestant->target, .target_count = 1, .connection_count = 1 });
    bool is_good = load_connect(probe->load);
    for (size_t round = 0; is_good && round < comparison->rounds; round++) {
        struct worker *thread = worker_create("ask");
        worker_submit(thread, run_probe, probe);
        is_good = contestant_run(contestant, work, round);
        worker_destroy(thread);
    }
    if (load_failure(probe->load)[0] != 0) {
        fprintf(stderr, "%s: %s\n", contestant->label, load_failure(probe->load));
        is_good = false;
    }
    load_destroy(probe->load);
    contestant_disconnect(contestant);
    return is_good;
}

bool benchmark_fairness(struct comparison *comparison)
{
    const struct benchmark_options *options = comparison->options;
    uint64_t next[PLACE_KINDS] = { 0 };
    uint64_t duration_ms =
        (options->duration_s > 0 ? (uint64_t)options->duration_s : ROUND_S) * 1000;
    struct benchmark_values values = { .has_numbers = true };
    struct request_template load_request, probe_request;
    benchmark_test_write(&loading, &values, &load_request);
    benchmark_test_write(&probing, &values, &probe_request);
    struct load_work work = {
        .request = &load_request,
        .numbers = { .keyspace = comparison->keyspace, .next = next },
        .pipeline =
            options->pipelines.count > 0 ? (size_t)options->pipelines.numbers[0] : LONG_PIPELINE,
        .duration_ms = duration_ms,
    };
    struct probe probe = { .latency_us = histogram_create() };
    probe.work = (struct load_work){ .request = &probe_request,
                                     .numbers = { .keyspace = 1, .next = next },
                                     .pipeline = 1,
                                     .duration_ms = duration_ms,
                                     .rate = PROBES_PER_S };

    bool is_good = comparison_start(comparison, false);
    if (is_good && !options->is_json)
        printf("  %-24s %9s %9s %9s %14s\n", "PING under load", "p50 ms", "p99 ms", "max ms",
               "load per sec");
    for (size_t i = 0; is_good && i < comparison->count; i++) {
        struct contestant *contestant = &comparison->contestants[i];
        histogram_reset(probe.latency_us);
        is_good = measure(comparison, contestant, &work, &probe);
        if (is_good) print_result(comparison, contestant, probe.latency_us);
    }
    histogram_destroy(probe.latency_us);
    request_template_fini(&load_request);
    request_template_fini(&probe_request);
    return is_good;
}
