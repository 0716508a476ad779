/* The scenario "replica": SETs at full speed on a primary with one replica. What a SET costs the
 * replica is its CPU time until it has caught up, over the SETs. How far it is behind is the time
 * from the last reply to the clients until the replica has what the primary had then. */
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

/* What is compared: a row each in the printed table, a field each in JSON. */
enum replica_figure {
    REPLICA_CPU,    /* its microseconds a SET */
    REPLICA_BEHIND, /* milliseconds */
    PRIMARY_CPU,
    PRIMARY_RATE, /* SETs a second */
    REPLICA_FIGURES,
};

static const struct {
    const char *field;
    const char *title;
} figures[REPLICA_FIGURES] = {
    [REPLICA_CPU] = { "replica_cpu_us_per_set", "replica's CPU, us per SET" },
    [REPLICA_BEHIND] = { "behind_ms", "lag at the end, ms" },
    [PRIMARY_CPU] = { "primary_cpu_us_per_set", "primary's CPU, us per SET" },
    [PRIMARY_RATE] = { "sets_per_second", "SETs per second" },
};

struct follower {
    struct contestant *primary;
    struct measured_server replica;
    double samples[REPLICA_FIGURES][ROUNDS_MAX];
    uint64_t full_syncs; /* during the rounds: each spoils one */
};

static bool fail(const struct follower *follower, const char *what)
{
    fprintf(stderr, "%s: %s\n", follower->primary->label, what);
    return false;
}

/* --- Measuring --- */

/* Waits until the replica has all that the primary has now. */
static bool catch_up(struct follower *follower)
{
    time_ms deadline_ms = clock_now_ms() + SYNC_MS;
    uint64_t offset = measured_server_info(&follower->primary->server, "master_repl_offset");
    while (measured_server_info(&follower->replica, "slave_repl_offset") < offset)
        if (clock_now_ms() > deadline_ms) return fail(follower, "the replica does not catch up");
    return true;
}

/* The data is there before the replica, which gets it in one piece. */
static bool start_replica(struct comparison *comparison, struct follower *follower)
{
    struct measured_server *primary = &follower->primary->server;
    struct server_setup setup = primary->setup;
    setup.core = comparison->replica_core;
    if (!measured_server_start(&follower->replica, &setup)) return false;
    /* Valkey would wait five seconds for more replicas. */
    struct bytes at_once[] = { BYTES("CONFIG"), BYTES("SET"), BYTES("repl-diskless-sync-delay"),
                               BYTES("0") };
    char port[8];
    snprintf(port, sizeof(port), "%u", primary->address.port);
    struct bytes follow[] = { BYTES("REPLICAOF"), bytes_text(primary->address.ip),
                              bytes_text(port) };
    if (!benchmark_link_order(&primary->link, COUNT_OF(at_once), at_once) ||
        !benchmark_link_order(&follower->replica.link, COUNT_OF(follow), follow))
        return fail(follower, "replication could not be set up");
    time_ms deadline_ms = clock_now_ms() + SYNC_MS;
    /* An offset tells that the sync is over: it is 0, or not there, before. */
    while (measured_server_info(&follower->replica, "slave_repl_offset") == 0 ||
           measured_server_info(&follower->replica, "master_sync_in_progress") != 0) {
        if (clock_now_ms() > deadline_ms)
            return fail(follower, "the replica's full sync timed out");
        process_stall(20);
    }
    return catch_up(follower);
}

static bool run_round(struct follower *follower, const struct load_work *work, size_t round)
{
    struct contestant *primary = follower->primary;
    uint64_t syncs_before = measured_server_info(&primary->server, "sync_full");
    uint64_t cpu_before_ns = clock_cpu_of(follower->replica.pid);
    if (!contestant_run(primary, work, round)) return false;
    uint64_t ended_ns = clock_ticks();
    if (!catch_up(follower)) return false;
    uint64_t behind_ns = clock_ticks() - ended_ns;
    uint64_t cpu_ns = clock_cpu_of(follower->replica.pid) - cpu_before_ns;
    double count = (double)MAX(primary->answered, (uint64_t)1);
    follower->samples[REPLICA_CPU][round] = (double)cpu_ns / 1e3 / count;
    follower->samples[REPLICA_BEHIND][round] = (double)behind_ns / 1e6;
    follower->samples[PRIMARY_CPU][round] = primary->samples[FIGURE_CPU][round];
    follower->samples[PRIMARY_RATE][round] = primary->samples[FIGURE_RATE][round];
    follower->full_syncs += measured_server_info(&primary->server, "sync_full") - syncs_before;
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

static void json_all(struct comparison *comparison, const struct follower *followers,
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
        json_text(json, "server", followers[i].primary->label);
        json_integer(json, "full_syncs", (int64_t)followers[i].full_syncs);
        for (int f = 0; f < REPLICA_FIGURES; f++)
            json_quartiles(json, figures[f].field, followers[i].samples[f], NULL,
                           comparison->rounds);
        json_close(json, '}');
    }
    json_close(json, ']');
    if (comparison->count == 2) {
        json_open(json, "ratios", '{');
        for (int f = 0; f < REPLICA_FIGURES; f++)
            json_quartiles(json, figures[f].field, followers[0].samples[f], followers[1].samples[f],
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

static void print_all(const struct comparison *comparison, const struct follower *followers)
{
    printf("medians of %zu rounds (quartiles)\n", comparison->rounds);
    for (int f = 0; f < REPLICA_FIGURES; f++) {
        printf("  %s\n", figures[f].title);
        for (size_t i = 0; i < comparison->count; i++)
            print_quartiles(followers[i].primary->label, followers[i].samples[f], NULL,
                            comparison->rounds);
        if (comparison->count == 2)
            print_quartiles("ratio", followers[0].samples[f], followers[1].samples[f],
                            comparison->rounds);
    }
    for (size_t i = 0; i < comparison->count; i++)
        if (followers[i].full_syncs > 0)
            printf("  %s: the replica needed %llu more full syncs\n", followers[i].primary->label,
                   (unsigned long long)followers[i].full_syncs);
}

/* --- All of it --- */

static bool measure(struct comparison *comparison, struct follower *followers,
                    const struct fill *fill, const struct load_work *work)
{
    const struct number_list *clients = &comparison->options->clients;
    size_t client_count = clients->count > 0 ? (size_t)clients->numbers[0] : CLIENTS;
    for (size_t i = 0; i < comparison->count; i++)
        if (!contestant_fill(followers[i].primary, fill) ||
            !start_replica(comparison, &followers[i]) ||
            !contestant_connect(followers[i].primary, client_count, comparison->seed))
            return false;
    for (size_t round = 0; round < comparison->rounds; round++)
        for (size_t i = 0; i < comparison->count; i++) {
            size_t turn = round % 2 == 0 ? i : comparison->count - 1 - i;
            if (!run_round(&followers[turn], work, round)) return false;
        }
    return true;
}

bool benchmark_replica(struct comparison *comparison)
{
    const struct benchmark_options *options = comparison->options;
    if (options->rounds == 0) comparison->rounds = ROUNDS_DEFAULT;
    if (!comparison_start(comparison, false)) return false;
    struct follower *followers = memory_alloc_zero(comparison->count * sizeof(*followers));
    for (size_t i = 0; i < comparison->count; i++) {
        followers[i].primary = &comparison->contestants[i];
        followers[i].replica = (struct measured_server){ .pid = -1, .link.channel.fd = -1 };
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
    bool is_good = measure(comparison, followers, &fill, &work);
    if (is_good && options->is_json) json_all(comparison, followers, &work);
    if (is_good && !options->is_json) print_all(comparison, followers);
    for (size_t i = 0; i < comparison->count; i++) measured_server_stop(&followers[i].replica);
    request_template_fini(&request);
    memory_free(followers);
    return is_good;
}
