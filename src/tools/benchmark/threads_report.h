/* Printing the results of the scenario "threads", as text or as JSON. */
#ifndef EIR_TOOLS_BENCHMARK_THREADS_REPORT_H
#define EIR_TOOLS_BENCHMARK_THREADS_REPORT_H

#include "tools/benchmark/compare.h"
#include "tools/benchmark/threads_measure.h"

#define THREADS_SHOWS(figure) (1u << (figure))

/* The results of one test of the benchmark "threads", on all compared servers. */
struct threads_row {
    const char *part;
    unsigned figures; /* a THREADS_SHOWS bit for each figure to print */
    const struct comparison_row *load;
    /* The measurements of each compared server. If two settings of io-threads are compared, the
     * servers with more threads are in the second half of the array. */
    const struct threads_subject *subjects;
};

void threads_report(struct comparison *comparison, const struct threads_row *row);
void threads_report_skipped(struct comparison *comparison, const char *part, int64_t io_threads,
                            const char *sentence);

#endif
