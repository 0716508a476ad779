/* The requests of the scenario "vectors". They use only what Eir, RediSearch and valkey-search
 * have in common, and a field of INFO or FT.INFO that a server lacks counts as 0. */
#include "tools/benchmark/vector_trial.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "base/number.h"
#include "os/clock.h"
#include "os/process.h"
#include "resp/reply.h"
#include "tools/common/info_reply.h"
#include <stdio.h>

#define M_DEFAULT               16
#define EF_CONSTRUCTION_DEFAULT 200
#define QUERY_PIPELINE_DEFAULT  16
#define FILL_PIPELINE           100
#define REPLACE_PIPELINE        4
#define REPLACE_S_DEFAULT       60
#define KEY_PREFIX              "doc:"

/* A server may build more slowly while clients talk to it, so long waits ask rarely. */
#define POLL_MS_MIN 5
#define POLL_MS_MAX 200
#define PROGRESS_MS 5000
#define PATIENCE_MS 300000 /* for a server that is not done, and does not work either */

void vector_trial_init(struct vector_trial *trial, struct contestant *contestant,
                       const struct benchmark_options *options, const struct vector_set *set)
{
    *trial = (struct vector_trial){
        .search = { .contestant = contestant, .key_count = set->base.count },
        .options = options,
        .set = set,
        .is_library = measured_server_info(&contestant->server, "library_cpu_ns") > 0,
    };
}

struct vector_trial *vector_trial_of(struct search_trial *search)
{
    struct vector_trial *trial = (struct vector_trial *)search;
    ensure(trial->set->base.count == search->key_count);
    return trial;
}

static struct measured_server *server_of(const struct vector_trial *trial)
{
    return &trial->search.contestant->server;
}

static bool fail(const struct vector_trial *trial, const char *reason)
{
    fprintf(stderr, "%s: %s\n", trial->search.contestant->label, reason);
    return false;
}

double vector_trial_cpu_s(struct vector_trial *trial)
{
    struct measured_server *server = server_of(trial);
    uint64_t cpu_ns = trial->is_library ? measured_server_info(server, "library_cpu_ns")
                                        : clock_cpu_of(server->pid);
    return (double)cpu_ns / 1e9;
}

/* --- Writing --- */

static struct bytes elements_at(const struct vector_file *file, size_t index)
{
    return bytes_of(vector_file_at(file, index), file->dimension * sizeof(float));
}

static void write_hset(uint64_t key_number, struct bytes elements, struct buffer *into)
{
    char key[32];
    (void)snprintf(key, sizeof(key), KEY_PREFIX "%llu", (unsigned long long)key_number);
    struct bytes words[] = { BYTES("HSET"), bytes_text(key), BYTES("v"), elements };
    resp_write_command(into, COUNT_OF(words), words);
}

static void write_vector(struct search_trial *search, uint64_t number, struct buffer *into)
{
    write_hset(number, elements_at(&vector_trial_of(search)->set->base, number), into);
}

bool vector_trial_load(struct vector_trial *trial)
{
    struct search_load load = { write_vector, trial->search.key_count, FILL_PIPELINE };
    return search_trial_load(&trial->search, &load);
}

bool vector_trial_create_index(struct vector_trial *trial)
{
    const struct vector_scenario_options *wanted = &trial->options->vectors;
    char command[256];
    (void)snprintf(command, sizeof(command),
                   "FT.CREATE i ON HASH PREFIX 1 " KEY_PREFIX
                   " SCHEMA v VECTOR HNSW 10 TYPE FLOAT32 DIM %zu "
                   "DISTANCE_METRIC %s M %lld EF_CONSTRUCTION %lld",
                   trial->set->base.dimension, vector_set_metric_name(trial->set),
                   (long long)(wanted->m > 0 ? wanted->m : M_DEFAULT),
                   (long long)(wanted->ef_construction > 0 ? wanted->ef_construction
                                                           : EF_CONSTRUCTION_DEFAULT));
    return search_trial_order(&trial->search, command, 0);
}

/* Returns the vector that a key has. The replaced keys exchange theirs, so the true neighbours
 * stay the same. A vector leaves half of the replacement's time before or after it returns. */
static size_t vector_of_key(const struct vector_trial *trial, size_t key_number)
{
    size_t tenth = trial->set->base.count / 10;
    if (!trial->is_replaced || key_number % 10 != 0 || key_number / 10 >= tenth) return key_number;
    return (key_number / 10 + tenth / 2) % tenth * 10;
}

/* The vector turns a little, so that no server can recognize its bytes or its direction. */
static void write_replacement(const struct vector_trial *trial, size_t key_number,
                              struct buffer *into)
{
    const struct vector_file *base = &trial->set->base;
    const float *old = vector_file_at(base, vector_of_key(trial, key_number));
    float *elements = memory_alloc(base->dimension * sizeof(float));
    for (size_t i = 0; i < base->dimension; i++) elements[i] = old[i] * (i % 2 ? 1.002f : 0.998f);
    write_hset(key_number, bytes_of(elements, base->dimension * sizeof(float)), into);
    memory_free(elements);
}

bool vector_trial_replace(struct vector_trial *trial)
{
    ensure(!trial->is_replaced);
    trial->is_replaced = true;
    int64_t seconds = trial->options->duration_s;
    if (seconds == 0) seconds = REPLACE_S_DEFAULT;
    size_t tenth = trial->set->base.count / 10;
    fprintf(stderr, "%s: replacing %zu vectors in %lld s\n", trial->search.contestant->label, tenth,
            (long long)seconds);
    time_ms start_ms = clock_now_ms();
    struct buffer requests = { 0 };
    bool is_good = true;
    for (size_t done = 0; is_good && done < tenth;) {
        time_ms wait_ms = start_ms + 1000 * seconds * (int64_t)done / (int64_t)tenth;
        wait_ms -= clock_now_ms();
        if (wait_ms > 0) process_stall(wait_ms);
        size_t count = MIN(REPLACE_PIPELINE, tenth - done);
        buffer_clear(&requests);
        for (size_t i = 0; i < count; i++) write_replacement(trial, 10 * done++, &requests);
        struct resp_value *reply =
            benchmark_link_send(&server_of(trial)->link, buffer_bytes(&requests), count);
        is_good = search_trial_take_reply(&trial->search, reply, 0);
    }
    buffer_fini(&requests);
    return is_good;
}

/* --- Waiting --- */

/* Eir waits a while before it writes its cache file. Other servers lack this field. */
static bool has_graph_work(const struct vector_trial *trial)
{
    struct resp_value *info = benchmark_link_ask(&server_of(trial)->link, "INFO", "search", NULL);
    bool has_work = bytes_equal(info_reply_find(info, "eir_search_graph_work_pending"), BYTES("1"));
    resp_value_destroy(info);
    return has_work;
}

/* Counts the vectors that are not in the index, or wait for its graph; at least 1 in a backfill.
 * A small index gets no graph. */
static bool count_missing(struct vector_trial *trial, int64_t *count)
{
    struct resp_value *info = benchmark_link_ask(&server_of(trial)->link, "FT.INFO", "i", NULL);
    if (info != NULL && info->type != RESP_ERROR) {
        if (search_index_count(info, "hash_indexing_failures") > 0) {
            resp_value_destroy(info);
            return fail(trial, "the index has refused a vector");
        }
        int64_t unlinked_count = search_index_count(info, "vectors_unlinked");
        *count = (int64_t)trial->search.key_count - search_index_count(info, "num_docs");
        if (unlinked_count > 0 && has_graph_work(trial)) *count += unlinked_count;
        *count = MAX(*count, search_index_count(info, "indexing") +
                                 search_index_count(info, "backfill_in_progress"));
    }
    return search_trial_take_reply(&trial->search, info, 0);
}

/* Sleeps. Returns whether the server has taken more than a twentieth of a core meanwhile. */
static bool is_busy_during(const struct vector_trial *trial, time_ms duration_ms)
{
    uint64_t before_ns = clock_cpu_of(server_of(trial)->pid);
    process_stall(duration_ms);
    return clock_cpu_of(server_of(trial)->pid) - before_ns > (uint64_t)duration_ms * 1000000 / 20;
}

bool vector_trial_await_graph(struct vector_trial *trial, time_ms end_ms)
{
    time_ms start_ms = clock_now_ms(), busy_ms = start_ms, told_ms = start_ms;
    for (;;) {
        int64_t missing = 0;
        if (!count_missing(trial, &missing)) return false;
        time_ms now_ms = clock_now_ms();
        if (missing == 0 || now_ms >= end_ms) return true;
        if (now_ms - busy_ms > PATIENCE_MS) return fail(trial, "the index stays incomplete");
        if (now_ms - told_ms >= PROGRESS_MS) {
            fprintf(stderr, "%s: %lld vectors to go\n", trial->search.contestant->label,
                    (long long)missing);
            told_ms = now_ms;
        }
        /* The end is seen at most a sixteenth of the wait too late. */
        time_ms poll_ms = MIN(POLL_MS_MAX, POLL_MS_MIN + (now_ms - start_ms) / 16);
        if (is_busy_during(trial, poll_ms)) busy_ms = clock_now_ms();
    }
}

bool vector_trial_await_idle(struct vector_trial *trial, time_ms *busy_ms)
{
    if (!vector_trial_await_graph(trial, TIME_NEVER)) return false;
    for (*busy_ms = clock_now_ms(); clock_now_ms() - *busy_ms < PATIENCE_MS;) {
        if (is_busy_during(trial, POLL_MS_MAX))
            *busy_ms = clock_now_ms();
        else if (!has_graph_work(trial))
            return true;
    }
    return fail(trial, "the work on the graph does not end");
}

/* --- Querying --- */

static void write_query(const struct vector_trial *trial, uint32_t ef, size_t query,
                        struct buffer *into)
{
    char text[64];
    (void)snprintf(text, sizeof(text), "*=>[KNN %d @v $q EF_RUNTIME %u AS distance]",
                   VECTOR_SET_NEIGHBOURS, ef);
    struct bytes words[] = {
        BYTES("FT.SEARCH"),
        BYTES("i"),
        bytes_text(text),
        BYTES("PARAMS"),
        BYTES("2"),
        BYTES("q"),
        elements_at(&trial->set->queries, query),
        BYTES("RETURN"),
        BYTES("1"),
        BYTES("distance"),
        BYTES("DIALECT"),
        BYTES("2"),
    };
    resp_write_command(into, COUNT_OF(words), words);
}

/* A reply is the total, and then a key and its fields for each row. A wrong answer could be a
 * cheap one, so it must have ten different keys, each with one field. */
static bool read_rows(const struct vector_trial *trial, const struct resp_value *reply,
                      size_t *vectors)
{
    if (reply->count != 1 + 2 * VECTOR_SET_NEIGHBOURS) return false;
    for (size_t row = 0; row < VECTOR_SET_NEIGHBOURS; row++) {
        struct bytes key = reply->items[1 + 2 * row].text;
        uint64_t number;
        if (key.size < strlen(KEY_PREFIX) || reply->items[2 + 2 * row].count != 2) return false;
        if (!number_parse_unsigned(bytes_from(key, strlen(KEY_PREFIX)), &number)) return false;
        if (number >= trial->set->base.count) return false;
        vectors[row] = vector_of_key(trial, number);
        for (size_t i = 0; i < row; i++)
            if (vectors[i] == vectors[row]) return false;
    }
    return true;
}

static bool receive_rows(struct vector_trial *trial, size_t *vectors)
{
    struct benchmark_link *link = &server_of(trial)->link;
    struct resp_value *reply = benchmark_link_send(link, BYTES(""), 1);
    bool has_rows = reply != NULL && read_rows(trial, reply, vectors);
    if (!search_trial_take_reply(&trial->search, reply, 0)) return false;
    return has_rows || fail(trial, "a query did not return ten keys with their distances");
}

static bool run_queries(struct vector_trial *trial, uint32_t ef, size_t *found)
{
    const struct number_list *pipelines = &trial->options->pipelines;
    size_t pipeline = pipelines->count > 0 ? (size_t)pipelines->numbers[0] : QUERY_PIPELINE_DEFAULT;
    size_t count = trial->set->queries.count;
    struct buffer requests = { 0 };
    bool is_good = true;
    for (size_t first = 0; is_good && first < count; first += pipeline) {
        size_t end = MIN(count, first + pipeline);
        buffer_clear(&requests);
        for (size_t query = first; query < end; query++) write_query(trial, ef, query, &requests);
        is_good = !channel_send(&server_of(trial)->link.channel, buffer_bytes(&requests)) ||
                  fail(trial, "the connection was lost");
        for (size_t query = first; is_good && query < end; query++)
            is_good = receive_rows(trial, found + query * VECTOR_SET_NEIGHBOURS);
    }
    buffer_fini(&requests);
    return is_good;
}

bool vector_trial_query(struct vector_trial *trial, uint32_t ef, struct vector_point *point)
{
    double count = (double)trial->set->queries.count;
    size_t row_count = trial->set->queries.count * VECTOR_SET_NEIGHBOURS;
    size_t *found = memory_alloc(row_count * sizeof(*found));
    double before_s = vector_trial_cpu_s(trial);
    uint64_t start_ns = clock_ticks();
    bool is_good = run_queries(trial, ef, found);
    double took_s = (double)(clock_ticks() - start_ns) / 1e9;
    double cpu_s = vector_trial_cpu_s(trial) - before_s;

    size_t hits = 0;
    for (size_t row = 0; is_good && row < row_count; row++)
        hits += vector_set_is_neighbour(trial->set, row / VECTOR_SET_NEIGHBOURS, found[row]);
    memory_free(found);
    *point = (struct vector_point){ .ef = ef,
                                    .recall = (double)hits / (double)row_count,
                                    .cpu_us = 1e6 * cpu_s / count,
                                    .rate = count / (trial->is_library ? cpu_s : took_s) };
    return is_good;
}
