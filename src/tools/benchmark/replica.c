/* The scenario "replica": SETs at full speed on a primary with one replica.
 *
 * The replica's cost is its CPU time until it has caught up, divided by the number of SETs. Its lag
 * is the time from the last reply to the clients until it reaches the primary's offset at that
 * time. */
#include "tools/benchmark/replica.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/process.h"
#include <stdio.h>

#define CLIENTS        50
#define PIPELINE       16
#define VALUE_SIZE     3
#define ROUND_S        10
#define ROUNDS_DEFAULT 5
#define SYNC_MS        120000

/* The compared metrics. Each is a row in the printed table and a field in JSON. */
enum replica_metric {
    REPLICA_CPU,    /* the replica's CPU time per SET, in microseconds */
    REPLICA_BEHIND, /* the replica's lag at the end of a round, in milliseconds */
    PRIMARY_CPU,
    PRIMARY_RATE, /* the primary's throughput, in SETs per second */
    REPLICA_METRICS,
};

static const struct {
    const char *field;
    const char *title;
} metrics[REPLICA_METRICS] = {
    [REPLICA_CPU] = { "replica_cpu_us_per_set", "replica's CPU, us per SET" },
    [REPLICA_BEHIND] = { "behind_ms", "lag at the end, ms" },
    [PRIMARY_CPU] = { "primary_cpu_us_per_set", "primary's CPU, us per SET" },
    [PRIMARY_RATE] = { "sets_per_second", "SETs per second" },
};

struct server_pair {
    struct contestant *primary;
    struct measured_server replica;
    double samples[REPLICA_METRICS][ROUNDS_MAX];
    uint64_t full_syncs; /* full syncs during the benchmark; each invalidates one round */
};

static bool fail(const struct server_pair *pair, const char *what)
{
    fprintf(stderr, "%s: %s\n", pair->primary->label, what);
    return false;
}

/* --- Measuring --- */

/* Waits until the replica reaches the primary's current offset. */
static bool catch_up(struct server_pair *pair)
{
    time_ms deadline_ms = clock_now_ms() + SYNC_MS;
    uint64_t offset = measured_server_info(&pair->primary->server, "master_repl_offset");
    while (measured_server_info(&pair->replica, "slave_repl_offset") < offset)
        if (clock_now_ms() > deadline_ms) return fail(pair, "the replica does not catch up");
    return true;
}

/* Starts the replica after the primary was filled, so that it gets the data in one full sync. */
static bool start_replica(struct comparison *comparison, struct server_pair *pair)
{
    struct measured_server *primary = &pair->primary->server;
    struct server_setup setup = primary->setup;
    setup.core = comparison->replica_core;
    if (!measured_server_start(&pair->replica, &setup)) return false;
    /* Turn the full sync's delay off, or Valkey would wait five seconds for more replicas. */
    struct bytes at_once[] = { BYTES("CONFIG"), BYTES("SET"), BYTES("repl-diskless-sync-delay"),
                               BYTES("0") };
    char port[8];
    snprintf(port, sizeof(port), "%u", primary->address.port);
    struct bytes follow[] = { BYTES("REPLICAOF"), bytes_text(primary->address.ip),
                              bytes_text(port) };
    if (!benchmark_link_order(&primary->link, COUNT_OF(at_once), at_once) ||
        !benchmark_link_order(&pair->replica.link, COUNT_OF(follow), follow))
        return fail(pair, "replication could not be set up");
    time_ms deadline_ms = clock_now_ms() + SYNC_MS;
    /* Wait for the full sync. Until it ends, slave_repl_offset in the replica's INFO is 0 or
     * missing. */
    while (measured_server_info(&pair->replica, "slave_repl_offset") == 0 ||
           measured_server_info(&pair->replica, "master_sync_in_progress") != 0) {
        if (clock_now_ms() > deadline_ms) return fail(pair, "the replica's full sync timed out");
        process_stall(20);
    }
    return catch_up(pair);
}

static bool run_round(struct server_pair *pair, const struct load_work *work, size_t round)
{
    struct contestant *primary = pair->primary;
    uint64_t syncs_before = measured_server_info(&primary->server, "sync_full");
    uint64_t cpu_before_ns = clock_cpu_of(pair->replica.pid);
    if (!contestant_run(primary, work, round)) return false;
    uint64_t ended_ns = clock_ticks();
    if (!catch_up(pair)) return false;
    uint64_t behind_ns = clock_ticks() - ended_ns;
    uint64_t cpu_ns = clock_cpu_of(pair->replica.pid) - cpu_before_ns;
    double count = (double)MAX(primary->answered, (uint64_t)1);
    pair->samples[REPLICA_CPU][round] = (double)cpu_ns / 1e3 / count;
    pair->samples[REPLICA_BEHIND][round] = (double)behind_ns / 1e6;
    pair->samples[PRIMARY_CPU][round] = primary->samples[FIGURE_CPU][round];
    pair->samples[PRIMARY_RATE][round] = primary->samples[FIGURE_RATE][round];
    pair->full_syncs += measured_server_info(&primary->server, "sync_full") - syncs_before;
    return true;
}

/* --- Printing --- */

static void json_quartiles(struct json *json, const char *name, const double *of,
                           const double *against, size_t rounds)
{
    json_open(json, name, '[');
    for (int quarter = 1; quarter <= 3; quarter++)
        json_number(json, NULL,
                    against != NULL ? ratio_quantile(of, against, rounds, 25 * quarter)
                                    : quantile(of, rounds, 25 * quarter));
    json_close(json, ']');
}

static void json_all(struct comparison *comparison, const struct server_pair *pairs,
                     const struct load_work *work)
{
    struct json *json = &comparison->json;
    json_open(json, NULL, '{');
    json_integer(json, "pipeline", (int64_t)work->pipeline);
    json_integer(json, "keys", (int64_t)comparison->keyspace);
    json_integer(json, "round_ms", (int64_t)work->duration_ms);
    json_integer(json, "rounds", (int64_t)comparison->rounds);
    json_open(json, "servers", '[');
    for (size_t i = 0; i < comparison->count; i++) {
        json_open(json, NULL, '{');
        json_text(json, "server", pairs[i].primary->label);
        json_integer(json, "full_syncs", (int64_t)pairs[i].full_syncs);
        for (int f = 0; f < REPLICA_METRICS; f++)
            json_quartiles(json, metrics[f].field, pairs[i].samples[f], NULL, comparison->rounds);
        json_close(json, '}');
    }
    json_close(json, ']');
    if (comparison->count == 2) {
        json_open(json, "ratios", '{');
        for (int f = 0; f < REPLICA_METRICS; f++)
            json_quartiles(json, metrics[f].field, pairs[0].samples[f], pairs[1].samples[f],
                           comparison->rounds);
        json_close(json, '}');
    }
    json_close(json, '}');
}

static void print_quartiles(const char *label, const double *of, const double *against,
                            size_t rounds)
{
    double at[3];
    for (int i = 0; i < 3; i++)
        at[i] = against != NULL ? ratio_quantile(of, against, rounds, 25 * (i + 1))
                                : quantile(of, rounds, 25 * (i + 1));
    printf("    %-40s %12.3f   (%.3f-%.3f)\n", label, at[1], at[0], at[2]);
}

static void print_all(const struct comparison *comparison, const struct server_pair *pairs)
{
    printf("medians of %zu rounds (quartiles)\n", comparison->rounds);
    for (int f = 0; f < REPLICA_METRICS; f++) {
        printf("  %s\n", metrics[f].title);
        for (size_t i = 0; i < comparison->count; i++)
            print_quartiles(pairs[i].primary->label, pairs[i].samples[f], NULL, comparison->rounds);
        if (comparison->count == 2)
            print_quartiles("ratio", pairs[0].samples[f], pairs[1].samples[f], comparison->rounds);
    }
    for (size_t i = 0; i < comparison->count; i++)
        if (pairs[i].full_syncs > 0)
            printf("  %s: the replica needed %llu more full syncs\n", pairs[i].primary->label,
                   (unsigned long long)pairs[i].full_syncs);
}

/* --- The scenario --- */

static bool measure(struct comparison *comparison, struct server_pair *pairs,
                    const struct fill *fill, const struct load_work *work)
{
    const struct number_list *clients = &comparison->options->clients;
    size_t client_count = clients->count > 0 ? (size_t)clients->numbers[0] : CLIENTS;
    for (size_t i = 0; i < comparison->count; i++)
        if (!contestant_fill(pairs[i].primary, fill) || !start_replica(comparison, &pairs[i]) ||
            !contestant_connect(pairs[i].primary, client_count, comparison->seed))
            return false;
    for (size_t round = 0; round < comparison->rounds; round++)
        for (size_t i = 0; i < comparison->count; i++) {
            size_t turn = round % 2 == 0 ? i : comparison->count - 1 - i;
            if (!run_round(&pairs[turn], work, round)) return false;
        }
    return true;
}

bool benchmark_replica(struct comparison *comparison)
{
    const struct benchmark_options *options = comparison->options;
    if (options->rounds == 0) comparison->rounds = ROUNDS_DEFAULT;
    if (!comparison_start(comparison, false)) return false;
    struct server_pair *pairs = memory_alloc_zero(comparison->count * sizeof(*pairs));
    for (size_t i = 0; i < comparison->count; i++) {
        pairs[i].primary = &comparison->contestants[i];
        pairs[i].replica = (struct measured_server){ .pid = -1, .link.channel.fd = -1 };
    }
    struct fill fill = {
        .key_count = comparison->keyspace,
        .value_size = options->sizes.count > 0 ? (size_t)options->sizes.numbers[0] : VALUE_SIZE,
        .seed = comparison->seed,
    };
    struct request_template request;
    contestant_write_set(&request, &fill);
    struct load_work work = {
        .request = &request,
        .numbers = { .keyspace = comparison->keyspace },
        .pipeline = options->pipelines.count > 0 ? (size_t)options->pipelines.numbers[0] : PIPELINE,
        .duration_ms = (uint64_t)(options->duration_s > 0 ? options->duration_s : ROUND_S) * 1000,
    };
    bool is_good = measure(comparison, pairs, &fill, &work);
    if (is_good && options->is_json) json_all(comparison, pairs, &work);
    if (is_good && !options->is_json) print_all(comparison, pairs);
    for (size_t i = 0; i < comparison->count; i++) measured_server_stop(&pairs[i].replica);
    request_template_fini(&request);
    memory_free(pairs);
    return is_good;
}
