/* The scenario "search". Each row sets a cost of search against a baseline from the same run, so
 * the ratios depend little on the machine.
 *
 * The hashes have a tag, a number and 20 words. Each fill gets a new server, since memory that the
 * process has used before is cheaper than fresh pages. */
#include "tools/benchmark/search.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "os/clock.h"
#include "os/process.h"
#include "tools/benchmark/search_trial.h"

#define QUERIES_DEFAULT 1000
#define ROWS_PER_QUERY  10
#define FILL_PIPELINE   100
#define QUERY_PIPELINE  10
/* A short activity is repeated for one millisecond for each so many keys, to collect more PINGs. */
#define KEYS_PER_WATCHED_MS 500

/* One server's part in the scenario. */
struct search_entrant {
    struct comparison *comparison; /* borrowed */
    struct search_trial trial;
    double plain_hset_us;
    uint64_t empty_bytes, plain_bytes; /* the used memory before and after the fill without index */
    struct ping_waits during_save;
};

static void print_figure(struct search_entrant *entrant, const struct search_figure *figure)
{
    search_figure_print(entrant->comparison, &entrant->trial, figure);
}

static double cpu_us(const struct search_trial *trial)
{
    return (double)clock_cpu_of(trial->contestant->server.pid) / 1e3;
}

/* Measures the server's CPU time for one request of a load. */
static bool time_load(struct search_trial *trial, const struct search_load *load, double *each_us)
{
    double before_us = cpu_us(trial);
    bool is_good = search_trial_load(trial, load);
    *each_us = (cpu_us(trial) - before_us) / (double)load->count;
    return is_good;
}

/* The CPU time of an HSET includes what the server does about it after the reply. */
static bool fill_hashes(struct search_entrant *entrant, bool has_index, double *each_us,
                        uint64_t *used_bytes)
{
    struct search_trial *trial = &entrant->trial;
    prng_init(&trial->prng, entrant->comparison->seed);
    struct search_load load = { search_write_hash, trial->key_count, FILL_PIPELINE };
    double before_us = cpu_us(trial);
    if (!search_trial_load(trial, &load)) return false;
    if (has_index && !search_trial_await_documents(trial, trial->key_count)) return false;
    *used_bytes = search_trial_settle(trial);
    *each_us = (cpu_us(trial) - before_us) / (double)trial->key_count;
    return true;
}

/* --- What happens while PINGs are timed --- */

static bool repeat(struct search_trial *trial, bool (*once)(struct search_trial *trial))
{
    time_ms end_ms = clock_now_ms() + (time_ms)(trial->key_count / KEYS_PER_WATCHED_MS);
    do {
        if (!once(trial)) return false;
    } while (clock_now_ms() < end_ms);
    return true;
}

static bool save(struct search_trial *trial)
{
    return repeat(trial, search_trial_save);
}

static bool backfill(struct search_trial *trial)
{
    return search_trial_order(trial, SEARCH_CREATE_FOR_HASHES, 0) &&
           search_trial_await_documents(trial, trial->key_count);
}

static bool match_all_once(struct search_trial *trial)
{
    return search_trial_order(trial, "FT.SEARCH i * TIMEOUT 60000", trial->key_count) &&
           search_trial_order(trial, "FT.SEARCH i \"@n:[0 +inf]\" SORTBY n DESC TIMEOUT 60000",
                              trial->key_count);
}

static bool match_all(struct search_trial *trial)
{
    return repeat(trial, match_all_once);
}

static bool compact(struct search_trial *trial)
{
    search_trial_settle(trial);
    return search_trial_await_documents(trial, trial->key_count - trial->key_count / 3);
}

static bool drop(struct search_trial *trial)
{
    if (!search_trial_order(trial, "FT.DROPINDEX i DD", 0)) return false;
    search_trial_settle(trial);
    return true;
}

static bool measure_pings(struct search_entrant *entrant, const char *name,
                          bool (*activity)(struct search_trial *trial))
{
    struct ping_waits waits;
    if (!search_trial_ping_during(&entrant->trial, activity, &waits)) return false;
    print_figure(entrant, &(struct search_figure){ name, "ms", "p99.9 during BGSAVE", waits.p999_ms,
                                                   entrant->during_save.p999_ms, &waits });
    return true;
}

/* --- The parts --- */

static bool measure_queries(struct search_entrant *entrant)
{
    const struct comparison *comparison = entrant->comparison;
    int64_t wanted = comparison->options->request_count;
    uint64_t count = wanted > 0 ? (uint64_t)wanted : QUERIES_DEFAULT;
    struct search_load queries = { search_write_query, count, QUERY_PIPELINE,
                                   SEARCH_TRIAL_MATCHES };
    struct search_load reads = { search_write_hgetall, ROWS_PER_QUERY * count,
                                 ROWS_PER_QUERY * QUERY_PIPELINE };
    double query_us[ROUNDS_MAX], read_us[ROUNDS_MAX];
    search_trial_settle(&entrant->trial);
    for (size_t round = 0; round < comparison->rounds; round++)
        if (!time_load(&entrant->trial, &queries, &query_us[round]) ||
            !time_load(&entrant->trial, &reads, &read_us[round]))
            return false;
    print_figure(entrant, &(struct search_figure){ "query", "us", "the CPU time of ten HGETALLs",
                                                   quantile(query_us, comparison->rounds, 50),
                                                   ROWS_PER_QUERY *
                                                       quantile(read_us, comparison->rounds, 50) });
    return true;
}

/* The keys come first. The DEL that starts the compaction is one long step, and is not watched. */
static bool run_on_existing_keys(struct search_entrant *entrant)
{
    struct search_trial *trial = &entrant->trial;
    if (!search_trial_order(trial, "FT._LIST", 0)) return false; /* fails early without search */
    entrant->empty_bytes = measured_server_info(&trial->contestant->server, "used_memory");
    return fill_hashes(entrant, false, &entrant->plain_hset_us, &entrant->plain_bytes) &&
           search_trial_ping_during(trial, save, &entrant->during_save) &&
           measure_pings(entrant, "ping-backfill", backfill) && measure_queries(entrant) &&
           measure_pings(entrant, "ping-match-all", match_all) &&
           search_trial_load(trial, &(struct search_load){ search_write_deletion, 1, 1 }) &&
           measure_pings(entrant, "ping-compaction", compact) &&
           measure_pings(entrant, "ping-dd", drop);
}

static bool run_on_existing_index(struct search_entrant *entrant)
{
    double hset_us, key_count = (double)entrant->trial.key_count;
    uint64_t bytes;
    if (!search_trial_order(&entrant->trial, SEARCH_CREATE_FOR_HASHES, 0)) return false;
    if (!fill_hashes(entrant, true, &hset_us, &bytes)) return false;
    print_figure(entrant, &(struct search_figure){ "hset", "us", "the CPU time without an index",
                                                   hset_us, entrant->plain_hset_us });
    double plain_bytes = (double)entrant->plain_bytes;
    print_figure(entrant, &(struct search_figure){ "memory", "bytes", "the memory of a key",
                                                   ((double)bytes - plain_bytes) / key_count,
                                                   (plain_bytes - (double)entrant->empty_bytes) /
                                                       key_count });
    return true;
}

/* Returns the CPU time of reading bytes that are all 1. The C library's memchr uses the widest
 * loads that the processor has, so the memory sets its speed. */
static double read_ms(const char *bytes, size_t size)
{
    uint64_t before_ns = clock_cpu_of(process_id());
    ensure(memchr(bytes, 0, size) == NULL);
    return (double)(clock_cpu_of(process_id()) - before_ns) / 1e6;
}

static bool run_on_vectors(struct search_entrant *entrant)
{
    struct search_trial *trial = &entrant->trial;
    trial->key_count = entrant->comparison->keyspace / 10;
    struct search_load fill = { search_write_vector, trial->key_count, FILL_PIPELINE };
    if (!search_trial_order(trial, SEARCH_CREATE_FOR_VECTORS, 0) ||
        !search_trial_load(trial, &fill) || !search_trial_await_documents(trial, trial->key_count))
        return false;
    search_trial_settle(trial);

    size_t size = trial->key_count * SEARCH_TRIAL_DIMENSION * sizeof(float);
    char *bytes = memset(memory_alloc(size), 1, size);
    struct search_load query = { search_write_knn, 1, 1, ROWS_PER_QUERY };
    size_t rounds = entrant->comparison->rounds;
    double query_us[ROUNDS_MAX], reading_ms[ROUNDS_MAX];
    bool is_good = true;
    /* In turns, each pushes the other's bytes out of the caches alike. */
    for (size_t round = 0; is_good && round < rounds; round++) {
        is_good = time_load(trial, &query, &query_us[round]);
        reading_ms[round] = read_ms(bytes, size);
    }
    memory_free(bytes);
    if (!is_good) return false;
    print_figure(entrant, &(struct search_figure){ "knn", "ms", "the CPU time to read the vectors",
                                                   quantile(query_us, rounds, 50) / 1e3,
                                                   quantile(reading_ms, rounds, 50) });
    return true;
}

static const struct search_part {
    struct benchmark_test names;
    bool (*run)(struct search_entrant *entrant);
} parts[] = {
    { { ",hashes," }, run_on_existing_keys },
    { { ",hashes," }, run_on_existing_index },
    { { ",vectors," }, run_on_vectors },
};

bool benchmark_search(struct comparison *comparison)
{
    if (!search_trial_begin(comparison, "here all processes use all cores")) return false;
    struct search_entrant entrants[CONTESTANTS_MAX] = { 0 };
    for (size_t i = 0; i < COUNT_OF(parts); i++) {
        if (!benchmark_test_is_selected(&parts[i].names, comparison->options->tests)) continue;
        comparison_stop(comparison);
        if (!comparison_start_with(comparison, NULL)) return false;
        for (size_t j = 0; j < comparison->count; j++) {
            entrants[j].comparison = comparison;
            entrants[j].trial.contestant = &comparison->contestants[j];
            entrants[j].trial.key_count = comparison->keyspace;
            prng_init(&entrants[j].trial.prng, comparison->seed);
            if (!parts[i].run(&entrants[j])) return false;
            contestant_stop(&comparison->contestants[j]); /* the next server may need its memory */
        }
    }
    return true;
}
