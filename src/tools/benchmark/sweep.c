/* The benchmark "sweep": runs the workloads of sweep_rows.c on Eir and on the servers that it is
 * compared with. At the end it lists the workloads in which another server takes less CPU time. */
#include "tools/benchmark/sweep.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "os/clock.h"
#include "os/process.h"
#include "resp/request.h"
#include "tools/benchmark/sweep_rows.h"
#include <stdio.h>
#include <stdlib.h>

#define ROUNDS_DEFAULT     7
#define CLIENTS_DEFAULT    16
#define VALUE_SIZE_DEFAULT 16
/* Unless -n sets the number of requests, a round of measurement has as many as cost the average
 * server this much CPU time. */
#define ROUND_CPU_US  30000.0
#define PIPELINES_MIN 4  /* the minimum number of request pipelines in one round of measurement */
#define COMMANDS_MAX  16 /* the maximum number of commands in one benchmark request */
#define PAUSE_MS      3
#define ROWS_MAX      256

struct result {
    const char *name;
    double ratio; /* Eir's CPU time divided by that of the best other server */
};

struct sweep {
    struct comparison *comparison;
    size_t row_count; /* the number of workloads selected for the benchmark */
    size_t rows_done;
    /* The results of the workloads that could be compared, because more than one server ran
     * them. */
    struct result results[ROWS_MAX];
    size_t result_count;
};

/* One row of the sweep, run on all servers. Eir is the first server. */
struct sweep_trial {
    const struct sweep_row *row;
    struct request_template requests[CONTESTANTS_MAX];
    /* Whether each server runs this workload. A server other than Eir may lack the command. */
    bool takes_part[CONTESTANTS_MAX];
    size_t pipeline;
    uint64_t request_count; /* the number of requests in one round of measurement */
};

/* --- Selecting --- */

/* Whether a word of the option -t selects this benchmark. The word may be the name of its group,
 * its own name, or the part of its name before a '-'. */
static bool is_named(const struct sweep_group *group, const struct sweep_row *row,
                     struct bytes word)
{
    if (bytes_is_word(word, group->name)) return true;
    struct bytes name = bytes_text(row->name);
    return bytes_starts_with(name, word) && (name.size == word.size || name.data[word.size] == '-');
}

static struct bytes next_word(const char **list)
{
    struct bytes word = bytes_of(*list, strcspn(*list, ","));
    *list += word.size + (word.data[word.size] == ',');
    return word;
}

static bool is_selected(const struct sweep_group *group, const struct sweep_row *row,
                        const char *selection)
{
    if (selection == NULL) return true;
    while (*selection != 0)
        if (is_named(group, row, next_word(&selection))) return true;
    return false;
}

static size_t count_in_group(const struct sweep_group *group, const char *selection)
{
    size_t count = 0;
    for (const struct sweep_row *row = group->rows; row->name != NULL; row++)
        count += is_selected(group, row, selection);
    return count;
}

static size_t count_selected(const char *selection)
{
    size_t count = 0;
    for (size_t i = 0; i < sweep_group_count; i++)
        count += count_in_group(&sweep_groups[i], selection);
    return count;
}

static void print_names(void)
{
    for (size_t i = 0; i < sweep_group_count; i++) {
        (void)fprintf(stderr, "  %s:", sweep_groups[i].name);
        for (const struct sweep_row *row = sweep_groups[i].rows; row->name != NULL; row++)
            (void)fprintf(stderr, " %s", row->name);
        (void)fprintf(stderr, "\n");
    }
}

static bool check_selection(const char *selection)
{
    if (selection == NULL) return true;
    do {
        char *word = bytes_copy_text(next_word(&selection));
        bool is_known = count_selected(word) > 0;
        if (!is_known) {
            (void)fprintf(stderr, "The sweep has no group or row \"%s\"; available:\n", word);
            print_names();
        }
        memory_free(word);
        if (!is_known) return false;
    } while (*selection != 0);
    return true;
}

/* --- Preparing --- */

/* Says what is wrong with a reply, and destroys it. */
static bool accept_reply(const struct contestant *contestant, const char *name,
                         struct resp_value *reply)
{
    bool is_good = reply != NULL && reply->type != RESP_ERROR;
    if (!is_good)
        (void)fprintf(stderr, "%s failed %s: %s\n", contestant->label, name,
                      reply != NULL ? reply->text.data : "the connection was closed");
    resp_value_destroy(reply);
    return is_good;
}

static bool fill(struct contestant *contestant, const struct sweep_group *group)
{
    struct benchmark_link *link = &contestant->server.link;
    return accept_reply(contestant, group->name,
                        benchmark_link_ask(link, "EVAL", group->fill, "0", NULL));
}

static void write_request(struct request_template *request, const struct sweep_row *row,
                          struct bytes reply, uint64_t seed)
{
    struct request line;
    request_init(&line);
    bool is_split = request_split_line(bytes_text(row->request), &line);
    ensure(is_split);
    struct bytes *argv = memory_alloc(line.argc * sizeof(*argv));
    struct request_words commands[COMMANDS_MAX] = { { .argv = argv, .times = 1 } };
    size_t count = 1;
    for (size_t i = 0; i < line.argc; i++) {
        argv[i] = bytes_equal(line.argv[i], BYTES("__reply__")) ? reply : line.argv[i];
        if (bytes_equal(line.argv[i], BYTES(";"))) {
            ensure(count < COMMANDS_MAX);
            commands[count++] = (struct request_words){ .argv = argv + i + 1, .times = 1 };
        } else {
            commands[count - 1].argc++;
        }
    }
    struct buffer data = { 0 };
    benchmark_data_write(&data, row->value_size > 0 ? row->value_size : VALUE_SIZE_DEFAULT, seed);
    request_template_init(request, commands, count, buffer_bytes(&data), row->keyspace > 0, false);
    buffer_fini(&data);
    memory_free(argv);
    request_fini(&line);
}

/* Sends a workload's request once, as a check. A null or an empty array in reply would mean that
 * the request does not find its data, so that the benchmark would measure nothing. */
static bool try_request(struct contestant *contestant, const struct sweep_row *row,
                        struct request_template *request)
{
    uint64_t next[PLACE_KINDS] = { 0 };
    struct request_numbers first = { .keyspace = 1, .is_sequential = true, .next = next };
    request_template_patch(request, request->text.data, 1, &first, NULL, NULL);
    struct resp_value *reply = benchmark_link_send(
        &contestant->server.link, buffer_bytes(&request->text), request->command_count);
    bool is_empty = reply != NULL &&
                    (reply->type == RESP_NULL || (reply->type == RESP_ARRAY && reply->count == 0));
    if (is_empty) (void)fprintf(stderr, "%s found no data for %s\n", contestant->label, row->name);
    return accept_reply(contestant, row->name, reply) && !is_empty;
}

static bool prepare_request(struct contestant *contestant, const struct sweep_row *row,
                            struct request_template *request, uint64_t seed)
{
    struct benchmark_link *link = &contestant->server.link;
    if (row->script == NULL && row->dumped_key == NULL) {
        write_request(request, row, BYTES_EMPTY, seed);
        return try_request(contestant, row, request);
    }
    struct resp_value *reply = row->script != NULL
                                   ? benchmark_link_ask(link, "SCRIPT", "LOAD", row->script, NULL)
                                   : benchmark_link_ask(link, "DUMP", row->dumped_key, NULL);
    if (reply != NULL) write_request(request, row, reply->text, seed);
    return accept_reply(contestant, row->name, reply) && try_request(contestant, row, request);
}

/* --- Measuring --- */

/* Runs one round, and measures the server's CPU time per request. A pause before the final reading
 * lets the server finish what it has put off, such as freeing a large value. Also, the kernel's
 * count of another process's CPU time is exact only while that process sleeps. */
static bool run_on(struct contestant *contestant, const struct load_work *work, size_t round)
{
    uint64_t before_ns = clock_cpu_of(contestant->server.pid);
    if (!contestant_run(contestant, work, round)) return false;
    process_stall(PAUSE_MS);
    uint64_t cpu_ns = MAX(clock_cpu_of(contestant->server.pid) - before_ns, (uint64_t)1);
    contestant->samples[FIGURE_CPU][round] = (double)cpu_ns / 1e3 / (double)work->request_count;
    return true;
}

static bool run_round(struct comparison *comparison, const struct sweep_trial *trial, size_t round)
{
    for (size_t i = 0; i < comparison->count; i++) {
        size_t turn = round % 2 == 0 ? i : comparison->count - 1 - i;
        struct load_work work = { .request = &trial->requests[turn],
                                  .numbers = { .keyspace = trial->row->keyspace },
                                  .pipeline = trial->pipeline,
                                  .request_count = trial->request_count };
        if (!trial->takes_part[turn]) continue;
        if (!run_on(&comparison->contestants[turn], &work, round)) return false;
    }
    return true;
}

/* Finds how many requests cost a server ROUND_CPU_US of CPU time, by running ever larger batches.
 * These also warm the servers up. */
static bool calibrate(struct comparison *comparison, struct sweep_trial *trial)
{
    for (uint64_t pipelines = PIPELINES_MIN;; pipelines *= 4) {
        trial->request_count = pipelines * trial->pipeline;
        if (!run_round(comparison, trial, 0)) return false;
        double sum_us = 0;
        double servers = 0;
        for (size_t i = 0; i < comparison->count; i++) {
            if (!trial->takes_part[i]) continue;
            sum_us += comparison->contestants[i].samples[FIGURE_CPU][0];
            servers++;
        }
        double pipeline_us = MAX(sum_us / servers * (double)trial->pipeline, 1.0);
        uint64_t wanted = MAX((uint64_t)(ROUND_CPU_US / pipeline_us), (uint64_t)PIPELINES_MIN);
        trial->request_count = wanted * trial->pipeline;
        if (wanted <= pipelines * 8) return true;
    }
}

static bool measure(struct comparison *comparison, struct sweep_trial *trial)
{
    trial->request_count = (uint64_t)comparison->options->request_count;
    if (trial->request_count == 0 && !calibrate(comparison, trial)) return false;
    for (size_t round = 0; round < comparison->rounds; round++)
        if (!run_round(comparison, trial, round)) return false;
    return true;
}

static double cpu_us(const struct comparison *comparison, size_t server)
{
    return quantile(comparison->contestants[server].samples[FIGURE_CPU], comparison->rounds, 50);
}

/* Returns Eir's CPU time relative to that of the other server with the lowest median, or 0 if no
 * other server ran the workload. */
static double ratio_to_best(const struct comparison *comparison, const struct sweep_trial *trial)
{
    size_t best = 0;
    for (size_t i = 1; i < comparison->count; i++)
        if (trial->takes_part[i] && (best == 0 || cpu_us(comparison, i) < cpu_us(comparison, best)))
            best = i;
    if (best == 0) return 0;
    return ratio_quantile(comparison->contestants[0].samples[FIGURE_CPU],
                          comparison->contestants[best].samples[FIGURE_CPU], comparison->rounds,
                          50);
}

/* --- Printing --- */

static void print_heading(const struct comparison *comparison, const struct sweep_group *group)
{
    printf("%-11s CPU us per request", group->name);
    for (size_t i = 0; i < comparison->count; i++)
        printf(" %21s", comparison->contestants[i].label);
    printf("%s\n", comparison->count > 1 ? "  ratio" : "");
}

static void print_row(const struct sweep *sweep, const struct sweep_trial *trial, double ratio)
{
    const struct comparison *comparison = sweep->comparison;
    printf("%3zu/%-3zu %-22s", sweep->rows_done, sweep->row_count, trial->row->name);
    for (size_t i = 0; i < comparison->count; i++) {
        if (trial->takes_part[i])
            printf(" %21.3f", cpu_us(comparison, i));
        else
            printf(" %21s", "-");
    }
    if (ratio > 0) printf(" %6.2f", ratio);
    printf("\n");
    (void)fflush(stdout);
}

static void json_row(struct sweep *sweep, const struct sweep_group *group,
                     const struct sweep_trial *trial, double ratio)
{
    struct comparison *comparison = sweep->comparison;
    struct json *json = &comparison->json;
    json_open(json, NULL, '{');
    json_text(json, "group", group->name);
    json_text(json, "test", trial->row->name);
    json_text(json, "request", trial->row->request);
    json_integer(json, "pipeline", (int64_t)trial->pipeline);
    json_integer(json, "requests_per_round", (int64_t)trial->request_count);
    json_integer(json, "rounds", (int64_t)comparison->rounds);
    json_open(json, "servers", '[');
    for (size_t i = 0; i < comparison->count; i++) {
        if (!trial->takes_part[i]) continue;
        json_open(json, NULL, '{');
        json_text(json, "server", comparison->contestants[i].label);
        json_number(json, "cpu_us_per_request", cpu_us(comparison, i));
        json_close(json, '}');
    }
    json_close(json, ']');
    if (ratio > 0) json_number(json, "ratio", ratio);
    json_close(json, '}');
    (void)fprintf(stderr, "%zu/%zu %s\n", sweep->rows_done, sweep->row_count, trial->row->name);
}

static int compare_worst_first(const void *a, const void *b)
{
    double x = ((const struct result *)a)->ratio;
    double y = ((const struct result *)b)->ratio;
    return (x < y) - (x > y);
}

static void summarize(struct sweep *sweep)
{
    const struct result *results = sweep->results;
    size_t count = sweep->result_count;
    if (count == 0) return;
    qsort(sweep->results, count, sizeof(*results), compare_worst_first);
    double median = (results[(count - 1) / 2].ratio + results[count / 2].ratio) / 2;
    size_t ahead = 0;
    while (ahead < count && results[ahead].ratio > 1) ahead++;
    if (!sweep->comparison->options->is_json) {
        printf("A peer is ahead in %zu of %zu rows\n", ahead, count);
        for (size_t i = 0; i < ahead; i++)
            printf("  %-22s %6.2f\n", results[i].name, results[i].ratio);
        printf("The median row takes %.2f of the best peer's CPU time\n", median);
        return;
    }
    /* Close the JSON array of results. The array "peer_ahead", opened below, is left for the caller
     * to close. */
    struct json *json = &sweep->comparison->json;
    json_close(json, ']');
    json_number(json, "median_ratio", median);
    json_open(json, "peer_ahead", '[');
    for (size_t i = 0; i < ahead; i++) json_text(json, NULL, results[i].name);
}

/* --- Running --- */

static bool run_row(struct sweep *sweep, const struct sweep_group *group,
                    const struct sweep_row *row)
{
    struct comparison *comparison = sweep->comparison;
    const struct number_list *pipelines = &comparison->options->pipelines;
    struct sweep_trial trial = { .row = row, .pipeline = row->pipeline };
    if (pipelines->count > 0) trial.pipeline = (size_t)pipelines->numbers[0];
    for (size_t i = 0; i < comparison->count; i++)
        trial.takes_part[i] =
            prepare_request(&comparison->contestants[i], row, &trial.requests[i], comparison->seed);
    bool is_good = trial.takes_part[0] && measure(comparison, &trial);
    for (size_t i = 0; i < comparison->count; i++) request_template_fini(&trial.requests[i]);
    if (!is_good) return false;

    double ratio = ratio_to_best(comparison, &trial);
    if (ratio > 0) sweep->results[sweep->result_count++] = (struct result){ row->name, ratio };
    sweep->rows_done++;
    if (comparison->options->is_json)
        json_row(sweep, group, &trial, ratio);
    else
        print_row(sweep, &trial, ratio);
    return true;
}

/* Runs one group of benchmarks on new servers, so that its results do not depend on which groups
 * ran before. */
static bool run_group(struct sweep *sweep, const struct sweep_group *group)
{
    struct comparison *comparison = sweep->comparison;
    const struct benchmark_options *options = comparison->options;
    if (count_in_group(group, options->tests) == 0) return true;
    size_t clients =
        options->clients.count > 0 ? (size_t)options->clients.numbers[0] : CLIENTS_DEFAULT;
    comparison_stop(comparison);
    if (!comparison_start_each(comparison, group->is_clustered)) return false;
    for (size_t i = 0; i < comparison->count; i++) {
        struct contestant *contestant = &comparison->contestants[i];
        if (!fill(contestant, group)) return false;
        if (!contestant_connect(contestant, clients, comparison->seed)) return false;
    }
    if (!options->is_json) print_heading(comparison, group);
    for (const struct sweep_row *row = group->rows; row->name != NULL; row++)
        if (is_selected(group, row, options->tests) && !run_row(sweep, group, row)) return false;
    if (!options->is_json) printf("\n");
    return true;
}

bool benchmark_sweep(struct comparison *comparison)
{
    const struct benchmark_options *options = comparison->options;
    if (!check_selection(options->tests)) return false;
    if (options->rounds == 0) comparison->rounds = ROUNDS_DEFAULT;
    struct sweep sweep = { .comparison = comparison, .row_count = count_selected(options->tests) };
    ensure(sweep.row_count <= ROWS_MAX);
    for (size_t i = 0; i < sweep_group_count; i++)
        if (!run_group(&sweep, &sweep_groups[i])) return false;
    summarize(&sweep);
    return true;
}
