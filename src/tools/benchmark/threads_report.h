/* Printing the results of the scenario "threads", as text or as JSON. */
#ifndef EIR_TOOLS_BENCHMARK_THREADS_REPORT_H
#define EIR_TOOLS_BENCHMARK_THREADS_REPORT_H

#include "tools/benchmark/compare.h"
#include "tools/benchmark/threads_measure.h"

#define THREADS_SHOWS(figure) (1u << (figure))

/* One test of one part, on all servers of the comparison. */
struct threads_row {
    const char *part;
    unsigned figures; /* a THREADS_SHOWS bit for each figure to print */
    const struct comparison_row *load;
    /* Each contestant has a subject. Of two values of io-threads, the second half has the
     * higher. */
    const struct threads_subject *subjects;
};

void threads_report(struct comparison *comparison, const struct threads_row *row);
void threads_report_skipped(struct comparison *comparison, const char *part, int64_t io_threads,
                            const char *sentence);

#endif
