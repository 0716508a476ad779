/* The scenario "scripts": the cost of EVALSHA, from an empty script to one that only computes. -t
 * selects the scripts. */
#include "tools/benchmark/scripts.h"

#include <stdio.h>

#define KEYSPACE_DEFAULT 100000
#define CLIENTS_DEFAULT  50
#define VALUE_SIZE       3

static const struct measured_script {
    const char *names; /* the names by which the benchmark's option -t selects this script */
    const char *title;
    const char *arguments;
    const char *text;
    bool is_long; /* the script is so slow that pipelining makes no difference */
} scripts[] = {
    { ",return,", "return 1", "0", "return 1" },
    { ",get,", "a GET", "1 key:__rand_int__", "return redis.call('GET', KEYS[1])" },
    { ",limiter,", "an INCR with expiry", "1 rate:__rand_int__ 600",
      "local count = redis.call('INCR', KEYS[1]) "
      "if count == 1 then redis.call('EXPIRE', KEYS[1], ARGV[1]) end return count" },
    { ",ten,", "ten calls", "1 key:__rand_int__ abc",
      "local value for i = 1, 5 do "
      "redis.call('SET', KEYS[1], ARGV[1]) value = redis.call('GET', KEYS[1]) end return value" },
    { ",loop,", "a numeric loop", "0",
      "local sum = 0 for i = 1, 5000 do sum = sum + i * i / 7 end return sum", .is_long = true },
};

/* Loads the script on every server, and writes the request that runs it. */
static bool load_script(struct comparison *comparison, const struct measured_script *script,
                        char *words, size_t capacity)
{
    for (size_t i = 0; i < comparison->count; i++) {
        struct contestant *contestant = &comparison->contestants[i];
        struct resp_value *digest =
            benchmark_link_ask(&contestant->server.link, "SCRIPT", "LOAD", script->text, NULL);
        bool is_loaded = digest != NULL && digest->type == RESP_BULK;
        if (is_loaded)
            (void)snprintf(words, capacity, "EVALSHA %s %s", digest->text.data, script->arguments);
        else
            (void)fprintf(stderr, "%s failed SCRIPT LOAD\n", contestant->label);
        if (digest != NULL) resp_value_destroy(digest);
        if (!is_loaded) return false;
    }
    return true;
}

static bool run_script(struct comparison *comparison, const struct measured_script *script,
                       int64_t client_count)
{
    char words[200];
    struct benchmark_test test = { .names = script->names, .title = script->title, .words = words };
    if (!benchmark_test_is_selected(&test, comparison->options->tests)) return true;
    if (!load_script(comparison, script, words, sizeof(words))) return false;
    struct number_list pipelines = comparison->options->pipelines;
    if (pipelines.count == 0)
        pipelines = (struct number_list){ .numbers = { 1, 16 }, .count = script->is_long ? 1 : 2 };
    for (size_t i = 0; i < pipelines.count; i++) {
        struct comparison_row row = { .test = &test,
                                      .value_size = VALUE_SIZE,
                                      .client_count = client_count,
                                      .pipeline = pipelines.numbers[i] };
        if (!comparison_run_row(comparison, &row)) return false;
    }
    return true;
}

bool benchmark_scripts(struct comparison *comparison)
{
    const struct benchmark_options *options = comparison->options;
    int64_t clients = options->clients.count > 0 ? options->clients.numbers[0] : CLIENTS_DEFAULT;
    if (options->keyspace <= 0) comparison->keyspace = KEYSPACE_DEFAULT;
    struct fill fill = { .key_count = comparison->keyspace,
                         .value_size = VALUE_SIZE,
                         .seed = comparison->seed };
    bool is_good = comparison_start(comparison, false);
    for (size_t i = 0; i < comparison->count && is_good; i++)
        is_good =
            contestant_fill(&comparison->contestants[i], &fill) &&
            contestant_connect(&comparison->contestants[i], (size_t)clients, comparison->seed + i);
    for (size_t i = 0; i < COUNT_OF(scripts) && is_good; i++)
        is_good = run_script(comparison, &scripts[i], clients);
    return is_good;
}
