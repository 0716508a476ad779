/* Measuring one server thread by thread, under a load that has threads of its own. */
#ifndef EIR_TOOLS_BENCHMARK_THREADS_MEASURE_H
#define EIR_TOOLS_BENCHMARK_THREADS_MEASURE_H

#include "tools/benchmark/measure.h"

/* What the benchmark "threads" measures. The first four figures are microseconds per request. */
enum threads_figure {
    THREADS_MAIN_CPU,
    THREADS_MAIN_ACTIVE, /* main thread's working time from INFO; excludes Valkey's busy-waiting */
    THREADS_IO_CPU,      /* the CPU time of all I/O threads together */
    THREADS_ALL_CPU,
    THREADS_PER_ITERATION, /* requests per iteration of the main thread's loop */
    THREADS_RATE,
    /* The mean latency; finer than the percentiles, which are whole microseconds. */
    THREADS_MEAN_MS,
    THREADS_P50_MS,
    THREADS_P99_MS,
    THREADS_LOAD_BUSY, /* the share of their time in which the client threads ran */
    THREADS_FIGURES,
};

struct threads_subject {
    struct contestant *contestant; /* borrowed; the server that is measured */
    bool is_peer;
    int64_t io_threads; /* the value of io-threads */
    /* The I/O threads running after the last run, not counting the main thread. */
    size_t io_threads_running;
    struct load_thread *loads; /* owned; the threads that generate the load */
    size_t load_count;
    double samples[THREADS_FIGURES][ROUNDS_MAX];
};

struct threads_clients {
    size_t connection_count;
    size_t thread_count; /* the number of client threads; at most one per connection is used */
    const int *cores;    /* borrowed: the CPUs, assigned to the threads round-robin */
    size_t core_count;
    uint64_t seed;
};

/* The functions that return false have told standard error why. */
bool threads_connect(struct threads_subject *subject, const struct threads_clients *clients);
void threads_disconnect(struct threads_subject *subject);
/* Pins the I/O threads that the server has by now to one core, and all its others to another. */
bool threads_pin(const struct threads_subject *subject, int main_core, int io_core);
/* Runs the workload once against a server, and stores the measurements in samples[...][round]. */
bool threads_run(struct threads_subject *subject, const struct load_work *work, size_t round);

#endif
