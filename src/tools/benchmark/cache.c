/* The scenario "cache": hit ratio and resident memory of a full cache whose value sizes shift.
 *
 * One client reads keys with a Zipf distribution, and sets those that it misses. Each phase has
 * another value size. A popular key is never missed, so it keeps its old size: such survivors lie
 * scattered in memory that the allocator would otherwise return. Every server gets the same reads,
 * and every key has a TTL, so that all eviction policies can be compared. */
#include "tools/benchmark/cache.h"

#include "base/ensure.h"
#include "base/prng.h"
#include "os/probe.h"
#include "resp/reply.h"
#include "tools/common/info_reply.h"
#include <math.h>
#include <stdio.h>

#define MAXMEMORY_DEFAULT "200mb"
#define KEYS_DEFAULT      10000000
#define BATCH_KEYS        100
#define NAME_SIZE         32
#define VALUE_SIZE_MAX    MIB
/* About one read in four misses, so eight reads for each key that fits replace the cache twice. */
#define READS_PER_KEY 8
#define KEY_OVERHEAD  64 /* a guess at the bytes that a key takes besides its value */

static const struct number_list sizes_default = { .numbers = { 400, 5000, 1000 }, .count = 3 };

struct cache_client {
    struct contestant *contestant; /* borrowed */
    uint64_t key_count;
    uint64_t maxmemory_bytes;
    struct prng prng;
    struct bytes data; /* borrowed; every value is a prefix of it */
};

struct phase {
    size_t value_size; /* the mean; 0 in the sum of all phases */
    uint64_t reads;
    uint64_t hits;
    size_t resident_bytes_max;
};

/* Returns whether the reply is a success, and otherwise tells standard error why not. */
static bool check_reply(const struct cache_client *cache, const struct resp_value *reply)
{
    if (reply != NULL && reply->type != RESP_ERROR) return true;
    fprintf(stderr, "%s: %s\n", cache->contestant->label,
            reply != NULL ? reply->text.data : "the connection was lost");
    return false;
}

static bool set_option(struct cache_client *cache, const char *name, const char *value)
{
    struct resp_value *reply =
        benchmark_link_ask(&cache->contestant->server.link, "CONFIG", "SET", name, value, NULL);
    bool is_good = check_reply(cache, reply);
    resp_value_destroy(reply);
    return is_good;
}

/* Makes the server a cache, but keeps a limit or a policy that the user has given it. */
static bool configure(struct cache_client *cache)
{
    struct measured_server *server = &cache->contestant->server;
    struct resp_value *info = benchmark_link_ask(&server->link, "INFO", "memory", NULL);
    bool has_limit = info_reply_unsigned(info, "maxmemory") > 0;
    bool evicts = !info_reply_equals(info, "maxmemory_policy", "noeviction");
    resp_value_destroy(info);
    if (!has_limit && !set_option(cache, "maxmemory", MAXMEMORY_DEFAULT)) return false;
    if (!evicts && !set_option(cache, "maxmemory-policy", "allkeys-lru")) return false;
    cache->maxmemory_bytes = measured_server_info(server, "maxmemory");
    if (cache->maxmemory_bytes > 0) return true;
    fprintf(stderr, "%s: INFO shows no maxmemory\n", cache->contestant->label);
    return false;
}

/* Draws a number from 1 to key_count. Its logarithm is uniform, so the chance of n is nearly
 * proportional to 1/n. */
static uint64_t draw_key(struct cache_client *cache)
{
    return (uint64_t)pow((double)cache->key_count + 1, prng_unit(&cache->prng));
}

/* Size and TTL depend only on the key and the phase. Drawing them would make the later reads depend
 * on a server's misses. Sizes range from half the mean to one and a half times the mean. */
static void write_set(const struct cache_client *cache, size_t mean_size, uint64_t key,
                      struct bytes name, struct buffer *requests)
{
    size_t size = mean_size / 2 + (size_t)(key * 7919 % (mean_size + 1));
    ensure(size <= cache->data.size);
    struct bytes ttl_s = key % 2 == 0 ? BYTES("3600") : BYTES("86400");
    struct bytes argv[] = { BYTES("SET"), name, bytes_of(cache->data.data, size), BYTES("EX"),
                            ttl_s };
    resp_write_command(requests, COUNT_OF(argv), argv);
}

/* Reads `count` keys with one MGET, and then sets the missing ones in one pipeline. */
static bool run_batch(struct cache_client *cache, struct phase *phase, size_t count)
{
    ensure(count <= BATCH_KEYS);
    struct benchmark_link *link = &cache->contestant->server.link;
    uint64_t keys[BATCH_KEYS];
    char names[BATCH_KEYS][NAME_SIZE];
    struct bytes argv[1 + BATCH_KEYS] = { BYTES("MGET") };
    for (size_t i = 0; i < count; i++) {
        keys[i] = draw_key(cache);
        (void)snprintf(names[i], NAME_SIZE, "key:%012llu", (unsigned long long)keys[i]);
        argv[1 + i] = bytes_text(names[i]);
    }
    struct buffer requests = { 0 };
    resp_write_command(&requests, 1 + count, argv);
    struct resp_value *reply = benchmark_link_send(link, buffer_bytes(&requests), 1);
    bool is_good = check_reply(cache, reply);
    size_t misses = 0;
    buffer_clear(&requests);
    for (size_t i = 0; is_good && i < MIN(count, reply->count); i++) {
        if (reply->items[i].type != RESP_NULL) continue;
        write_set(cache, phase->value_size, keys[i], argv[1 + i], &requests);
        misses++;
    }
    resp_value_destroy(reply);
    if (misses > 0) {
        reply = benchmark_link_send(link, buffer_bytes(&requests), misses);
        is_good = check_reply(cache, reply);
        resp_value_destroy(reply);
    }
    buffer_fini(&requests);
    phase->reads += count;
    phase->hits += count - misses;
    return is_good;
}

static bool run_phase(struct cache_client *cache, struct phase *phase, uint64_t reads)
{
    while (phase->reads < reads) {
        if (!run_batch(cache, phase, (size_t)MIN(reads - phase->reads, (uint64_t)BATCH_KEYS)))
            return false;
        size_t resident_bytes = probe_resident(cache->contestant->server.pid);
        phase->resident_bytes_max = MAX(phase->resident_bytes_max, resident_bytes);
    }
    return true;
}

static void print_phase(struct comparison *comparison, const struct cache_client *cache,
                        const struct phase *phase)
{
    double hit_ratio = (double)phase->hits / (double)phase->reads;
    double resident = (double)phase->resident_bytes_max / (double)cache->maxmemory_bytes;
    if (!comparison->options->is_json) {
        char size[NAME_SIZE] = "all";
        if (phase->value_size > 0) (void)snprintf(size, sizeof(size), "%zu", phase->value_size);
        printf("  %-24s %10s %10llu %8.1f %% %21.2f\n", cache->contestant->label, size,
               (unsigned long long)phase->reads, 100 * hit_ratio, resident);
        (void)fflush(stdout);
        return;
    }
    struct json *json = &comparison->json;
    json_open(json, NULL, '{');
    json_text(json, "server", cache->contestant->label);
    if (phase->value_size > 0)
        json_integer(json, "value_size", (int64_t)phase->value_size);
    else
        json_null(json, "value_size");
    json_integer(json, "reads", (int64_t)phase->reads);
    json_integer(json, "maxmemory", (int64_t)cache->maxmemory_bytes);
    json_number(json, "hit_ratio", hit_ratio);
    json_number(json, "peak_rss_per_maxmemory", resident);
    json_close(json, '}');
}

static bool measure(struct comparison *comparison, struct cache_client *cache,
                    const struct number_list *sizes)
{
    if (!configure(cache)) return false;
    struct phase all = { 0 };
    for (size_t i = 0; i < sizes->count; i++) {
        struct phase phase = { .value_size = (size_t)sizes->numbers[i] };
        uint64_t fitting = cache->maxmemory_bytes / (phase.value_size + KEY_OVERHEAD) + 1;
        int64_t given = comparison->options->request_count;
        if (!run_phase(cache, &phase, given > 0 ? (uint64_t)given : READS_PER_KEY * fitting))
            return false;
        print_phase(comparison, cache, &phase);
        all.reads += phase.reads;
        all.hits += phase.hits;
        all.resident_bytes_max = MAX(all.resident_bytes_max, phase.resident_bytes_max);
    }
    print_phase(comparison, cache, &all);
    return true;
}

bool benchmark_cache(struct comparison *comparison)
{
    const struct benchmark_options *options = comparison->options;
    const struct number_list *sizes = options->sizes.count > 0 ? &options->sizes : &sizes_default;
    size_t size_max = 0;
    for (size_t i = 0; i < sizes->count; i++) size_max = MAX(size_max, (size_t)sizes->numbers[i]);
    if (size_max > VALUE_SIZE_MAX) {
        fprintf(stderr, "In this scenario, -d is at most %zu\n", (size_t)VALUE_SIZE_MAX);
        return false;
    }
    if (!comparison_start(comparison, false)) return false;
    if (!options->is_json)
        printf("  %-24s %10s %10s %10s %21s\n", "A full cache", "value size", "reads", "hit ratio",
               "peak RSS / maxmemory");
    struct buffer data = { 0 };
    benchmark_data_write(&data, 2 * size_max, comparison->seed);
    bool is_good = true;
    for (size_t i = 0; is_good && i < comparison->count; i++) {
        struct cache_client cache = {
            .contestant = &comparison->contestants[i],
            .key_count = options->keyspace > 0 ? (uint64_t)options->keyspace : KEYS_DEFAULT,
            .data = buffer_bytes(&data),
        };
        prng_init(&cache.prng, comparison->seed);
        is_good = measure(comparison, &cache, sizes);
        contestant_stop(cache.contestant); /* the next server may need its memory */
    }
    buffer_fini(&data);
    return is_good;
}
