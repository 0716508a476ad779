/* --intrinsic-latency: how long the machine interrupts a program that only computes. This is a
 * lower bound for the worst latency of any server on it. */
#include "tools/cli/modes.h"

#include "os/clock.h"
#include "os/terminal.h"
#include <stdio.h>

/* The arithmetic steps in one timed run, about 200 ns in all: short enough to be rarely
 * interrupted, long enough that reading the clock does not dominate. */
#define WORK_STEPS 100

static uint64_t work(uint64_t value)
{
    for (int i = 0; i < WORK_STEPS; ++i)
        value = value * 6364136223846793005u + 1442695040888963407u;
    return value;
}

static void print_report(const struct cli_options *options, uint64_t runs, uint64_t passed,
                         uint64_t worst)
{
    double average = (double)passed / (double)runs;
    if (cli_options_wants_json(options)) {
        printf("{\"runs\":%llu,\"avg_us\":%.4f,\"max_us\":%llu}\n", (unsigned long long)runs,
               average / 1000, (unsigned long long)(worst / 1000));
        return;
    }
    printf("\n%llu total runs (avg latency: %.4f microseconds / %.2f nanoseconds per run).\n",
           (unsigned long long)runs, average / 1000, average);
    printf("Worst run took %.0fx longer than the average latency.\n", (double)worst / average);
}

int cli_intrinsic_latency(const struct cli_options *options)
{
    uint64_t length = 1000 * (uint64_t)options->intrinsic_us;
    uint64_t runs = 0;
    uint64_t worst = 0;
    volatile uint64_t value = 1; /* keeps the compiler from removing the work */
    terminal_catch_interrupt();
    uint64_t start = clock_ticks();
    uint64_t before = start;
    do {
        value = work(value);
        uint64_t now = clock_ticks();
        uint64_t taken = now - before;
        before = now;
        ++runs;
        if (taken / 1000 > worst / 1000 && !cli_options_wants_json(options)) {
            printf("Max latency so far: %llu microseconds.\n", (unsigned long long)(taken / 1000));
            fflush(stdout);
            before = clock_ticks(); /* exclude the time spent printing */
        }
        worst = MAX(worst, taken);
    } while (before - start < length && !terminal_is_interrupted());
    print_report(options, runs, before - start, worst);
    return 0;
}
