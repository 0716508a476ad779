/* The benchmark scenario "threads", which measures I/O threads in three parts.
 *
 * "rates" gives every thread of the server a core, and the clients the other cores.
 *
 * "cpu" and "one-client" need only two cores: the main thread has one, and the I/O threads share
 * the other with the clients. That sharing distorts throughput, so these parts report only the cost
 * per request. The main thread's cost gives an upper bound for the throughput on a larger machine,
 * but omits the cost of waking more threads.
 *
 * Valkey's threads busy-wait, even without a load. So only the server that is measured runs, and
 * the others are suspended. */
#include "tools/benchmark/threads.h"

#include "base/memory.h"
#include "os/cpu_limit.h"
#include "os/probe.h"
#include "tools/benchmark/threads_report.h"
#include <stdio.h>

#define ROUNDS_DEFAULT   7
#define VALUE_SIZE       3
#define CLIENTS          500
#define FILL_CONNECTIONS 8
/* The size of each pipeline that creates the keys. It is large because a server thread that spins
 * on the clients' CPU core makes each pipeline wait for a time slice. */
#define FILL_BYTES (512 * KIB)
/* A request costs the client about as much CPU as it costs the server, so each server thread needs
 * one client thread. It gets two, as a safety margin. */
#define CLIENT_THREADS_PER_THREAD 2

static const struct threads_part {
    const char *name;
    struct number_list io_threads;
    /* Whether the servers' threads are pinned to CPUs. If so, two values of io-threads are compared
     * in alternating rounds. If not, each server is measured without interruption, because after a
     * change of load its connections take a while to move between threads. */
    bool is_pinned;
    bool is_always_active;
    bool has_one_client;
    /* The most keys to write beforehand. Writing takes time, and cache misses hardly matter to the
     * cost of a single client. */
    uint64_t keys_max;
    uint64_t warmup_ms;
    uint64_t round_ms;
    unsigned figures;
} parts[] = {
    /* clang-format off */
    { .name = "cpu", .io_threads = { { 1, 2 }, 2 }, .is_pinned = true, .is_always_active = true,
      .keys_max = UINT64_MAX, .warmup_ms = 20, .round_ms = 150,
      .figures = THREADS_SHOWS(THREADS_MAIN_CPU) | THREADS_SHOWS(THREADS_MAIN_ACTIVE) |
                 THREADS_SHOWS(THREADS_IO_CPU) | THREADS_SHOWS(THREADS_ALL_CPU) |
                 THREADS_SHOWS(THREADS_PER_ITERATION) },
    { .name = "one-client", .io_threads = { { 1, 8 }, 2 }, .is_pinned = true,
      .has_one_client = true, .keys_max = 10000, .warmup_ms = 10, .round_ms = 110,
      .figures = THREADS_SHOWS(THREADS_ALL_CPU) | THREADS_SHOWS(THREADS_MEAN_MS) |
                 THREADS_SHOWS(THREADS_P50_MS) | THREADS_SHOWS(THREADS_P99_MS) },
    { .name = "rates", .io_threads = { { 1, 2, 4, 8 }, 4 },
      .keys_max = UINT64_MAX, .warmup_ms = 1000, .round_ms = 150,
      .figures = THREADS_SHOWS(THREADS_MAIN_CPU) | THREADS_SHOWS(THREADS_ALL_CPU) |
                 THREADS_SHOWS(THREADS_RATE) | THREADS_SHOWS(THREADS_P50_MS) |
                 THREADS_SHOWS(THREADS_P99_MS) | THREADS_SHOWS(THREADS_LOAD_BUSY) },
    /* clang-format on */
};

/* The servers that the benchmark runs at the same time, and the load that it sends them. */
struct trial {
    struct comparison *comparison;
    const struct threads_part *part;
    size_t server_core_count; /* how many of the benchmark's CPU cores the servers start on */
    struct threads_clients clients;
    struct comparison_row row;
    uint64_t key_count;
    struct threads_subject subjects[CONTESTANTS_MAX];
};

static int64_t first_or(const struct number_list *list, int64_t otherwise)
{
    return list->count > 0 ? list->numbers[0] : otherwise;
}

static bool pin_self(const int *cores, size_t count)
{
    if (probe_pin_thread(0, cores, count) == ERR_NONE) return true;
    fprintf(stderr, "Can't run on core %d\n", cores[0]);
    return false;
}

static void suspend(const struct threads_subject *subject, bool is_suspended)
{
    probe_suspend(subject->contestant->server.pid, is_suspended);
}

/* Pins the server's threads to CPU cores, if the trial asks for that. An I/O thread may start at
 * any time, and shares the main thread's core until it is pinned. */
static bool pin(const struct trial *trial, const struct threads_subject *subject)
{
    const struct comparison *comparison = trial->comparison;
    return !trial->part->is_pinned ||
           threads_pin(subject, comparison->server_core, comparison->client_core);
}

/* Writes the keys. Unlike contestant_fill, it does not wait for the memory to settle. */
static bool fill(const struct trial *trial, struct contestant *contestant)
{
    struct fill fill = { .value_size = (size_t)trial->row.value_size, .seed = trial->clients.seed };
    struct request_template request;
    uint64_t next[PLACE_KINDS] = { 0 };
    contestant_write_set(&request, &fill);
    struct load_work work = {
        .request = &request,
        .numbers = { .keyspace = trial->key_count, .is_sequential = true, .next = next },
        .pipeline = 1 + FILL_BYTES / request.text.size,
        .request_count = trial->key_count,
    };
    bool is_good = contestant_connect(contestant, FILL_CONNECTIONS, fill.seed) &&
                   contestant_run(contestant, &work, 0);
    contestant_disconnect(contestant);
    request_template_fini(&request);
    return is_good;
}

/* Starts Eir and the server that it is compared with, fills them with keys, connects to them and
 * suspends them. They are pinned to cores only after their start, because Eir lowers io-threads to
 * the number of cores that it finds. */
static bool add_servers(struct trial *trial, int64_t io_threads)
{
    struct comparison *comparison = trial->comparison;
    char arguments[80];
    snprintf(arguments, sizeof(arguments), "--io-threads %lld%s", (long long)io_threads,
             trial->part->is_always_active && io_threads > 1 ? " --io-threads-always-active yes"
                                                             : "");
    size_t first = comparison->count;
    if (!pin_self(comparison->cores, trial->server_core_count) ||
        !comparison_start_with(comparison, arguments) || !pin_self(trial->clients.cores, 1))
        return false;
    for (size_t i = first; i < comparison->count; i++) {
        trial->subjects[i].contestant = &comparison->contestants[i];
        trial->subjects[i].is_peer = i > first;
        trial->subjects[i].io_threads = io_threads;
        suspend(&trial->subjects[i], true);
    }
    for (size_t i = first; i < comparison->count; i++) {
        struct threads_subject *subject = &trial->subjects[i];
        suspend(subject, false);
        if (!pin(trial, subject) || !fill(trial, subject->contestant) || !pin(trial, subject) ||
            !threads_connect(subject, &trial->clients))
            return false;
        suspend(subject, true);
    }
    return true;
}

/* Resumes the suspended server, and runs a warm-up and some measured rounds. The server's INFO may
 * count the suspension as time that its threads spent working; the warm-up keeps that error out of
 * the measured rounds. */
static bool run_turn(struct trial *trial, struct threads_subject *subject,
                     const struct load_work *work, size_t first_round, size_t round_count)
{
    const struct benchmark_options *options = trial->comparison->options;
    struct load_work warmup = *work;
    if (options->warmup_s > 0) {
        warmup.request_count = 0;
        warmup.duration_ms = (uint64_t)options->warmup_s * 1000;
    } else if (work->request_count == 0) {
        warmup.duration_ms = trial->part->warmup_ms;
    }
    suspend(subject, false);
    bool is_good = threads_run(subject, &warmup, first_round) && pin(trial, subject);
    for (size_t i = 0; i < round_count && is_good; i++)
        is_good = threads_run(subject, work, first_round + i);
    suspend(subject, true);
    return is_good;
}

static bool run_rounds(struct trial *trial, const struct load_work *work)
{
    const struct comparison *comparison = trial->comparison;
    size_t step = trial->part->is_pinned ? 1 : comparison->rounds;
    for (size_t round = 0; round < comparison->rounds; round += step)
        for (size_t i = 0; i < comparison->count; i++) {
            size_t turn = round % 2 == 0 ? i : comparison->count - 1 - i;
            if (!run_turn(trial, &trial->subjects[turn], work, round, step)) return false;
        }
    return true;
}

static bool run_test(struct trial *trial)
{
    const struct benchmark_options *options = trial->comparison->options;
    struct buffer data = { 0 };
    struct request_template request;
    benchmark_data_write(&data, (size_t)trial->row.value_size, trial->clients.seed);
    struct benchmark_values values = {
        .data = buffer_bytes(&data), .has_numbers = true, .function_count = 10, .function_keys = 1
    };
    benchmark_test_write(trial->row.test, &values, &request);
    struct load_work work = { .request = &request,
                              .numbers = { .keyspace = trial->key_count },
                              .pipeline = (size_t)trial->row.pipeline,
                              .request_count = (uint64_t)options->request_count,
                              .duration_ms = (uint64_t)options->duration_s * 1000 };
    if (work.request_count == 0 && work.duration_ms == 0) work.duration_ms = trial->part->round_ms;
    bool is_good = run_rounds(trial, &work);
    if (is_good)
        threads_report(trial->comparison, &(struct threads_row){ .part = trial->part->name,
                                                                 .figures = trial->part->figures,
                                                                 .load = &trial->row,
                                                                 .subjects = trial->subjects });
    request_template_fini(&request);
    buffer_fini(&data);
    return is_good;
}

static bool run_trial(struct trial *trial, const int64_t *io_threads, size_t count)
{
    const char *tests = trial->comparison->options->tests;
    bool is_good = true;
    for (size_t i = 0; i < count && is_good; i++) is_good = add_servers(trial, io_threads[i]);
    for (size_t i = 0; i < benchmark_test_count && is_good; i++) {
        trial->row.test = &benchmark_tests[i];
        if (benchmark_test_is_selected(trial->row.test, tests != NULL ? tests : "set,get"))
            is_good = run_test(trial);
    }
    for (size_t i = 0; i < CONTESTANTS_MAX; i++) threads_disconnect(&trial->subjects[i]);
    comparison_stop(trial->comparison);
    return is_good;
}

/* Returns false if there are too few usable cores, and reports the trial as skipped. */
static bool has_cores(const struct trial *trial, int64_t io_threads, size_t needed, size_t usable)
{
    if (usable >= needed || trial->comparison->options->shares_cores) return true;
    char sentence[160];
    snprintf(sentence, sizeof(sentence),
             "io-threads %lld is skipped: server and clients need %zu cores, and have %zu.",
             (long long)io_threads, needed, usable);
    threads_report_skipped(trial->comparison, trial->part->name, io_threads, sentence);
    return false;
}

static bool run_pinned(struct trial *trial, size_t usable)
{
    const struct comparison *comparison = trial->comparison;
    const struct number_list *io_threads = &trial->part->io_threads;
    if (comparison->server_core == comparison->client_core) usable = 1;
    if (!has_cores(trial, io_threads->numbers[io_threads->count - 1], 2, usable)) return true;
    trial->server_core_count = comparison->core_count;
    trial->clients.cores = &comparison->client_core;
    trial->clients.core_count = trial->clients.thread_count = 1;
    return run_trial(trial, io_threads->numbers, io_threads->count);
}

static bool run_rates(struct trial *trial, int64_t io_threads, size_t usable)
{
    const struct comparison *comparison = trial->comparison;
    const struct benchmark_options *options = comparison->options;
    size_t threads = (size_t)io_threads;
    size_t given = (size_t)options->thread_count;
    size_t least = given > 0 ? given : threads;
    if (!has_cores(trial, io_threads, threads + least, usable)) return true;
    bool is_shared = usable < threads + least;
    size_t first = is_shared ? 0 : threads;
    trial->server_core_count = is_shared ? usable : threads;
    trial->clients.cores = comparison->cores + first;
    trial->clients.core_count = usable - first;
    trial->clients.thread_count =
        given > 0 || is_shared ? least : MIN(usable - first, threads * CLIENT_THREADS_PER_THREAD);
    if (!options->is_json && !is_shared)
        printf("Servers on the first %zu of %zu cores, clients on the next %zu\n", threads, usable,
               trial->clients.thread_count);
    return run_trial(trial, &io_threads, 1);
}

static bool run_part(struct comparison *comparison, const struct threads_part *part, size_t usable)
{
    const struct benchmark_options *options = comparison->options;
    struct trial *trial = memory_alloc_zero(sizeof(*trial));
    trial->comparison = comparison;
    trial->part = part;
    trial->key_count = MIN(comparison->keyspace, part->keys_max);
    trial->row.value_size = first_or(&options->sizes, VALUE_SIZE);
    trial->row.client_count = part->has_one_client ? 1 : first_or(&options->clients, CLIENTS);
    trial->row.pipeline = first_or(&options->pipelines, 1);
    trial->clients.connection_count = (size_t)trial->row.client_count;
    trial->clients.seed = comparison->seed;
    bool is_good = !part->is_pinned || run_pinned(trial, usable);
    for (size_t i = 0; !part->is_pinned && i < part->io_threads.count && is_good; i++)
        is_good = run_rates(trial, part->io_threads.numbers[i], usable);
    memory_free(trial);
    return is_good;
}

/* Parses a list of the benchmark's parts, such as "cpu,rates", and sets a bit in `chosen` for
 * each. */
static bool choose_parts(const char *names, unsigned *chosen)
{
    *chosen = names == NULL ? ~0u : 0;
    while (names != NULL) {
        struct bytes name = bytes_of(names, strcspn(names, ","));
        size_t i = 0;
        while (i < COUNT_OF(parts) && !bytes_equal(name, bytes_text(parts[i].name))) i++;
        if (i == COUNT_OF(parts)) {
            fprintf(stderr, "Unknown part \"%.*s\"; available: cpu one-client rates\n",
                    (int)name.size, name.data);
            return false;
        }
        *chosen |= 1u << i;
        names = names[name.size] == ',' ? names + name.size + 1 : NULL;
    }
    return true;
}

bool benchmark_threads(struct comparison *comparison)
{
    const struct benchmark_options *options = comparison->options;
    unsigned chosen;
    if (!choose_parts(options->parts, &chosen)) return false;
    if (options->sizes.count > 1 || options->clients.count > 1 || options->pipelines.count > 1) {
        fprintf(stderr, "This scenario takes one number each for -c, -d and -P\n");
        return false;
    }
    if (options->rounds == 0) comparison->rounds = ROUNDS_DEFAULT;
    if (options->shares_cores)
        fprintf(stderr, "Threads may share cores: rates and latencies mean nothing\n");
    /* This process is pinned to the clients' CPU by now. It gets all CPUs back first, because
     * cpu_limit counts only those of its affinity. */
    if (!pin_self(comparison->cores, comparison->core_count)) return false;
    size_t usable = cpu_limit("");
    for (size_t i = 0; i < COUNT_OF(parts); i++)
        if (chosen & 1u << i && !run_part(comparison, &parts[i], usable)) return false;
    return true;
}
