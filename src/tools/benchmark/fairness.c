/* The scenario "fairness": one client sends a request at a time, and a thousand of them a second at
 * most; beside it many send long pipelines, each as soon as the last one is answered. What the one
 * waits is the question, and how much the others get done says that it is not answered by doing
 * less. */
#include "tools/benchmark/fairness.h"

#include "os/clock.h"
#include "os/worker.h"
#include <stdio.h>

#define LOADERS       256
#define LONG_PIPELINE 1000
#define ROUND_S       3
#define ASKED_A_S     1000

static const struct benchmark_test loading = { .title = "ZADD",
                                               .words = "ZADD zset __rand_1st__ mbr:__rand_int__" };
static const struct benchmark_test asking = { .title = "PING", .words = "PING" };

/* The one who asks: a load of its own, on a thread of its own. */
struct asker {
    struct load *load; /* owned */
    struct load_work work;
    struct load_tally tally;
    struct histogram *latency_us; /* owned */
};

static void ask(void *context)
{
    struct asker *asker = context;
    asker->tally = (struct load_tally){ .started_ns = clock_ticks() };
    load_run(asker->load, &asker->work, &asker->tally, asker->latency_us);
}

static void say(struct comparison *comparison, const struct contestant *contestant,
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

/* All rounds of one server: what was asked in them is counted together. */
static bool measure(struct comparison *comparison, struct contestant *contestant,
                    struct load_work *work, struct asker *asker)
{
    size_t loaders = comparison->options->clients.count > 0
                         ? (size_t)comparison->options->clients.numbers[0]
                         : LOADERS;
    if (!contestant_connect(contestant, loaders, comparison->seed)) return false;
    asker->load = load_create(&(struct load_options){
        .targets = &contestant->target, .target_count = 1, .connection_count = 1 });
    bool is_good = load_connect(asker->load);
    for (size_t round = 0; is_good && round < comparison->rounds; round++) {
        struct worker *thread = worker_create("ask");
        worker_submit(thread, ask, asker);
        is_good = contestant_run(contestant, work, round);
        worker_destroy(thread);
    }
    if (load_failure(asker->load)[0] != 0) {
        fprintf(stderr, "%s: %s\n", contestant->label, load_failure(asker->load));
        is_good = false;
    }
    load_destroy(asker->load);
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
    struct request_template load_request, ask_request;
    benchmark_test_write(&loading, &values, &load_request);
    benchmark_test_write(&asking, &values, &ask_request);
    struct load_work work = {
        .request = &load_request,
        .numbers = { .keyspace = comparison->keyspace, .next = next },
        .pipeline =
            options->pipelines.count > 0 ? (size_t)options->pipelines.numbers[0] : LONG_PIPELINE,
        .duration_ms = duration_ms,
    };
    struct asker asker = { .latency_us = histogram_create() };
    asker.work = (struct load_work){ .request = &ask_request,
                                     .numbers = { .keyspace = 1, .next = next },
                                     .pipeline = 1,
                                     .duration_ms = duration_ms,
                                     .rate = ASKED_A_S };

    bool is_good = comparison_start(comparison, false);
    if (is_good && !options->is_json)
        printf("  %-24s %9s %9s %9s %14s\n", "PING under load", "p50 ms", "p99 ms", "max ms",
               "load per sec");
    for (size_t i = 0; is_good && i < comparison->count; i++) {
        struct contestant *contestant = &comparison->contestants[i];
        histogram_reset(asker.latency_us);
        is_good = measure(comparison, contestant, &work, &asker);
        if (is_good) say(comparison, contestant, asker.latency_us);
    }
    histogram_destroy(asker.latency_us);
    request_template_fini(&load_request);
    request_template_fini(&ask_request);
    return is_good;
}
