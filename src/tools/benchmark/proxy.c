/* The scenario "proxy": CPU time of a GET at the proxy, at the relay, and at twemproxy.
 *
 * Only the process that forwards is measured. The servers behind it share a CPU core with the
 * clients. A request rate would show the limit of that core, so no rate is printed. */
#include "tools/benchmark/proxy.h"

#include "base/memory.h"
#include "os/clock.h"
#include "tools/benchmark/proxy_servers.h"
#include <stdio.h>

#define ROUNDS_DEFAULT 7
#define ROUND_MS       100
#define CLIENTS        50
#define VALUE_SIZE     64
/* The number of keys in the benchmark. A proxy stores no keys, so more would only slow the
 * setup. */
#define KEYS          10000
#define FILL_PIPELINE 64
/* The warm-up makes the proxy connect each client to all three shards. After 16 requests each, only
 * 3 x (2/3)^16 = 0.5% of the clients still lack a connection. */
#define WARMUP_REQUESTS 16

enum process { PROXY, RELAY, TWEMPROXY, PROCESSES };
enum way { BY_ORDINARY, BY_SPLIT, BY_PINNED, BY_RELAY, BY_TWEMPROXY, WAYS };

#define SELECT(digit) "*2\r\n$6\r\nSELECT\r\n$1\r\n" digit "\r\n"

static const struct {
    const char *name;
    enum process process;
    const char *greeting; /* the request that each connection sends first; empty: none */
} ways[WAYS] = {
    [BY_ORDINARY] = { "ordinary", PROXY, "" },
    [BY_SPLIT] = { "split", PROXY, SELECT(FORWARDER_SPLIT_DB) },
    [BY_PINNED] = { "pinned", PROXY, SELECT(FORWARDER_PINNED_DB) },
    [BY_RELAY] = { "relay", RELAY, "" },
    [BY_TWEMPROXY] = { "twemproxy", TWEMPROXY, "" },
};

struct proxy_trial {
    struct comparison *comparison;
    struct forwarder forwarders[PROCESSES];
    /* How many ways of reaching the server are measured; twemproxy is among them only with
     * --compare. */
    size_t way_count;
    size_t client_count;
    struct fill fill;
    struct histogram *latency_us; /* owned; exists only because load_run needs a histogram */

    /* The following fields belong to the row of the result table that is being measured. */
    size_t pipeline;
    bool reconnects;
    struct load_target targets[WAYS];
    struct load *loads[WAYS]; /* owned; a load generator for each way of reaching the server */
    double cpu_us[WAYS][ROUNDS_MAX];
};

/* ---- measuring ----------------------------------------------------------------------------- */

static bool say_failure(const struct proxy_trial *trial, size_t way)
{
    fprintf(stderr, "%s: %s\n", ways[way].name, load_failure(trial->loads[way]));
    return false;
}

static bool connect_all(struct proxy_trial *trial)
{
    for (size_t way = 0; way < trial->way_count; way++) {
        struct bytes greeting = bytes_text(ways[way].greeting);
        trial->targets[way].address = trial->forwarders[ways[way].process].address;
        load_destroy(trial->loads[way]);
        trial->loads[way] =
            load_create(&(struct load_options){ .targets = &trial->targets[way],
                                                .target_count = 1,
                                                .connection_count = trial->client_count,
                                                .greeting = greeting,
                                                .greeting_count = greeting.size > 0,
                                                .reconnects = trial->reconnects,
                                                .seed = trial->fill.seed });
        if (!load_connect(trial->loads[way])) return say_failure(trial, way);
    }
    return true;
}

static bool run_way(struct proxy_trial *trial, size_t way, const struct load_work *work,
                    size_t round)
{
    long pid = trial->forwarders[ways[way].process].pid;
    struct load_tally tally = { .started_ns = clock_ticks() };
    uint64_t before_ns = clock_cpu_of(pid);
    if (!load_run(trial->loads[way], work, &tally, trial->latency_us))
        return say_failure(trial, way);
    double used_us = (double)(clock_cpu_of(pid) - before_ns) / 1e3;
    trial->cpu_us[way][round] = used_us / (double)MAX(tally.done, (uint64_t)1);
    return true;
}

static bool fill_all(struct proxy_trial *trial)
{
    struct request_template request;
    contestant_write_set(&request, &trial->fill);
    bool is_good = connect_all(trial);
    for (size_t way = 0; way < trial->way_count && is_good; way++) {
        uint64_t next[PLACE_KINDS] = { 0 };
        struct load_work work = {
            .request = &request,
            .numbers = { .keyspace = trial->fill.key_count, .is_sequential = true, .next = next },
            .pipeline = FILL_PIPELINE,
            .request_count = trial->fill.key_count,
        };
        is_good = run_way(trial, way, &work, 0);
    }
    request_template_fini(&request);
    return is_good;
}

static bool run_rounds(struct proxy_trial *trial)
{
    const struct benchmark_options *options = trial->comparison->options;
    struct bytes argv[] = { BYTES("GET"), BYTES("key:__rand_int__") };
    struct request_template request;
    request_template_init(&request, &(struct request_words){ COUNT_OF(argv), argv, 1 }, 1,
                          BYTES_EMPTY, true, false);
    struct load_work work = { .request = &request,
                              .numbers = { .keyspace = trial->fill.key_count },
                              .pipeline = trial->pipeline,
                              .request_count = (uint64_t)options->request_count,
                              .duration_ms = (uint64_t)options->duration_s * 1000 };
    if (work.request_count == 0 && work.duration_ms == 0) work.duration_ms = ROUND_MS;
    bool is_good = connect_all(trial);
    struct load_work warmup = work;
    warmup.duration_ms = 0;
    warmup.request_count = trial->client_count * (trial->reconnects ? 1 : WARMUP_REQUESTS);
    for (size_t way = 0; way < trial->way_count && is_good; way++)
        is_good = run_way(trial, way, &warmup, 0);
    for (size_t round = 0; round < trial->comparison->rounds; round++)
        for (size_t i = 0; i < trial->way_count && is_good; i++) {
            size_t way = round % 2 == 0 ? i : trial->way_count - 1 - i;
            is_good = run_way(trial, way, &work, round);
        }
    request_template_fini(&request);
    return is_good;
}

/* ---- reporting ----------------------------------------------------------------------------- */

static double median_us(const struct proxy_trial *trial, size_t way)
{
    return quantile(trial->cpu_us[way], trial->comparison->rounds, 50);
}

static double ratio(const struct proxy_trial *trial, size_t way, size_t against)
{
    return ratio_quantile(trial->cpu_us[way], trial->cpu_us[against], trial->comparison->rounds,
                          50);
}

static void json_row(const struct proxy_trial *trial)
{
    struct json *json = &trial->comparison->json;
    json_open(json, NULL, '{');
    json_integer(json, "value_size", (int64_t)trial->fill.value_size);
    json_integer(json, "clients", (int64_t)trial->client_count);
    json_integer(json, "pipeline", (int64_t)trial->pipeline);
    json_boolean(json, "reconnects", trial->reconnects);
    json_integer(json, "rounds", (int64_t)trial->comparison->rounds);
    json_open(json, "forwarders", '{');
    for (size_t way = 0; way < trial->way_count; way++) {
        json_open(json, ways[way].name, '{');
        json_number(json, "cpu_us_per_request", median_us(trial, way));
        json_number(json, "ratio_to_relay", ratio(trial, way, BY_RELAY));
        if (trial->way_count > BY_TWEMPROXY)
            json_number(json, "ratio_to_twemproxy", ratio(trial, way, BY_TWEMPROXY));
        json_close(json, '}');
    }
    json_close(json, '}');
    json_close(json, '}');
}

static void print_row(const struct proxy_trial *trial)
{
    bool has_twemproxy = trial->way_count > BY_TWEMPROXY;
    printf("GET, %zu bytes, %zu clients%s, pipeline %zu: %zu rounds\n", trial->fill.value_size,
           trial->client_count, trial->reconnects ? " that connect for each request" : "",
           trial->pipeline, trial->comparison->rounds);
    printf("  %-18s %10s %10s%s\n", "medians", "CPU us/r", "to relay",
           has_twemproxy ? "  to twemproxy" : "");
    for (size_t way = 0; way < trial->way_count; way++) {
        char label[32];
        snprintf(label, sizeof(label), "%s%s", ways[way].process == PROXY ? "proxy, " : "",
                 ways[way].name);
        printf("  %-18s %10.3f %10.3f", label, median_us(trial, way), ratio(trial, way, BY_RELAY));
        if (has_twemproxy) printf(" %13.3f", ratio(trial, way, BY_TWEMPROXY));
        printf("\n");
    }
    printf("\n");
    fflush(stdout);
}

/* ---- the scenario -------------------------------------------------------------------------- */

static bool run_row(struct proxy_trial *trial, int64_t pipeline, bool reconnects)
{
    trial->pipeline = (size_t)pipeline;
    trial->reconnects = reconnects;
    if (!run_rounds(trial)) return false;
    if (trial->comparison->options->is_json)
        json_row(trial);
    else
        print_row(trial);
    return true;
}

static bool run_trial(struct proxy_trial *trial)
{
    const struct comparison *comparison = trial->comparison;
    struct forwarder *forwarders = trial->forwarders;
    if (trial->way_count > BY_TWEMPROXY &&
        !forwarder_start_twemproxy(&forwarders[TWEMPROXY], comparison))
        return false;
    if (!forwarder_start_proxy(&forwarders[PROXY], comparison) ||
        !forwarder_start_relay(&forwarders[RELAY], comparison) || !fill_all(trial))
        return false;
    const struct number_list *given = &comparison->options->pipelines;
    struct number_list pipelines = given->count > 0 ? *given : (struct number_list){ { 1, 16 }, 2 };
    for (size_t i = 0; i < pipelines.count; i++)
        if (!run_row(trial, pipelines.numbers[i], false)) return false;
    return given->count > 0 || run_row(trial, 1, true);
}

bool benchmark_proxy(struct comparison *comparison)
{
    const struct benchmark_options *options = comparison->options;
    if (options->sizes.count > 1 || options->clients.count > 1 || options->tls.is_wanted) {
        fprintf(stderr, "This scenario takes one number each for -c and -d, and no --tls\n");
        return false;
    }
    if (options->rounds == 0) comparison->rounds = ROUNDS_DEFAULT;
    struct proxy_trial *trial = memory_alloc_zero(sizeof(*trial));
    trial->comparison = comparison;
    trial->way_count = options->others.count > 0 ? WAYS : BY_TWEMPROXY;
    trial->client_count =
        options->clients.count > 0 ? (size_t)options->clients.numbers[0] : CLIENTS;
    trial->fill = (struct fill){
        .key_count = options->keyspace > 0 ? (uint64_t)options->keyspace : KEYS,
        .value_size = options->sizes.count > 0 ? (size_t)options->sizes.numbers[0] : VALUE_SIZE,
        .seed = comparison->seed,
    };
    trial->latency_us = histogram_create();
    bool is_good = run_trial(trial);
    for (size_t way = 0; way < WAYS; way++) load_destroy(trial->loads[way]);
    for (size_t i = 0; i < PROCESSES; i++) forwarder_stop(&trial->forwarders[i]);
    histogram_destroy(trial->latency_us);
    memory_free(trial);
    return is_good;
}
