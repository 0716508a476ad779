/* Runs a load from several threads, and reads what each thread of the server spent on it. */
#include "tools/benchmark/threads_measure.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/probe.h"
#include "os/worker.h"
#include <stdio.h>

#define SERVER_THREADS_MAX 256

/* Client threads share nothing: a common tally would cost each request two contended atomics. */
struct load_thread {
    struct load *load;            /* owned; this thread's load generator */
    struct histogram *latency_us; /* owned; the latencies of this thread's requests */
    struct worker *worker;        /* owned; the thread that sends the requests, during a run */
    int core;
    struct load_work work;
    struct load_tally tally;
    enum err pin_err;
};

bool threads_connect(struct threads_subject *subject, const struct threads_clients *clients)
{
    threads_disconnect(subject);
    size_t count = MIN(clients->thread_count, clients->connection_count);
    subject->loads = memory_alloc_zero(count * sizeof(*subject->loads));
    for (size_t i = 0; i < count; i++) {
        struct load_thread *thread = &subject->loads[subject->load_count++];
        thread->core = clients->cores[i % clients->core_count];
        thread->latency_us = histogram_create();
        thread->load = load_create(
            &(struct load_options){ .targets = &subject->contestant->target,
                                    .target_count = 1,
                                    .connection_count = (clients->connection_count + i) / count,
                                    .seed = clients->seed + i });
        if (load_connect(thread->load)) continue;
        fprintf(stderr, "%s: %s\n", subject->contestant->label, load_failure(thread->load));
        return false;
    }
    return true;
}

void threads_disconnect(struct threads_subject *subject)
{
    for (size_t i = 0; i < subject->load_count; i++) {
        load_destroy(subject->loads[i].load);
        histogram_destroy(subject->loads[i].latency_us);
    }
    memory_free(subject->loads);
    subject->loads = NULL;
    subject->load_count = 0;
}

/* Recognizes I/O threads by the names that Eir, Valkey and Redis give them. */
static bool is_io_thread(const struct probe_thread *thread)
{
    struct bytes name = bytes_text(thread->name);
    return bytes_starts_with(name, BYTES("eir-io-")) || bytes_starts_with(name, BYTES("io_thd_"));
}

bool threads_pin(const struct threads_subject *subject, int main_core, int io_core)
{
    struct probe_thread threads[SERVER_THREADS_MAX];
    long pid = subject->contestant->server.pid;
    size_t count = probe_threads(pid, threads, COUNT_OF(threads));
    for (size_t i = 0; i < count; i++) {
        bool is_io = is_io_thread(&threads[i]);
        int core = is_io ? io_core : main_core;
        if (probe_pin_thread(threads[i].id, &core, 1) == ERR_NONE) continue;
        /* A failure to pin a background thread is ignored, because that thread may have ended. */
        if (!is_io && threads[i].id != pid) continue;
        fprintf(stderr, "%s can't run on core %d\n", subject->contestant->label, core);
        return false;
    }
    return true;
}

/* The time and loop iterations that the server and the clients have used since their start. */
struct usage {
    double main_us, main_waited_us, main_active_us, io_us, all_us;
    double load_us;
    double iterations;
    size_t io_thread_count;
};

static void read_info(struct measured_server *server, struct usage *usage)
{
    usage->main_active_us =
        benchmark_link_info_real(&server->link, "used_active_time_main_thread") * 1e6;
    usage->iterations = (double)measured_server_info(server, "eventloop_cycles");
}

static void read_cpu(long pid, struct usage *usage)
{
    struct probe_thread threads[SERVER_THREADS_MAX];
    size_t count = probe_threads(pid, threads, COUNT_OF(threads));
    for (size_t i = 0; i < count; i++) {
        double cpu_us = (double)threads[i].cpu_ns / 1e3;
        usage->all_us += cpu_us;
        if (threads[i].id == pid) {
            usage->main_us = cpu_us;
            usage->main_waited_us = (double)threads[i].waited_ns / 1e3;
        }
        if (!is_io_thread(&threads[i])) continue;
        usage->io_us += cpu_us;
        usage->io_thread_count++;
    }
    usage->load_us = (double)clock_cpu_of(0) / 1e3;
}

/* Returns the main thread's active time. Valkey measures this by the wall clock, which includes the
 * time in which other programs had the CPU. That would flatter Eir, which reports CPU time. So
 * Valkey's figure is scaled by the share of its runnable time in which the thread really ran. */
static double active_us(bool is_peer, const struct usage *before, const struct usage *after)
{
    double ran_us = after->main_us - before->main_us;
    double ready_us = ran_us + after->main_waited_us - before->main_waited_us;
    double reported_us = after->main_active_us - before->main_active_us;
    return is_peer && ready_us > 0 ? reported_us * ran_us / ready_us : reported_us;
}

static void run_load(void *context)
{
    struct load_thread *thread = context;
    thread->pin_err = probe_pin(thread->core);
    thread->tally = (struct load_tally){ .started_ns = clock_ticks() };
    histogram_reset(thread->latency_us);
    if (thread->pin_err || (thread->work.request_count == 0 && thread->work.duration_ms == 0))
        return; /* without a count or a duration, the load would never end */
    load_run(thread->load, &thread->work, &thread->tally, thread->latency_us);
}

/* Runs the load on all threads, and stores their combined latencies and number of replies in
 * `subject->contestant`. */
static bool run_loads(struct threads_subject *subject, const struct load_work *work)
{
    struct contestant *contestant = subject->contestant;
    for (size_t i = 0; i < subject->load_count; i++) {
        struct load_thread *thread = &subject->loads[i];
        thread->work = *work;
        thread->work.request_count = work->request_count / subject->load_count +
                                     (i < work->request_count % subject->load_count);
        thread->worker = worker_create("load");
        worker_submit(thread->worker, run_load, thread);
    }
    for (size_t i = 0; i < subject->load_count; i++) worker_destroy(subject->loads[i].worker);
    histogram_reset(contestant->latency_us);
    contestant->answered = 0;
    for (size_t i = 0; i < subject->load_count; i++) {
        const struct load_thread *thread = &subject->loads[i];
        const char *failure = load_failure(thread->load);
        if (thread->pin_err) fprintf(stderr, "Can't run on core %d\n", thread->core);
        if (failure[0] != 0) fprintf(stderr, "%s: %s\n", contestant->label, failure);
        if (thread->pin_err || failure[0] != 0) return false;
        histogram_merge(contestant->latency_us, thread->latency_us);
        contestant->answered += thread->tally.done;
    }
    return true;
}

bool threads_run(struct threads_subject *subject, const struct load_work *work, size_t round)
{
    struct contestant *contestant = subject->contestant;
    struct usage before = { 0 };
    struct usage after = { 0 };
    read_info(&contestant->server, &before);
    read_cpu(contestant->server.pid, &before);
    uint64_t started_ns = clock_ticks();
    if (!run_loads(subject, work)) return false;
    double took_us = (double)(clock_ticks() - started_ns + 1) / 1e3;
    read_cpu(contestant->server.pid, &after);
    read_info(&contestant->server, &after);
    if (after.main_us == 0) {
        fprintf(stderr, "This kernel does not tell a thread's CPU time in /proc/PID/schedstat\n");
        return false;
    }
    const struct histogram *latency_us = contestant->latency_us;
    double requests = (double)MAX(contestant->answered, (uint64_t)1);
    double iterations = after.iterations - before.iterations;
    double figures[THREADS_FIGURES] = {
        [THREADS_MAIN_CPU] = (after.main_us - before.main_us) / requests,
        [THREADS_MAIN_ACTIVE] = active_us(subject->is_peer, &before, &after) / requests,
        [THREADS_IO_CPU] = (after.io_us - before.io_us) / requests,
        [THREADS_ALL_CPU] = (after.all_us - before.all_us) / requests,
        [THREADS_PER_ITERATION] = iterations > 0 ? requests / iterations : 0,
        [THREADS_RATE] = requests * 1e6 / took_us,
        [THREADS_MEAN_MS] = histogram_mean(latency_us) / 1e3,
        [THREADS_P50_MS] = (double)histogram_percentile(latency_us, 50) / 1e3,
        [THREADS_P99_MS] = (double)histogram_percentile(latency_us, 99) / 1e3,
        [THREADS_LOAD_BUSY] =
            (after.load_us - before.load_us) / took_us / (double)subject->load_count,
    };
    for (int i = 0; i < THREADS_FIGURES; i++) subject->samples[i][round] = figures[i];
    subject->io_threads_running = after.io_thread_count;
    return true;
}
