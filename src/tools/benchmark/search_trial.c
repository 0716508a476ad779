/* The data of the scenario "search", and the ways to load, await and watch a server. */
#include "tools/benchmark/search_trial.h"

#include "base/histogram.h"
#include "base/number.h"
#include "os/clock.h"
#include "os/probe.h"
#include "os/process.h"
#include "os/worker.h"
#include "resp/reply.h"
#include "tools/common/info_reply.h"
#include <math.h>
#include <stdio.h>

#define KEYS_MAX       100000000
#define TAGS_MAX       100
#define WORDS_PER_TEXT 20
#define VOCABULARY     50000
/* Multiplying by a prime, modulo the number of keys, gives each key a number of its own. */
#define SCATTER 2654435761u

#define PATIENCE_MS      60000 /* for a server that makes no progress */
#define SETTLE_MS        100
#define PING_INTERVAL_US 1000

/* --- Data --- */

static void write_key(struct buffer *into, uint64_t number)
{
    buffer_printf(into, "$16\r\ndoc:%012llu\r\n", (unsigned long long)number);
}

/* A key's tag is its number modulo this. So a range of SEARCH_TRIAL_MATCHES times as many numbers
 * has exactly that many keys of each tag, and neither clause finds few keys by itself. */
static uint64_t tag_count(const struct search_trial *trial)
{
    return MIN(TAGS_MAX, trial->key_count / SEARCH_TRIAL_MATCHES);
}

/* As in a language, a word's frequency is inverse to its rank, and frequent words are short. */
static size_t write_word(struct prng *prng, char *text)
{
    static const char consonants[] = "bcdfghklmnprstvw", vowels[] = "aeiou";
    size_t size = 0;
    /* The first 80 words would have only one syllable. */
    for (unsigned rest = 79 + (unsigned)pow(VOCABULARY, prng_unit(prng)); rest > 0; rest /= 80) {
        text[size++] = consonants[rest % 16];
        text[size++] = vowels[rest / 16 % 5];
    }
    return size;
}

void search_write_hash(struct search_trial *trial, uint64_t number, struct buffer *into)
{
    char key[32], tag[32], value[32], text[WORDS_PER_TEXT * 8];
    unsigned long long scattered = number * SCATTER % trial->key_count;
    (void)snprintf(key, sizeof(key), "doc:%012llu", (unsigned long long)number);
    (void)snprintf(tag, sizeof(tag), "tag%llu", scattered % tag_count(trial));
    (void)snprintf(value, sizeof(value), "%llu", scattered);
    size_t size = 0;
    for (size_t i = 0; i < WORDS_PER_TEXT; i++) {
        size += write_word(&trial->prng, text + size);
        text[size++] = ' ';
    }
    text[size - 1] = '\0';
    resp_write_words(into, "HSET", key, "tag", tag, "n", value, "text", text, NULL);
}

static void write_elements(struct search_trial *trial, struct buffer *into)
{
    float elements[SEARCH_TRIAL_DIMENSION];
    for (size_t i = 0; i < COUNT_OF(elements); i++)
        elements[i] = (float)(prng_unit(&trial->prng) - 0.5);
    buffer_printf(into, "$%zu\r\n", sizeof(elements));
    buffer_append(into, bytes_of(elements, sizeof(elements)));
    buffer_append_text(into, "\r\n");
}

void search_write_vector(struct search_trial *trial, uint64_t number, struct buffer *into)
{
    buffer_append_text(into, "*4\r\n$4\r\nHSET\r\n");
    write_key(into, number);
    buffer_append_text(into, "$1\r\nv\r\n");
    write_elements(trial, into);
}

void search_write_hgetall(struct search_trial *trial, uint64_t number, struct buffer *into)
{
    buffer_append_text(into, "*2\r\n$7\r\nHGETALL\r\n");
    write_key(into, prng_below(&trial->prng, trial->key_count));
}

void search_write_query(struct search_trial *trial, uint64_t number, struct buffer *into)
{
    uint64_t width = SEARCH_TRIAL_MATCHES * tag_count(trial);
    unsigned long long low = prng_below(&trial->prng, trial->key_count - width + 1);
    char query[128];
    (void)snprintf(query, sizeof(query), "@tag:{tag%u} @n:[%llu %llu]",
                   (unsigned)prng_below(&trial->prng, tag_count(trial)), low, low + width - 1);
    resp_write_words(into, "FT.SEARCH", "i", query, "DIALECT", "2", NULL);
}

void search_write_knn(struct search_trial *trial, uint64_t number, struct buffer *into)
{
    static const char *const words[] = { "FT.SEARCH", "i",       "*=>[KNN 10 @v $q]",
                                         "NOCONTENT", "DIALECT", "2",
                                         "TIMEOUT",   "60000",   "PARAMS",
                                         "2",         "q" };
    buffer_printf(into, "*%zu\r\n", COUNT_OF(words) + 1);
    for (size_t i = 0; i < COUNT_OF(words); i++)
        buffer_printf(into, "$%zu\r\n%s\r\n", strlen(words[i]), words[i]);
    write_elements(trial, into);
}

void search_write_deletion(struct search_trial *trial, uint64_t number, struct buffer *into)
{
    uint64_t count = trial->key_count / 3;
    buffer_printf(into, "*%llu\r\n$3\r\nDEL\r\n", (unsigned long long)count + 1);
    for (uint64_t i = 0; i < count; i++) write_key(into, 3 * i);
}

/* --- Requests --- */

static bool fail(const struct search_trial *trial, const char *reason)
{
    fprintf(stderr, "%s: %s\n", trial->contestant->label, reason);
    return false;
}

static bool is_answer(const struct search_trial *trial, const struct resp_value *reply)
{
    if (reply == NULL) return fail(trial, "the connection was lost");
    return reply->type != RESP_ERROR || fail(trial, reply->text.data);
}

/* A wrong answer could be a cheap one, so the totals are checked. */
bool search_trial_take_reply(const struct search_trial *trial, struct resp_value *reply,
                             uint64_t total)
{
    bool is_good = is_answer(trial, reply);
    if (is_good && total > 0 && (reply->count == 0 || reply->items[0].integer != (int64_t)total))
        is_good = fail(trial, "a query found a wrong number of keys");
    resp_value_destroy(reply);
    return is_good;
}

static bool send_requests(struct search_trial *trial, const struct buffer *requests, size_t count,
                          uint64_t total)
{
    struct resp_value *reply =
        benchmark_link_send(&trial->contestant->server.link, buffer_bytes(requests), count);
    return search_trial_take_reply(trial, reply, total);
}

bool search_trial_load(struct search_trial *trial, const struct search_load *load)
{
    struct buffer requests = { 0 };
    bool is_good = true;
    for (uint64_t done = 0; is_good && done < load->count;) {
        size_t count = MIN(load->pipeline, load->count - done);
        buffer_clear(&requests);
        for (size_t i = 0; i < count; i++) load->write(trial, done++, &requests);
        is_good = send_requests(trial, &requests, count, load->total);
    }
    buffer_fini(&requests);
    return is_good;
}

bool search_trial_order(struct search_trial *trial, const char *command, uint64_t total)
{
    struct buffer request = { 0 };
    buffer_printf(&request, "%s\r\n", command);
    bool is_good = send_requests(trial, &request, 1, total);
    buffer_fini(&request);
    return is_good;
}

/* --- Waiting --- */

bool search_trial_save(struct search_trial *trial)
{
    struct measured_server *server = &trial->contestant->server;
    if (!search_trial_order(trial, "BGSAVE", 0)) return false;
    while (measured_server_info(server, "rdb_bgsave_in_progress") != 0) process_stall(20);
    struct resp_value *info = benchmark_link_ask(&server->link, "INFO", "persistence", NULL);
    bool is_saved = info_reply_equals(info, "rdb_last_bgsave_status", "ok");
    resp_value_destroy(info);
    return is_saved || fail(trial, "BGSAVE failed");
}

/* Some servers send counts as strings. */
int64_t search_index_count(const struct resp_value *info, const char *name)
{
    for (size_t i = 0; i + 1 < info->count; i += 2) {
        if (!bytes_equal(info->items[i].text, bytes_text(name))) continue;
        const struct resp_value *value = &info->items[i + 1];
        int64_t count;
        if (value->type == RESP_INTEGER) return value->integer;
        return number_parse(value->text, &count) ? count : 0;
    }
    return 0;
}

bool search_trial_await_documents(struct search_trial *trial, uint64_t count)
{
    int64_t before = -1;
    for (time_ms deadline_ms = TIME_NEVER; clock_now_ms() < deadline_ms; process_stall(20)) {
        struct resp_value *info =
            benchmark_link_ask(&trial->contestant->server.link, "FT.INFO", "i", NULL);
        bool is_good = is_answer(trial, info);
        int64_t now = is_good ? search_index_count(info, "num_docs") : 0;
        bool is_done =
            is_good && now == (int64_t)count && search_index_count(info, "indexing") == 0;
        resp_value_destroy(info);
        if (is_done || !is_good) return is_good;
        if (now != before) deadline_ms = clock_now_ms() + PATIENCE_MS;
        before = now;
    }
    return fail(trial, "the index does not reach the number of its keys");
}

uint64_t search_trial_settle(struct search_trial *trial)
{
    struct measured_server *server = &trial->contestant->server;
    time_ms deadline_ms = clock_now_ms() + PATIENCE_MS;
    uint64_t bytes = measured_server_info(server, "used_memory");
    for (;;) {
        uint64_t before = bytes, cpu_ns = clock_cpu_of(server->pid);
        process_stall(SETTLE_MS);
        /* Answering the PINGs of a watching thread takes far less than a fifth of a core. */
        bool is_idle = clock_cpu_of(server->pid) - cpu_ns < SETTLE_MS * 1000000 / 5;
        bytes = measured_server_info(server, "used_memory");
        bool is_steady = MAX(bytes, before) - MIN(bytes, before) <= 64 * KIB + bytes / 5000;
        if ((is_idle && is_steady) || clock_now_ms() > deadline_ms) return bytes;
    }
}

/* --- Watching --- */

struct pinger {
    struct benchmark_link link;
    struct histogram *waits_us; /* owned */
    bool is_stopped;            /* atomic */
    bool has_failed;
};

static void ping(void *context)
{
    struct pinger *pinger = context;
    do {
        uint64_t sent_ns = clock_ticks();
        pinger->has_failed = !benchmark_link_order(&pinger->link, 1, &BYTES("PING"));
        int64_t wait_us = (int64_t)(clock_ticks() - sent_ns) / 1000 + 1;
        /* The PINGs that were due meanwhile would have waited too. Without them a long pause would
         * be a single sample, which no percentile shows. */
        for (; wait_us > 0; wait_us -= PING_INTERVAL_US)
            histogram_record(pinger->waits_us, (uint64_t)wait_us);
        process_stall(PING_INTERVAL_US / 1000);
    } while (!pinger->has_failed && !__atomic_load_n(&pinger->is_stopped, __ATOMIC_RELAXED));
}

bool search_trial_ping_during(struct search_trial *trial,
                              bool (*activity)(struct search_trial *trial),
                              struct ping_waits *waits)
{
    const struct measured_server *server = &trial->contestant->server;
    struct pinger pinger = { 0 };
    if (benchmark_link_open(&pinger.link, &server->address, server->setup.tls) != ERR_NONE)
        return fail(trial, "a second connection was refused");
    pinger.waits_us = histogram_create();
    struct worker *thread = worker_create("ping");
    worker_submit(thread, ping, &pinger);
    bool is_good = activity(trial);
    __atomic_store_n(&pinger.is_stopped, true, __ATOMIC_RELAXED);
    worker_destroy(thread);

    *waits = (struct ping_waits){
        .p999_ms = (double)histogram_percentile(pinger.waits_us, 99.9) / 1e3,
        .longest_ms = (double)histogram_max(pinger.waits_us) / 1e3,
        .count = histogram_count(pinger.waits_us),
    };
    histogram_destroy(pinger.waits_us);
    benchmark_link_close(&pinger.link);
    return is_good && (!pinger.has_failed || fail(trial, "a PING failed"));
}

/* --- The table --- */

static bool may_run(const struct comparison *comparison)
{
    static const struct benchmark_test parts = { ",hashes,vectors," };
    if (!benchmark_test_is_selected(&parts, comparison->options->tests))
        fprintf(stderr, "In this scenario, -t selects from hashes and vectors\n");
    else if (comparison->keyspace < SEARCH_TRIAL_MATCHES || comparison->keyspace > KEYS_MAX)
        fprintf(stderr, "In this scenario, -r is from %d to %d\n", SEARCH_TRIAL_MATCHES, KEYS_MAX);
    /* On a single core, a PING would wait for the thread or process that saves. */
    else if (probe_pin_thread(0, comparison->cores, comparison->core_count) != ERR_NONE)
        fprintf(stderr, "Can't run on all cores\n");
    else
        return true;
    return false;
}

bool search_trial_begin(const struct comparison *comparison, const char *note)
{
    if (!may_run(comparison)) return false;
    if (!comparison->options->is_json)
        printf("Search in %llu hashes and %llu vectors; %s\n"
               "  %-41s %10s %-5s %6s\n",
               (unsigned long long)comparison->keyspace,
               (unsigned long long)comparison->keyspace / 10, note, "", "value", "", "ratio");
    return true;
}

void search_figure_print(struct comparison *comparison, const struct search_trial *trial,
                         const struct search_figure *figure)
{
    const char *label = trial->contestant->label;
    double ratio = figure->baseline > 0 ? figure->value / figure->baseline : 0;
    if (!comparison->options->is_json) {
        printf("  %-16s %-24s %10.2f ", figure->name, label, figure->value);
        if (figure->baseline_name == NULL)
            printf("%s\n", figure->unit);
        else
            printf("%-5s %6.2f  of %.2f, %s\n", figure->unit, ratio, figure->baseline,
                   figure->baseline_name);
        (void)fflush(stdout);
        return;
    }
    fprintf(stderr, "%s: %s\n", label, figure->name); /* the rows come only at the end */
    struct json *json = &comparison->json;
    json_open(json, NULL, '{');
    json_text(json, "name", figure->name);
    json_text(json, "server", label);
    json_integer(json, "keys", (int64_t)trial->key_count);
    json_text(json, "unit", figure->unit);
    json_number(json, "value", figure->value);
    json_number(json, "baseline", figure->baseline);
    json_number(json, "ratio", ratio);
    if (figure->waits != NULL) {
        json_integer(json, "pings", (int64_t)figure->waits->count);
        json_number(json, "longest_ms", figure->waits->longest_ms);
    }
    json_close(json, '}');
}
