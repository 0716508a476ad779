/* The scenario "snapshot": what it costs to write to one large key during BGSAVE.
 *
 * One client writes to the key about once a millisecond. BGSAVE and the INFO that watches it travel
 * in the same pipelines as the writes. So every pause of the server counts as a writer's wait, also
 * that of a fork. */
#include "tools/benchmark/snapshot.h"

#include "base/prng.h"
#include "os/clock.h"
#include "os/probe.h"
#include "os/process.h"
#include "os/worker.h"
#include "tools/common/info_reply.h"
#include <stdio.h>

#define SAVES_DEFAULT 3
#define VALUE_SIZE    16

struct large_key {
    struct benchmark_test fill; /* adds one member */
    const char *write; /* an inline command that changes the key, once a member is appended */
};

/* clang-format off */
static const struct large_key large_keys[] = {
    { { ",hash,", "hash", "HSET large mbr:__rand_int__ __data__" }, "HDEL large" },
    { { ",set,", "set", "SADD large mbr:__rand_int__" }, "SREM large" },
    { { ",zset,", "zset", "ZADD large __rand_1st__ mbr:__rand_1st__" }, "ZINCRBY large 1000" },
    { { ",list,", "list", "RPUSH large mbr:__rand_int__" }, "RPUSH large" },
    { { ",stream,", "stream", "XADD large * field mbr:__rand_int__" }, "XADD large * field" },
};
/* clang-format on */

/* Samples resident memory from its own thread, since the peak may pass while the writer waits. */
struct rss_watcher {
    long pid;
    size_t resident_bytes_max;
    bool is_stopped; /* atomic */
};

static void watch(void *context)
{
    struct rss_watcher *watcher = context;
    do {
        size_t resident_bytes = probe_resident(watcher->pid);
        watcher->resident_bytes_max = MAX(watcher->resident_bytes_max, resident_bytes);
        process_stall(1);
    } while (!__atomic_load_n(&watcher->is_stopped, __ATOMIC_RELAXED));
}

struct save_trial {
    struct contestant *contestant; /* borrowed */
    const struct large_key *key;
    uint64_t member_count;
    struct prng prng;
    uint64_t writes;
    size_t resident_bytes;      /* before the first save */
    size_t extra_bytes_max;     /* of all saves: a later save may reuse the memory of the first */
    double wait_ms[ROUNDS_MAX]; /* the longest of each save */
    double save_ms[ROUNDS_MAX];
};

/* Makes one write and times it. Returns the INFO that follows it, which the caller owns, or NULL
 * after telling standard error why. */
static struct resp_value *write_once(struct save_trial *trial, size_t round, bool starts_save)
{
    char requests[128];
    (void)snprintf(requests, sizeof(requests), "%s%s mbr:%012llu\r\nINFO persistence\r\n",
                   starts_save ? "BGSAVE\r\n" : "", trial->key->write,
                   (unsigned long long)prng_below(&trial->prng, trial->member_count));
    uint64_t sent_ns = clock_ticks();
    struct resp_value *reply = benchmark_link_send(&trial->contestant->server.link,
                                                   bytes_text(requests), starts_save ? 3 : 2);
    double wait_ms = (double)(clock_ticks() - sent_ns) / 1e6;
    trial->wait_ms[round] = MAX(trial->wait_ms[round], wait_ms);
    trial->writes++;
    if (reply != NULL && reply->type != RESP_ERROR) return reply;
    fprintf(stderr, "%s: %s\n", trial->contestant->label,
            reply != NULL ? reply->text.data : "the connection was lost");
    resp_value_destroy(reply);
    return NULL;
}

static bool write_during_save(struct save_trial *trial, size_t round)
{
    uint64_t started_ns = clock_ticks();
    struct resp_value *info = write_once(trial, round, true);
    while (info_reply_equals(info, "rdb_bgsave_in_progress", "1")) {
        resp_value_destroy(info);
        process_stall(1);
        info = write_once(trial, round, false);
    }
    trial->save_ms[round] = (double)(clock_ticks() - started_ns) / 1e6;
    bool is_saved = info_reply_equals(info, "rdb_last_bgsave_status", "ok");
    if (info != NULL && !is_saved) fprintf(stderr, "%s: BGSAVE failed\n", trial->contestant->label);
    resp_value_destroy(info);
    return is_saved;
}

static bool run_round(struct save_trial *trial, size_t round)
{
    struct measured_server *server = &trial->contestant->server;
    struct rss_watcher watcher = { .pid = server->pid };
    struct worker *thread = worker_create("watch");
    worker_submit(thread, watch, &watcher);
    bool is_good = write_during_save(trial, round);
    __atomic_store_n(&watcher.is_stopped, true, __ATOMIC_RELAXED);
    worker_destroy(thread);

    size_t extra_bytes = MAX(watcher.resident_bytes_max, trial->resident_bytes);
    extra_bytes -= trial->resident_bytes;
    /* The pages that a fork has copied are not in the parent's resident memory. */
    if (measured_server_info(server, "total_forks") > 0)
        extra_bytes += measured_server_info(server, "rdb_last_cow_size");
    trial->extra_bytes_max = MAX(trial->extra_bytes_max, extra_bytes);
    return is_good;
}

static void print_trial(struct comparison *comparison, const struct save_trial *trial,
                        size_t rounds)
{
    double wait_ms = quantile(trial->wait_ms, rounds, 50);
    double save_ms = quantile(trial->save_ms, rounds, 50);
    if (!comparison->options->is_json) {
        printf("  %-7s %-24s %16.1f %9.0f %9.1f %9.1f\n", trial->key->fill.title,
               trial->contestant->label, wait_ms, save_ms, (double)trial->resident_bytes / 1e6,
               (double)trial->extra_bytes_max / 1e6);
        (void)fflush(stdout);
        return;
    }
    struct json *json = &comparison->json;
    json_open(json, NULL, '{');
    json_text(json, "type", trial->key->fill.title);
    json_text(json, "server", trial->contestant->label);
    json_integer(json, "members", (int64_t)trial->member_count);
    json_integer(json, "writes", (int64_t)trial->writes);
    json_number(json, "longest_wait_ms", wait_ms);
    json_number(json, "save_ms", save_ms);
    json_integer(json, "rss_bytes", (int64_t)trial->resident_bytes);
    json_integer(json, "extra_bytes", (int64_t)trial->extra_bytes_max);
    json_close(json, '}');
}

static bool fill(const struct save_trial *trial, uint64_t seed)
{
    struct buffer data = { 0 };
    struct request_template request;
    benchmark_data_write(&data, VALUE_SIZE, seed);
    struct benchmark_values values = { .data = buffer_bytes(&data), .has_numbers = true };
    benchmark_test_write(&trial->key->fill, &values, &request);
    bool is_good = contestant_fill_with(trial->contestant, &request, trial->member_count, seed);
    request_template_fini(&request);
    buffer_fini(&data);
    return is_good;
}

static bool measure(struct comparison *comparison, struct contestant *contestant,
                    const struct large_key *key)
{
    struct save_trial trial = { .contestant = contestant,
                                .key = key,
                                .member_count = comparison->keyspace };
    prng_init(&trial.prng, comparison->seed);
    if (!fill(&trial, comparison->seed)) return false;
    trial.resident_bytes = probe_resident(contestant->server.pid);
    size_t rounds = comparison->options->rounds > 0 ? comparison->rounds : SAVES_DEFAULT;
    for (size_t round = 0; round < rounds; round++)
        if (!run_round(&trial, round)) return false;
    print_trial(comparison, &trial, rounds);
    return true;
}

bool benchmark_snapshot(struct comparison *comparison)
{
    const char *types = comparison->options->tests;
    bool is_any_selected = false;
    for (size_t i = 0; i < COUNT_OF(large_keys); i++)
        is_any_selected |= benchmark_test_is_selected(&large_keys[i].fill, types);
    if (!is_any_selected) {
        fprintf(stderr, "In this scenario, -t selects from hash, set, zset, list and stream\n");
        return false;
    }
    /* On a single core, the writer would wait for the thread or process that saves. */
    if (probe_pin_thread(0, comparison->cores, comparison->core_count) != ERR_NONE) {
        fprintf(stderr, "Can't run on all cores\n");
        return false;
    }
    if (!comparison->options->is_json)
        printf("Writes to a key of %llu members during BGSAVE; here all processes use all cores\n"
               "  %-32s %16s %9s %9s %9s\n",
               (unsigned long long)comparison->keyspace, "", "longest wait ms", "save ms", "RSS MB",
               "extra MB");
    for (size_t i = 0; i < COUNT_OF(large_keys); i++) {
        if (!benchmark_test_is_selected(&large_keys[i].fill, types)) continue;
        /* New servers for each type: memory that another key has freed would hide the growth. */
        comparison_stop(comparison);
        if (!comparison_start_with(comparison, NULL)) return false;
        for (size_t j = 0; j < comparison->count; j++) {
            if (!measure(comparison, &comparison->contestants[j], &large_keys[i])) return false;
            contestant_stop(&comparison->contestants[j]); /* the next server may need its memory */
        }
    }
    return true;
}
